package app

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/sys/pki"
)

// TestStartsWithoutTheCAKey: a member needs its certificates, but not the key that renews them.
func TestStartsWithoutTheCAKey(t *testing.T) {
	ca := filepath.Join(t.TempDir(), "ca")
	must(t, pki.Init(ca))
	var c config.Config
	parser, err := kong.New(&c, config.Lenient())
	must(t, err)
	_, err = parser.Parse([]string{"--name=a", "--peers=a=127.0.0.11", "--data-dir=" + t.TempDir(), "--tls-dir=" + ca})
	must(t, err)
	w := &Wiring{Config: c.Filled(t.Context()), resumes: true}
	must(t, w.issueCerts())
	problems := func() []error { return w.fatal(append(w.Config.Validate(), w.issueCerts())...) }

	must(t, os.Remove(filepath.Join(ca, "ca.key")))
	if all, err := problems(), w.unavailable(t.Context()); len(all) > 0 || err == nil || !strings.Contains(err.Error(), "tls-dir") {
		t.Errorf("without the key: %v; unavailable: %v", all, err)
	}
	if w.resumes = false; len(problems()) == 0 {
		t.Error("a node without data starts")
	}
	must(t, os.Remove(filepath.Join(ca, "ca.crt")))
	if w.resumes = true; len(problems()) == 0 {
		t.Error("a member starts without its TLS files")
	}
}
