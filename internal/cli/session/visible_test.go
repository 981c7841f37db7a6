package session

import (
	"testing"

	"github.com/highwater-io/highwater/pkg/kafka/visible"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestOneConfirmedBrokerIsEnoughForATenant(t *testing.T) {
	results := map[int32]NodeResult[visible.Metadata]{0: {Err: visible.ErrUnconfirmed}, 1: {Err: errFenced}}
	_, err := anyConfirmed(results)
	wantError(t, err, "leader of the metadata quorum")
	m, err := visible.Of(metadata.Empty(), "User:shop.app", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	results[2] = NodeResult[visible.Metadata]{Value: m}
	if v, err := anyConfirmed(results); err != nil || v.Principal != "User:shop.app" {
		t.Errorf("got %+v, %v", v, err)
	}
}
