package app

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/sys/reread"
	"github.com/quorate/quorate/internal/sys/smallfile"
)

// TestHungCredentials uses a pipe whose writer stays silent.
func TestHungCredentials(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "key")
	must(t, syscall.Mkfifo(pipe, 0o600))
	writer, err := os.OpenFile(pipe, os.O_RDWR, 0)
	must(t, err)
	defer writer.Close()
	smallfile.SetPatience(20 * time.Millisecond)
	defer smallfile.SetPatience(0)

	w := wiringOf(t, "--dns=rfc2136://example.test?server=127.0.0.1:5353&key-file="+pipe)
	w.resumes = true
	if fatal, named := w.fatal(append(w.Config.Validate(), w.dns(t.Context()))...), w.unavailable(t.Context()); len(fatal) > 0 || !errors.Is(named, smallfile.ErrHung) {
		t.Errorf("the member does not start: %v; unavailable: %v", fatal, named)
	}
	if _, err := reread.New("a store's", func() ([]byte, error) { return os.ReadFile(pipe) }, pipe).Get(); !errors.Is(err, smallfile.ErrHung) {
		t.Errorf("a library that reads the file itself: %v", err)
	}
}
