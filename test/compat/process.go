package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/internal/testkit/wait"
)

const clientsDir = "test/compat/clients/"

// process is a program that runs in the background. Its output is in path.out and path.err.
type process struct {
	*procs.Process
	path     string
	stopping bool
}

func startProcess(path string, env, command []string) (*process, error) {
	executable, err := exec.LookPath(command[0])
	if err != nil {
		return nil, err
	}
	spec := procs.Spec{Path: executable, Args: command[1:], Env: env}
	for suffix, file := range map[string]**os.File{".out": &spec.Stdout, ".err": &spec.Stderr} {
		if *file, err = os.OpenFile(path+suffix, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644); err != nil {
			return nil, err
		}
		defer (*file).Close()
	}
	started, err := procs.Start(spec)
	return &process{Process: started, path: path}, err
}

func (p *process) output() string {
	output, _ := os.ReadFile(p.path + ".out") // A read error surfaces as missing output.
	return string(output)
}

// lines returns the rest of each complete line of standard output that starts with prefix.
func (p *process) lines(prefix string) []string {
	var found []string
	for line := range strings.Lines(p.output()) {
		if strings.HasPrefix(line, prefix) && strings.HasSuffix(line, "\n") {
			found = append(found, line[len(prefix):len(line)-1])
		}
	}
	return found
}

func (p *process) errorOutput() string {
	output, _ := os.ReadFile(p.path + ".err") // as in output
	return string(output)
}

func (p *process) exitError() error {
	_, code, _ := p.Ended()
	return fmt.Errorf("%s exited with %d:\n%s", filepath.Base(p.path), code, tail(p.errorOutput()))
}

func (p *process) unexpectedExit() error {
	select {
	case <-p.Done():
		if !p.stopping {
			return p.exitError()
		}
	default:
	}
	return nil
}

// stop sends SIGTERM and requires a clean exit.
func (p *process) stop() error {
	p.stopping = true
	p.Stop(wait.Scaled(patience))
	if _, code, _ := p.Ended(); code != 0 && code != 128+int(syscall.SIGTERM) {
		return p.exitError()
	}
	return nil
}

func (p *process) kill() {
	p.stopping = true
	p.Kill()
	<-p.Done()
}

func tail(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-20):], "\n")
}

// start runs a command in the background until it is stopped or the trial ends.
func (t *trial) start(name string, command ...string) (*process, error) {
	p, err := startProcess(filepath.Join(t.dir, fmt.Sprintf("%d-%s", len(t.processes), name)), t.environment(), command)
	if err == nil {
		t.processes = append(t.processes, p)
	}
	return p, err
}

// awaitComplaint runs a command until either of its outputs matches a regular expression. It may exit with any code.
func (t *trial) awaitComplaint(command []string, want string) error {
	p, err := t.start("rejected", command...)
	if err != nil {
		return err
	}
	defer p.kill()
	p.stopping = true
	return t.awaitOutput(p, want)
}

// awaitOutput waits until either output of a process matches a regular expression.
func (t *trial) awaitOutput(p *process, want string) error {
	return t.await("the output of "+filepath.Base(p.path), func(context.Context) error {
		if output := p.output() + p.errorOutput(); !regexp.MustCompile(want).MatchString(output) {
			return fmt.Errorf("it does not match %q:\n%s", want, tail(output))
		}
		return nil
	})
}

func (t *trial) killProcesses() {
	for _, p := range t.processes {
		p.kill()
	}
}

// execute runs a command to its end and returns its standard output. All output is appended to commands.log.
func (t *trial) execute(stdin string, command ...string) (string, error) {
	ctx, cancel := context.WithTimeout(t.ctx, wait.Scaled(patience))
	defer cancel()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = t.environment(), strings.NewReader(stdin), &stdout, &stderr, time.Second
	err := cmd.Run()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", strings.Join(command, " "), errors.Join(err, ctx.Err()), tail(stdout.String()+stderr.String()))
	}
	transcript := fmt.Sprintf("$ %s\n%s%s", strings.Join(command, " "), &stdout, &stderr)
	return stdout.String(), errors.Join(err, appendFile(filepath.Join(t.dir, "commands.log"), transcript))
}

func (t *trial) environment() []string {
	return append(append(os.Environ(), t.variables...), "NODE_PATH="+filepath.Join(t.installed["node"], "node_modules"), "PYTHONDONTWRITEBYTECODE=1")
}

// java returns the command that runs a class of Kafka or of clients/java.
func (t *trial) java(class string, args ...string) []string {
	dir := t.installed[t.jvm]
	return append([]string{
		"java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Djava.io.tmpdir=" + t.dir,
		"-XX:SharedArchiveFile=" + dir + "/classes/shared.jsa", "-Xlog:disable", "-XX:-UsePerfData",
		"-Dlog4j2.configurationFile=file:hack/kafka/log4j2.properties",
		"-cp", dir + "/kafka/*:" + dir + "/lib/*:" + dir + "/drivers.jar", class,
	}, args...)
}

// kafkaVersion returns the version of Kafka's jars, from the name of the directory in which hack/kafka caches them.
func (t *trial) kafkaVersion() string {
	lib, _ := os.Readlink(filepath.Join(t.installed[t.jvm], "kafka")) // install.sh has created the link
	return filepath.Base(filepath.Dir(lib))
}

func appendFile(path, text string) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)
	return errors.Join(err, file.Close())
}
