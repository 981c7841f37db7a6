// Package leaders elects preferred leaders in steps of limited size.
package leaders
