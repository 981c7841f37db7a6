package mtls

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
)

const (
	// maxFileBytes is the size limit of a Kubernetes Secret.
	maxFileBytes = 1 << 20
	// volumeData is the symbolic link that the kubelet swaps to update all files of a volume atomically. It creates the
	// links for added files only afterwards.
	volumeData = "..data"
	maxReads   = 5
)

// readDir returns the certificates and keys in dir. It reads them until 2 consecutive results are equal, so that it
// never combines files from before and after an update.
func readDir(dir string) (map[string][]byte, error) {
	data := filepath.Join(dir, volumeData)
	if _, err := os.Lstat(data); err == nil {
		dir = data
	}
	var previous map[string][]byte
	var err error
	for range maxReads {
		var files map[string][]byte
		if files, err = readFiles(dir); err == nil && previous != nil && maps.EqualFunc(previous, files, bytes.Equal) {
			return files, nil
		}
		previous = files
	}
	if err == nil {
		err = fmt.Errorf("the files in %s changed during each of %d reads", dir, maxReads)
	}
	return nil, err
}

func readFiles(dir string) (map[string][]byte, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for _, entry := range entries {
		name := entry.Name()
		if strings.HasPrefix(name, ".") || !strings.HasSuffix(name, certificateSuffix) && !strings.HasSuffix(name, keySuffix) {
			continue
		}
		if files[name], err = readFile(filepath.Join(dir, name)); err != nil {
			return nil, err
		}
	}
	return files, nil
}

func readFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, maxFileBytes+1))
	if len(content) > maxFileBytes {
		return nil, fmt.Errorf("%s is larger than the limit of %d bytes", path, maxFileBytes)
	}
	return content, err
}
