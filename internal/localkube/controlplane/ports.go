package controlplane

import (
	"os"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/internal/procs"
)

// reservePort reserves the port that file names, so that a restarted server keeps its address. If that port is not
// available, it reserves another and writes it to file.
func reservePort(ports *procs.Reservation, file string) (int, error) {
	const host = "127.0.0.1"
	if data, err := os.ReadFile(file); err == nil {
		if port, err := strconv.Atoi(strings.TrimSpace(string(data))); err == nil && ports.Take(host, port) == nil {
			return port, nil
		}
	}
	port, err := ports.TakeAny(host)
	if err != nil {
		return 0, err
	}
	return port, os.WriteFile(file, []byte(strconv.Itoa(port)+"\n"), 0o644)
}
