package exec

import (
	"math"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// Produce validates and recompresses one record batch and passes it to ProduceValidated. A caller that must not hold its
// mutex meanwhile calls batch.Validate and Recompress with ProduceRules instead.
func (p *Partition) Produce(now ident.Instant, ev replication.Produce, records []byte) {
	rules := p.ProduceRules()
	valid, err := batch.Validate(records, rules, nil)
	if err == nil {
		valid, err = valid.Recompress(rules, nil)
	}
	if err != nil {
		result := Rejected(err)
		result.Token = ev.Token
		p.outputs.Completed = append(p.outputs.Completed, result)
		return
	}
	p.ProduceValidated(now, ev, valid)
	valid.Release()
}

// ProduceValidated offers a batch for appending. The result arrives in Output.Completed, immediately or later, also
// for acks=0. The offset and epoch are written into the batch's bytes, which are not retained after the call. A
// transactional batch must have passed CheckTransaction.
func (p *Partition) ProduceValidated(now ident.Instant, ev replication.Produce, records batch.Validated) {
	p.produce(now, ev, offer{records: records})
}

func (p *Partition) produce(now ident.Instant, ev replication.Produce, o offer) {
	p.offer = o
	p.step(now, ev)
	p.offer = offer{}
}

// ProduceRules returns the rules for a batch that arrives now.
func (p *Partition) ProduceRules() batch.Rules {
	rules := batch.Rules{
		MaxBytes: p.cfg.MaxMessageBytes, RequireKeys: p.log.Compacted(), LogAppendTime: p.log.StampsAppends(), TimestampAfterMaxMs: -1,
		Compression: p.compression, MaxRecordBytes: p.maxRecordBytes,
	}
	if wall := p.cfg.Log.WallMillis; wall != nil {
		rules.NowMs, rules.TimestampAfterMaxMs = wall(), p.cfg.TimestampAfterMaxMs
		rules.LimitAge, rules.TimestampBeforeMaxMs = p.limitAge, p.timestampBeforeMaxMs
	}
	return rules
}

// SetCompression applies the topic's compression.type and level to later batches.
func (p *Partition) SetCompression(target batch.Target) { p.compression = target }

// SetMaxRecordBytes applies the topic's max.decompressed.message.bytes to later batches.
func (p *Partition) SetMaxRecordBytes(n int) { p.maxRecordBytes = n }

// SetTimestampBeforeMax applies the topic's message.timestamp.before.max.ms. math.MaxInt64, the default, means no limit.
func (p *Partition) SetTimestampBeforeMax(ms int64) {
	p.limitAge, p.timestampBeforeMaxMs = ms != math.MaxInt64, ms
}

// Rejected returns the result, without a token, for an error of batch.Validate or Recompress.
func Rejected(err error) Produced {
	return Produced{Code: batchCode(err), Base: -1, LogStart: -1, LogAppendTime: -1, Message: err.Error()}
}
