package kubedata

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"

	"github.com/rogpeppe/go-internal/diff"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.yaml.in/yaml/v4"
)

// Viewer decodes stored values for people. The zero Viewer hides the values of Secrets.
type Viewer struct{ ShowSecrets bool }

// View is one version of a key, as it may be shown.
type View struct {
	// Object has no managedFields. It is nil if nothing could be decoded.
	Object map[string]any `json:"object,omitempty"`
	// NotDecoded says why Object is nil, or names the fields that it lacks.
	NotDecoded string `json:"not_decoded,omitempty"`
	// Hidden marks a value that may be a Secret. The caller must not show its stored bytes.
	Hidden bool `json:"hidden,omitempty"`
	// YAML is Object as kubectl prints it. It is safe for a terminal, and so is NotDecoded.
	YAML string `json:"-"`
}

// Comparison is two versions of a key.
type Comparison struct {
	Old, New View
	// Diff is the unified diff of their YAML. It is empty if that is equal, or if neither has any.
	Diff string
}

// View decodes one version of a key.
func (v Viewer) View(kv *mvccpb.KeyValue) View {
	_, view := v.views(nil, kv)
	return view
}

// Compare decodes two versions of a key. A version is nil if the key did not exist.
func (v Viewer) Compare(old, now *mvccpb.KeyValue) (c Comparison) {
	c.Old, c.New = v.views(old, now)
	text := diff.Diff(diffLabel(old, c.Old), []byte(c.Old.YAML), diffLabel(now, c.New), []byte(c.New.YAML))
	_, text, _ = bytes.Cut(text, []byte("\n")) // the first line repeats the labels
	c.Diff = string(text)
	return c
}

func diffLabel(kv *mvccpb.KeyValue, view View) string {
	switch {
	case kv == nil:
		return "/dev/null"
	case view.Object == nil:
		return fmt.Sprintf("revision %d (not decoded)", kv.ModRevision)
	}
	return fmt.Sprint("revision ", kv.ModRevision)
}

func (v Viewer) views(old, now *mvccpb.KeyValue) (before, after View) {
	before, after = openView(old), openView(now)
	if !v.ShowSecrets && (mayBeSecret(old, before.Object) || mayBeSecret(now, after.Object)) {
		before.Hidden, after.Hidden = true, true
		hideSecrets(before.Object, after.Object)
	}
	return before.withYAML(), after.withYAML()
}

// openView hides nothing.
func openView(kv *mvccpb.KeyValue) View {
	if kv == nil {
		return View{}
	}
	d, err := decodeValue(kv.Value)
	if err != nil {
		return View{NotDecoded: err.Error()}
	}
	view := View{Object: d.fields}
	delete(innerMap(view.Object, "metadata"), "managedFields")
	if unknown := d.unknownFields(); len(unknown) > 0 {
		view.NotDecoded = "protobuf fields that this version of quorate does not know: " + strings.Join(unknown, ", ")
	}
	return view
}

// terminalControls matches the control characters that the YAML encoder may leave unescaped: C1
// controls, Unicode's line breaks, and marks that change the direction of text.
var terminalControls = regexp.MustCompile("[\u0080-\u009f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]")

// withYAML has kubectl's layout. It skips kubectl's detour through JSON, which fails on some control characters.
func (v View) withYAML() View {
	if v.Object == nil {
		return v
	}
	text, err := yaml.Dump(v.Object, yaml.WithV3Defaults(), yaml.WithIndent(2), yaml.WithCompactSeqIndent(), yaml.WithLineWidth(-1))
	if err != nil {
		return View{NotDecoded: "an object that YAML cannot represent", Hidden: v.Hidden}
	}
	v.YAML = terminalControls.ReplaceAllStringFunc(string(text), func(c string) string { return fmt.Sprintf(`\u%04X`, []rune(c)[0]) })
	return v
}

// innerMap returns nil if the field is missing or is not a map.
func innerMap(object map[string]any, name string) map[string]any {
	inner, _ := object[name].(map[string]any)
	return inner
}
