package operator

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
)

const operatorUser = "system:serviceaccount:highwater-system:highwater-operator"

var errNoRequests = errors.New("the audit log shows no request of the operator")

// auditLog counts the operator's writes as the API server recorded them.
type auditLog struct {
	path   string
	offset int64
}

// writes are the operator's write requests in one namespace, by verb, resource and response code. Failed ones count.
type writes map[string]int

func (w writes) total() (n float64) {
	for _, count := range w {
		n += float64(count)
	}
	return n
}

func (w writes) String() string {
	texts := []string{fmt.Sprintf("%.0f writes", w.total())}
	for _, kind := range slices.Sorted(maps.Keys(w)) {
		texts = append(texts, fmt.Sprintf("%s: %d", kind, w[kind]))
	}
	return strings.Join(texts, "; ")
}

// next returns the writes in the large ReplicaSet's namespace since the previous call.
func (a *auditLog) next() (writes, error) {
	file, err := os.Open(a.path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if _, err := file.Seek(a.offset, io.SeekStart); err != nil {
		return nil, err
	}
	counted, read, err := countWrites(file, large)
	a.offset += read
	return counted, err
}

// countWrites reads complete lines and returns their length. Without any request of the operator, which renews its Lease
// every 2 s, the log proves nothing, and that is an error.
func countWrites(log io.Reader, namespace string) (counted writes, read int64, _ error) {
	counted = writes{}
	lines, seen := bufio.NewReader(log), false
	for {
		line, err := lines.ReadBytes('\n')
		switch {
		case errors.Is(err, io.EOF) && seen:
			return counted, read, nil
		case errors.Is(err, io.EOF):
			return nil, read, errNoRequests
		case err != nil:
			return nil, read, err
		}
		read += int64(len(line))
		var e struct {
			Verb           string
			User           struct{ Username string }
			ObjectRef      struct{ Namespace, Resource, Subresource string }
			ResponseStatus struct{ Code int }
		}
		if err := json.Unmarshal(line, &e); err != nil {
			return nil, read, fmt.Errorf("audit log: %w", err)
		}
		if e.User.Username != operatorUser {
			continue
		}
		seen = true
		if e.ObjectRef.Namespace == namespace && !slices.Contains([]string{"get", "list", "watch"}, e.Verb) {
			counted[fmt.Sprintf("%s %s %d", e.Verb, path.Join(e.ObjectRef.Resource, e.ObjectRef.Subresource), e.ResponseStatus.Code)]++
		}
	}
}
