package wire

import (
	"reflect"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// hasErrorCode reports whether a response, or an element of any of its lists, has an error code.
func hasErrorCode(resp kmsg.Response) bool {
	value := reflect.ValueOf(resp).Elem()
	fields, ok := errorFieldsByType.Load(value.Type())
	if !ok {
		fields, _ = errorFieldsByType.LoadOrStore(value.Type(), errorFieldsOf(value.Type()))
	}
	return fields.(errorFields).anySet(value)
}

var errorFieldsByType sync.Map

// errorFields are the fields of a struct that are an error code, or a list whose elements have one.
type errorFields []errorField

type errorField struct {
	index    int
	elements errorFields // nil for an error code
}

func errorFieldsOf(t reflect.Type) (fields errorFields) {
	for i := range t.NumField() {
		switch f := t.Field(i); {
		case f.Name == "ErrorCode":
			fields = append(fields, errorField{index: i})
		case f.Type.Kind() == reflect.Slice && f.Type.Elem().Kind() == reflect.Struct:
			if elements := errorFieldsOf(f.Type.Elem()); elements != nil {
				fields = append(fields, errorField{i, elements})
			}
		}
	}
	return fields
}

func (fields errorFields) anySet(value reflect.Value) bool {
	for _, f := range fields {
		field := value.Field(f.index)
		if f.elements == nil {
			if !field.IsZero() {
				return true
			}
			continue
		}
		for i := range field.Len() {
			if f.elements.anySet(field.Index(i)) {
				return true
			}
		}
	}
	return false
}
