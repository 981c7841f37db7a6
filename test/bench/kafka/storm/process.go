// Package storm logs many clients in simultaneously, with TLS and SCRAM-SHA-512. They run in a process of their own,
// because their goroutines would delay those of a measured producer.
//
// The processes exchange JSON. The parent sends a Config, and the child responds once it is ready. The parent's next
// message starts the storm, and the child responds with the Result. It keeps its connections until its input ends.
package storm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"
)

// Command is the argument with which this program must run Main.
const Command = "login-storm"

// Config describes a storm.
type Config struct {
	// Addresses are the brokers, over which the clients spread evenly.
	Addresses []string
	// CA is in PEM.
	CA             []byte
	User, Password string
	Clients        int
}

// Result describes a storm in which every client has logged in.
type Result struct {
	Elapsed time.Duration
	// Retries counts the connections that failed before their login was complete.
	Retries int64
}

// Process is the parent's handle of one storm.
type Process struct {
	command *exec.Cmd
	input   *json.Encoder
	output  *json.Decoder
}

// Start starts the process and waits until it is ready. The end of ctx kills it.
func Start(ctx context.Context, config Config) (*Process, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	command := exec.CommandContext(ctx, self, Command)
	command.Stderr = os.Stderr
	input, inputErr := command.StdinPipe()
	output, outputErr := command.StdoutPipe()
	if err := errors.Join(inputErr, outputErr); err != nil {
		return nil, err
	}
	if err := command.Start(); err != nil {
		return nil, err
	}
	p := &Process{command, json.NewEncoder(input), json.NewDecoder(output)}
	if err := p.exchange(config, &struct{}{}); err != nil {
		p.Stop()
		return nil, err
	}
	return p, nil
}

// Run starts the storm and waits for its end. Call it once.
func (p *Process) Run() (result Result, _ error) {
	err := p.exchange(struct{}{}, &result)
	return result, err
}

func (p *Process) exchange(message, response any) error {
	err := p.input.Encode(message)
	if err == nil {
		err = p.output.Decode(response)
	}
	if err != nil {
		return fmt.Errorf("the storm's process failed, see above: %w", err)
	}
	return nil
}

// Stop kills the process, which closes its connections.
func (p *Process) Stop() {
	_ = p.command.Process.Kill()
	_ = p.command.Wait() // reports the kill
}

// Main is the child's side.
func Main(ctx context.Context, _ []string) error {
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	var config Config
	if err := input.Decode(&config); err != nil {
		return err
	}
	c, err := newClients(config)
	if err != nil {
		return err
	}
	if err := c.connect(ctx, config.Addresses[0]); err != nil { // salts the password
		return err
	}
	if err := errors.Join(output.Encode(struct{}{}), input.Decode(&struct{}{})); err != nil {
		return err
	}
	result, err := c.connectAll(ctx)
	if err != nil {
		return err
	}
	if err := output.Encode(result); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}
