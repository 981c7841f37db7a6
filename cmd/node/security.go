package main

import (
	"github.com/spf13/pflag"

	"github.com/highwater-io/highwater/internal/node"
)

func addSecurityFlags(s *pflag.FlagSet, security *node.Security) {
	s.StringVar(&security.ReplicaSet, "replicaset", "", "NAMESPACE/NAME of the ReplicaSet for which certificates and ServiceAccount tokens must be issued")
	s.StringVar(&security.TLSDir, "tls-dir", "", "directory with tls.crt, tls.key, ca.crt and the files of client listeners; the node reloads them every second")
	s.StringVar((*string)(&security.PeerTLS), "peer-tls", string(node.PeerTLSOff), "mutual TLS among the nodes: off, accept (TLS and plaintext, dial plaintext), prefer (accept both, dial TLS) or require; only adjacent stages can communicate")
	s.StringVar((*string)(&security.Authorization), "authorization", string(node.AuthorizationOff), "what happens to a client's request that no ACL allows: off (serve), audit (log and serve) or enforce (reject); requires --peer-tls=require")
	s.StringArrayVar(&security.SuperUsers, "super-user", nil, "principal that ACLs do not restrict, such as User:admin; repeat the flag for each")
	s.StringVar(&security.ServiceAccountKeysFile, "service-account-keys", "", "file with the issuer and the JSON Web Key Set that verify ServiceAccount tokens")
}
