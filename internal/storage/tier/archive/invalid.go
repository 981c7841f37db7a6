package archive

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/pkg/ident"
)

// InvalidKey returns the key of the object or page that a read has found missing or corrupt, relative to its partition.
func InvalidKey(err error) (key string, ok bool) {
	if failed, ok := errors.AsType[*objectError](err); ok && errors.Is(err, layout.ErrInvalid) && !errors.Is(err, errTooLarge) {
		return failed.extent.Key(), true
	}
	return "", false
}

// notifyInvalid passes the InvalidKey of an error to a callback of Options, which may be nil.
func notifyInvalid(callback func(key string), err error) {
	if key, ok := InvalidKey(err); ok && callback != nil {
		callback(key)
	}
}

// Extent returns the object or page with a name, if the manifest lists it.
func (h History) Extent(ctx context.Context, name string) (e layout.Extent, listed bool, err error) {
	digits, _, _ := strings.Cut(name, "-")
	base, _ := strconv.ParseInt(digits, 10, 64) // A malformed name matches no extent.
	i := layout.Find(h.Extents, ident.Offset(base))
	if i == len(h.Extents) {
		return e, false, nil
	} else if h.Extents[i].Name == name {
		return h.Extents[i], true, nil
	}
	objects, err := h.objects(ctx, h.Extents[i])
	if j := slices.IndexFunc(objects, func(o layout.Extent) bool { return o.Name == name }); j >= 0 {
		return objects[j], true, nil
	}
	return e, false, err
}
