package kubedata

import (
	"bytes"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/runtime"
	cbor "k8s.io/apimachinery/pkg/runtime/serializer/cbor/direct"
	"k8s.io/apimachinery/pkg/util/json"
)

// An API server begins a value with one of these, unless the value is JSON.
const (
	protobufMagic  = "k8s\x00"
	cborMagic      = "\xd9\xd9\xf7"
	encryptedMagic = "k8s:enc:"
)

// isEncrypted reports whether the API server has encrypted the value at rest.
func isEncrypted(value []byte) bool { return bytes.HasPrefix(value, []byte(encryptedMagic)) }

// IsObject reports whether a value looks as if an API server had stored it. It does not decode the value.
func IsObject(value []byte) bool {
	if bytes.HasPrefix(value, []byte(protobufMagic)) || isEncrypted(value) {
		return true
	}
	hasFields := bytes.HasPrefix(value, []byte(cborMagic)) || bytes.HasPrefix(bytes.TrimSpace(value), []byte("{"))
	return hasFields && bytes.Contains(value, []byte("apiVersion")) && bytes.Contains(value, []byte("kind"))
}

// fields returns a stored object as kubectl's JSON has it, with nothing hidden. A number is an int64
// or a float64. Protobuf fields that our types lack are left out.
func fields(value []byte) (map[string]any, error) {
	d, err := decodeValue(value)
	if err != nil {
		return nil, err
	}
	return d.fields, nil
}

// decoded is a stored object. The envelope and the message are set only for protobuf.
type decoded struct {
	fields   map[string]any
	envelope runtime.Unknown
	message  protobufMessage
}

type protobufMessage interface {
	Unmarshal([]byte) error
}

// decodeValue does not wrap the parsers' errors, because they may quote a Secret.
func decodeValue(value []byte) (d decoded, err error) {
	switch {
	case isEncrypted(value):
		return d, errors.New("encrypted at rest")
	case bytes.HasPrefix(value, []byte(protobufMagic)):
		return decodeProtobuf(value[len(protobufMagic):])
	case bytes.HasPrefix(value, []byte(cborMagic)):
		if cbor.Unmarshal(value, &d.fields) != nil {
			return d, errors.New("damaged CBOR")
		}
	case bytes.HasPrefix(bytes.TrimSpace(value), []byte("{")):
		if json.Unmarshal(value, &d.fields) != nil {
			return d, errors.New("damaged JSON")
		}
	}
	for _, name := range []string{"apiVersion", "kind"} {
		if text, _ := d.fields[name].(string); text == "" {
			return d, errors.New("not a Kubernetes object")
		}
	}
	return d, nil
}

func decodeProtobuf(data []byte) (d decoded, err error) {
	if d.envelope.Unmarshal(data) != nil || d.envelope.Kind == "" || d.envelope.Raw == nil {
		return d, errors.New("damaged protobuf")
	}
	scheme, err := builtinTypes()
	if err != nil {
		return d, err
	}
	kind := d.envelope.APIVersion + " " + d.envelope.Kind
	object, err := scheme.New(readAs(d.envelope.GroupVersionKind()))
	if d.message, _ = object.(protobufMessage); err != nil || d.message == nil {
		return d, fmt.Errorf("protobuf of the unknown kind %q", kind)
	}
	if err = d.message.Unmarshal(d.envelope.Raw); err == nil {
		d.fields, err = runtime.DefaultUnstructuredConverter.ToUnstructured(object)
	}
	if err != nil {
		return d, fmt.Errorf("damaged protobuf of a %s", kind)
	}
	d.fields["apiVersion"], d.fields["kind"] = d.envelope.APIVersion, d.envelope.Kind
	return d, nil
}
