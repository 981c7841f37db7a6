package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/highwater-io/highwater/internal/procs"
)

// mirrorMakerProperties follow those of the migration guide. They add the login, and the usual settings for throughput.
const mirrorMakerProperties = `
kafka.security.protocol = SASL_SSL
kafka.sasl.mechanism = PLAIN
kafka.sasl.jaas.config = org.apache.kafka.common.security.plain.PlainLoginModule required username="` + mirrorMakerUser + `" password="` + password + `";
kafka.ssl.truststore.type = PEM
kafka.ssl.truststore.location = %s
refresh.topics.interval.seconds = 5
tasks.max = 3
kafka.consumer.max.poll.records = 5000
kafka.consumer.receive.buffer.bytes = -1
highwater.producer.batch.size = 524288
highwater.producer.linger.ms = 20
highwater.producer.send.buffer.bytes = -1
`

// startMirrorMaker runs MirrorMaker 2 with the heap and the collector of connect-mirror-maker.sh.
func startMirrorMaker(ctx context.Context, source *kafka, target []string) (*procs.Process, error) {
	install := exec.CommandContext(ctx, "test/compat/clients/install.sh", "java")
	install.Env, install.Stderr = append(os.Environ(), "KAFKA_VERSION="), os.Stderr
	installed, installErr := install.Output()
	java, javaErr := exec.LookPath("java")
	guide, err := os.ReadFile("docs/migrating.md")
	block := regexp.MustCompile("(?s)```properties\n(.*?)```").FindSubmatch(guide)
	if err = errors.Join(installErr, javaErr, err); err != nil || block == nil {
		return nil, errors.Join(errors.New("MirrorMaker 2 needs its jars, and the properties in docs/migrating.md"), err)
	}
	dir, jars := filepath.Dir(source.nodes[0].Dir), strings.TrimSpace(string(installed))
	ca, file := filepath.Join(dir, "ca.pem"), filepath.Join(dir, "mm2.properties")
	properties := strings.NewReplacer(
		"KAFKA_ADDRESSES", strings.Join(source.secured, ","), "HIGHWATER_ADDRESSES", strings.Join(target, ","),
		"offset.lag.max = 0\n", "", // It would write a record for each one that is copied.
	).Replace(string(block[1])) + fmt.Sprintf(mirrorMakerProperties, ca)
	output, err := os.Create(filepath.Join(dir, "mm2.log"))
	if err = errors.Join(err, os.WriteFile(ca, source.ca, 0o600), os.WriteFile(file, []byte(properties), 0o600)); err != nil {
		return nil, err
	}
	defer output.Close()
	return procs.Start(procs.Spec{Path: java, Env: os.Environ(), Stdout: output, Stderr: output, Args: []string{
		"-Xms256M", "-Xmx2G", "-XX:+UseG1GC", "-Dlog4j2.configurationFile=file:hack/kafka/log4j2.properties", "-cp", jars + "/kafka/*:" + jars + "/lib/*",
		"org.apache.kafka.connect.mirror.MirrorMaker", file, "--clusters", "highwater",
	}})
}
