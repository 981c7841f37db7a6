package main

import (
	"crypto/pbkdf2"
	"crypto/sha512"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/release"
)

// runRotation rotates the password of a running client with the operator's requests. Kafka has no equivalent.
func (c client) runRotation(t *trial) {
	q := &quickStart{trial: t, client: c, topic: t.name + "-topic", group: t.name + "-group"}
	step := func(name string, actions ...func() error) {
		t.step(name, func() error {
			if t.isKafka {
				return errNotApplicable
			}
			return inOrder(actions...)
		})
	}
	as := func(mechanism, password string) func() error {
		return func() error { return q.logIn(login{mechanism, passwordUser, password}) }
	}
	const old, next = "wrong", "next" // wrongPassword tries the first.
	now := time.Now()
	step("before the rotation", q.prepareUsers, t.finalize, func() error { return t.storePassword(old, nil) }, as(scram512, old), q.produce, q.subscribe)
	step("old password during the overlap", func() error {
		kept, err := access.DeriveCredential(new(upsertion(old)))
		if err != nil {
			return err
		}
		return t.storePassword(next, &access.Overlap{AtMs: now.UnixMilli(), StoredKey: kept.StoredKey, UntilMs: now.Add(time.Hour).UnixMilli()})
	}, q.produce, as(plain, old), q.produce, q.awaitRecords, q.commit)
	step("new password during the overlap", as(plain, next), q.produce, as(scram512, next), q.produce, q.awaitRecords, q.commit, q.leave(0), q.subscribe)
	step("after the overlap", func() error { return t.storePassword(next, &access.Overlap{AtMs: now.UnixMilli()}) },
		q.produce, q.awaitRecords, q.commit, q.leave(0), q.wrongPassword)
}

// finalize raises the format version, as the operator does in a new cluster.
func (t *trial) finalize() error {
	request := kmsg.NewPtrUpdateFeaturesRequest()
	request.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: metadata.FeatureFormat, MaxVersionLevel: int16(release.Current), UpgradeType: 1}}
	response, err := request.RequestWith(t.ctx, t.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.ErrorCode)
}

// upsertion returns the application's SCRAM-SHA-512 credential. All have the same salt.
func upsertion(password string) kmsg.AlterUserSCRAMCredentialsRequestUpsertion {
	u := kmsg.AlterUserSCRAMCredentialsRequestUpsertion{Name: passwordUser, Mechanism: access.SHA512, Iterations: 4096, Salt: []byte("the same for all passwords")}
	u.SaltedPassword, _ = pbkdf2.Key(sha512.New, password, u.Salt, int(u.Iterations), sha512.Size) // It fails only for other sizes.
	return u
}

// storePassword returns once every broker has the password. overlap may be nil.
func (t *trial) storePassword(password string, overlap *access.Overlap) error {
	request := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	request.Upsertions = append(request.Upsertions, upsertion(password))
	if overlap != nil {
		overlap.AddTo(&request.Upsertions[0])
	}
	response, err := request.RequestWith(t.ctx, t.client)
	if err != nil {
		return err
	}
	return errors.Join(kerr.ErrorForCode(response.Results[0].ErrorCode), t.settle())
}
