package wire

import "runtime"

// backgroundStep is how much of a Background segment one sendfile call sends. It takes about as long as a step with TLS.
const backgroundStep = 512 << 10

// yieldProcessor lets other requests run between the steps of a Background segment.
//
// A goroutine that the network has woken runs on the thread that polled the network. No other thread polls for up to
// 10 ms, unless a goroutine becomes runnable, as this one does in Gosched. And the kernel lets a thread finish its time
// slice of several milliseconds, although another one with a short request waits for the core.
func yieldProcessor() {
	runtime.Gosched()
	yieldThread()
}
