package builtin

import (
	"io"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/client/pkg/v3/logutil"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/quorate/quorate/internal/etcd"
)

// recentSize is the size at which the copy of the log starts a new file.
const recentSize = 512 << 10

// copyRecent copies the log to a small file for `quorate report`, if etcd writes it where the
// agent cannot read it: to systemd's journal or a container's output.
func copyRecent(core zapcore.Core) zapcore.Core {
	errorsFile := os.Getenv(etcd.ErrorsVar)
	if errorsFile == "" {
		return core
	}
	file := &recentFile{path: filepath.Join(filepath.Dir(errorsFile), etcd.RecentFile)}
	level := max(zapcore.LevelOf(core), zap.InfoLevel)
	return zapcore.NewTee(core, zapcore.NewCore(zapcore.NewJSONEncoder(logutil.DefaultZapLoggerConfig.EncoderConfig), zapcore.Lock(file), level))
}

// recentFile drops what it cannot write: a full disk must not add errors to etcd's own log.
type recentFile struct {
	path string
	f    *os.File
	size int64
}

func (r *recentFile) Write(line []byte) (int, error) {
	if r.f != nil && r.size >= recentSize {
		_ = r.f.Close()
		if r.f = nil; os.Rename(r.path, r.path+".1") != nil {
			_ = os.Truncate(r.path, 0)
		}
	}
	if r.f == nil {
		f, err := os.OpenFile(r.path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
		if err != nil {
			return len(line), nil
		}
		r.f = f
		r.size, _ = f.Seek(0, io.SeekEnd)
	}
	n, _ := r.f.Write(line)
	r.size += int64(n)
	return len(line), nil
}

// Sync does nothing: the copy is not worth an fsync on etcd's disk.
func (r *recentFile) Sync() error { return nil }
