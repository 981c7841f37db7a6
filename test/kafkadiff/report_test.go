package main

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
)

func table(t *testing.T, rows ...string) []listing {
	t.Helper()
	listed, err := parseListed(listingHeader + "\n|---|---|---|---|---|---|\n" + strings.Join(rows, "\n") + "\n\n| Another | Table |\n")
	if err != nil {
		t.Fatal(err)
	}
	return listed
}

// heartbeatRun is a run of one Heartbeat with these error codes.
func heartbeatRun(version, kafka, highwater int16) *scenarioRun {
	with := func(code int16) transcript {
		response := testNormalizer(1000).message(&kmsg.HeartbeatResponse{ErrorCode: code})
		return transcript{steps: []step{{label: "unknown group", key: kmsg.Heartbeat, version: version, request: leaf("request"), response: response}}}
	}
	return &scenarioRun{scenario: scenario{name: "test"}, key: kmsg.Heartbeat, version: version, kafka: with(kafka), highwater: with(highwater)}
}

func TestVerdict(t *testing.T) {
	const row = "| Heartbeat, SyncGroup | `unknown *` | `ErrorCode` | `UNKNOWN_MEMBER_ID` | `NONE` | Because. |"
	same, different := heartbeatRun(0, 25, 25), heartbeatRun(1, 25, 0)
	generic, aborted := heartbeatRun(1, 0, 0), heartbeatRun(1, 0, 0)
	generic.generic, aborted.highwater.err = true, errors.New("timed out")
	for name, c := range map[string]struct {
		second *scenarioRun
		rows   []string
		apis   apiSet
		passes bool
		output string
	}{
		"equal":                {second: heartbeatRun(1, 0, 0), passes: true, output: "only Highwater has v1"},
		"unlisted":             {second: different, output: "UNLISTED Heartbeat v1, case `unknown group`, field `ErrorCode`"},
		"listed":               {second: different, rows: []string{row}, passes: true},
		"another value":        {second: heartbeatRun(1, 25, 27), rows: []string{row}, output: "UNLISTED"},
		"another case":         {second: different, rows: []string{strings.Replace(row, "unknown *", "unknown", 1)}, output: "UNLISTED"},
		"another field":        {second: different, rows: []string{strings.Replace(row, "ErrorCode", "Code", 1)}, output: "UNLISTED"},
		"another API":          {second: different, rows: []string{strings.Replace(row, "Heartbeat, ", "", 1)}, output: "UNLISTED"},
		"stale row":            {second: heartbeatRun(1, 0, 0), rows: []string{row}, output: page + ":3 lists a difference that no longer occurs"},
		"stale row, some APIs": {second: heartbeatRun(1, 0, 0), rows: []string{row}, apis: apiSet{kmsg.Heartbeat}, passes: true},
		"only generic cases":   {second: generic, output: "Heartbeat v1 has no cases"},
		"aborted":              {second: aborted, output: "did not finish: timed out"},
		"API not served":       {second: heartbeatRun(1, 0, 0), apis: apiSet{kmsg.EndTxn}, output: "does not advertise EndTxn"},
	} {
		r := newReport([]*scenarioRun{same, c.second}, table(t, c.rows...), versionTable{kmsg.Heartbeat: {0, 1}}, versionTable{kmsg.Heartbeat: {0, 0}}, c.apis)
		var out strings.Builder
		r.print(&out, false)
		if err := r.err(); (err == nil) != c.passes || !strings.Contains(out.String(), c.output) {
			t.Errorf("%s: error %v; want passing %v and %q in:%s", name, err, c.passes, c.output, &out)
		}
	}
}

func TestInvalidRowsAreRejected(t *testing.T) {
	for row, want := range map[string]string{
		"| Fetch | `a` | `b` | `c` | `d` | |":        "including a reason",
		"| Fetch | `a` | `b` | Because. |":           "6 cells",
		"| Fetsch | `a` | `b` | `c` | `d` | Why. |":  "unknown API",
		"| All | Any | Any | `c` | `d` | Because. |": "matches every difference",
	} {
		if _, err := parseListed(listingHeader + "\n" + row); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", row, err, want)
		}
	}
}

func TestCompatibilityPageListsDifferences(t *testing.T) {
	if listed, err := readListed(filepath.Join("..", "..", page)); err != nil || len(listed) == 0 {
		t.Errorf("%d rows, error %v", len(listed), err)
	}
}

func TestEveryClientAPIVersionHasAScenario(t *testing.T) {
	served := versionTable{}
	for _, api := range wire.TableFor(wire.External) {
		served[kmsg.Key(api.Key)] = versionRange{api.AdvertisedMin, api.Max}
	}
	runs := plan(scenarios(), served, nil)
	for key, versions := range served {
		for version := versions.min; version <= versions.max; version++ {
			if !slices.ContainsFunc(runs, func(r *scenarioRun) bool { return r.key == key && r.version == version && !r.generic }) {
				t.Errorf("%s v%d has no scenario; add one to cases_*.go", apiName(key), version)
			}
		}
	}
}

func TestEveryClientAPIIsComparedUnderACLs(t *testing.T) {
	for _, api := range wire.TableFor(wire.External).Without(kmsg.ApiVersions.Int16(), kmsg.SASLHandshake.Int16(), kmsg.SASLAuthenticate.Int16()) {
		if key := kmsg.Key(api.Key); probes[key] == nil {
			t.Errorf("%s has no entry in probes", apiName(key))
		}
	}
}
