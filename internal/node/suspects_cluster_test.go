package node

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"testing"

	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// verifyPoint has broker 0 read the first partition of the point of a time, and returns what it finds.
func (c pointsCluster) verifyPoint(atMs int64) []string {
	c.t.Helper()
	get := func(path string, result any) {
		if _, body := c.probe(0, path); json.Unmarshal([]byte(body), result) != nil {
			c.t.Fatalf("%s: %s", path, body)
		}
	}
	var all nodeapi.RestorePoints
	var content nodeapi.RestorePointContent
	var v nodeapi.PinVerification
	get(nodeapi.RestorePointsPath, &all)
	for _, p := range all.Points {
		if p.AtMs == atMs {
			get(nodeapi.RestorePointPath+"?id="+p.ID, &content)
		}
	}
	topic := content.Content[0]
	get(fmt.Sprintf("%s?topicId=%s&index=0&pin=%s&from=0", nodeapi.RestorePointVerifyPath, url.QueryEscape(topic.ID.String()), topic.Partitions[0].Pin), &v)
	return v.Invalid
}

func TestCorruptionThatAReadFindsDamagesOldPointsAndSparesNewOnes(t *testing.T) {
	t.Parallel()
	for name, read := range map[string]func(c pointsCluster, atMs int64){
		"verification": func(c pointsCluster, atMs int64) { c.verifyPoint(atMs) },
		"restore": func(c pointsCluster, atMs int64) {
			c.restoreTopic("stalled", marks.TopicSource{Topic: "orders", AtMs: atMs}, nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tiered := prepareTiered(t, 1, withPoints).run()
			c := pointsCluster{tiered, tiered.observe()}
			c.createOn("orders", 0)
			c.fill(c.producer(), "orders", 0, 5)
			atMs := c.requestPoint(1, nil)
			for _, path := range c.objects(c.topicID("orders")) {
				data, err := os.ReadFile(path)
				c.must(err)
				data[200] ^= 0xff
				c.must(os.WriteFile(path, data, 0o600))
			}
			read(c, atMs)
			c.awaitReport(0, "the old points are damaged, and a new one is not", func(r nodeapi.TieringReport) bool {
				points := r.RestorePoints
				return points.Requested.Damage != "" && points.Newest.Damage == "" && len(c.verifyPoint(points.Newest.AtMs)) == 0
			})
		})
	}
}
