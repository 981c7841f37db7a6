package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Apart from the required properties, these shorten the start, the commit interval (1 minute) and the wait for a
// stopped worker (5 minutes).
const workerProperties = `bootstrap.servers=%[1]s
listeners=http://%[2]s
group.id=%[4]s
key.converter=org.apache.kafka.connect.json.JsonConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
config.storage.topic=%[4]s-configs
offset.storage.topic=%[4]s-offsets
status.storage.topic=%[4]s-status
config.storage.replication.factor=%[3]d
offset.storage.replication.factor=%[3]d
status.storage.replication.factor=%[3]d
plugin.discovery=service_load
offset.flush.interval.ms=2000
scheduled.rebalance.max.delay.ms=0
`

const connectTopic = "connect-lines"

// connectTrial copies a file to another through a source connector, a topic and a sink connector.
type connectTrial struct {
	*trial
	properties string // further ones for the workers
	worker     string // REST address of the newest worker
	lines      int    // written to the source file
}

func runConnect(t *trial) {
	t.version = t.kafkaVersion()
	c := &connectTrial{trial: t}
	t.step("start 2 workers", func() error { return inOrder(c.startWorker, c.startWorker) })
	t.step("run a file source and a file sink", func() error {
		return inOrder(func() error { return t.createTopic(connectTopic) }, c.createConnectors, c.copyLines)
	})
	t.step("failover", func() error { return t.failover("connect", c.copyLines) })
	t.step("resume both connectors on a new worker", func() error {
		if err := inOrder(t.processes[0].stop, t.processes[1].stop); err != nil {
			return err
		}
		before, first := len(c.copied()), c.lines
		if err := inOrder(c.startWorker, c.copyLines); err != nil {
			return err
		}
		return containsExactly(c.copied()[before:], numbers(first, c.lines))
	})
}

// runExactlyOnceConnect copies a file to a topic. By default, a transaction would end too soon to be interrupted.
func runExactlyOnceConnect(t *trial) {
	t.version = t.kafkaVersion()
	c := &connectTrial{trial: t, properties: "exactly.once.source.support=enabled\n"}
	p := &pipeline{trial: t, output: t.name + "-lines", transform: strconv.Itoa}
	p.put = func(values []string) error {
		return appendFile(filepath.Join(t.dir, "source.txt"), strings.Join(values, "\n")+"\n")
	}
	p.start = func() (*process, error) {
		if err := c.startWorker(); err != nil {
			return nil, err
		}
		return t.processes[len(t.processes)-1], nil
	}
	p.run(func() error {
		return inOrder(p.launch, func() error {
			return c.createConnector("source", map[string]string{
				"connector.class": "FileStreamSource", "file": c.file("source.txt", ""), "topic": p.output,
				"exactly.once.support": "required", "transaction.boundary": "interval",
			})
		})
	})
}

func (c *connectTrial) startWorker() error {
	address, err := c.addresses.Free()
	if err != nil {
		return err
	}
	properties := c.file(fmt.Sprintf("worker-%d.properties", len(c.processes)),
		fmt.Sprintf(workerProperties, c.bootstrap(), address, len(c.brokers), c.name)+c.properties)
	if _, err := c.start("worker", c.java("org.apache.kafka.connect.cli.ConnectDistributed", properties)...); err != nil {
		return err
	}
	c.worker = address
	return c.await("the worker to join", func(ctx context.Context) error { return request(ctx, http.MethodGet, address+"/health", "") })
}

func (c *connectTrial) createConnectors() error {
	return errors.Join(
		c.createConnector("source", map[string]string{"connector.class": "FileStreamSource", "file": c.file("source.txt", ""), "topic": connectTopic}),
		c.createConnector("sink", map[string]string{"connector.class": "FileStreamSink", "file": c.file("sink.txt", ""), "topics": connectTopic}))
}

func (c *connectTrial) createConnector(name string, config map[string]string) error {
	body, err := json.Marshal(config)
	if err != nil {
		return err
	}
	// A worker responds with 409 during a rebalance.
	return c.await("the connector "+name, func(ctx context.Context) error {
		return request(ctx, http.MethodPut, c.worker+"/connectors/"+name+"/config", string(body))
	})
}

// copyLines appends a batch to the source file and waits until the sink has written and committed every line.
func (c *connectTrial) copyLines() error {
	c.lines += batchSize
	c.file("source.txt", strings.Join(numbers(c.lines-batchSize, c.lines), "\n")+"\n")
	if err := c.await("the sink file", func(context.Context) error { return containsAll(c.copied(), numbers(0, c.lines)) }); err != nil {
		return err
	}
	return c.awaitCommit("connect-sink", connectTopic)
}

func (c *connectTrial) copied() []string {
	content, _ := os.ReadFile(filepath.Join(c.dir, "sink.txt")) // A read error surfaces as missing lines.
	return strings.Fields(string(content))
}

func request(ctx context.Context, method, url, body string) error {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+url, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		return errors.Join(fmt.Errorf("%s %s: %s: %s", method, url, response.Status, text), err)
	}
	return err
}
