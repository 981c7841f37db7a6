package replication

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// killRound reassigns both partitions to random brokers. It kills one process while the idle partition's reassignment
// is held open, and one at a random time around the busy partition's.
func (f *reassignFixture) killRound(ctx context.Context, random *rand.Rand) {
	current := f.replicas(idle)
	adds := func(target []int32) bool { return len(fw.Without(target, current...)) > 0 }
	removes := func(target []int32) bool { return len(fw.Without(current, target...)) > 0 }
	target := randomBrokers(random, func(target []int32) bool { return adds(target) && removes(target) })
	victim := randomVictim(random, slices.Concat(current, target))
	f.reassignIdle(ctx, target, func() { f.kill(ctx, victim) })

	current = f.replicas(busy)
	target = randomBrokers(random, func(target []int32) bool { return adds(target) || removes(target) })
	victim = randomVictim(random, slices.Concat(current, target))
	before := f.assign(ctx, busy, target)
	fw.Delay(ctx, time.Duration(random.Int64N(int64(300*time.Millisecond))))
	f.kill(ctx, victim)
	f.expectCompleted(ctx, before, target)
}

// kill sends SIGKILL. For a broker, it waits until the next incarnation is registered and unfenced.
func (f *reassignFixture) kill(ctx context.Context, victim string) {
	By("killing " + victim)
	before := f.watch.Image()
	offset, _ := before.Position()
	// The victim may still be restarting after the previous kill.
	Eventually(ctx, f.Local.KillProcess).WithArguments(victim).Within(fw.Seconds(30)).ShouldNot(BeEmpty())
	f.count.kills++
	Eventually(ctx, func(g Gomega) {
		image := f.watch.Image()
		for b := range image.Brokers() {
			if fw.PodName(int32(b.ID)) == victim {
				g.Expect(b.Epoch).To(BeNumerically(">", offset), "the broker epoch is the offset of the registration")
				g.Expect(b.Active()).To(BeTrueBecause("%s should be unfenced", victim))
			}
		}
	}).Should(Succeed())
}

// randomVictim returns an involved broker (70%), a voter (20%) or the operator.
func randomVictim(random *rand.Rand, involved []int32) string {
	switch x := random.IntN(10); {
	case x < 7:
		return fw.PodName(involved[random.IntN(len(involved))])
	case x < 9:
		return fw.PodName(voters[random.IntN(len(voters))])
	}
	return fw.Operator
}

// randomBrokers returns an acceptable assignment of 1 to 3 brokers.
func randomBrokers(random *rand.Rand, acceptable func([]int32) bool) []int32 {
	for {
		all := slices.Clone(brokers)
		random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		if target := all[:1+random.IntN(3)]; acceptable(target) {
			return target
		}
	}
}
