package kubedata

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
)

// header is the part of an object's metadata that deletions depend on. It can be read for any
// kind, also one that is newer than this program.
type header struct {
	Type metav1.TypeMeta
	// Opaque marks a value that is encrypted or cannot be read. Its UID is then a hash of its bytes.
	Opaque        bool
	UID           types.UID
	Owners        []metav1.OwnerReference
	Terminating   *metav1.Time
	Finalizers    []string
	Generated     bool // by one of Kubernetes' endpoint controllers, or by the API server for a CRD
	Generation    int64
	Hook          string // the events at which Helm or Argo CD creates it
	Release       Name   // the Helm release that it is a part of
	ReleaseStatus string // of a release's record

	tags []string // the values of its labels and short annotations
}

// Field numbers in Kubernetes' protobuf messages.
const (
	envelopeRaw           = 2
	objectMetadata        = 1
	objectSpec            = 2
	objectStatus          = 3
	metaDeletionTimestamp = 9
	metaOwnerReferences   = 13
	allocationData        = 3
)

// longestTag is the length of the longest name.
const longestTag = 253

// tokenAccount is the annotation with the ServiceAccount of a token.
const tokenAccount = "kubernetes.io/service-account.name"

func metadataOf(value []byte) (o metav1.PartialObjectMetadata, err error) {
	if message, is := bytes.CutPrefix(value, []byte(protobufMagic)); is {
		var envelope runtime.Unknown
		if err = envelope.Unmarshal(message); err == nil {
			o.APIVersion, o.Kind = envelope.APIVersion, envelope.Kind
			err = o.ObjectMeta.Unmarshal(field(envelope.Raw, objectMetadata))
		}
	} else {
		err = readInto(value, &o)
	}
	return o, err
}

func headerOf(value []byte) header {
	o, err := metadataOf(value)
	if err != nil {
		return header{Opaque: true, UID: types.UID(fmt.Sprintf("%x", sha256.Sum256(value)))}
	}
	h := header{Type: o.TypeMeta, UID: o.UID, Owners: o.OwnerReferences, Terminating: o.DeletionTimestamp, Finalizers: o.Finalizers, Generation: o.Generation}
	h.Hook = cmp.Or(o.Annotations[helmHook], o.Annotations[argoHook])
	h.tags = slices.DeleteFunc(slices.AppendSeq(slices.Collect(maps.Values(o.Labels)), maps.Values(o.Annotations)), func(tag string) bool { return len(tag) > longestTag })
	if name := o.Annotations["meta.helm.sh/release-name"]; name != "" {
		h.Release = Name{releases, o.Annotations["meta.helm.sh/release-namespace"], name}
	}
	if o.Labels["owner"] == "helm" {
		h.ReleaseStatus = o.Labels["status"]
	}
	h.Generated = o.Labels["endpoints.kubernetes.io/managed-by"] == "endpoint-controller" ||
		strings.HasSuffix(o.Labels["endpointslice.kubernetes.io/managed-by"], "controller.k8s.io") ||
		o.Labels["kube-aggregator.kubernetes.io/automanaged"] == "true"
	if uid := o.Annotations["kubernetes.io/service-account.uid"]; o.Kind == "Secret" && uid != "" { // a token is deleted with its account
		h.Owners = append(h.Owners, metav1.OwnerReference{APIVersion: "v1", Kind: "ServiceAccount", Name: o.Annotations[tokenAccount], UID: types.UID(uid)})
	}
	return h
}

// isTerminating is quick for the usual answer, because it sees every put in the log.
func isTerminating(value []byte) bool {
	if message, is := bytes.CutPrefix(value, []byte(protobufMagic)); is {
		return len(field(message, envelopeRaw, objectMetadata, metaDeletionTimestamp)) > 0
	}
	return bytes.Contains(value, []byte("deletionTimestamp")) && headerOf(value).Terminating != nil
}

// is reports whether an object at an owner's key may be that owner, and not a later one of its name.
func (h header) is(owner metav1.OwnerReference) bool { return h.Opaque || h.UID == owner.UID }

func (h header) hasController() bool { return slices.ContainsFunc(h.Owners, isController) }

func isController(o metav1.OwnerReference) bool { return o.Controller != nil && *o.Controller }

// readInto decodes a stored value into a struct, as if it were JSON.
func readInto(value []byte, into any) error {
	if !bytes.HasPrefix(value, []byte("{")) {
		all, err := fields(value)
		if err != nil {
			return err
		}
		if value, err = json.Marshal(all); err != nil {
			return err
		}
	}
	return json.Unmarshal(value, into)
}

// field returns the content of a nested protobuf field, or nil.
func field(message []byte, path ...protowire.Number) []byte {
	for len(path) > 0 {
		number, kind, size := protowire.ConsumeField(message)
		switch {
		case size < 0:
			return nil
		case number == path[0] && kind == protowire.BytesType:
			message, _ = protowire.ConsumeBytes(message[protowire.SizeTag(number):])
			path = path[1:]
		default:
			message = message[size:]
		}
	}
	return message
}
