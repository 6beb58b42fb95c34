package bugreport

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"time"

	etcdversion "go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/control"
)

// The parts of a node's report. Each is a name in the agent's API and a file in the archive.
const (
	statusPart      = "status.json"
	observationPart = "observation.json"
	versionsPart    = "versions.json"
	settingsPart    = "settings.json"
	agentLogPart    = "agent.log"
	etcdLogPart     = "etcd.log"
	journalPart     = "journal.json"
)

const (
	// JournalEntries is how many of the newest entries a report holds.
	JournalEntries = 100
	// readLimit bounds an agent's reading of one part: its disk or its store may hang.
	readLimit = 10 * time.Second
)

// Source is what an agent knows for a report, before redaction. All functions must be set.
type Source struct {
	Version  string // quorate's
	Status   func() control.Status
	Explain  func() control.Explanation
	Settings func() Settings
	Log      *RecentLog
	EtcdLog  func(context.Context) ([]byte, error)
	// Journal returns the newest entries, oldest first. With an error, it may return some of them.
	Journal func(context.Context) ([]json.RawMessage, error)
}

// Part returns one redacted part. What cannot be read is described in the answer.
func (s Source) Part(ctx context.Context, name string) control.Diagnostic {
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	done := make(chan control.Diagnostic, 1)
	go func() { // not waited for: a read from a hung disk ignores ctx
		settings, r := s.Settings().redact()
		content, err := s.read(ctx, name, settings, r)
		d := control.Diagnostic{Content: content}
		if err != nil {
			d.Missing = r.Text(err.Error())
		}
		done <- d
	}()
	select {
	case d := <-done:
		return d
	case <-time.After(readLimit + time.Second):
		return control.Diagnostic{Missing: fmt.Sprintf("the agent could not read it within %s: its disk or its store hangs, or the machine is overloaded", readLimit)}
	}
}

func (s Source) read(ctx context.Context, name string, settings map[string]any, r *Redactor) (string, error) {
	switch name {
	case statusPart:
		return r.document(s.Status())
	case observationPart:
		return r.document(s.Explain())
	case versionsPart:
		return string(encode(map[string]string{"quorate": s.Version, "built_in_etcd": etcdversion.Version, "go": runtime.Version(),
			"platform": runtime.GOOS + "/" + runtime.GOARCH, "etcd": s.Explain().Observation.Etcd.Value().Version})), nil
	case settingsPart:
		return string(encode(settings)), nil
	case agentLogPart:
		return r.newestLog(ctx, ownFields, s.Log.read())
	case etcdLogPart:
		log, err := s.EtcdLog(ctx)
		text, cut := r.newestLog(ctx, etcdFields, log)
		return text, errors.Join(err, cut)
	case journalPart:
		return r.journal(s.Journal(ctx))
	}
	return "", errors.New("this agent does not know that part")
}

func (r *Redactor) document(v any) (string, error) {
	raw, err := r.JSON(v)
	return string(raw), err
}

// journal keeps the entries that were read before a failure.
func (r *Redactor) journal(entries []json.RawMessage, failure error) (string, error) {
	if len(entries) == 0 && failure != nil {
		return "", failure
	}
	content, err := r.document(append([]json.RawMessage{}, entries...))
	return content, errors.Join(failure, err)
}
