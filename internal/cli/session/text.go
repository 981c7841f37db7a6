package session

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/highwater-io/highwater/internal/printable"
)

// Width is the number of columns at which Wrap breaks lines.
const Width = 120

// None is printed for an empty value.
const None = "-"

// Text escapes control characters, including line breaks and tabs, and invalid UTF-8. Text from a cluster or a file
// must pass through it on its way to a terminal.
func Text(s string) string { return printable.Escape(s) }

// Table aligns columns in the style of kubectl get.
type Table struct{ w *tabwriter.Writer }

// NewTable starts a table, with a header row if there are headers. The caller must call Flush.
func NewTable(w io.Writer, headers ...any) *Table {
	t := &Table{tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)}
	if len(headers) > 0 {
		t.Row(headers...)
	}
	return t
}

// Row adds a row. Each cell is formatted with fmt.Sprint and escaped with Text; an empty one becomes None.
func (t *Table) Row(cells ...any) {
	texts := make([]string, len(cells))
	for i, cell := range cells {
		texts[i] = cmp.Or(Text(fmt.Sprint(cell)), None)
	}
	fmt.Fprintln(t.w, strings.Join(texts, "\t"))
}

// Flush writes the table. Format.Print reports write errors.
func (t *Table) Flush() { _ = t.w.Flush() }

// IDs formats node IDs as "0,1,2", or None if there are none.
func IDs[T ~int32](ids []T) string {
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = strconv.Itoa(int(id))
	}
	return cmp.Or(strings.Join(texts, ","), None)
}

// Brokers names brokers in a sentence: "broker 1", "broker 0, 1 or 2". conjunction is "and" or "or".
func Brokers(ids []int32, conjunction string) string {
	n := len(ids) - 1
	if n < 1 {
		return "broker " + IDs(ids)
	}
	return fmt.Sprintf("broker %s %s %d", strings.ReplaceAll(IDs(ids[:n]), ",", ", "), conjunction, ids[n])
}

// Count formats a quantity with a regular English noun: "1 partition", "2 partitions".
func Count[T ~int | ~int32 | ~int64](n T, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Age formats the time from then to now as kubectl does: "45s", "3m20s", "2d".
func Age(then, now time.Time) string { return duration.HumanDuration(max(0, now.Sub(then))) }

// Wrap writes escaped text in lines of about Width characters. The first line starts with prefix, and the others are
// indented to match. It does not split words, so that names and commands can be copied.
func Wrap(w io.Writer, prefix, text string) {
	line, empty := prefix, true
	for word := range strings.FieldsSeq(text) {
		word = Text(word)
		switch {
		case empty:
			line, empty = line+word, false
		case utf8.RuneCountInString(line)+1+utf8.RuneCountInString(word) > Width:
			fmt.Fprintln(w, line)
			line = strings.Repeat(" ", len(prefix)) + word
		default:
			line += " " + word
		}
	}
	fmt.Fprintln(w, strings.TrimRight(line, " "))
}

// Field writes a labelled value of a report's header.
func Field(w io.Writer, label, value string) { Wrap(w, fmt.Sprintf("%-13s", label+":"), value) }

// Section writes a titled list, or nothing if there are no items.
func Section(w io.Writer, title string, items []string) {
	if len(items) > 0 {
		fmt.Fprintf(w, "\n%s:\n", title)
	}
	for _, item := range items {
		Wrap(w, "  - ", item)
	}
}

// Bytes formats a size with a binary unit: "512 B", "1.5 MiB".
func Bytes(n int64) string {
	if n < 1024 {
		return fmt.Sprintf("%d B", n)
	}
	value, units := float64(n)/1024, "KMGTPE"
	for value >= 1023.95 {
		value, units = value/1024, units[1:]
	}
	return fmt.Sprintf("%.1f %ciB", value, units[0])
}
