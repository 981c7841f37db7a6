package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kadm"
)

const franzModule = "github.com/twmb/franz-go"

// The tests of franz-go's pkg/kgo that use real brokers, by their result on Apache Kafka.
var (
	franzPasses = strings.Fields(`TestUnknownGroupOffsetFetchPinned TestPing TestIssue1034 TestIssue325
		TestConsumeTopicRetrieval TestConsumeTopicRetrieval_Many TestConsumeRegex Test848RegexBrokerResolves TestIssue337
		TestDirectPartitionPurge TestIssue434 TestAddRemovePartitions TestPauseIssue489 TestPauseIssueOct2023 TestIssue523
		TestIssue648 TestIssue810 TestIssue865 TestIssueFetchLargerThanBrokerMaxReadBytes TestPooling TestGroupSimple
		TestHookPollStart TestConsumeMaxDecompressBatchBytes TestGroupETL TestClient_Produce TestIssue769
		TestIssueProduceSyncManualPartitionNegativeDoesNotPanic TestIssue831 TestClient_ProduceLargeMessages`)
	franzShares = strings.Fields(`TestShareGroup TestConsumeRegexShareSkipsInternal TestShareGroupETL
		TestShareGroupAckOnClose TestShareGroupOffsetsAdmin`)
)

const franzSkip = "TestIssueProduceBrokerTooOldFailsRecords"

func runFranzTests(t *trial) {
	t.check(fmt.Sprintf("%d tests pass", len(franzPasses)), func() error {
		return errors.Join(t.findFranzVersion(), t.franzTests(franzPasses, "PASS"))
	})
	t.check("1 test skips itself, as on Kafka", func() error { return t.franzTest(franzSkip, "SKIP") })
}

// runFranzShareTests adds failovers to TestShareGroupETL, which checks a chain of 2 share groups for lost records.
func runFranzShareTests(t *trial) {
	if !t.enableQueues() {
		return
	}
	t.step(fmt.Sprintf("%d tests pass", len(franzShares)), func() error {
		return errors.Join(t.findFranzVersion(), t.franzTests(franzShares, "PASS"))
	})
	const name = "TestShareGroupETL"
	for _, role := range []string{leaderRole, coordinatorRole} {
		t.step(name+" passes with a "+role+" killed", func() error {
			before, err := t.admin.ListGroupsByType(t.ctx, []string{"share"})
			if err != nil {
				return err
			}
			test, err := t.start("test", t.franzCommand(name, 1)...)
			if err != nil {
				return err
			}
			test.stopping = true // It exits by itself.
			if err := t.killForNewShareGroup(test, role, before); err != nil {
				return err
			}
			if err := t.awaitOutput(test, `(?m)^(PASS|FAIL)$`); err != nil {
				return err
			}
			return franzVerdict(name, "PASS", test.output(), nil)
		})
	}
}

// killForNewShareGroup pauses a test once it has a share group with an assignment, and restarts a broker of that group.
func (t *trial) killForNewShareGroup(test *process, role string, before kadm.ListedGroups) error {
	defer test.Signal(syscall.SIGCONT)
	var group, topic string
	if err := t.await("a share group", func(ctx context.Context) error {
		test.Signal(syscall.SIGSTOP)
		listed, err := t.admin.ListGroupsByType(ctx, []string{"share"})
		for group = range listed {
			described, _ := t.admin.DescribeShareGroups(ctx, group) // without members after an error
			if _, old := before[group]; !old && len(described[group].Members) > 0 {
				topic = described[group].Members[0].SubscribedTopicNames[0]
				return nil
			}
		}
		test.Signal(syscall.SIGCONT)
		return errors.Join(err, errors.New("no new group has members"))
	}); err != nil {
		return err
	}
	return t.withoutRole(role, group, topic, func() error { return nil })
}

// runFranzETL runs TestTxnEtl, which checks chains of consume-transform-produce groups for exactly-once.
func runFranzETL(t *trial) {
	const name = "TestTxnEtl"
	var test *process
	t.step("start "+name, func() (err error) {
		if err := t.findFranzVersion(); err != nil {
			return err
		}
		if test, err = t.start("test", t.franzCommand(name, 1)...); err == nil {
			test.stopping = true // It exits by itself.
		}
		return err
	})
	t.step("failover in a transaction", func() error {
		if len(t.brokers) == 1 {
			return errNotApplicable
		}
		// The test fails if a group cannot connect to a dead broker, with Apache Kafka too, so it waits for the restart.
		defer test.Signal(syscall.SIGCONT)
		transaction, err := t.pauseInTransaction(test, "", func() error { return nil })
		if err != nil {
			return err
		}
		return t.withoutBroker(transaction.Coordinator, t.awaitCoordinators)
	})
	t.step(name+" passes", func() error {
		if err := t.awaitOutput(test, `(?m)^(PASS|FAIL)$`); err != nil {
			return err
		}
		return franzVerdict(name, "PASS", test.output(), nil)
	})
}

func (t *trial) findFranzVersion() error {
	version, err := t.execute("", append(goDriver(franzModule)(t), "version", t.bootstrap())...)
	t.version = strings.TrimSpace(version)
	return err
}

func (t *trial) franzTests(names []string, want string) error {
	var errs []error
	for _, name := range names {
		attempts := 1
		if name == "Test848RegexBrokerResolves" {
			// It stops polling after records from any 2 topics, and fails if __consumer_offsets was one of them.
			attempts = 10
		}
		err := t.franzTest(name, want)
		for ; attempts > 1 && err != nil && strings.Contains(err.Error(), "did not consume from"); attempts-- {
			err = t.franzTest(name, want)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// franzTest runs a test in a process of its own.
func (t *trial) franzTest(name, want string) error {
	count := 1
	if name == "TestGroupSimple" { // Its KIP-848 half skips itself until an earlier test has requested ApiVersions.
		count = 2
	}
	output, err := t.execute("", t.franzCommand(name, count)...)
	return franzVerdict(name, want, output, err)
}

func (t *trial) franzCommand(name string, count int) []string {
	return []string{"env", "KGO_SEEDS=" + t.bootstrap(), fmt.Sprintf("KGO_TEST_RF=%d", len(t.brokers)),
		"KGO_TEST_RECORDS=2000", "KGO_TEST_MAX_TOPIC_PARTS=3", t.installed["go"] + "/kgo.test",
		"-test.v", "-test.run=^" + name + "$", fmt.Sprintf("-test.count=%d", count)}
}

// franzVerdict checks the last run of a test. A test that passes must not skip a subtest.
func franzVerdict(name, want, output string, err error) error {
	output = output[max(0, strings.LastIndex(output, "=== RUN   "+name+"\n")):]
	if err != nil || !strings.Contains(output, "--- "+want+": "+name+" ") || want == "PASS" && strings.Contains(output, "--- SKIP") {
		return fmt.Errorf("%s did not report %s:\n%s", name, want, tail(output))
	}
	return nil
}
