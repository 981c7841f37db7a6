package cluster

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// Features has the calls for feature levels (KIP-584).
type Features interface {
	// SupportedFeatures returns the levels that the node at address supports. The metadata has those of registered
	// brokers, but not those of voters.
	SupportedFeatures(ctx context.Context, address string) ([]metadata.SupportedFeature, error)
	// UpgradeFeature raises the level of a feature. It is bounded by AdminTimeout and safe to repeat, and a rejection by
	// the controller is a RefusedError.
	UpgradeFeature(ctx context.Context, name string, level int16) error
	// DisableFeature sets the level of a feature to 0, unless that is unsafe. It fails as UpgradeFeature does.
	DisableFeature(ctx context.Context, name string) error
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

func (l *live) DisableFeature(ctx context.Context, name string) error {
	return Requester(l.request).DisableFeature(ctx, name)
}

// The upgrade types with which the controller rejects a lower level, and a higher one (KIP-778).
const featureUpgrade, featureSafeDowngrade int8 = 1, 2

// UpgradeFeature implements Features.
func (r Requester) UpgradeFeature(ctx context.Context, name string, level int16) error {
	return r.updateFeature(ctx, "upgrade", name, level, featureUpgrade)
}

// DisableFeature implements Features.
func (r Requester) DisableFeature(ctx context.Context, name string) error {
	return r.updateFeature(ctx, "disable", name, 0, featureSafeDowngrade)
}

func (r Requester) updateFeature(ctx context.Context, verb, name string, level int16, upgradeType int8) error {
	request := kmsg.NewPtrUpdateFeaturesRequest()
	request.TimeoutMillis = timeoutMillis()
	request.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{
		{Feature: name, MaxVersionLevel: level, UpgradeType: upgradeType},
	}
	response, err := ask[*kmsg.UpdateFeaturesResponse](ctx, r.admin(), request)
	if err != nil {
		return err
	}
	return wrap(explained(response.ErrorCode, response.ErrorMessage), verb, name)
}
