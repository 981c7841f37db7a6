package loop

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

type taskFunc func(*Inline)

func (f taskFunc) Run(in *Inline) { f(in) }

func TestTasksRunInOrderAfterTheirCause(t *testing.T) {
	var order []string
	Run(taskFunc(func(in *Inline) {
		in.Go(taskFunc(func(in *Inline) {
			in.Go(taskFunc(func(*Inline) { order = append(order, "third") }))
			order = append(order, "first")
		}))
		in.Go(taskFunc(func(*Inline) { order = append(order, "second") }))
		order = append(order, "cause")
	}))
	if want := []string{"cause", "first", "second", "third"}; !slices.Equal(order, want) {
		t.Fatalf("got %v, want %v", order, want)
	}
}

func TestExcessAndSpilledTasksDoNotWaitForTheirCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ran atomic.Int32
		count := taskFunc(func(*Inline) { ran.Add(1) })
		expect := func(want int32) {
			t.Helper()
			if synctest.Wait(); ran.Load() != want {
				t.Fatalf("%d tasks ran, want %d", ran.Load(), want)
			}
		}
		Run(taskFunc(func(in *Inline) {
			for range maxInline + 3 {
				in.Go(count)
			}
			expect(3)
			in.Spill()
			expect(maxInline + 3)
		}))
		expect(maxInline + 3)
		(*Inline)(nil).Go(count)
		expect(maxInline + 4)
	})
}

func TestTasksSurviveThePanicOfTheirCause(t *testing.T) {
	ran := make(chan struct{})
	defer func() {
		if recover() == nil {
			t.Error("the panic was swallowed")
		}
		<-ran
	}()
	Run(taskFunc(func(in *Inline) {
		in.Go(taskFunc(func(*Inline) { close(ran) }))
		panic("handler bug")
	}))
}
