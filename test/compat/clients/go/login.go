package main

import (
	"crypto/tls"
	"crypto/x509"
	"log"
	"os"
)

// The login that the environment selects; see ../README.md.
var (
	mechanism = os.Getenv("LOGIN_MECHANISM")
	user      = os.Getenv("LOGIN_USER")
	secret    = os.Getenv("LOGIN_SECRET")
)

// tlsConfig returns nil for a plaintext listener.
func tlsConfig() *tls.Config {
	if os.Getenv("LOGIN_CA") == "" {
		return nil
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(os.Getenv("LOGIN_CA"))))
	if file := os.Getenv("LOGIN_KEY_PAIR"); file != "" {
		config.Certificates = append(config.Certificates, must(tls.LoadX509KeyPair(file, file)))
	}
	return config
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
