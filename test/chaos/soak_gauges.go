package main

import (
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/test/chaos/oracle"
)

// resource is something whose use must level off.
type resource struct {
	name      string
	unit      float64
	allowance oracle.Allowance // in that unit
}

func counted(name string, allowance float64) resource {
	return resource{name, 1, oracle.Allowance{Absolute: allowance}}
}

// gauge is one resource of a process, a volume or a topic.
type gauge struct {
	owner string
	resource
}

var (
	rss         = resource{"RSS, MiB", 1 << 20, oracle.Allowance{Absolute: 4, Relative: 0.05}}
	replicaDisk = resource{"largest replica, KiB", 1 << 10, oracle.Allowance{Absolute: 48, Relative: 0.2}}
	// metadataDisk allows for a segment, which takes hours to fill and cannot be deleted before.
	metadataDisk = resource{"metadata on disk, KiB", 1 << 10, oracle.Allowance{Absolute: 9 << 10}}

	// metadataSnapshot shows within a usual run whether deleted objects stay in the metadata.
	metadataSnapshot = gauge{"all volumes", resource{"largest metadata snapshot, KiB", 1 << 10, oracle.Allowance{Absolute: 2}}}
	// logDisk is a sum, because reassignments move logs between volumes.
	logDisk = gauge{"all volumes", resource{"logs on disk, KiB", 1 << 10, oracle.Allowance{Absolute: 512, Relative: 0.1}}}
	// bucketSize covers all but the objects of the compacted topics that exist.
	bucketSize = gauge{"the bucket", resource{"objects, KiB", 1 << 10, oracle.Allowance{Absolute: 1 << 10, Relative: 0.1}}}
	// compactedBackup allows for the 16 MiB of replaced records after which a leader uploads a compacted log again.
	compactedBackup = gauge{"the bucket", resource{"largest compacted partition, KiB", 1 << 10, oracle.Allowance{Absolute: 17 << 10}}}
	// controllerConnections follows the role from voter to voter.
	controllerConnections = gauge{"active controller", counted("connections", 20)}

	// testHeap allows for the histories, which take about 10 minutes to reach their bounds.
	testHeap       = gauge{"this test", resource{"heap, MiB", 1 << 20, oracle.Allowance{Absolute: 8, Relative: 0.1}}}
	testGoroutines = gauge{"this test", counted("goroutines", 30)}
)

// process is the gauges of a node or the operator.
//
// Goroutines and open files exclude those of accepted Kafka connections, whose number depends on the node's role: the
// active controller has one for each lane of each peer, and keeps the idle ones for a while after it has lost the role.
type process struct {
	name                                    string
	rss, goroutines, openFiles, connections gauge
}

// goroutinesPerConnection are the reader and the writer of package wire.
const goroutinesPerConnection = 2

func newProcess(name string, goroutines, openFiles, connections float64) process {
	return process{
		name: name, rss: gauge{name, rss}, goroutines: gauge{name, counted("goroutines", goroutines)},
		openFiles: gauge{name, counted("open files", openFiles)}, connections: gauge{name, counted("connections", connections)},
	}
}

// brokerProcess allows for the replicas and leaderships that reassignments and elections add to a broker.
func brokerProcess(pod string) process { return newProcess(pod, 30, 50, 30) }

// voterProcess allows for the connections of the active controller, which controllerConnections judges more strictly.
func voterProcess(pod string) process { return newProcess(pod, 12, 12, 45) }

var operatorProcess = newProcess(operator, 12, 12, 0)

// gauges returns those for which the process must report values.
func (p process) gauges() []gauge {
	if p.name == operator {
		return []gauge{p.rss, p.goroutines, p.openFiles}
	}
	return []gauge{p.rss, p.goroutines, p.openFiles, p.connections}
}

// read returns the values that the process's metrics contain.
func (p process) read(metrics string) map[gauge]float64 {
	sums := map[string]float64{} // over all labels
	for line := range strings.Lines(metrics) {
		line = strings.TrimSpace(line)
		if value, err := strconv.ParseFloat(line[strings.LastIndexByte(line, ' ')+1:], 64); err == nil {
			sums[line[:max(0, strings.IndexAny(line, "{ "))]] += value
		}
	}
	values, connections := map[gauge]float64{}, sums["highwater_connections"]
	set := func(g gauge, metric string, less float64) {
		if sum, found := sums[metric]; found {
			values[g] = sum - less
		}
	}
	set(p.rss, "process_resident_memory_bytes", 0)
	set(p.goroutines, "go_goroutines", goroutinesPerConnection*connections)
	set(p.openFiles, "process_open_fds", connections)
	set(p.connections, "highwater_connections", 0)
	if sums["highwater_controller_active"] == 1 {
		set(controllerConnections, "highwater_connections", 0)
	}
	return values
}

// volumeUse measures the volumes, which are given by pod.
func volumeUse(volumes map[string]string, topics []string) map[gauge]float64 {
	values, largest := map[gauge]float64{}, map[string]float64{}
	for pod, volume := range volumes {
		allocated := map[string]float64{} // by directory name
		eachFile(volume, func(dir string, file fs.FileInfo) {
			if strings.HasPrefix(file.Name(), "flush-journal-") { // It grows up to a fixed size.
				return
			}
			allocated[dir] += allocatedBytes(file)
			if topicOf(dir) == ident.MetadataTopic && strings.HasSuffix(file.Name(), ".checkpoint") {
				values[metadataSnapshot] = max(values[metadataSnapshot], float64(file.Size()))
			}
		})
		for dir, bytes := range allocated {
			if topic := topicOf(dir); topic == ident.MetadataTopic {
				values[gauge{pod, metadataDisk}] += bytes
			} else {
				values[logDisk] += bytes
				largest[topic] = max(largest[topic], bytes)
			}
		}
	}
	for _, topic := range topics {
		values[gauge{"topic " + topic, replicaDisk}] = largest[topic]
	}
	return values
}

func allocatedBytes(file fs.FileInfo) float64 {
	return 512 * float64(file.Sys().(*syscall.Stat_t).Blocks)
}

func topicOf(dir string) string { return dir[:max(0, strings.LastIndexByte(dir, '-'))] }

// eachFile visits everything below root, with the name of its parent directory. It leaves out files that vanish during
// the walk, and the one with which disk-full fills a volume.
func eachFile(root string, visit func(dir string, file fs.FileInfo)) {
	_ = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || filepath.Dir(path) == root && !entry.IsDir() {
			return nil
		}
		if info, err := entry.Info(); err == nil {
			visit(filepath.Base(filepath.Dir(path)), info)
		}
		return nil
	})
}
