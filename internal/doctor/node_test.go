package doctor

import (
	"errors"
	"io/fs"
	"strings"
	"testing"
)

func TestFirstCause(t *testing.T) {
	denied := errors.New("denied")
	for want, change := range map[string]func(*Facts){
		"":                                func(*Facts) {},
		"quota: etcd refuses writes":      func(f *Facts) { f.Disk.DB = f.Disk.Quota },
		"quota: etcd refuses":             func(f *Facts) { f.Disk.NoSpace, f.Node.Start = true, denied },
		"files: denied":                   func(f *Facts) { f.Node.Files, f.Disk.Err, f.Node.Start = denied, denied, denied },
		"store rights: put: denied; chec": func(f *Facts) { f.Store = &Store{Create: denied, Put: denied, Get: denied} },
		"second store rights: list":       func(f *Facts) { f.Node.Copy = &Store{List: denied} },
		"backups: denied":                 func(f *Facts) { f.Node.Backups = denied },
		"agent: denied":                   func(f *Facts) { f.Node.Start = denied },
		"configuration: permission denied; use chown or chmod to give access to ann": func(f *Facts) { f.Config, f.Node.User = fs.ErrPermission, "ann" },
	} {
		f := Facts{Etcd: "3.7.3", Disk: Disk{Free: 100 << 30, Quota: 2 << 30}}
		change(&f)
		got := ""
		if c := FirstCause(Judge(f)); c != nil {
			got = c.Name + ": " + c.Say
		}
		if !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
