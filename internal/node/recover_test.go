package node

import (
	"strings"
	"testing"
)

func TestRecoverQuorumFromIsValidated(t *testing.T) {
	for name, test := range map[string]struct {
		voter     bool
		addresses []string
		want      string // empty if it is valid
	}{
		"names and addresses": {true, []string{"logs-0.logs-nodes.demo.svc:9095", "[::1]:9095"}, ""},
		"a broker":            {false, []string{"n0:9095"}, "only a voter"},
		"no port":             {true, []string{"n0"}, "must be host:port"},
		"port 0":              {true, []string{"n0:0"}, "a port from 1"},
		"no host":             {true, []string{":9095"}, "must have a host"},
		"a path":              {true, []string{"n0/facts:9095"}, "must have a host"},
		"duplicate":           {true, []string{"n0:9095", "n0:9095"}, "listed twice"},
		"too many":            {true, make([]string, 1001), "the limit is 1000"},
	} {
		config := validConfig()
		config.Voter, config.RecoverQuorumFrom = test.voter, test.addresses
		if err := config.Validate(); (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: got %v, want %q", name, err, test.want)
		}
	}
}
