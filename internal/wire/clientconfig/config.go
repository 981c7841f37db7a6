package clientconfig

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/magiconair/properties"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
)

// maxFileBytes limits the properties file and each file that it refers to.
const maxFileBytes = 4 << 20

// Config is how to connect to a cluster.
type Config struct {
	// BootstrapServers is a comma-separated list of addresses, or empty.
	BootstrapServers string
	// TLS is nil for a plaintext connection.
	TLS *tls.Config
	// SASL is nil without authentication.
	SASL sasl.Mechanism
}

// Options returns the options of a client that connects directly, without the seeds.
func (c Config) Options() []kgo.Opt {
	var options []kgo.Opt
	if c.TLS != nil {
		options = append(options, kgo.DialTLSConfig(c.TLS))
	}
	if c.SASL != nil {
		options = append(options, kgo.SASL(c.SASL))
	}
	return options
}

// settings are the properties of a file.
type settings map[string]string

// Load reads a properties file and the certificates that it refers to. It ignores properties that do not affect the
// connection.
func Load(path string) (Config, error) {
	data, err := readFile(path)
	if err != nil {
		return Config{}, err
	}
	config, err := Parse(data)
	if err != nil {
		return Config{}, fmt.Errorf("%s: %w", path, err)
	}
	return config, nil
}

// Parse is Load for the content of a file.
func Parse(data []byte) (Config, error) {
	loader := properties.Loader{Encoding: properties.UTF8, DisableExpansion: true}
	// The parser does not continue a line that ends in a backslash and CRLF, as Java does.
	loaded, err := loader.LoadBytes([]byte(strings.ReplaceAll(string(data), "\r\n", "\n") + "\n"))
	if err != nil {
		// The parser's message can quote a password.
		return Config{}, errors.New(`not a properties file; write key=value on each line, and a backslash as \\`)
	}
	s := settings{}
	for key, value := range loaded.Map() {
		s[key] = strings.TrimSpace(value)
	}
	if s["config.providers"] != "" {
		return Config{}, errors.New("config.providers is not supported; write the values into the file")
	}
	config := Config{BootstrapServers: s["bootstrap.servers"]}
	protocol := strings.ToUpper(s["security.protocol"])
	switch protocol {
	case "":
		for key := range s {
			if strings.HasPrefix(key, "ssl.") || strings.HasPrefix(key, "sasl.") {
				return Config{}, errors.New("ssl or sasl properties have no effect without security.protocol; set it to SSL, SASL_SSL or SASL_PLAINTEXT")
			}
		}
	case "PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL":
	default:
		return Config{}, errors.New("security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL")
	}
	if strings.HasSuffix(protocol, "SSL") {
		if config.TLS, err = s.tls(); err != nil {
			return Config{}, err
		}
	}
	if strings.HasPrefix(protocol, "SASL") {
		if config.SASL, err = s.sasl(); err != nil {
			return Config{}, err
		}
	}
	return config, nil
}

func readFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, maxFileBytes+1))
	if len(data) > maxFileBytes {
		return nil, fmt.Errorf("%s is larger than %d MiB", path, maxFileBytes>>20)
	}
	return data, err
}
