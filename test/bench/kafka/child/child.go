// Package child runs clients in a process of their own, because their goroutines and garbage would delay a measured producer.
//
// The processes exchange JSON. The parent sends a config, and the child responds once it is ready. The parent's next
// message starts the work, and the child responds with the result. It keeps its connections until its input ends.
package child

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
)

// Work is what a child does once it is ready.
type Work[Result any] func(context.Context) (Result, error)

// Program is one kind of child.
type Program[Config, Result any] struct {
	// Command is the argument with which this executable must run Main.
	Command string
	// Prepare runs in the child, before the measurement.
	Prepare func(context.Context, Config) (Work[Result], error)
}

// Start starts a child and waits until it is ready. The end of ctx kills it.
func (p Program[Config, Result]) Start(ctx context.Context, config Config) (*Process[Result], error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	command := exec.CommandContext(ctx, self, p.Command)
	command.Stderr = os.Stderr
	input, inputErr := command.StdinPipe()
	output, outputErr := command.StdoutPipe()
	if err := errors.Join(inputErr, outputErr); err != nil {
		return nil, err
	}
	if err := command.Start(); err != nil {
		return nil, err
	}
	process := &Process[Result]{command, json.NewEncoder(input), json.NewDecoder(output)}
	if err := process.exchange(config, &struct{}{}); err != nil {
		process.Stop()
		return nil, err
	}
	return process, nil
}

// Main is the child's side.
func (p Program[Config, Result]) Main(ctx context.Context, _ []string) error {
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	var config Config
	if err := input.Decode(&config); err != nil {
		return err
	}
	work, err := p.Prepare(ctx, config)
	if err != nil {
		return err
	}
	if err := errors.Join(output.Encode(struct{}{}), input.Decode(&struct{}{})); err != nil {
		return err
	}
	result, err := work(ctx)
	if err != nil {
		return err
	}
	if err := output.Encode(result); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}

// Process is the parent's handle of one child.
type Process[Result any] struct {
	command *exec.Cmd
	input   *json.Encoder
	output  *json.Decoder
}

// Run starts the work and waits for its end. Call it once.
func (p *Process[Result]) Run() (result Result, _ error) {
	err := p.exchange(struct{}{}, &result)
	return result, err
}

func (p *Process[Result]) exchange(message, response any) error {
	err := p.input.Encode(message)
	if err == nil {
		err = p.output.Decode(response)
	}
	if err != nil {
		return fmt.Errorf("the process %s failed, see above: %w", p.command.Args[1], err)
	}
	return nil
}

// Stop kills the process, which closes its connections.
func (p *Process[Result]) Stop() {
	_ = p.command.Process.Kill()
	_ = p.command.Wait() // reports the kill
}
