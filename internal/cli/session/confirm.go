package session

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"
)

// Confirm prints a prompt and reports whether the user typed yes before ctx ended.
func Confirm(ctx context.Context, in io.Reader, out io.Writer, prompt string) bool {
	fmt.Fprint(out, "\n"+prompt)
	typed := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(io.LimitReader(in, 64)).ReadString('\n')
		typed <- line
	}()
	select {
	case line := <-typed:
		return strings.EqualFold(strings.TrimSpace(line), "yes")
	case <-ctx.Done():
		return false
	}
}
