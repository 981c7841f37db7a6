package membudget

import "testing"

func TestFilesGetTheDescriptorsThatConnectionsLeave(t *testing.T) {
	for openFiles, want := range map[int]int{1024: 256, 65536: 62848} {
		if got := divide(512<<20, openFiles).MaxFileDescriptors; got != want {
			t.Errorf("%d of %d descriptors, want %d", got, openFiles, want)
		}
	}
}
