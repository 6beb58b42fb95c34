package kubedata

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// withField replaces a nested protobuf field, or removes it if content is nil. Unlike decoding and
// encoding again, that keeps the fields of a newer Kubernetes.
func withField(message, content []byte, path ...protowire.Number) []byte {
	if len(path) > 1 {
		content = withField(field(message, path[0]), content, path[1:]...)
	}
	var before, after []byte
	for {
		number, _, size := protowire.ConsumeField(message)
		if size < 0 {
			break
		} else if number < path[0] {
			before = append(before, message[:size]...)
		} else if number > path[0] {
			after = append(after, message[:size]...)
		}
		message = message[size:]
	}
	if content != nil {
		before = protowire.AppendBytes(protowire.AppendTag(before, path[0], protowire.BytesType), content)
	}
	return append(before, after...)
}

// edited changes one field of a stored value: a protobuf value as withField does, and any other
// with inJSON. The API server reads JSON, whichever encoding it writes.
func edited(value []byte, inJSON func(map[string]any), content []byte, path ...protowire.Number) ([]byte, error) {
	if message, is := bytes.CutPrefix(value, []byte(protobufMagic)); is {
		return append([]byte(protobufMagic), withField(message, content, slices.Insert(path, 0, envelopeRaw)...)...), nil
	}
	all, err := fields(value)
	if err != nil {
		return nil, err
	}
	inJSON(all)
	return json.Marshal(all)
}

// withMetadata returns a stored value with changed metadata.
func withMetadata(value []byte, change func(*metav1.ObjectMeta)) ([]byte, error) {
	o, err := metadataOf(value)
	if err != nil {
		return nil, err
	}
	change(&o.ObjectMeta)
	return withPart(value, "metadata", objectMetadata, &o.ObjectMeta)
}

// withPart sets a field at the top of a stored value.
func withPart(value []byte, name string, number protowire.Number, part interface{ Marshal() ([]byte, error) }) ([]byte, error) {
	message, err := part.Marshal()
	if err != nil {
		return nil, err
	}
	return edited(value, func(all map[string]any) { all[name] = part }, message, number)
}

// withStatusOf returns a stored value with the status of another of its kind.
func withStatusOf(value, other []byte) ([]byte, error) {
	d, err := decodeValue(other)
	if err != nil {
		return nil, err
	}
	if d.message != nil && bytes.HasPrefix(value, []byte(protobufMagic)) {
		if _, name := numberedField(reflect.TypeOf(d.message).Elem(), objectStatus); name != "status." {
			return value, nil
		}
		return edited(value, nil, field(d.envelope.Raw, objectStatus), objectStatus)
	}
	all, err := fields(value)
	if err != nil {
		return nil, err
	}
	delete(all, "status")
	if status, has := d.fields["status"]; has {
		all["status"] = status
	}
	return json.Marshal(all)
}
