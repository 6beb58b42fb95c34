package builtin

import (
	"slices"
	"strings"

	"go.uber.org/zap/zapcore"
)

// withoutInner is etcd's log without its warnings that the inner socket has no TLS. They would
// tell the operator that clients are served insecurely.
type withoutInner struct {
	zapcore.Core
	ports *tlsPorts
}

// With implements zapcore.Core.
func (c withoutInner) With(fields []zapcore.Field) zapcore.Core {
	return withoutInner{c.Core.With(fields), c.ports}
}

// Check implements zapcore.Core. The address is in a field, which only Write sees.
func (c withoutInner) Check(e zapcore.Entry, to *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if c.Enabled(e.Level) && (strings.HasPrefix(e.Message, "scheme is http or unix") || strings.Contains(e.Message, " insecure")) {
		return to.AddCore(e, c)
	}
	return c.Core.Check(e, to)
}

// Write implements zapcore.Core.
func (c withoutInner) Write(e zapcore.Entry, fields []zapcore.Field) error {
	if inner := c.ports.inner; inner != "" && slices.ContainsFunc(fields, func(f zapcore.Field) bool { return names(f, inner) }) {
		return nil
	}
	return c.Core.Write(e, fields)
}

func names(f zapcore.Field, address string) bool {
	if err, ok := f.Interface.(error); ok {
		return strings.Contains(err.Error(), address)
	}
	return strings.Contains(f.String, address)
}
