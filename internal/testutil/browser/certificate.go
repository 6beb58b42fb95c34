//go:build integration

package browser

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Prepare sets up the browser's home directory, which is also its user data directory.
type Prepare func(t *testing.T, home string)

// Shell runs a script in dir with the browser's HOME, as its user would before starting it.
func Shell(dir, script string) Prepare {
	return func(t *testing.T, home string) {
		t.Helper()
		cmd := exec.Command("sh", "-ec", script)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "HOME="+home)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", script, err, out)
		}
	}
}

// OffersCertificate answers the dialog in which a user picks a client certificate for an origin.
func OffersCertificate(origin string) Prepare {
	return func(t *testing.T, home string) {
		t.Helper()
		rule := args{origin + ",*": args{"setting": args{"filters": []args{{}}}}}
		raw, err := json.Marshal(args{"profile": args{"content_settings": args{"exceptions": args{"auto_select_certificate": rule}}}})
		if err == nil {
			err = os.Mkdir(filepath.Join(home, "Default"), 0o700)
		}
		if err == nil {
			err = os.WriteFile(filepath.Join(home, "Default", "Preferences"), raw, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
