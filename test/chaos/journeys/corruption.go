package journeys

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/highwater-io/highwater/test/chaos/oracle"
)

// flipBit corrupts a record's value in the first of some files that has it.
func flipBit(paths []string, r oracle.Record) {
	for _, path := range paths {
		if at := bytes.Index(value(os.ReadFile(path)), []byte(r.Value)); at >= 0 {
			f := value(os.OpenFile(path, os.O_WRONLY, 0))
			value(f.WriteAt([]byte{r.Value[0] ^ 1}, int64(at)))
			must(f.Close())
			return
		}
	}
	must(fmt.Errorf("none of %v has the record at offset %d", paths, r.Offset))
}

// corruptBatch flips a bit in the leader's copy of a queue's records. The follower has them intact, so the application
// must receive all of them.
func (j *journey) corruptBatch() {
	s, q := j.primary, j.newQueue()
	j.enqueue(q, 30)
	s.signal(1, syscall.SIGTERM) // A broker serves its newest records from memory.
	s.assign([]*partition{q.jobs}, 1, 0)
	segments := filepath.Join(s.volumeDir(s.claim(1)), "data", q.jobs.String(), "*.log")
	flipBit(value(filepath.Glob(segments)), pick(j.random, q.jobs.Records))
	j.drain(q)
	s.awaitReady()
}

// corruptObject flips a bit in an object of a restore point, and runs `backup verify`. From then on, either the point
// restores or it is reported as damaged. The brokers have the records, so a later point must restore.
func (j *journey) corruptObject() {
	j.shortenKeep()
	s, p := j.primary, j.addTopic(topic{name: j.unique(scratchPrefix)}, nil)
	j.write()
	damaged := j.createPoint()
	s.lostObjects, damaged.lacking[p.String()] = true, true
	flipBit(s.awaitUploads(p)[0].objects(), pick(j.random, p.Records))
	out, err := s.Highwater(j.ctx, "--namespace", j.namespace, "backup", "verify", s.set.Name,
		"--topic", p.name, "--at", damaged.at.UTC().Format(time.RFC3339))
	must(expect(bytes.Contains(out, []byte("Damaged")), "backup verify has not found the corruption (%v):\n%s", err, out))
	regardless(func() { j.tryCopy(damaged, p.name) }, func() {
		j.awaitRepairOf(p)
		j.tryCopy(j.createPoint(), p.name)
	})
	j.dropTopic(p.name)
}

// awaitRepairOf waits until the objects of the current backup have every record of a partition.
func (j *journey) awaitRepairOf(p *partition) {
	j.await("the repair of "+p.String(), func(ctx context.Context) error {
		m, err := j.primary.manifest(ctx, p)
		var uploaded []byte
		for _, path := range m.objects() {
			content, readErr := os.ReadFile(path)
			uploaded, err = append(uploaded, content...), cmp.Or(err, readErr)
		}
		for _, r := range p.Records {
			err = cmp.Or(err, expect(bytes.Contains(uploaded, []byte(r.Value)), "offset %d is corrupt or missing", r.Offset))
		}
		return err
	})
}
