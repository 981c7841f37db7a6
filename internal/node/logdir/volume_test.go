package logdir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/release"
)

func TestOpenVolumeTakesOnlyItsOwn(t *testing.T) {
	cluster, directory := ident.UUID{0: 7, 15: 200}, nodetest.UUID(9, 4)
	own := log.MetaProperties{ClusterID: cluster.String(), NodeID: 4, DirectoryID: directory}
	other := func(change func(*log.MetaProperties)) *log.MetaProperties {
		m := own
		change(&m)
		return &m
	}
	for name, c := range map[string]struct {
		meta   *log.MetaProperties
		raw    string   // content of meta.properties
		holds  []string // further entries
		permit string
		want   string // reason, empty: it opens
	}{
		"its own":                                 {meta: &own},
		"its own needs no permit":                 {meta: &own, holds: []string{"orders-0"}, permit: nodetest.UUID(1, 1).String()},
		"of another cluster":                      {meta: other(func(m *log.MetaProperties) { m.ClusterID = "elsewhere" }), want: WrongClusterID},
		"of another node":                         {meta: other(func(m *log.MetaProperties) { m.NodeID = 5 }), want: WrongNodeID},
		"of an earlier life":                      {meta: other(func(m *log.MetaProperties) { m.DirectoryID = nodetest.UUID(9, 5) }), want: WrongDirectoryID},
		"damaged":                                 {raw: "version=1\ncluster.id", want: VolumeUnreadable},
		"of a later version":                      {raw: "version=3\ncluster.id=x\nnode.id=4\n", want: VolumeUnreadable},
		"of a later format":                       {meta: other(func(m *log.MetaProperties) { m.FormatVersion = int16(release.Current + 1) }), want: VolumeUnreadable},
		"empty, no permit":                        {want: VolumeLost},
		"empty, permit used up":                   {permit: "\n", want: VolumeLost},
		"empty, permit for another directory":     {permit: nodetest.UUID(9, 5).String(), want: VolumeLost},
		"empty, permit that is none":              {permit: "yes", want: VolumeLost},
		"empty, permitted":                        {permit: directory.String() + "\n"},
		"new disk, interrupted before, permitted": {holds: []string{"lost+found", ".lock", "other.tmp"}, permit: directory.String()},
		"somebody else's, permitted":              {holds: []string{"pgdata"}, permit: directory.String(), want: VolumeForeign},
		"lost its meta.properties, permitted":     {holds: []string{"orders-0"}, permit: directory.String(), want: VolumeForeign},
	} {
		t.Run(name, func(t *testing.T) {
			fsys := vfs.NewMem()
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			must(fsys.MkdirAll(nodetest.DataDir, 0o755))
			for _, entry := range c.holds {
				must(fsys.MkdirAll(filepath.Join(nodetest.DataDir, entry), 0o755))
			}
			if c.meta != nil {
				must(log.WriteMetaProperties(fsys, nodetest.DataDir, *c.meta))
			}
			if c.raw != "" {
				must(vfs.WriteFileAtomic(fsys, filepath.Join(nodetest.DataDir, log.MetaPropertiesFile), []byte(c.raw)))
			}
			cfg := config.Config{NodeID: 4, DirectoryID: directory, ClusterID: cluster, FormatPermitFile: filepath.Join(t.TempDir(), "permit")}
			if c.permit != "" {
				must(os.WriteFile(cfg.FormatPermitFile, []byte(c.permit), 0o644))
			}
			err := openVolume(fsys, nodetest.DataDir, &cfg)
			if c.want == "" {
				must(err)
				found, err := log.ReadMetaProperties(fsys, nodetest.DataDir)
				must(err)
				if found != own {
					t.Fatalf("meta.properties says %+v", found)
				}
				return
			}
			var refused *VolumeError
			if !errors.As(err, &refused) || refused.Reason != c.want || !strings.HasPrefix(err.Error(), c.want+": ") {
				t.Fatalf("got %v, want %s", err, c.want)
			}
			if c.meta == nil && c.raw == "" {
				if _, err := fsys.Stat(filepath.Join(nodetest.DataDir, log.MetaPropertiesFile)); err == nil {
					t.Fatal("a refused volume was formatted")
				}
			}
		})
	}
}

