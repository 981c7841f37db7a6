package framework

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/klog/v2"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/highwater-io/highwater/internal/testkit/checkout"
)

const exitNotRun = 3

// notRun lists the prerequisites that were missing.
var notRun []string

// Run runs the selected specs.
func Run(t *testing.T) {
	if err := Flags.validate(); err != nil {
		t.Fatal(err)
	}
	if Flags.root == "" {
		Flags.root = checkout.Root()
	}
	if Flags.Seed == 0 {
		Flags.Seed = uint64(time.Now().UnixNano())
	}
	ctrllog.SetLogger(logr.Discard())
	klog.SetLogger(logr.Discard())
	configureGomega()
	ReportAfterSuite("spec counts", func(report Report) {
		fmt.Print(specCounts(report.SpecReports))
		if report.PreRunStats.SpecsThatWillRun == 0 {
			notRun = append(notRun, fmt.Sprintf("no spec matches %q on the %s backend; see docs/testing.md#end-to-end-tests", report.SuiteConfig.LabelFilter, Flags.backend))
		}
	})

	suite, reporter := GinkgoConfiguration()
	suite.LabelFilter = Flags.labelFilter(suite.LabelFilter)
	suite.RandomSeed = int64(Flags.Seed)
	reporter.SilenceSkips = true
	reporter.JUnitReport = cmp.Or(reporter.JUnitReport, filepath.Join(Path(Flags.artifacts), "junit.xml"))
	RunSpecs(t, "Highwater e2e", suite, reporter)
}

func configureGomega() {
	RegisterFailHandler(Fail)
	EnforceDefaultTimeoutsWhenUsingContexts()
	SetDefaultConsistentlyPollingInterval(time.Second)
	timeout, interval := Seconds(60), 100*time.Millisecond
	if Flags.backend == backendKubeconfig {
		// Image pulls, volume attachment and eviction take minutes, and many polls run kubectl.
		timeout, interval = Seconds(360), 500*time.Millisecond
	}
	SetDefaultEventuallyTimeout(timeout)
	SetDefaultEventuallyPollingInterval(interval)
}

// NotRun skips the spec because a prerequisite is missing. In BeforeAll it skips the container.
func NotRun(format string, args ...any) {
	GinkgoHelper()
	reason := strings.TrimPrefix(fmt.Sprintf(format, args...), "NOT RUN: ")
	notRun = append(notRun, reason)
	Skip("NOT RUN: " + reason)
}

// ExitCode prints the missing prerequisites and turns success into exit code 3 if there were any.
func ExitCode(code int) int {
	for _, reason := range slices.Compact(notRun) {
		fmt.Println("NOT RUN:", reason)
	}
	if code == 0 && len(notRun) > 0 {
		return exitNotRun
	}
	return code
}
