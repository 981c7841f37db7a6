package group

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
)

func FuzzMatchAgreesWithRegexp(f *testing.F) {
	for _, expression := range []string{
		"", ".*", "ord|pay.*", "a|ab", "a*?", `(?i)ORDERS\.v\d+`, `^orders$`, `.*\bv1\b.*`, `.*\Bb`, `(a*)*b`, `[^_].{2,5}`, `\pL+`,
		`(?m)a$\n^b`, `\Qorders.v1`, `[^\x00-\x{10FFFF}]`, `(|a)+`, `a{0}b`, `a\z|b`,
	} {
		for _, name := range []string{"", "a", "b", "ab", "aab", "a\nb", "ord", "orders", "orders.v1", "orders_v1", "payments", "_a-b"} {
			f.Add(expression, name)
		}
	}
	f.Fuzz(func(t *testing.T, expression, name string) {
		m, err := CompileRegex(expression)
		if errors.Is(err, errTooLarge) {
			return
		}
		re, wantErr := regexp.Compile(expression)
		if (err == nil) != (wantErr == nil) {
			t.Fatalf("%q: got %v, want %v", expression, err, wantErr)
		}
		if err != nil {
			return
		}
		re.Longest()
		for _, name := range []string{name, name + "-" + name, name} { // later names use the states of earlier ones
			at := re.FindStringIndex(name)
			if got, want := m.Match(name), at != nil && at[0] == 0 && at[1] == len(name); got != want {
				t.Errorf("%q against %q: got %v, want %v", expression, name, got, want)
			}
		}
	})
}

func TestSizeCoversWhatIsExpensiveToCompile(t *testing.T) {
	for name, expression := range map[string]string{
		"long":             strings.Repeat("a", MaxRegexBytes+1),
		"repeated":         strings.Repeat("a{1000}b", 9),
		"repeated stars":   strings.Repeat("(?:.*){1000}", 8),
		"repeated nesting": strings.Repeat("(", 100) + "a" + strings.Repeat(")", 100) + "{1000}",
		"Unicode classes":  strings.Repeat(`\pL`, 100),
		"folded ranges":    "(?i)" + strings.Repeat("[B-\U0001E942]", 8),
		"escaped ranges":   "(?i)" + strings.Repeat(`[B-\x{1E942}]`, 8),
	} {
		if err := ValidateRegex(expression); !errors.Is(err, errTooLarge) {
			t.Errorf("%s: got %v", name, err)
		}
	}
	if err := ValidateRegex(strings.Repeat("(a|b.*)", MaxRegexBytes/7)); err != nil {
		t.Errorf("an expression without repetitions counts as more than its length: %v", err)
	}
}

func TestStepsDoNotGrowWithTheExpressionOnceItsStatesAreKnown(t *testing.T) {
	m, err := CompileRegex(strings.Repeat("(?:.*){1000}", 4))
	if err != nil {
		t.Fatal(err)
	}
	match := func(from, to int) (steps int) {
		before := m.Steps()
		for i := from; i < to; i++ {
			if name := fmt.Sprintf("orders-%03d", i); !m.Match(name) {
				t.Fatalf("%s does not match", name)
			}
		}
		return m.Steps() - before
	}
	match(0, 1000)
	if steps := match(0, 1000); steps != 11*1000 {
		t.Errorf("1,000 names of 10 characters took %d steps", steps)
	}
}
