package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
)

// transactor has a function for each instruction of the command transact.
type transactor struct {
	begin, commit, abort func() error
	send                 func(values []string) error
	offset               func(int64) error
}

type transactionalClient interface {
	transactional(ctx context.Context, topic, id string) (transactor, error)
}

func transact(ctx context.Context, c client, topic, id string) error {
	library, ok := c.(transactionalClient)
	if !ok {
		return errors.New("the library has no transactional producer")
	}
	producer, err := library.transactional(ctx, topic, id)
	if err != nil {
		return err
	}
	input := bufio.NewScanner(os.Stdin)
	for input.Scan() {
		if err := producer.execute(strings.Split(input.Text(), " ")); err != nil {
			return fmt.Errorf("%s: %w", input.Text(), err)
		}
		fmt.Println("done")
	}
	return input.Err()
}

func (t transactor) execute(words []string) error {
	switch words[0] {
	case "begin":
		return t.begin()
	case "send":
		return t.send(numbers(words[1], words[2]))
	case "offset":
		return t.offset(int64(number(words[1])))
	case "commit":
		return t.commit()
	case "abort":
		return t.abort()
	}
	return errors.New("unknown instruction")
}
