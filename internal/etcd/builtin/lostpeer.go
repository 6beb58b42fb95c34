package builtin

import (
	"strconv"

	"go.uber.org/zap/zapcore"

	"github.com/quorate/quorate/internal/sys/async"
)

// lostStream is what etcd logs when a Raft stream breaks. It offers no other notice.
const lostStream = "lost TCP streaming connection with remote peer"

// lostPeers is a log core that reports the member ID in each lostStream message.
type lostPeers struct{ tell func(peer uint64) }

func (lostPeers) Enabled(l zapcore.Level) bool        { return l == zapcore.WarnLevel }
func (c lostPeers) With([]zapcore.Field) zapcore.Core { return c }
func (lostPeers) Sync() error                         { return nil }

func (c lostPeers) Check(e zapcore.Entry, to *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if e.Message == lostStream {
		return to.AddCore(e, c)
	}
	return to
}

// Write ignores the streams that this member writes to. Their end is noticed late, when the
// peer may be back.
func (c lostPeers) Write(_ zapcore.Entry, fields []zapcore.Field) error {
	values := map[string]string{}
	for _, f := range fields {
		values[f.Key] = f.String
	}
	if peer, err := strconv.ParseUint(values["remote-peer-id"], 16, 64); err == nil && values["stream-reader-type"] != "" {
		c.tell(peer)
	}
	return nil
}

func (g *gated) peerLost(peer uint64) {
	if async.Closed(g.up) {
		g.gate.AwaitElection(g.etcd.Server, peer)
	}
}
