package compression

import (
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// encoding is a codec and the setting of its library. Encoders with the same encoding are interchangeable.
type encoding struct {
	codec Codec
	// effort is a gzip level, an lz4.CompressionLevel or a zstd.EncoderLevel.
	effort int
}

const (
	kafkaGzipLevel = 6
	// kafkaLZ4Level is the default level, for which Kafka uses the fast compressor rather than LZ4 HC.
	kafkaLZ4Level = 9
	maxLZ4Level   = 17
)

// encodingFor translates one of Kafka's compression levels. Level 0 selects the library's default.
func encodingFor(codec Codec, level int) encoding {
	e := encoding{codec: codec}
	switch {
	case codec == Gzip && level == 0:
		e.effort = gzip.DefaultCompression
	case codec == Gzip && level < 0:
		e.effort = kafkaGzipLevel
	case codec == Gzip:
		e.effort = min(level, gzip.BestCompression)
	case codec == LZ4 && level > 0 && level != kafkaLZ4Level:
		// In both libraries the level is a search depth: 2^(level-1) in Kafka's, and at least 512 in this one.
		e.effort = max(int(lz4.Level1), 1<<(min(level, maxLZ4Level)-1))
	case codec == Zstd && level == 0:
		e.effort = int(zstd.SpeedDefault)
	case codec == Zstd:
		// SpeedUltraCompression is up to 40 times slower, which would stall the requests of other clients.
		e.effort = int(min(zstd.EncoderLevelFromZstd(level), zstd.SpeedBestCompression))
	}
	return e
}

// memoryBytes bounds what an encoder allocates.
func (e encoding) memoryBytes() int64 {
	switch {
	case e.codec == None || e.codec == Snappy:
		return 512 << 10
	case e.codec != Zstd:
		return 2 << 20
	case e.effort == int(zstd.SpeedBestCompression):
		return encoderBytes + 34<<20
	case e.effort == int(zstd.SpeedBetterCompression):
		return encoderBytes + 4<<20
	}
	return encoderBytes
}

// within replaces zstd's strongest encoder by the next one if it needs more than limit bytes.
func (e encoding) within(limit int64) encoding {
	if e.codec == Zstd && e.effort == int(zstd.SpeedBestCompression) && e.memoryBytes() > limit {
		e.effort = int(zstd.SpeedBetterCompression)
	}
	return e
}
