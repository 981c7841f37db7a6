// Package transactions implements the transactions command, which shows transactions and aborts those that hang.
package transactions
