package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// securedSuffix follows a client's name in the name of its secured suite.
const securedSuffix = "-secured"

// securedSteps is the scenario that every client runs on a secured cluster.
var securedSteps = []step[*quickStart]{
	{scram512, roundTrip(scram512)},
	{scram256, roundTrip(scram256)},
	{plain, roundTrip(plain)},
	{"certificate", roundTrip("")},
	{oauthBearer, roundTrip(oauthBearer)},
	{"wrong password", (*quickStart).wrongPassword},
	{"quota", (*quickStart).consumeAboveQuota},
}

func (c client) runSecured(t *trial) {
	q := &quickStart{trial: t, client: c, topic: t.name + "-topic", group: t.name + "-group"}
	prepared := q.prepareUsers()
	for _, step := range securedSteps {
		t.check(step.name, func() error {
			if prepared != nil {
				return prepared
			}
			defer t.killProcesses()
			return step.run(q)
		})
	}
}

// prepareUsers gives the application the fewest permissions with which it can produce and consume.
func (q *quickStart) prepareUsers() error {
	version, err := q.drive("version")
	if err != nil {
		return err
	}
	q.version = version[0]
	for _, user := range []string{passwordUser, certificateUser, tokenUser} {
		err = errors.Join(err, q.allow(user, kmsg.ACLResourceTypeTopic, q.topic, kmsg.ACLOperationRead, kmsg.ACLOperationWrite),
			q.allow(user, kmsg.ACLResourceTypeGroup, q.group, kmsg.ACLOperationRead))
	}
	// This is the login grant that the operator writes for a User; see pkg/kafka/access.
	err = errors.Join(err, q.allow(tokenUser, kmsg.ACLResourceTypeUser, "token", kmsg.ACLOperationDescribe))
	return errors.Join(err, q.addUser(passwordUser), q.createTopic(q.topic))
}

// logInAsProducer gives the application on a secured cluster the fewest permissions with which it can run transactions.
func (x *transactionTrial) logInAsProducer() error {
	if x.security == nil {
		return nil
	}
	const read, write = kmsg.ACLOperationRead, kmsg.ACLOperationWrite
	return errors.Join(
		x.allow(passwordUser, kmsg.ACLResourceTypeTransactionalId, x.name, write),
		x.allow(passwordUser, kmsg.ACLResourceTypeTopic, x.topic, read, write),
		x.allow(passwordUser, kmsg.ACLResourceTypeGroup, x.group, read),
		// These are for the offsets in a transaction.
		x.allow(passwordUser, kmsg.ACLResourceTypeTopic, x.name, read),
		x.allow(passwordUser, kmsg.ACLResourceTypeGroup, x.name, read),
		x.addUser(passwordUser), x.logIn(login{scram512, passwordUser, x.security.password}),
	)
}

// roundTrip returns a step that produces records, receives them in a group, and commits.
func roundTrip(mechanism string) func(*quickStart) error {
	return func(q *quickStart) error {
		if slices.Contains(q.client.lacks, mechanism) {
			return errNotApplicable
		}
		l := login{mechanism, passwordUser, q.security.password}
		if mechanism == oauthBearer {
			l.user, l.secret = tokenUser, q.security.token
		}
		return inOrder(func() error { return q.logIn(l) }, q.produce, q.subscribe, q.commit, q.leave(0))
	}
}

// wrongPassword requires a prompt report. Some clients exit with it, and others log it and keep reconnecting, as they do with Kafka.
func (q *quickStart) wrongPassword() error {
	if err := q.logIn(login{scram512, passwordUser, "wrong"}); err != nil {
		return err
	}
	began := time.Now()
	produce := append(q.client.driver(q.trial), "produce", q.bootstrap(), q.topic, strconv.Itoa(q.produced), strconv.Itoa(q.produced+1))
	if err := q.awaitComplaint(produce, `(?i)authentication[ _]?(failed|error)`); err != nil {
		return err
	}
	// The clients' request and delivery timeouts are no shorter than this.
	if took := time.Since(began); took >= wait.Scaled(30*time.Second) {
		return fmt.Errorf("the client reported the error only after %v", took)
	}
	stored, err := q.read(q.ctx, q.topic)
	return errors.Join(err, containsExactly(stored, numbers(0, q.produced)))
}

// consumeAboveQuota checks that a client continues after the empty responses with which brokers throttle it.
func (q *quickStart) consumeAboveQuota() error {
	// A partition gets at least 6,000 bytes. A broker's quota allows 5,000 in a window for each partition that it leads.
	const window, bytesPerSecond, batches = 10 * time.Second, 500, 20
	for range batches {
		if err := q.write(q.ctx, q.topic, q.next(batchSize)); err != nil {
			return err
		}
	}
	if err := errors.Join(
		q.setQuota(access.UserEntity, passwordUser, access.ConsumerByteRate, float64(bytesPerSecond*partitions/len(q.brokers))),
		q.settle(), q.logIn(login{scram512, passwordUser, q.security.password}), q.startMember(0),
	); err != nil {
		return err
	}
	began := time.Now()
	if err := q.awaitRecords(); err != nil {
		return err
	}
	if took := time.Since(began); took < window {
		return fmt.Errorf("the client received more than the quota of a window in %v", took)
	}
	return inOrder(q.commit, q.leave(0))
}

func (t *trial) setQuota(entityType, name, key string, bytesPerSecond float64) error {
	altered, err := t.admin.AlterClientQuotas(t.ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: entityType, Name: &name}}, Ops: []kadm.AlterClientQuotaOp{{Key: key, Value: bytesPerSecond}},
	}})
	if err != nil {
		return err
	}
	return altered[0].Err
}
