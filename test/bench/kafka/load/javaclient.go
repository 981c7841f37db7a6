package load

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
)

// javaClient is a JVM that runs ProducerPerformance repeatedly. The zero value starts one on first use.
type javaClient struct {
	command *exec.Cmd
	input   io.Writer
	output  *bufio.Scanner
}

func (j *javaClient) start() error {
	command := kafkacluster.Command(context.Background(), []string{"KAFKA_JVM=client"}, "hack/kafka/ProducerRounds.java")
	input, err1 := command.StdinPipe() // the JVM ends when this process exits and the pipe closes
	output, err2 := command.StdoutPipe()
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	command.Stderr = command.Stdout
	if err := command.Start(); err != nil {
		return err
	}
	*j = javaClient{command: command, input: input, output: bufio.NewScanner(output)}
	return nil
}

func (j *javaClient) run(ctx context.Context, args []string) (javaSummary, error) {
	if j.command == nil {
		if err := j.start(); err != nil {
			return javaSummary{}, err
		}
	}
	process := j.command.Process
	defer context.AfterFunc(ctx, func() { _ = process.Kill() })()
	if _, err := fmt.Fprintln(j.input, strings.Join(args, " ")); err != nil {
		return javaSummary{}, fmt.Errorf("start ProducerPerformance: %w", err)
	}
	var output strings.Builder
	for j.output.Scan() {
		if j.output.Text() == "round finished" {
			return parseJavaSummary(output.String())
		}
		output.WriteString(j.output.Text() + "\n")
	}
	return javaSummary{}, errors.Join(ctx.Err(), fmt.Errorf("ProducerPerformance exited: %s", output.String()))
}

func (j *javaClient) stop() {
	if j.command != nil {
		_ = j.command.Process.Kill()
		_ = j.command.Wait() // reports the kill
		j.command = nil
	}
}

// javaSummary has the total number of records, and the rate and latencies after the warm-up.
type javaSummary struct {
	records   int
	perSecond float64
	p50, p99  time.Duration
}

// Progress lines look like the summaries but have no percentiles. The decimal separator follows the JVM's locale.
var (
	javaTotal  = regexp.MustCompile(`(?m)^(\d+) records sent, .* ms 99th`)
	javaSteady = regexp.MustCompile(`(?m)^\d+ steady state records sent, (\d+)[.,]\d+ records/sec .* (\d+) ms 50th, .* (\d+) ms 99th`)
)

func parseJavaSummary(output string) (javaSummary, error) {
	total, steady := javaTotal.FindStringSubmatch(output), javaSteady.FindStringSubmatch(output)
	if total == nil || steady == nil {
		return javaSummary{}, fmt.Errorf("ProducerPerformance printed no summary: %s", output)
	}
	var s javaSummary
	var p50, p99 int
	_, err := fmt.Sscan(total[1]+" "+strings.Join(steady[1:], " "), &s.records, &s.perSecond, &p50, &p99)
	s.p50, s.p99 = time.Duration(p50)*time.Millisecond, time.Duration(p99)*time.Millisecond
	return s, err
}