func TestDirectoryCopiesALostIdentityOnlyIfItHasLostNothingElse(t *testing.T) {
	const data, meta, metadataLog = "/data", "/metadata", "__cluster_metadata-0"
	for name, c := range map[string]struct {
		dir, holds      string
		voter, broker   bool
		listed, foreign bool // as a voter; the other directory
		isNew           bool // The metadata directory was formatted just now.
		properties      string
		want            string
	}{
		"records":                       {dir: data, holds: log.HighWatermarkCheckpointFile, broker: true},
		"records beside a foreign log":  {dir: data, holds: log.HighWatermarkCheckpointFile, broker: true, foreign: true, want: VolumeForeign},
		"a broker's empty directory":    {dir: data, broker: true, want: VolumeLost},
		"only hidden files":             {dir: data, holds: ballastFile, broker: true, want: VolumeForeign},
		"records on a new node":         {dir: data, holds: log.HighWatermarkCheckpointFile, broker: true, isNew: true, want: VolumeForeign},
		"records of a ZooKeeper broker": {dir: data, holds: log.HighWatermarkCheckpointFile, broker: true, properties: "version=0\nbroker.id=4\n", want: VolumeForeign},
		"a database":                    {dir: data, holds: "pgdata", broker: true, want: VolumeForeign},
		"a voter's unused directory":    {dir: data, voter: true},
		"a voter's log":                 {dir: meta, holds: metadataLog, voter: true},
		"a voter's empty directory":     {dir: meta, voter: true, broker: true, want: VolumeLost},
		"empty, and listed as a voter":  {dir: meta, broker: true, listed: true, want: VolumeLost},
		"an observer's empty directory": {dir: meta, broker: true},
		"empty, beside foreign records": {dir: meta, broker: true, foreign: true, want: VolumeLost},
		"a database on an observer's":   {dir: meta, holds: "pgdata", broker: true, want: VolumeForeign},
	} {
		fsys := vfs.NewMem()
		cfg := config.Config{NodeID: 4, DirectoryID: nodetest.UUID(9, 4), DataDir: data, MetadataDir: meta, Voter: c.voter, Data: c.broker}
		if c.listed {
			cfg.Voters = []config.Voter{{ID: 4}}
		}
		other, owner := map[string]string{data: meta, meta: data}[c.dir], cfg
		if c.foreign {
			owner.DirectoryID = nodetest.UUID(9, 5)
		}
		if err := errors.Join(fsys.MkdirAll(other, 0o755), fsys.MkdirAll(filepath.Join(c.dir, c.holds), 0o755), writeIdentity(fsys, other, &owner)); err != nil {
			t.Fatal(err)
		}
		var err error
		if c.dir == data && !c.isNew {
			err = fsys.MkdirAll(filepath.Join(meta, metadataLog), 0o755)
		}
		if c.properties != "" {
			err = errors.Join(err, vfs.WriteFile(fsys, filepath.Join(c.dir, log.MetaPropertiesFile), []byte(c.properties), true))
		}
		if err != nil {
			t.Fatal(err)
		}
		err = openVolume(fsys, c.dir, &cfg)
		if rejected, _ := errors.AsType[*VolumeError](err); c.want == "" && err != nil || c.want != "" && (rejected == nil || rejected.Reason != c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestNoFlippedBitOfMetaPropertiesStopsANode(t *testing.T) {
	fsys := vfs.NewMem()
	cfg := config.Config{NodeID: 4, DirectoryID: nodetest.UUID(9, 4), DataDir: "/data", MetadataDir: "/metadata", Voter: true}
	path := filepath.Join(cfg.MetadataDir, log.MetaPropertiesFile)
	unchecked := fmt.Appendf(nil, "#\nnode.id=4\ndirectory.id=%s\nversion=2\nhighwater.format.version=5\ncluster.id=%s\n", cfg.DirectoryID, cfg.ClusterID)
	err := errors.Join(fsys.MkdirAll("/data", 0o755), fsys.MkdirAll("/metadata/__cluster_metadata-0", 0o755), writeIdentity(fsys, "/data", &cfg),
		vfs.WriteFile(fsys, path, unchecked, true), openVolume(fsys, cfg.MetadataDir, &cfg))
	intact, readErr := vfs.ReadFile(fsys, path)
	if err := errors.Join(err, readErr); err != nil {
		t.Fatal(err)
	}
	for bit := range 8 * len(intact) {
		flipped := slices.Clone(intact)
		flipped[bit/8] ^= 1 << (bit % 8)
		if err := errors.Join(vfs.WriteFile(fsys, path, flipped, true), openVolume(fsys, cfg.MetadataDir, &cfg)); err != nil {
			t.Errorf("%q: %v", flipped, err)
		}
	}
}

func TestRefusedVolumeIsReportedInOneLine(t *testing.T) {
	path := filepath.Join(t.TempDir(), "termination-log")
	WriteTerminationLog(path, &VolumeError{VolumeLost, "it is empty"})
	raw, err := os.ReadFile(path)
	if err != nil || string(raw) != "VolumeLost: it is empty\n" {
		t.Fatalf("%q, %v", raw, err)
	}
	WriteTerminationLog("", &VolumeError{VolumeLost, "nobody reads it"})
	WriteTerminationLog(filepath.Join(path, "not", "there"), &VolumeError{VolumeLost, "no file"})
}

func TestDirectoryIsLockedOnceAndByOneProcess(t *testing.T) {
	fsys := vfs.NewMem()
	for _, dir := range []string{"/a", "/b"} {
		if err := fsys.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	first, second := dirLocks{fs: fsys}, dirLocks{fs: fsys}
	for range 2 {
		if err := first.take("/a"); err != nil {
			t.Fatal(err)
		}
	}
	if err := second.take("/b"); err != nil {
		t.Fatal(err)
	}
	if err := second.take("/a"); !errors.Is(err, errLocked) || !strings.Contains(err.Error(), "/a is in use") {
		t.Fatalf("got %v", err)
	}
	first.release()
	if err := second.take("/a"); err != nil {
		t.Fatal(err)
	}
	second.release()
	for _, dir := range []string{"/a", "/b"} {
		if err := first.take(dir); err != nil {
			t.Fatal(err)
		}
	}
	first.release()
}
