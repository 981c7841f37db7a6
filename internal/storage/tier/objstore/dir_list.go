package objstore

import (
	"context"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
)

func (d dirStore) List(ctx context.Context, prefix string, visit func(Object) bool) error {
	if err := CheckPrefix(prefix); err != nil {
		return err
	}
	root, err := d.open(ctx)
	if err != nil {
		return err
	}
	defer root.Close()
	removeAbandoned(root)
	_, err = walk(ctx, root, prefix, visit)
	return fileError("listing "+prefix, err)
}

func (d dirStore) Dirs(ctx context.Context, prefix string) ([]string, error) {
	if err := CheckDirPrefix(prefix); err != nil {
		return nil, err
	}
	root, err := d.open(ctx)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	found, err := children(root, prefix)
	if err != nil {
		return nil, fileError("listing "+prefix, err)
	}
	var names []string
	for _, child := range found {
		name, isDir := strings.CutSuffix(child[len(prefix):], "/")
		if !isDir {
			continue
		}
		hasObject, err := walk(ctx, root, child, func(Object) bool { return false })
		if err != nil {
			return nil, fileError("listing "+prefix, err)
		}
		if hasObject {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, nil
}

// walk visits the objects with a prefix in the order of their keys, and reports whether visit stopped it.
func walk(ctx context.Context, root *os.Root, prefix string, visit func(Object) bool) (stopped bool, err error) {
	found, err := children(root, prefix)
	if err != nil {
		return false, err
	}
	for len(found) > 0 {
		child := found[0]
		found = found[1:]
		if err := ctx.Err(); err != nil {
			return false, err
		}
		if strings.HasSuffix(child, "/") {
			if stopped, err := walk(ctx, root, child, visit); stopped || err != nil {
				return stopped, err
			}
			continue
		}
		info, err := root.Lstat(child)
		if isAbsent(err) {
			// Its writer may have created a successor first, and a listing must find one of the two.
			if found, err = children(root, prefix); err != nil {
				return false, err
			}
			found = slices.DeleteFunc(found, func(name string) bool { return name <= child })
			continue
		}
		if err != nil {
			return false, err
		}
		if !visit(Object{Key: child, Size: info.Size(), Modified: info.ModTime()}) {
			return true, nil
		}
	}
	return false, nil
}

// children returns the paths that complete the last segment of prefix. Those of directories end with a slash, which sorts
// them as their keys sort: "a-b" precedes "a/b".
func children(root *os.Root, prefix string) ([]string, error) {
	dir, _ := path.Split(prefix)
	entries, err := fs.ReadDir(root.FS(), path.Clean(dir))
	if isAbsent(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var paths []string
	for _, entry := range entries {
		switch name := dir + entry.Name(); {
		case !strings.HasPrefix(name, prefix) || CheckKey(name) != nil:
		case entry.IsDir():
			paths = append(paths, name+"/")
		case entry.Type().IsRegular():
			paths = append(paths, name)
		}
	}
	slices.Sort(paths)
	return paths, nil
}
