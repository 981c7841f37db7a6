package session

import (
	"math"
	"strings"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/yaml"
)

func TestTextCannotControlATerminal(t *testing.T) {
	for in, want := range map[string]string{
		"plain \"é\" 日本 \ufffd": "plain \"é\" 日本 \ufffd",
		"a\x1b[2Jb":             `a\x1b[2Jb`,
		"a\tb\r\nc":             `a\tb\r\nc`,
		"\u009b\u202e":          `\u009b\u202e`,
		"\xff":                  `\xff`,
	} {
		if got := Text(in); got != want {
			t.Errorf("Text(%q) = %q, want %q", in, got, want)
		}
	}
}

func TestJSONAndYAMLEscapeControlCharactersAndKeepTheValue(t *testing.T) {
	const value = "a\x1b\x7f\u009b\u2028\n\"é😀"
	for _, format := range []Format{JSON, YAML} {
		var out strings.Builder
		var decoded []string
		if err := format.Print(&out, []string{value}, nil); err != nil {
			t.Fatalf("%s: %v", format, err)
		}
		err := yaml.Unmarshal([]byte(out.String()), &decoded)
		if err != nil || len(decoded) != 1 || decoded[0] != value || strings.ContainsAny(out.String(), "\x1b\x7f\u009b\u2028") {
			t.Errorf("%s: %q decodes to %q, %v", format, &out, decoded, err)
		}
	}
}

func TestWrapIndentsAndKeepsWordsWhole(t *testing.T) {
	long := strings.Repeat("x", Width)
	var out strings.Builder
	Wrap(&out, "- ", "a\nb "+long+" c\x1b")
	if want := "- a b\n  " + long + "\n  c\\x1b\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

func TestBytes(t *testing.T) {
	for n, want := range map[int64]string{0: "0 B", 1023: "1023 B", 1536: "1.5 KiB", 1<<20 - 1: "1.0 MiB", math.MaxInt64: "8.0 EiB"} {
		if got := Bytes(n); got != want {
			t.Errorf("Bytes(%d) = %q, want %q", n, got, want)
		}
	}
}

func TestSuggestedCommandKeepsTheClusterAndQuotesArguments(t *testing.T) {
	s := New("kubectl highwater", genericiooptions.NewTestIOStreamsDiscard())
	*s.kube.Namespace, *s.kube.Context = "kafka", "it's prod"
	if got, want := s.Suggest("partition", "a/0"), `kubectl highwater partition a/0 -n kafka --context 'it'\''s prod'`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	*s.kube.Namespace, *s.kube.Context, *s.kube.ClusterName = "", "", "west"
	if got, want := Text(s.Suggest("groups", "it's\\\r")), `kubectl highwater groups $'it\'s\\\r' --cluster west`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
