package main

import (
	"os"
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"
)

func TestClientFilesArePrivateAndWorkFromAnyDirectory(t *testing.T) {
	g, dir := NewWithT(t), t.TempDir()
	path := filepath.Join(dir, "kcat.conf")
	g.Expect(os.WriteFile(path, nil, 0o644)).To(Succeed())
	g.Expect(writeClientFiles(dir, "127.0.0.1:1", clientFiles{
		"bootstrap.servers": []byte("logs:9096"), "kcat.conf": []byte("bootstrap.servers=logs:9096\nssl.ca.location=ca.crt\n"),
	})).To(Succeed())
	g.Expect(os.ReadFile(path)).To(BeEquivalentTo("bootstrap.servers=127.0.0.1:1\nssl.ca.location=" + filepath.Join(dir, "ca.crt") + "\n"))
	g.Expect(os.Stat(path)).To(HaveField("Mode()", os.FileMode(0o600)))
}
