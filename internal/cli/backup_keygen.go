package cli

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/quorate/quorate/internal/app"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/input"
)

// backupKeygen makes keys; no key is ever written over.
type backupKeygen struct {
	report
	Dir string `arg:"" placeholder:"DIR" help:"Directory for the secret identity.txt and sign.pem, and the public recipient.txt and verify.pem."`
}

func (c *backupKeygen) Run(ctx context.Context, to streams) error {
	owner, err := app.WriteServiceKeys(ctx, c.Dir, seal.Generate)
	if err != nil {
		return input.Bad(fmt.Errorf("dir: %w", err))
	}
	dir, err := filepath.Abs(c.Dir)
	if err != nil {
		return err
	}
	fmt.Fprintln(c.text(to), "--backup-key-dir", human.ShellWord(dir))
	fmt.Fprintf(to.err, `Keep a copy of %s away from these machines: without it no backup can be read.
A machine that only restores needs identity.txt and verify.pem in its directory.
`, filepath.Join(c.Dir, "identity.txt"))
	fmt.Fprint(to.err, owner)
	in := func(name string) string { return filepath.Join(c.Dir, name) }
	return c.result(to, map[string]string{"identity_file": in("identity.txt"), "recipient_file": in("recipient.txt"), "sign_key_file": in("sign.pem"), "verify_key_file": in("verify.pem")})
}
