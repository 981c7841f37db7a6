package framework

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/highwatertest"
)

// Must fails the spec if err is not nil.
func Must[T any](value T, err error) T {
	GinkgoHelper()
	Expect(err).NotTo(HaveOccurred())
	return value
}

// Seconds returns a timeout scaled by HIGHWATER_TEST_SCALE.
func Seconds(n int) time.Duration { return wait.Scaled(time.Duration(n) * time.Second) }

// Limit is the decorator for a spec's timeout, scaled by HIGHWATER_TEST_SCALE.
func Limit(d time.Duration) NodeTimeout { return NodeTimeout(wait.Scaled(d)) }

// Logf adds a line to the spec's output.
func Logf(format string, args ...any) { GinkgoWriter.Printf(format+"\n", args...) }

// Delay times a fault or a measurement. To wait for a state, use Eventually.
func Delay(ctx context.Context, d time.Duration) {
	GinkgoHelper()
	select {
	case <-ctx.Done():
		Fail(context.Cause(ctx).Error())
	case <-time.After(d):
	}
}

// Background returns a context that lasts until cleanup. Unlike a SpecContext, it outlives BeforeAll.
func Background() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	DeferCleanup(cancel)
	return ctx
}

// HaveTrue matches an object whose condition is True for its current generation.
func HaveTrue(conditionType string) highwatertest.Condition {
	return highwatertest.HaveCondition(conditionType, metav1.ConditionTrue)
}

// HaveFalse matches an object whose condition is False for its current generation.
func HaveFalse(conditionType string) highwatertest.Condition {
	return highwatertest.HaveCondition(conditionType, metav1.ConditionFalse)
}

// BeNotFound matches the API server's NotFound error.
func BeNotFound() OmegaMatcher { return MatchError(apierrors.IsNotFound, "IsNotFound") }

// Mention matches a message that contains value as a whole word.
func Mention(value any) OmegaMatcher { return MatchRegexp(word(value)) }

// Mentions reports whether message contains value as a whole word.
func Mentions(message string, value any) bool {
	return regexp.MustCompile(word(value)).MatchString(message)
}

func word(value any) string { return `\b` + regexp.QuoteMeta(fmt.Sprint(value)) + `\b` }

// Without returns the node IDs that are not in drop.
func Without(ids []int32, drop ...int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(drop, id) })
}

// CopyWithEdits copies a directory to a temporary one. edits maps a file to a text and its replacement.
func CopyWithEdits(source string, edits map[string][2]string) string {
	GinkgoHelper()
	dir := GinkgoT().TempDir()
	Expect(os.CopyFS(dir, os.DirFS(source))).To(Succeed())
	for name, edit := range edits {
		path := filepath.Join(dir, name)
		text := string(Must(os.ReadFile(path)))
		Expect(text).To(ContainSubstring(edit[0]), name)
		Expect(os.WriteFile(path, []byte(strings.Replace(text, edit[0], edit[1], 1)), 0o600)).To(Succeed())
	}
	return dir
}
