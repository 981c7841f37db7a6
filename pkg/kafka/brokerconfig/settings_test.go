package brokerconfig

import (
	"slices"
	"strconv"
	"testing"

	"github.com/highwater-io/highwater/pkg/metadata"
)

func imageWith(t *testing.T, records ...metadata.Record) *metadata.Image {
	t.Helper()
	delta := metadata.NewDelta(metadata.Empty())
	for _, r := range records {
		if err := delta.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	return delta.Image(0, 0)
}

func brokerRecord(broker, name, value string) metadata.Record {
	return &metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, ResourceName: broker, Name: name, Value: &value}
}

func TestOneRowMakesASettingLive(t *testing.T) {
	const name = "replica.fetch.example.ms" // a family without effect has this prefix
	settings[name] = setting{intFrom(1), brokerScope, 5, "An example."}
	defer delete(settings, name)

	if resolved, err := Resolve(map[string]string{name: "6"}); err != nil || resolved.Cluster[name] != "6" {
		t.Errorf("spec.config resolves to %+v, %v", resolved, err)
	}
	if Validate(name, "0") == nil {
		t.Error("accepted a value below the minimum")
	}
	for want, image := range map[int64]*metadata.Image{
		5: imageWith(t, brokerRecord("", name, "invalid")),
		6: imageWith(t, brokerRecord("", name, "6"), brokerRecord("2", name, "7")),
		7: imageWith(t, brokerRecord("", name, "6"), brokerRecord("1", name, "7")),
	} {
		if got := Number(image, 1, name); got != want {
			t.Errorf("got %d, want %d", got, want)
		}
	}
	described := Query{Names: []string{name}}.Broker(metadata.Empty(), 1, nil, nil)
	if len(described) != 1 || *described[0].Value != "5" || described[0].ReadOnly {
		t.Errorf("described as %+v", described)
	}
}

func TestEverySettingHasAValidDefaultAndNoOtherEntry(t *testing.T) {
	for name, s := range settings {
		if err := s.check(name, strconv.FormatInt(s.byDefault, 10)); err != nil {
			t.Error(err)
		}
		_, ignored := dynamicWithoutEffect[name]
		lists := func(f family) bool { return slices.Contains(f.names, name) }
		if ignored || slices.ContainsFunc(slices.Concat(withoutEffect, rejected), lists) {
			t.Errorf("%s has a row in settings; remove it from unsupported.go", name)
		}
	}
}
