package agent

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/quorate/quorate/internal/bugreport"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/etcd"
)

// Diagnostic returns one redacted part of this node's bug report.
func (a *Agent) Diagnostic(ctx context.Context, part string) control.Diagnostic {
	if a.node.RecentLog == nil || a.node.Configured == nil {
		return control.Diagnostic{Missing: "this agent keeps no diagnostics"}
	}
	return bugreport.Source{Version: a.node.Version, Status: a.Status, Explain: a.Explain, Settings: a.node.Configured, Log: a.node.RecentLog,
		EtcdLog: func(ctx context.Context) ([]byte, error) { return etcd.RecentLog(ctx, a.node.DataDir, a.Report().Etcd) },
		Journal: func(ctx context.Context) ([]json.RawMessage, error) {
			return a.book.RecentJournal(ctx, bugreport.JournalEntries)
		},
	}.Part(ctx, part)
}

// Doctor implements control.Agent.
func (a *Agent) Doctor(ctx context.Context) (json.RawMessage, error) {
	if a.node.Doctor == nil {
		return nil, fmt.Errorf("%w: this agent runs no checks", control.ErrRefused)
	}
	return a.node.Doctor(ctx)
}
