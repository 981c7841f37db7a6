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

// ProduceLimits are the topic configs that apply to a client's batches.
type ProduceLimits struct {
	// MaxMessageBytes is max.message.bytes, and MaxRecordBytes is max.decompressed.message.bytes. 0 means no limit.
	MaxMessageBytes, MaxRecordBytes int
	// TimestampAfterMaxMs is message.timestamp.after.max.ms. A negative value means no limit.
	TimestampAfterMaxMs int64
	// TimestampBeforeMaxMs is message.timestamp.before.max.ms. math.MaxInt64 means no limit.
	TimestampBeforeMaxMs int64
	// Compression is compression.type with its level.
	Compression batch.Target
}

// SetProduceLimits applies the topic's configs to later batches.
func (p *Partition) SetProduceLimits(limits ProduceLimits) { p.limits = limits }

// ProduceRules returns the rules for a batch that arrives now.
func (p *Partition) ProduceRules() batch.Rules {
	limits := &p.limits
	rules := batch.Rules{
		MaxBytes: limits.MaxMessageBytes, RequireKeys: p.log.Compacted(), LogAppendTime: p.log.Settings().LogAppendTime, TimestampAfterMaxMs: -1,
		Compression: limits.Compression, MaxRecordBytes: limits.MaxRecordBytes,
	}
	if wall := p.wallMillis; wall != nil {
		rules.NowMs = wall()
		rules.TimestampAfterMaxMs = limits.TimestampAfterMaxMs
		rules.LimitAge = limits.TimestampBeforeMaxMs != math.MaxInt64
		rules.TimestampBeforeMaxMs = limits.TimestampBeforeMaxMs
	}
	return rules
}

// Rejected returns the result, without a token, for an error of batch.Validate or Recompress.
func Rejected(err error) Produced {
	return Produced{Code: batchCode(err), Base: -1, LogStart: -1, LogAppendTime: -1, Message: err.Error()}
}
