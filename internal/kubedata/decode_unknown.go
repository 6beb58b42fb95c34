package kubedata

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// clusterNameNumber is a removed field of ObjectMeta. Before Kubernetes 1.25 it was stored, always empty.
const clusterNameNumber = 15

// unknownFields names the protobuf fields that Kubernetes' decoder has skipped, such as "spec.#99".
func (d decoded) unknownFields() []string {
	if d.message == nil {
		return nil
	}
	paths := unknownIn(reflect.TypeOf(d.message), d.envelope.Raw, "")
	slices.Sort(paths)
	return slices.Compact(paths)
}

func unknownIn(t reflect.Type, data []byte, path string) (paths []string) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	// Times and quantities are structs, but have their own encoding.
	if t.Kind() != reflect.Struct && t.Kind() != reflect.Map || t.Implements(reflect.TypeFor[json.Marshaler]()) {
		return nil
	}
	for len(data) > 0 {
		number, wireType, size := protowire.ConsumeField(data)
		if size < 0 {
			break
		}
		switch inner, name := numberedField(t, number); {
		case number == clusterNameNumber && t == reflect.TypeFor[metav1.ObjectMeta]():
		case inner == nil:
			paths = append(paths, fmt.Sprintf("%s#%d", path, number))
		case wireType == protowire.BytesType:
			content, _ := protowire.ConsumeBytes(data[protowire.SizeTag(number):])
			paths = append(paths, unknownIn(inner, content, path+name)...)
		}
		data = data[size:]
	}
	return paths
}

// numberedField returns the type of a protobuf field, or nil, and what the field adds to a path.
func numberedField(t reflect.Type, number protowire.Number) (reflect.Type, string) {
	if t.Kind() == reflect.Map { // each entry is a message with a key and a value
		if number == 1 {
			return t.Key(), ""
		}
		return t.Elem(), "*."
	}
	wanted := "," + strconv.Itoa(int(number)) + ","
	for f := range t.Fields() {
		if strings.Contains(f.Tag.Get("protobuf"), wanted) {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			return f.Type, strings.TrimPrefix(name+".", ".") // an inline field has no name
		}
	}
	return nil, ""
}
