package importer

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"golang.org/x/text/encoding/unicode"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// execute runs the command and returns stdout, stderr with the error, and the exit code.
func execute(t *testing.T, stdin string, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	var out, errOut bytes.Buffer
	cmd := Command(session.New("highwater", genericiooptions.IOStreams{In: strings.NewReader(stdin), Out: &out, ErrOut: &errOut}))
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs(append([]string{}, args...))
	err := cmd.ExecuteContext(t.Context())
	if code = session.ExitCode(err); code == session.ExitError || code == session.ExitUsage {
		fmt.Fprintln(&errOut, "highwater:", err)
	}
	return out.String(), errOut.String(), code
}

// TestStories runs the files in testdata. The arguments of a directive are flags without their dashes, and its input
// is stdin.
func TestStories(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			args := []string{"-"}
			for _, arg := range d.CmdArgs {
				args = append(args, "--"+arg.String())
			}
			stdout, stderr, code := execute(t, d.Input+"\n", args...)
			return fmt.Sprintf("%s%sexit code %d\n", stdout, stderr, code)
		})
	})
}

const (
	kafkasDefaults = "--broker-config=log.retention.hours=168"

	plainTopic = `apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaTopic
metadata:
  name: orders
  labels:
    strimzi.io/cluster: logs
spec:
  partitions: 12
  replicas: 3
  config:
    retention.ms: 604800000
`
	jsonTopic = `{"apiVersion": "kafka.strimzi.io/v1beta2", "kind": "KafkaTopic",
	"metadata": {"name": "orders", "labels": {"strimzi.io\/cluster": "logs"}},
	"spec": {"partitions": 12, "replicas": 3, "config": {"retention.ms": 604800000}}}`
	plainOutput = `---
apiVersion: replication.highwater.dev/v1alpha1
kind: Topic
metadata:
  name: orders
spec:
  partitions: 12
  replicaSetRef:
    name: logs
  replicationFactor: 3
  retention:
    time: 7d
`
)

func TestEverySpellingOfAManifestGivesTheSameTopic(t *testing.T) {
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(plainTopic)
	if err != nil {
		t.Fatal(err)
	}
	with := func(old, replacement string) string { return strings.ReplaceAll(plainTopic, old, replacement) }
	for name, input := range map[string]string{
		"plain":                 plainTopic,
		"CRLF":                  strings.ReplaceAll("---\n"+plainTopic+"---\n", "\n", "\r\n"),
		"byte order mark":       "\ufeff" + plainTopic,
		"concatenated marks":    "\ufeff# first file\n\ufeff---\n" + plainTopic,
		"UTF-16":                utf16,
		"no final newline":      strings.TrimSpace(plainTopic),
		"empty documents":       "---\n# nothing\n---\n" + plainTopic + "...\n---\n",
		"comments":              with("\n", " # comment\n"),
		"v1alpha1":              with("v1beta2", "v1alpha1"),
		"v1beta1":               with("v1beta2", "v1beta1"),
		"v1":                    with("v1beta2", "v1"),
		"quoted number":         with("604800000", `" 604800000 "`),
		"quoted count":          with("12", `"12"`),
		"exponent":              with("604800000", "6.048e+08"),
		"quoted exponent":       with("604800000", `"6.048e+08"`),
		"underscores":           with("604800000", "604_800_000"),
		"merge with override":   with("    retention.ms", "    <<: {retention.ms: 1}\n    retention.ms"),
		"JSON":                  jsonTopic,
		"JSON with a mark":      "\ufeff" + jsonTopic + "\r\n",
		"JSON array":            "[" + jsonTopic + "]",
		"JSON sequence":         `{"kind": "Secret"}` + "\n" + jsonTopic,
		"List":                  `{"apiVersion": "v1", "kind": "List", "items": [` + jsonTopic + `]}`,
		"typed list":            "apiVersion: kafka.strimzi.io/v1\nkind: KafkaTopicList\nitems:\n- " + strings.ReplaceAll(plainTopic[strings.Index(plainTopic, "metadata"):], "\n", "\n  "),
		"identical definitions": plainTopic + "---\n" + plainTopic,
	} {
		if stdout, stderr, code := execute(t, input, "-", kafkasDefaults); stdout != plainOutput || code != session.ExitOK {
			t.Errorf("%s: exit code %d\n%s%s", name, code, stdout, stderr)
		}
	}
}

func TestDirectoriesAreReadRecursively(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, content := range map[string]string{
		"topics/a/orders.YML": plainTopic, "topics/README.md": "# Topics", "topics/.git/config.yaml": "{{",
	} {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	stdout, stderr, code := execute(t, "", "topics", "-f", "./topics/a/orders.YML", kafkasDefaults)
	if stdout != plainOutput || code != session.ExitOK || !strings.Contains(stderr, "topics/README.md: not read") || strings.Contains(stderr, "same spec") {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
	stdout, stderr, code = execute(t, "", "topics", "missing.yaml")
	if stdout != "" || code != session.ExitError || !strings.Contains(stderr, "error: missing.yaml: no such file") {
		t.Errorf("with a missing file: exit code %d\n%s%s", code, stdout, stderr)
	}
}

func TestInvalidFlagsAreUsageErrors(t *testing.T) {
	for args, want := range map[string]string{
		"":                                                 "nothing to import",
		"- --bootstrap-server=localhost:1":                 "not both",
		"--bootstrap-server=localhost:1":                   "pass --replicaset",
		"-r logs --bootstrap-server=,":                     "no broker address",
		"-r logs --bootstrap-server=u:pw@host":             "cannot contain credentials",
		"- -r Logs":                                        "not a valid name",
		"- -n a.b":                                         "not a valid name",
		"- --include=(":                                    "--include: error parsing regexp",
		"- --default-partitions=-1":                        "from 1 to 2048",
		"- --default-replication-factor=33":                "from 1 to 32",
		"- --broker-config=log.retention.hour=1":           "sets no default",
		"- --broker-config=log.retention.hours=many":       "sets no default",
		"--bootstrap-server=localhost:1 " + kafkasDefaults: "only for manifests",
		"- --deletion-policy=delete":                       "Retain or Delete",
	} {
		if _, stderr, code := execute(t, plainTopic, strings.Fields(args)...); code != session.ExitUsage || !strings.Contains(stderr, want) {
			t.Errorf("%q: exit code %d, want a usage error with %q: %s", args, code, want, stderr)
		}
	}
}

func TestMessagesEscapeControlCharacters(t *testing.T) {
	_, stderr, _ := execute(t, `{"kind": "Config\u001b[2JMap", "metadata": {"name": "a\nerror: b"}}`, "-")
	if want := `(Config\x1b[2JMap a\nerror: b)`; !strings.Contains(stderr, want) {
		t.Errorf("stderr is %q, want it to contain %q", stderr, want)
	}
}

func TestManifestsEscapeControlCharacters(t *testing.T) {
	input := strings.Replace(jsonTopic, `"labels"`, `"annotations": {"a": "\u009b\u001b"}, "labels"`, 1)
	for format, want := range map[string]string{"yaml": `"\x9B\e"`, "json": `"\u009b\u001b"`} {
		if stdout, stderr, _ := execute(t, input, "-", "-o", format, kafkasDefaults); !strings.Contains(stdout, want) {
			t.Errorf("want %s in the %s output:\n%q\n%s", want, format, stdout, stderr)
		}
	}
}
