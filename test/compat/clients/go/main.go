// Command quickstart is the driver for the Go clients; see ../README.md. Its first argument selects the client.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

type client interface {
	create(ctx context.Context, topic string, replicas int) error
	produce(ctx context.Context, topic string, values []string) error
	// consume passes every value to handle until ctx ends.
	consume(ctx context.Context, topic, group string, handle func(value []byte)) error
	list(ctx context.Context) (groups []string, err error)
	describe(ctx context.Context, group string) (members int, err error)
	delete(ctx context.Context, group string) error
}

// readCommitted selects the isolation level of consume.
var readCommitted bool

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	module, command, brokers := os.Args[1], os.Args[2], strings.Split(os.Args[3], ",")
	c := map[string]client{
		"github.com/IBM/sarama":         saramaClient(brokers),
		"github.com/segmentio/kafka-go": kafkaGoClient(brokers),
		"github.com/twmb/franz-go":      franzClient(brokers),
	}[module]
	if command == "version" {
		fmt.Println(version(module))
	} else if err := run(ctx, c, command, os.Args[4:]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, c client, command string, args []string) error {
	switch command {
	case "create":
		return c.create(ctx, args[0], number(args[1]))
	case "produce":
		return c.produce(ctx, args[0], numbers(args[1], args[2]))
	case "transact":
		return transact(ctx, c, args[0], args[1])
	case "consume":
		readCommitted = slices.Contains(args[2:], "isolation.level=read_committed")
		return c.consume(ctx, args[0], args[1], func(value []byte) { fmt.Printf("record %s\n", value) })
	case "list":
		groups, err := c.list(ctx)
		fmt.Println(strings.Join(groups, "\n"))
		return err
	case "describe":
		members, err := c.describe(ctx, args[0])
		fmt.Println(members)
		return err
	case "delete":
		return c.delete(ctx, args[0])
	}
	return fmt.Errorf("unknown command %s", command)
}

func numbers(first, end string) (values []string) {
	for n := number(first); n < number(end); n++ {
		values = append(values, strconv.Itoa(n))
	}
	return values
}

func number(arg string) int {
	n, err := strconv.Atoi(arg)
	if err != nil {
		log.Fatal(err)
	}
	return n
}

func version(module string) string {
	info, _ := debug.ReadBuildInfo()
	for _, dependency := range info.Deps {
		if dependency.Path == module {
			return strings.TrimPrefix(dependency.Version, "v")
		}
	}
	return "unknown"
}
