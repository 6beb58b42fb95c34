package bugreport

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/control"
)

// Report is the content of an archive.
type Report struct {
	Cluster string
	// Nodes are the names of the nodes that answered.
	Nodes []string
	// Gaps are what could not be collected.
	Gaps []Gap

	files   map[string]string
	journal []json.RawMessage
	// hasJournal says that some source gave the journal, though it may be empty.
	hasJournal bool
}

// Gap is something that a report lacks, and why.
type Gap struct {
	Node string `json:"node,omitempty"`
	What string `json:"what"`
	Why  string `json:"why"`
}

func (g Gap) String() string { return strings.TrimPrefix(g.Node+": ", ": ") + g.What + ": " + g.Why }

// New puts the nodes' parts together. render writes a status as `quorate status` does.
func New(nodes []*Node, render func(control.Status) string) *Report {
	r := &Report{files: map[string]string{}}
	for _, n := range nodes {
		if n.Err != nil {
			r.lacks(n.Label(), "everything", new(Redactor).Text(n.Err.Error()))
		} else {
			r.add(n, render)
		}
	}
	return r
}

func (r *Report) add(n *Node, render func(control.Status) string) {
	name := cmp.Or(n.Label(), "node")
	for i := 2; slices.Contains(r.Nodes, name); i++ { // a replacement may have the name of a machine that still runs
		name = fmt.Sprintf("%s-%d", n.Label(), i)
	}
	r.Cluster, r.Nodes = cmp.Or(r.Cluster, n.Cluster), append(r.Nodes, name)
	for part, content := range n.parts {
		if part == journalPart {
			r.addJournal(content)
		} else {
			r.files[path.Join("nodes", name, part)] = content
		}
	}
	if s := (control.Status{}); json.Unmarshal([]byte(n.parts[statusPart]), &s) == nil {
		r.files[path.Join("nodes", name, "status.txt")] = render(s)
	}
	for _, part := range slices.Sorted(maps.Keys(n.missing)) {
		r.lacks(name, part, n.missing[part])
	}
}

// lacks joins the parts that one node lacks for one reason.
func (r *Report) lacks(node, what, why string) {
	why = strings.Join(strings.FieldsFunc(why, func(c rune) bool { return c <= ' ' || c >= 0x7f && c <= 0x9f }), " ")
	if i := slices.IndexFunc(r.Gaps, func(g Gap) bool { return g.Node == node && g.Why == why }); i >= 0 {
		r.Gaps[i].What += ", " + what
		return
	}
	r.Gaps = append(r.Gaps, Gap{node, what, why})
}

// addJournal merges redacted entries. Nodes with a store give the same ones; the others give their own.
func (r *Report) addJournal(content string) {
	var entries []json.RawMessage
	r.hasJournal = json.Unmarshal([]byte(content), &entries) == nil || r.hasJournal
	for _, e := range entries {
		if !slices.ContainsFunc(r.journal, func(known json.RawMessage) bool { return bytes.Equal(known, e) }) {
			r.journal = append(r.journal, e)
		}
	}
}

// HasJournal reports whether the journal was read.
func (r *Report) HasJournal() bool { return r.hasJournal }

// AddJournal takes the result of reading the journal from the store, when no agent gave it.
func (r *Report) AddJournal(entries []json.RawMessage, failure error) {
	var redactor Redactor
	content, err := redactor.journal(entries, failure)
	if r.addJournal(content); err != nil {
		r.lacks("", journalPart, redactor.Text(err.Error()))
	}
}

// timeOf returns when an entry was written. One from a node without a store has only its observation's time.
func timeOf(entry json.RawMessage) time.Time {
	var e struct {
		At          time.Time
		Observation struct{ Now time.Time }
	}
	_ = json.Unmarshal(entry, &e) // an entry without a time sorts first
	return cmp.Or(e.At, e.Observation.Now)
}

// Archive returns a gzipped tar file with one directory, dir. version is this command's.
func (r *Report) Archive(dir, version string, at time.Time) ([]byte, error) {
	files := maps.Clone(r.files)
	files["README.txt"] = r.readme(version, at)
	if r.hasJournal {
		entries := append([]json.RawMessage{}, r.journal...)
		slices.SortStableFunc(entries, func(a, b json.RawMessage) int { return timeOf(a).Compare(timeOf(b)) })
		files[journalPart] = string(encode(entries))
	}
	var out bytes.Buffer
	zipped := gzip.NewWriter(&out)
	archive := tar.NewWriter(zipped)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		content := []byte(files[name])
		if indented := new(bytes.Buffer); path.Ext(name) == ".json" && json.Indent(indented, content, "", "  ") == nil {
			content = append(indented.Bytes(), '\n')
		}
		if err := archive.WriteHeader(&tar.Header{Name: path.Join(dir, name), Mode: 0o600, Size: int64(len(content)), ModTime: at}); err != nil {
			return nil, err
		}
		if _, err := archive.Write(content); err != nil {
			return nil, err
		}
	}
	err := errors.Join(archive.Close(), zipped.Close())
	return out.Bytes(), err
}

func (r *Report) readme(version string, at time.Time) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Report on cluster %s, written at %s by quorate %s.\n", r.Cluster, at.UTC().Format(time.RFC3339), version)
	fmt.Fprintf(&b, "Nodes that answered: %s.\n\n", cmp.Or(strings.Join(r.Nodes, ", "), "none"))
	if len(r.Gaps) == 0 {
		b.WriteString("Everything was collected.\n")
	} else {
		b.WriteString("Not collected:\n")
	}
	for _, g := range r.Gaps {
		fmt.Fprintf(&b, "  %s\n", g)
	}
	fmt.Fprintf(&b, `
journal.json has the newest %d entries; "quorate journal --file journal.json" lists them.
agent.log begins no earlier than the agent's last start.

Credentials and etcd's keys and values are replaced by %s. The report does hold
the names and addresses of machines, buckets, files and operators, and the reasons
that operators gave with --reason.
`, JournalEntries, omitted)
	return b.String()
}
