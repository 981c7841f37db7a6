package wire

import (
	"context"
	"encoding/binary"
	"regexp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Feature is a feature level range, as ApiVersions names it (KIP-584).
type Feature struct {
	Name     string
	Min, Max int16
}

// Features are what a node supports and what its cluster has finalized.
type Features struct {
	Supported []Feature
	Finalized []Feature
	// FinalizedEpoch is the metadata offset that Finalized was read at, -1 when nothing is known.
	FinalizedEpoch int64
}

// wallTag is the tagged field of an ApiVersions response that has the node's wall clock, in ms since 1970.
const wallTag = 10_000

// WallMillis reads the wall clock of the other node, in ms since 1970. It returns 0 if that does not report it.
func (c *Conn) WallMillis(ctx context.Context) (ms int64, _ error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "highwater-clock", "1"
	resp, err := c.RequestMax(ctx, req, apiVersionsMax)
	if err != nil {
		return 0, err
	}
	versions := resp.(*kmsg.ApiVersionsResponse)
	versions.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == wallTag && len(value) == 8 {
			ms = int64(binary.BigEndian.Uint64(value))
		}
	})
	return ms, kerr.ErrorForCode(versions.ErrorCode)
}

// clientSoftware is the form that KIP-511 asks of a client's name and version.
var clientSoftware = regexp.MustCompile(`^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$`)

// checkAPIVersions rejects a malformed request, and one that is meant for another cluster or node (KIP-1242).
func checkAPIVersions(req *kmsg.ApiVersionsRequest, cfg *ServerConfig) *kerr.Error {
	namesSoftware := clientSoftware.MatchString(req.ClientSoftwareName) &&
		clientSoftware.MatchString(req.ClientSoftwareVersion)
	switch {
	case req.Version >= 3 && !namesSoftware:
		return kerr.InvalidRequest
	case req.Version < 5:
		return nil
	case (req.ClusterID == nil) != (req.NodeID == int32(ident.NoNode)):
		return kerr.InvalidRequest
	case req.ClusterID == nil || cfg.ClusterID.IsZero():
		return nil
	case *req.ClusterID != cfg.ClusterID.String() || req.NodeID != int32(cfg.NodeID):
		return kerr.RebootstrapRequired
	}
	return nil
}

// apiVersions answers a request whose version is in the table.
func apiVersions(req *kmsg.ApiVersionsRequest, cfg *ServerConfig) *kmsg.ApiVersionsResponse {
	resp := kmsg.NewPtrApiVersionsResponse()
	if code := checkAPIVersions(req, cfg); code != nil {
		resp.ErrorCode = code.Code
		return resp
	}
	if cfg.Wall != nil && cfg.Listener != External {
		resp.UnknownTags.Set(wallTag, binary.BigEndian.AppendUint64(nil, uint64(cfg.Wall().UnixMilli())))
	}
	f := cfg.Features()
	for _, row := range cfg.Versions {
		key := kmsg.NewApiVersionsResponseApiKey()
		key.ApiKey, key.MinVersion, key.MaxVersion = row.Key, row.AdvertisedMin, row.Max
		resp.ApiKeys = append(resp.ApiKeys, key)
	}
	for _, supported := range f.Supported {
		s := kmsg.NewApiVersionsResponseSupportedFeature()
		s.Name, s.MinVersion, s.MaxVersion = supported.Name, supported.Min, supported.Max
		if req.Version < 4 && s.MinVersion == 0 {
			continue // Clients before version 4 can't decode a minimum of 0 (KAFKA-17011).
		}
		resp.SupportedFeatures = append(resp.SupportedFeatures, s)
	}
	resp.FinalizedFeaturesEpoch = f.FinalizedEpoch
	if f.FinalizedEpoch >= 0 {
		for _, finalized := range f.Finalized {
			e := kmsg.NewApiVersionsResponseFinalizedFeature()
			e.Name, e.MinVersionLevel, e.MaxVersionLevel = finalized.Name, finalized.Min, finalized.Max
			resp.FinalizedFeatures = append(resp.FinalizedFeatures, e)
		}
	}
	return resp
}

// unsupportedAPIVersions is what a client gets that asked in a version above ours: the answer in version 0,
// which everybody can read, with the range to try again in.
func unsupportedAPIVersions(table VersionTable) *kmsg.ApiVersionsResponse {
	resp := kmsg.NewPtrApiVersionsResponse()
	resp.ErrorCode = kerr.UnsupportedVersion.Code
	if row, ok := table.Lookup(int16(kmsg.ApiVersions)); ok {
		key := kmsg.NewApiVersionsResponseApiKey()
		key.ApiKey, key.MinVersion, key.MaxVersion = row.Key, row.AdvertisedMin, row.Max
		resp.ApiKeys = append(resp.ApiKeys, key)
	}
	return resp
}
