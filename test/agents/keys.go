package agents

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/internal/backup/seal"
)

// With setup.signed, all agents sign their backups with one key. Each machine has its own link to that file.

func (w *world) keyDir() string { return filepath.Join(w.root, "keys") }

func (m *machine) keyFile() string { return m.dataDir() + ".pem" }

func (m *machine) sealer() *seal.Sealer {
	if !m.w.signed {
		return nil
	}
	return seal.New(seal.Keys{SignKeyFile: m.keyFile()})
}

func (m *machine) setKey(present bool) {
	if check(os.RemoveAll(m.keyFile())); present && m.w.signed {
		check(os.Symlink(filepath.Join(m.w.keyDir(), "sign.pem"), m.keyFile()))
	}
}

// setKeys takes the machines' backup key away, or gives it back.
func (w *world) setKeys(present bool, ms ...*machine) {
	w.change(fmt.Sprintf("the backup key is present: %t, on %s", present, names(ms)), func() {
		for _, m := range ms {
			m.setKey(present)
		}
	})
}
