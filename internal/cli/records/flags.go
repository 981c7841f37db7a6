package records

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
)

// topicArgument requires one argument that is a valid topic name.
func topicArgument(_ *cobra.Command, args []string) error {
	if len(args) != 1 {
		return fmt.Errorf("expected 1 argument, the topic, but got %d", len(args))
	}
	if err := topicname.Check(args[0]); err != nil {
		return fmt.Errorf("invalid topic name: %w", err)
	}
	return nil
}

func completeTopic(s *session.Session) cobra.CompletionFunc {
	return session.FirstArg(s.Complete(func(ctx context.Context) ([]string, error) {
		t, err := connect(ctx, s, "")
		if err != nil {
			return nil, err
		}
		defer t.close()
		details, err := t.admin.ListTopics(ctx)
		return details.Names(), err
	}))
}

// optionalNumber is a flag whose value is not negative, or unset.
type optionalNumber[T int32 | int64] struct{ value *T }

// unset is the value of an optionalNumber that was not given.
const unset = -1

func newOptionalNumber[T int32 | int64](value *T) optionalNumber[T] {
	*value = unset
	return optionalNumber[T]{value}
}

func (n optionalNumber[T]) Set(text string) error {
	parsed, err := strconv.ParseInt(text, 10, 64)
	if err != nil || parsed < 0 || int64(T(parsed)) != parsed {
		return errors.New("use a whole number, 0 or more")
	}
	*n.value = T(parsed)
	return nil
}

func (n optionalNumber[T]) String() string {
	if *n.value == unset {
		return ""
	}
	return strconv.FormatInt(int64(*n.value), 10)
}

func (optionalNumber[T]) Type() string { return "int" }
