package load

import (
	"fmt"
	"math/rand/v2"
	"sync"
)

const largeValueBytes, smallValueBytes = 1024, 100

// randomValues returns incompressible values of 1 KiB.
var randomValues = sync.OnceValue(func() [][]byte {
	source := rand.NewChaCha8([32]byte{})
	values := make([][]byte, 1021)
	for i := range values {
		values[i] = make([]byte, largeValueBytes)
		_, _ = source.Read(values[i]) // it does not fail
	}
	return values
})

// textValues returns JSON events of 100 bytes. Their number is a prime, so a partition repeats a value only after
// 6 MB, which is far outside lz4's window.
var textValues = sync.OnceValue(func() [][]byte {
	random := rand.New(rand.NewPCG(1, 1))
	actions := []string{"view", "click", "search", "checkout"}
	values := make([][]byte, 65521)
	for i := range values {
		event := fmt.Sprintf(`{"time":%d,"user":%d,"action":%q,"item":"%08x","ms":%d}`,
			1_800_000_000_000+i*7, random.IntN(1_000_000), actions[random.IntN(len(actions))], random.Uint32(), random.IntN(1000))
		values[i] = fmt.Appendf(nil, "%-*s", smallValueBytes, event)
	}
	return values
})
