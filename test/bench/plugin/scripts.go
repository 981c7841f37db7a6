package plugin

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
)

const scriptTimeout = 3 * time.Minute

// runScript runs a script of Kafka as the admin User, with the JVM flags that Kafka gives its tools.
func (w *workplace) runScript(ctx context.Context, s script) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, scriptTimeout)
	defer cancel()
	words := strings.Fields(strings.ReplaceAll(s.line, "RECORDS", fmt.Sprint(w.records)))
	args := append(words[1:], "--bootstrap-server", w.bootstrap, "--command-config", w.clientConfig)
	command := kafkacluster.Command(ctx, []string{"KAFKA_JVM=client"}, kafkacluster.ToolClasses[words[0]], args...)
	command.Stdin = strings.NewReader(s.input)
	out, err := command.CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("%w: %.2000s", err, out)
	}
	return out, nil
}
