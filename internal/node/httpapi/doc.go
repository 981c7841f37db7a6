// Package httpapi serves a node's HTTP listener. Package nodehttp lists its routes and who may call them.
package httpapi
