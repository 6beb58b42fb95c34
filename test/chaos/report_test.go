//go:build integration

package chaos

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var decisionCode = regexp.MustCompile(` code=(\w+) decision=`)

// decisions returns the codes that the machine's agents have logged, without repetitions.
func (m *machine) decisions() (codes []string) {
	log, _ := os.ReadFile(m.path(".log")) // its agent may never have run
	for _, match := range decisionCode.FindAllSubmatch(log, -1) {
		codes = append(codes, string(match[1]))
	}
	return slices.Compact(codes)
}

// report prints a summary. After a failure it adds the timeline and the agents' decisions,
// and saves the logs, the clients' history and the store below $CHAOS_LOGS or $TMPDIR.
func (r *rig) report() {
	r.t.Log(r.history.snapshot().summary())
	if !r.t.Failed() && os.Getenv("CHAOS_KEEP") == "" {
		return
	}
	text := "timeline:\n" + strings.Join(r.events, "\n") + "\n\ndecision codes:\n"
	for _, m := range r.all {
		m.Kill()
		m.keepEtcdLog()
		text += fmt.Sprintf("%s: %s\n", m, strings.Join(m.decisions(), " "))
	}
	r.t.Log(text)
	dir, err := os.MkdirTemp(os.Getenv("CHAOS_LOGS"), "quorate-"+strings.ReplaceAll(r.t.Name(), "/", "-")+"-")
	must(r.t, err)
	files := map[string][]byte{"timeline.txt": []byte(text), "history.txt": r.history.snapshot().text()}
	logs, _ := filepath.Glob(filepath.Join(r.dir, "*.log"))
	for _, log := range logs {
		files[filepath.Base(log)], err = os.ReadFile(log)
		must(r.t, err)
	}
	for name, data := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), data, 0o644))
	}
	must(r.t, errors.Join(err, r.store.Save(filepath.Join(dir, "store"))))
	r.t.Log("logs are in", dir)
}
