package cli

import (
	"fmt"
	"path/filepath"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/sys/input"
)

// backupKeygen makes keys; no key is ever written over.
type backupKeygen struct {
	report
	Dir string `arg:"" placeholder:"DIR" help:"Directory for the secret identity.txt and sign.pem, and the public recipient.txt and verify.pem."`
}

func (*backupKeygen) needs() need { return needNothing }

func (c *backupKeygen) Run(to streams) error {
	if err := seal.Generate(c.Dir); err != nil {
		return input.Bad(fmt.Errorf("dir: %w", err))
	}
	fmt.Fprintf(c.text(to), `--backup-recipient "$(cat %s)" --backup-identity-file %s --backup-sign-key-file %s
`, filepath.Join(c.Dir, "recipient.txt"), filepath.Join(c.Dir, "identity.txt"), filepath.Join(c.Dir, "sign.pem"))
	fmt.Fprintf(to.err, `Keep a copy of %s away from these machines: without it no backup can be read.
A machine that only restores needs %s, as --backup-verify-key-file, instead of sign.pem.
`, filepath.Join(c.Dir, "identity.txt"), filepath.Join(c.Dir, "verify.pem"))
	in := func(name string) string { return filepath.Join(c.Dir, name) }
	return c.result(to, map[string]string{"identity_file": in("identity.txt"), "recipient_file": in("recipient.txt"), "sign_key_file": in("sign.pem"), "verify_key_file": in("verify.pem")})
}
