package cluster

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// Features has the calls for feature levels (KIP-584). A Connection may implement it.
type Features interface {
	// SupportedFeatures returns the levels that the node at address supports. The metadata has those of registered
	// brokers, but not those of voters.
	SupportedFeatures(ctx context.Context, address string) ([]metadata.SupportedFeature, error)
	// UpgradeFeature raises the level of a feature. It is bounded by AdminTimeout and safe to repeat, and a rejection by
	// the controller is a RefusedError.
	UpgradeFeature(ctx context.Context, name string, level int16) error
}

// SupportedFeatures opens its own connection, because a node reports its features in the handshake.
func (l *live) SupportedFeatures(ctx context.Context, address string) (features []metadata.SupportedFeature, err error) {
	conn, err := l.dialer.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	for _, f := range conn.Features().Supported {
		features = append(features, metadata.SupportedFeature{Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max})
	}
	return features, nil
}

func (l *live) UpgradeFeature(ctx context.Context, name string, level int16) error {
	return Requester(l.request).UpgradeFeature(ctx, name, level)
}

// featureUpgrade is the upgrade type with which the controller rejects a lower level (KIP-778).
const featureUpgrade int8 = 1

// UpgradeFeature implements Features.
func (r Requester) UpgradeFeature(ctx context.Context, name string, level int16) error {
	request := kmsg.NewPtrUpdateFeaturesRequest()
	request.TimeoutMillis = timeoutMillis()
	request.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: name, MaxVersionLevel: level, UpgradeType: featureUpgrade}}
	response, err := ask[*kmsg.UpdateFeaturesResponse](ctx, r.admin(), request)
	if err != nil {
		return err
	}
	return wrap(explained(response.ErrorCode, response.ErrorMessage), "upgrade", name)
}
