package kafkacluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"

	"github.com/highwater-io/highwater/internal/testkit/program"
)

// ErrMissing says that Java, or what fetches Kafka's jars, is not on this machine. The script has told why.
var ErrMissing = fmt.Errorf("%w: there is no Apache Kafka here, see above", program.ErrNotRun)

// FetchOracle is Fetch after it has selected the newest Kafka for this process and its children, unless KAFKA_VERSION is set.
func FetchOracle(ctx context.Context) error {
	if err := os.Setenv("KAFKA_VERSION", cmp.Or(os.Getenv("KAFKA_VERSION"), "oracle")); err != nil {
		return err
	}
	return Fetch(ctx)
}

// Fetch puts the jars into the user's cache unless they are there. It must be called from the root of the source tree.
func Fetch(ctx context.Context) error {
	command := exec.CommandContext(ctx, "hack/kafka/fetch.sh")
	command.Stderr = os.Stderr
	err := command.Run()
	var exit *exec.ExitError
	if errors.As(err, &exit) && exit.ExitCode() == program.ExitNotRun {
		return ErrMissing
	}
	return err
}
