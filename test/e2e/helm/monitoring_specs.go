package helm

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/localkube"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

const (
	group                        = "billing"
	archive                      = "archive"
	orderRecords, archiveRecords = 3000, 6000
	committedRecords             = 500
)

// Broker 0 leads fw.Topic throughout. Broker 2 leaves its ISR 3 times, which counts as flapping.
var _ = Describe("Prometheus", Ordered, Label("monitoring", "monitoring-faults", "slow"), fw.NeedsLocal, func() {
	BeforeAll(func() { requirePrometheus() })
	c := fw.NewCluster(fw.Setup{Manifests: "test/e2e/helm/testdata/monitoring", MaxRestartBackoff: 20 * time.Second})
	limit := fw.Limit(5 * time.Minute)
	var (
		server *prometheus
		boards map[string]*dashboard
		kafka  *clients
	)

	// alertFor matches an alert about the ReplicaSet with these pairs of label and value.
	alertFor := func(name string, labels ...string) OmegaMatcher {
		matchers := []OmegaMatcher{HaveKeyWithValue("alertname", name), HaveKeyWithValue("namespace", c.Namespace), HaveKeyWithValue("replicaset", fw.ReplicaSetName)}
		for pair := range slices.Chunk(labels, 2) {
			matchers = append(matchers, HaveKeyWithValue(pair[0], pair[1]))
		}
		return And(HaveField("Labels", And(matchers...)), HaveField("Annotations", And(
			HaveKeyWithValue("runbook_url", HaveSuffix("#"+strings.ToLower(name))),
			HaveKeyWithValue("summary", Not(MatchRegexp("<no value>|error expanding|  "))))))
	}
	awaitAlerts := func(ctx context.Context, alerts ...any) {
		GinkgoHelper()
		for _, alert := range alerts {
			Eventually(ctx, server.firing).Within(fw.Seconds(120)).Should(ContainElement(alert))
		}
	}
	awaitRecovery := func(ctx context.Context) {
		GinkgoHelper()
		Eventually(ctx, c.Healthy).Within(fw.Seconds(120)).Should(Succeed())
		boards[overview].expectStats(ctx, map[string]int{
			"Active controllers": 1, "Active brokers": 3, "Fenced brokers": 0, "Offline partitions": 0, "Under min ISR": 0, "Under-replicated": 0,
		})
		Eventually(ctx, boards[overview].current("Nodes")).Should(And(show("up", 6), show("down", 0)))
		// A broker that is killed while it starts can return as the last known leader, which alerts for 10 minutes.
		Eventually(ctx, server.firing).ShouldNot(ContainElement(HaveField("Labels", And(
			HaveKeyWithValue("severity", "critical"), HaveKeyWithValue("alertname", Not(Equal("HighwaterUncleanElection")))))))
	}
	signal := func(name string, s syscall.Signal) { fw.Must(localkube.Signal(c.Local.Dir(), name, s)) }

	BeforeAll(func(ctx SpecContext) {
		chart := newChart(ctx, c)
		discovery := newDiscovery(ctx, chart)
		watched := "watchNamespaces={" + c.Namespace + ",unused}"
		var scrapeConfigs []any
		for _, monitor := range chart.podMonitors(ctx, watched) {
			scrapeConfigs = append(scrapeConfigs, discovery.scrapeConfigs(monitor)...)
		}
		otherRelease := chart.rule(ctx, "watchNamespaces={elsewhere},metrics.port=0,monitoring.prometheusRule.alertLabels.release=other")
		server = startPrometheus(ctx, c.Local.Dir(), scrapeConfigs, chart.rule(ctx, watched), otherRelease)
		boards, kafka = loadDashboards(ctx, chart, server), newClients(c.Local)
	})

	It("scrapes a healthy cluster and raises no alert", limit, func(ctx SpecContext) {
		awaitRecovery(ctx)
		Eventually(ctx, server.query).WithArguments(`up{job="highwater-operator"} == 1`).Should(HaveLen(1))
		// The volumes are directories on the host's disk, which may be nearly full.
		Eventually(ctx, server.firing).ShouldNot(ContainElement(HaveField("Labels", HaveKeyWithValue("alertname", Not(ContainSubstring("Fill"))))))
		boards[quorum].expectStats(ctx, map[string]int{"Voters": 3, "Voters down": 0, "Leader": int(c.ReplicaSet(ctx).Status.Quorum.LeaderID)})
		Eventually(ctx, boards[replication].current("Leaders")).Should(And(show("logs-0", 1), show("logs-1", 0), show("logs-2", 1)))
		Expect(boards[disks].current("Volume usage")(ctx)).To(And(HaveLen(6), HaveEach(And(BeNumerically(">", 0), BeNumerically("<", 1)))))
	})

	It("shows the records that were produced, replicated and consumed", limit, func(ctx SpecContext) {
		// A rate needs samples from before the change.
		Eventually(ctx, server.query).WithArguments(`highwater_build_info offset ` + rateInterval.String()).Should(HaveLen(6))
		kafka.produce(ctx, fw.Topic, orderRecords)
		kafka.produce(ctx, archive, archiveRecords)
		kafka.startLaggingGroup(group, committedRecords)

		const orderBytes, archiveBytes = orderRecords * recordBytes, archiveRecords * recordBytes
		Eventually(ctx, boards[throughput].total("Consumed bytes by broker")).Should(showAbout("logs-0", orderBytes))
		Expect(server.query(ctx, "sum(highwater_produce_appended_records_total)")[0].values).To(HaveExactElements(BeEquivalentTo(orderRecords + archiveRecords)))
		Eventually(ctx, boards[overview].current("Client traffic")).Should(And(show("produced", 0), show("consumed", 0)))
		for title, want := range map[string]OmegaMatcher{
			"Produced records by broker": And(HaveLen(3), showAbout("logs-0", orderRecords), show("logs-1", 0), showAbout("logs-2", archiveRecords)),
			"Produced bytes by broker":   And(showAbout("logs-0", orderBytes), showAbout("logs-2", archiveBytes)),
			"Consumed bytes by broker":   showAbout("logs-0", orderBytes),
			"Replication traffic":        And(showAbout("logs-0 out", 2*orderBytes), showAbout("logs-1 in", orderBytes)),
		} {
			Expect(boards[throughput].total(title)(ctx)).To(want, title)
		}
		Expect(boards[disks].current("Stored records")(ctx)).To(showAbout("Stored records", 3*orderBytes+archiveBytes))
	})

	It("shows the backup of those records", limit, func(ctx SpecContext) {
		board := boards[tiering]
		Eventually(ctx, board.current("In the bucket")).Should(showAbout("In the bucket", (orderRecords+archiveRecords)*recordBytes))
		Eventually(ctx, board.total("Store traffic")).Should(showAbout("uploaded", (orderRecords+archiveRecords)*recordBytes))
		Expect(board.total("Store requests")(ctx)).To(showAbove("put", 0))
		board.expectStats(ctx, map[string]int{"Bucket unusable": 0, "Partitions behind": 0, "Backup behind": 0})
		Expect(board.current("Recovery point age")(ctx)).To(HaveKeyWithValue("Recovery point age", BeNumerically("~", 45, 45)))
	})

	It("shows a group's lag", limit, func(ctx SpecContext) {
		boards[consumers].expectStats(ctx, map[string]int{"Total lag": orderRecords - committedRecords, "Groups": 1, "Unknown lag": 0})
		Expect(boards[consumers].current("Lag")(ctx)).To(show(group+" / "+fw.Topic, orderRecords-committedRecords))
		Expect(boards[consumers].current("Members")(ctx)).To(show(group, 1))
	})

	Context("under a producer", func() {
		BeforeAll(func() { c.Local.StartProducer(fw.Topic, 20*time.Millisecond) })

		It("alerts on growing lag", limit, func(ctx SpecContext) {
			awaitAlerts(ctx, alertFor("HighwaterConsumerLagGrowing", "group", group, "topic", fw.Topic))
		})

		It("reports a lagging follower", limit, func(ctx SpecContext) {
			c.Local.CutReplication(ctx, 2, fw.PodName(0))
			awaitAlerts(ctx, alertFor("HighwaterUnderReplicated"), alertFor("HighwaterAtMinISR"))
			Expect(boards[replication].current("Follower lag, measured by leaders")(ctx)).To(showAbove("broker 2", 100))
			Expect(boards[replication].current("Time since caught up")(ctx)).To(showAbove("broker 2", 4))
			Expect(boards[replication].total("ISR shrinks")(ctx)).To(showAbove("LagTimeExceeded", 0))
			c.Local.HealReplication(ctx, 2, fw.PodName(0))
			awaitRecovery(ctx)
			Eventually(ctx, boards[replication].total("ISR expansions")).Should(showAbove("CaughtUp", 0))
		})

		It("reports a violation of min ISR", limit, func(ctx SpecContext) {
			for _, follower := range []int32{1, 2} {
				c.Local.CutReplication(ctx, follower, fw.PodName(0))
			}
			awaitAlerts(ctx, alertFor("HighwaterUnderMinISR"))
			Eventually(ctx, func(g Gomega) {
				want := kafka.countPartitions(ctx, func(p kadm.PartitionDetail) bool { return len(p.Replicas) > 1 && len(p.ISR) < 2 })
				g.Expect(want).To(BeNumerically(">", 0))
				g.Expect(boards[overview].current("Under min ISR")(ctx)).To(show("Under min ISR", want))
			}).Should(Succeed())
			Eventually(ctx, boards[throughput].peak("Produce errors")).Should(showAbove("NOT_ENOUGH_REPLICAS", 0))
			for _, follower := range []int32{1, 2} {
				c.Local.HealReplication(ctx, follower, fw.PodName(0))
			}
			awaitRecovery(ctx)
		})

		It("reports a broker that keeps getting killed", limit, func(ctx SpecContext) {
			Eventually(ctx, func() []alert {
				_, _ = c.Local.KillProcess(fw.PodName(2)) // fails during the restart backoff
				return server.firing(ctx)
			}).Within(fw.Seconds(120)).Should(ContainElements(
				alertFor("HighwaterNodeDown", "pod", fw.PodName(2)), alertFor("HighwaterNodesFenced"), alertFor("HighwaterOfflinePartitions"),
				alertFor("HighwaterReplicasFlap", "node_id", "2")))
			Expect(boards[overview].peak("Unhealthy partitions")(ctx)).To(show("offline", 1))
			Expect(boards[overview].peak("Brokers by state")(ctx)).To(showAbove("fenced", 0))
			Expect(boards[replication].peak("Flapping replicas")(ctx)).To(showAbove("broker 2", 0))
			awaitRecovery(ctx)
		})

		It("shows a reassignment from both brokers' sides", limit, func(ctx SpecContext) {
			c.EditPartition(ctx, archive, func(s *hwv1alpha1.PartitionSpec) { s.Assignment = []int32{1} })
			Eventually(ctx, c.Partition).WithArguments(archive).Should(HaveField("Status.ISR", HaveExactElements(int32(1))))
			board := boards[replication]
			Eventually(ctx, board.current("Reassignment traffic")).Should(And(show("logs-2 out", 0), show("logs-1 in", 0)))
			Expect(board.total("Reassignment traffic")(ctx)).To(And(
				showAbout("logs-2 out", archiveRecords*recordBytes), showAbout("logs-1 in", archiveRecords*recordBytes), show("logs-0 out", 0)))
			Expect(board.peak("Reassigning partitions")(ctx)).To(show("partitions", 1))
			Expect(board.peak("Follower lag, measured by followers")(ctx)).To(showAbove("logs-1", archiveRecords/2))
			Expect(board.peak("Time throttled")(ctx)).To(showAbove("logs-1", 0))
			board.expectStats(ctx, map[string]int{"Reassigning": 0})
		})

		It("reports an isolated voter, and then its snapshot install", limit, func(ctx SpecContext) {
			rs, board := c.ReplicaSet(ctx), boards[quorum]
			voter := fw.Without(rs.Status.Quorum.Voters, rs.Status.Quorum.LeaderID)[0]
			Expect(c.Local.Isolate(rs, voter)).To(Succeed())
			Eventually(ctx, func() map[string]float64 {
				kafka.growMetadataLog(ctx)
				return board.current("Distance to the log start")(ctx)
			}).Within(fw.Seconds(180)).Should(HaveKeyWithValue("node "+strconv.Itoa(int(voter)), BeNumerically("<", 0)))
			awaitAlerts(ctx, alertFor("HighwaterMetadataStale", "pod", fw.PodName(voter)))

			Expect(c.Local.Heal(rs, voter)).To(Succeed())
			Eventually(ctx, board.total("Snapshot activity")).Should(And(showAbove("installed", 0), showAbove("written", 0), show("failed", 0)))
			size := int(board.current("Metadata size")(ctx)["snapshot"])
			Eventually(ctx, board.total("Snapshot transfers")).Should(showAbout(fw.PodName(voter)+" received", size))
			Eventually(ctx, server.firing).ShouldNot(ContainElement(alertFor("HighwaterMetadataStale")))
			awaitRecovery(ctx)
		})

		It("reports the loss of the quorum and of the operator", limit, func(ctx SpecContext) {
			before := c.ReplicaSet(ctx).Status.Quorum
			paused := []string{fw.Operator, fw.PodName(before.LeaderID), fw.PodName(fw.Without(before.Voters, before.LeaderID)[0])}
			for _, name := range paused {
				signal(name, localkube.Pause)
			}
			awaitAlerts(ctx, alertFor("HighwaterNoActiveController"), alertFor("HighwaterVotersMissing"),
				HaveField("Labels", HaveKeyWithValue("alertname", "HighwaterOperatorDown")))
			boards[quorum].expectStats(ctx, map[string]int{"Active controllers": 0, "Voters down": 2})
			for _, name := range paused {
				signal(name, localkube.Resume)
			}
			awaitRecovery(ctx)
			Eventually(ctx, boards[quorum].current("Epoch")).Should(showAbove("Epoch", int(before.Epoch)))
		})

		It("has data for every panel and variable", limit, func(ctx SpecContext) {
			for uid, board := range boards {
				fw.Logf("%s has %d panels", uid, len(board.Visualizations()))
				want := map[string][]string{"namespace": {c.Namespace}, "replicaset": {fw.ReplicaSetName}}
				if uid == consumers {
					want["group"], want["topic"] = []string{group}, []string{fw.Topic}
				}
				Expect(board.options(ctx)).To(Equal(want), uid)
			}
			By("waiting for an alert to fill the table of firing alerts")
			awaitAlerts(ctx, alertFor("HighwaterConsumerLagGrowing"))
			By("running every query")
			Eventually(ctx, func() (problems []string) {
				for _, board := range boards {
					problems = append(problems, board.problems(ctx)...)
				}
				return problems
			}).Within(fw.Seconds(120)).WithPolling(scrapeInterval).Should(BeEmpty())
		})
	})

	It("evaluated every rule without errors, and raised no alert for another release", limit, func(ctx SpecContext) {
		var data struct {
			Groups []struct {
				Rules []struct{ Name, Health, LastError string }
			}
		}
		Expect(server.get(ctx, "rules", nil, &data)).To(Succeed())
		Expect(data.Groups).To(HaveEach(HaveField("Rules", HaveEach(HaveField("Health", "ok")))))
		Expect(server.history(ctx, `ALERTS{release="other"}`)).To(BeEmpty())
		fw.Logf("alerts that fired: %s", strings.Join(server.labelValues(ctx, `ALERTS{alertstate="firing"}`, "alertname"), ", "))
	})
})
