package loop

import "sync"

// maxInline bounds the tasks that one goroutine takes on. Further tasks run in parallel, so that a request that completes
// hundreds of others is not delayed by them.
const maxInline = 8

// A Task is work that a request causes for another request, such as answering a delayed fetch.
type Task interface {
	// Run is called with no lock held. It passes the tasks that it causes to in.
	Run(in *Inline)
}

// Inline collects tasks that the current goroutine runs once it has finished its own work. Waking another thread costs
// more than most tasks, and a task that is caused several times in the meantime can be run once. It must not be used
// concurrently.
type Inline struct {
	tasks       [maxInline]Task
	added, next int
}

var inlines = sync.Pool{New: func() any { return new(Inline) }}

// Run runs a task, and then the tasks that it has caused.
func Run(task Task) {
	in := inlines.Get().(*Inline)
	defer func() {
		in.Spill() // after a panic, other requests still wait for their tasks
		*in = Inline{}
		inlines.Put(in)
	}()
	task.Run(in)
	for in.next < in.added {
		in.next++
		in.tasks[in.next-1].Run(in)
	}
}

// Go schedules a task and never runs it before returning. If in is nil or full, the task gets its own goroutine.
func (in *Inline) Go(task Task) {
	if in == nil || in.added == maxInline {
		go Run(task)
		return
	}
	in.tasks[in.added] = task
	in.added++
}

// Spill moves the scheduled tasks to their own goroutines. Call it before waiting for anything but the disk. in may be nil.
func (in *Inline) Spill() {
	for in != nil && in.next < in.added {
		go Run(in.tasks[in.next])
		in.next++
	}
}
