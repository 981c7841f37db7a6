package main

import (
	"reflect"
	"testing"

	"github.com/spf13/pflag"

	"github.com/highwater-io/highwater/internal/node"
)

func TestSecurityFlags(t *testing.T) {
	var got node.Security
	set := pflag.NewFlagSet("run", pflag.ContinueOnError)
	addSecurityFlags(set, &got)
	err := set.Parse([]string{
		"--replicaset=shop/logs", "--tls-dir=/tls", "--peer-tls=require", "--authorization=audit", "--service-account-keys=/keys.json",
		"--super-user=User:CN=admin,O=shop", "--super-user=User:root",
	})
	want := node.Security{
		ReplicaSet: "shop/logs", TLSDir: "/tls", PeerTLS: node.PeerTLSRequire, Authorization: node.AuthorizationAudit,
		ServiceAccountKeysFile: "/keys.json", SuperUsers: []string{"User:CN=admin,O=shop", "User:root"},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}
