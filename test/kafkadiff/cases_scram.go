package main

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// Credentials are cluster-wide, and a request without users describes all of them.
var scramScenarios = []scenario{
	{name: "SCRAM credentials", keys: keys(kmsg.AlterUserSCRAMCredentials, kmsg.DescribeUserSCRAMCredentials), exclusive: true, play: scramCredentials},
	{name: "invalid SCRAM credentials", keys: keys(kmsg.AlterUserSCRAMCredentials), play: invalidScramCredentials},
}

type (
	scramUpsertion = kmsg.AlterUserSCRAMCredentialsRequestUpsertion
	scramDeletion  = kmsg.AlterUserSCRAMCredentialsRequestDeletion
)

func (s *session) credential(user string, mechanism int8, iterations int32) scramUpsertion {
	size := 32
	if mechanism == access.SHA512 {
		size = 64
	}
	return scramUpsertion{Name: user, Mechanism: mechanism, Iterations: iterations, Salt: s.bytes(24), SaltedPassword: s.bytes(size)}
}

func upsertCredentials(upsertions ...scramUpsertion) *kmsg.AlterUserSCRAMCredentialsRequest {
	return &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: upsertions}
}

func deleteCredentials(deletions ...scramDeletion) *kmsg.AlterUserSCRAMCredentialsRequest {
	return &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: deletions}
}

func describeCredentials(users ...string) *kmsg.DescribeUserSCRAMCredentialsRequest {
	req := &kmsg.DescribeUserSCRAMCredentialsRequest{}
	for _, user := range users {
		req.Users = append(req.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: user})
	}
	return req
}

func scramCredentials(s *session) {
	alice, bob, unknown := s.name("alice"), s.name("CN=bob,O=ü ="), s.name("unknown")
	alter := func(label string, req *kmsg.AlterUserSCRAMCredentialsRequest) {
		s.check(label, req)
		s.settle()
		s.check("after "+label, describeCredentials(alice, bob))
	}
	s.check("no credentials", describeCredentials())
	alter("create", upsertCredentials(s.credential(alice, access.SHA256, 4096), s.credential(bob, access.SHA512, 16384)))
	alter("second mechanism", upsertCredentials(s.credential(alice, access.SHA512, 8192)))
	alter("replace", upsertCredentials(s.credential(alice, access.SHA256, 5000)))
	s.check("null users", describeCredentials())
	s.check("no users", &kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{}})
	s.check("unknown user", describeCredentials(unknown, bob))
	s.check("duplicate user", describeCredentials(alice, bob, alice, unknown, unknown))
	s.check("empty name", describeCredentials(""))

	alice256, alice512 := scramDeletion{Name: alice, Mechanism: access.SHA256}, scramDeletion{Name: alice, Mechanism: access.SHA512}
	bob256, bob512 := scramDeletion{Name: bob, Mechanism: access.SHA256}, scramDeletion{Name: bob, Mechanism: access.SHA512}
	alter("2 upsertions of a user", upsertCredentials(s.credential(bob, access.SHA256, 4096), s.credential(bob, access.SHA512, 4096)))
	alter("2 deletions of a user", deleteCredentials(alice256, alice512))
	alter("deletion and upsertion of a user", &kmsg.AlterUserSCRAMCredentialsRequest{
		Deletions:  []scramDeletion{alice256, bob256},
		Upsertions: []scramUpsertion{s.credential(alice, access.SHA512, 4096), s.credential(bob, access.SHA512, 4096)},
	})
	alter("existing and missing credential", deleteCredentials(alice256, bob256))
	alter("delete", deleteCredentials(alice512, bob512))
}

func invalidScramCredentials(s *session) {
	try := func(label string, edit func(*scramUpsertion)) {
		credential := s.credential(s.name(label), access.SHA256, 4096)
		edit(&credential)
		s.check(label, upsertCredentials(credential))
	}
	s.check("no changes", upsertCredentials())
	try("empty name", func(u *scramUpsertion) { u.Name = "" })
	try("mechanism 0", func(u *scramUpsertion) { u.Mechanism = 0 })
	try("unknown mechanism", func(u *scramUpsertion) { u.Mechanism = 3 })
	try("too few iterations", func(u *scramUpsertion) { u.Iterations = 4095 })
	try("too many iterations", func(u *scramUpsertion) { u.Iterations = 16385 })
	try("negative iterations", func(u *scramUpsertion) { u.Iterations = -1 })
	try("long name", func(u *scramUpsertion) { u.Name += strings.Repeat("n", access.MaxUserNameBytes) })
	try("empty salt", func(u *scramUpsertion) { u.Salt = []byte{} })
	try("long salt", func(u *scramUpsertion) { u.Salt = s.bytes(access.MaxSaltBytes + 1) })
	try("short salted password", func(u *scramUpsertion) { u.SaltedPassword = u.SaltedPassword[:8] })
	s.check("delete with an empty name", deleteCredentials(scramDeletion{Mechanism: access.SHA256}))
	s.check("delete with an unknown mechanism", deleteCredentials(scramDeletion{Name: s.name("user"), Mechanism: 3}))
}
