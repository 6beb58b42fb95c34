package builtin

import "go.uber.org/zap/zapcore"

// cued is etcd's log, which has something done at what etcd says, before that goes on.
type cued struct {
	zapcore.Core
	cues  map[string]func()
	debug func() bool // a cue waits for a debug message, which costs time for each entry
}

// Enabled has also those messages come that nobody wants to read.
func (c cued) Enabled(l zapcore.Level) bool {
	return l >= zapcore.InfoLevel || c.debug() || c.Core.Enabled(l)
}

// With keeps the cues.
func (c cued) With(fields []zapcore.Field) zapcore.Core {
	return cued{c.Core.With(fields), c.cues, c.debug}
}

// Check does what is to be done.
func (c cued) Check(e zapcore.Entry, to *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if do := c.cues[e.Message]; do != nil {
		do()
	}
	return c.Core.Check(e, to)
}
