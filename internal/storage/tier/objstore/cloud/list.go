package cloud

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
)

const pageSize = 1000

// page is a part of a listing. Its prefixes end with the delimiter, and next is empty on the last page.
type page struct {
	objects  []objstore.Object
	prefixes []string
	next     string
}

func (s *store) List(ctx context.Context, prefix string, visit func(objstore.Object) bool) error {
	if err := objstore.CheckPrefix(prefix); err != nil {
		return err
	}
	return s.eachPage(ctx, prefix, "", func(p page) bool {
		for _, o := range p.objects {
			// Consoles create folder markers, which no request could address.
			if strings.HasPrefix(o.Key, prefix) && objstore.CheckKey(o.Key) == nil && !visit(o) {
				return false
			}
		}
		return true
	})
}

func (s *store) Dirs(ctx context.Context, prefix string) ([]string, error) {
	if err := objstore.CheckDirPrefix(prefix); err != nil {
		return nil, err
	}
	var names []string
	err := s.eachPage(ctx, prefix, "/", func(p page) bool {
		for _, dir := range p.prefixes {
			name, ok := strings.CutPrefix(strings.TrimSuffix(dir, "/"), prefix)
			if ok && objstore.CheckKey(name) == nil {
				names = append(names, name)
			}
		}
		return true
	})
	if err != nil {
		return nil, err
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

func (s *store) eachPage(ctx context.Context, prefix, delimiter string, visit func(page) bool) error {
	for token := ""; ; {
		var p page
		err := s.retry(ctx, "listing", prefix, func(b bucket) (err error) {
			p, err = b.list(ctx, prefix, delimiter, token)
			return err
		})
		if err != nil {
			return err
		}
		if p.next != "" && p.next == token {
			return fmt.Errorf("listing %.200q: the store repeated a page", prefix)
		}
		if !visit(p) || p.next == "" {
			return nil
		}
		token = p.next
	}
}

// invalidListing is for an empty or unrelated document, which would otherwise decode as an empty bucket.
func invalidListing() error { return &failure{text: "the response is not a valid listing"} }

// optional returns nil for an empty string, so that an SDK omits the parameter.
func optional(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// value returns the zero value for a field that a response lacks.
func value[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}
