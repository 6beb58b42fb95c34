package released

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"
	"unsafe"
)

// Filled returns a T in which every field is set and every list and map has one element,
// so that its JSON omits nothing. Interfaces stay nil, and lists of them empty.
func Filled[T any]() T {
	var v T
	fill(reflect.ValueOf(&v).Elem())
	return v
}

func fill(v reflect.Value) {
	switch {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(1, 0)))
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint(2) // as the state of a cluster.Fact: known
	case v.CanFloat():
		v.SetFloat(1)
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString("*")
	case v.Kind() == reflect.Pointer:
		v.Set(filled(v.Type().Elem()).Addr())
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() != reflect.Interface:
		v.Set(reflect.Append(v, filled(v.Type().Elem())))
	case v.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(filled(v.Type().Key()), filled(v.Type().Elem()))
	case v.Kind() == reflect.Struct:
		_, writesItself := v.Addr().Interface().(json.Marshaler) // its method may write unexported fields
		for declared, field := range v.Fields() {
			if declared.IsExported() || declared.Anonymous || writesItself {
				fill(reflect.NewAt(field.Type(), unsafe.Pointer(field.UnsafeAddr())).Elem())
			}
		}
	}
}

func filled(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	fill(v)
	return v
}

// JSONFields encodes v and returns the path and JSON type of each value in it, such as
// "status.nodes[].name string".
func JSONFields(t testing.TB, name string, v any) []string {
	t.Helper()
	var decoded any
	raw, err := json.Marshal(v)
	if err == nil {
		err = json.Unmarshal(raw, &decoded)
	}
	if err != nil {
		t.Fatalf("encoding %s: %v", name, err)
	}
	return paths(name, decoded)
}

func paths(prefix string, v any) (all []string) {
	switch v := v.(type) {
	case map[string]any:
		for key, value := range v {
			all = append(all, paths(prefix+"."+key, value)...)
		}
	case []any:
		for _, value := range v {
			all = append(all, paths(prefix+"[]", value)...)
		}
	default:
		all = []string{prefix + " " + strings.NewReplacer("float64", "number", "<nil>", "any").Replace(fmt.Sprintf("%T", v))}
	}
	return all
}
