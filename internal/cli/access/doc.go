// Package access implements the access command, which asks a broker what its authorizer allows and through which rule.
package access
