package cli

import (
	"bytes"
	"errors"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/etcd/keyfile"
	"github.com/quorate/quorate/internal/kubedata"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/input"
)

// decoding gives --decode to a command that prints values.
type decoding struct {
	Decode      bool `help:"Print Kubernetes objects as YAML, and their changes as unified diffs. The values of Secrets are hidden."`
	ShowSecrets bool `help:"With --decode, print the values of Secrets too."`
}

const hiddenNote = "# The value is hidden, because it may be a Secret. --show-secrets prints it.\n"

func (d decoding) checkDecoding() error {
	if d.ShowSecrets && !d.Decode {
		return input.Bad(errors.New("show-secrets: needs --decode; without it, printed values are never hidden"))
	}
	return nil
}

func (d decoding) viewer() kubedata.Viewer { return kubedata.Viewer{ShowSecrets: d.ShowSecrets} }

// view returns the zero View without --decode.
func (d decoding) view(kv *mvccpb.KeyValue) kubedata.View {
	if !d.Decode {
		return kubedata.View{}
	}
	return d.viewer().View(kv)
}

// document returns a key as a YAML document. A value that is not decoded is printed in a comment.
func (d decoding) document(kv *mvccpb.KeyValue) string {
	view := d.view(kv)
	text := "---\n# " + human.Escaped(string(kv.Key)) + "\n" + notDecodedLine("", view)
	switch {
	case view.Object != nil:
		return text + view.YAML
	case view.Hidden:
		return text + hiddenNote
	}
	return text + "# " + human.Escaped(string(kv.Value)) + "\n"
}

func notDecodedLine(where string, view kubedata.View) string {
	if view.NotDecoded == "" {
		return ""
	}
	return "# Not decoded" + where + ": " + view.NotDecoded + ".\n"
}

// jsonPair is two versions of a key in JSON output.
type jsonPair struct {
	Old  *jsonVersion `json:"old,omitempty"`
	New  *jsonVersion `json:"new,omitempty"`
	Diff string       `json:"diff,omitempty"`
}

func (d decoding) pairInJSON(p keyfile.Pair, withValues bool) jsonPair {
	var c kubedata.Comparison
	if d.Decode {
		c = d.viewer().Compare(p.Old, p.New)
	}
	return jsonPair{versionInJSON(p.Old, c.Old, withValues), versionInJSON(p.New, c.New, withValues), c.Diff}
}

// diffLines returns the decoded change of a key. withValues adds the stored bytes if something is not decoded.
func (d decoding) diffLines(p keyfile.Pair, withValues bool) string {
	c := d.viewer().Compare(p.Old, p.New)
	notes := notDecodedLine(" in the old value", c.Old) + notDecodedLine(" in the new value", c.New)
	switch text := notes + c.Diff; {
	case p.Old != nil && p.New != nil && bytes.Equal(p.Old.Value, p.New.Value):
		return notes + "# The value is unchanged.\n"
	case text == "":
		return "# Only managedFields or the encoding changed.\n"
	case notes == "" || !withValues:
		return text
	case c.Old.Hidden || c.New.Hidden:
		return text + hiddenNote
	default:
		return text + valueLines(p.Old, p.New)
	}
}
