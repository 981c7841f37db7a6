package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
)

// runFlink returns a suite that runs clients/flink/Copy.java with a TransactionNamingStrategy.
func runFlink(naming string) func(*trial) {
	return func(t *trial) {
		dir, input := t.installed["flink"], t.name+"-input"
		t.version = fmt.Sprintf("%s (connector %s, Java client %s)",
			jarVersion(dir, "flink-clients"), jarVersion(dir, "flink-connector-kafka"), jarVersion(dir, "kafka-clients"))
		p := &pipeline{trial: t, output: t.name + "-output", transform: strconv.Itoa}
		p.put = func(values []string) error { return t.write(t.ctx, input, values) }
		p.start = func() (*process, error) {
			return t.start("flink", "java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
				"-Djava.io.tmpdir="+t.dir, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", dir+"/lib/*:"+dir+"/classes",
				"Copy", t.bootstrap(), input, p.output, naming, t.dir)
		}
		p.run(func() error { return inOrder(func() error { return t.createTopic(input) }, p.launch) })
		t.step("commit a checkpoint's transaction after kill -9", func() error {
			return inOrder(func() error { return killBeforeCommit(p) }, p.launch, p.process)
		})
	}
}

// killBeforeCommit kills the job after a checkpoint and before the commit of its transaction. The restored job skips the
// input of that transaction, and commits it without InitProducerId.
func killBeforeCommit(p *pipeline) error {
	p.file("stall", "")
	if err := inOrder(p.feed, func() error { return p.awaitOutput(p.application, "stalled before the commit") }); err != nil {
		return err
	}
	p.application.kill()
	return p.await("the checkpoint's transaction", func(ctx context.Context) error {
		held, err := p.heldBack(ctx, p.output)
		if err == nil && !held {
			return errors.New("the job has committed it")
		}
		return err
	})
}

func jarVersion(dir, artifact string) string {
	prefix := filepath.Join(dir, "lib", artifact) + "-"
	jars, _ := filepath.Glob(prefix + "*.jar") // A missing jar surfaces when the job starts.
	return strings.TrimSuffix(strings.TrimPrefix(strings.Join(jars, ""), prefix), ".jar")
}
