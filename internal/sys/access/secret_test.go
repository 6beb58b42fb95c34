package access

import (
	"io/fs"
	"strings"
	"testing"
)

func TestSecretRemedy(t *testing.T) {
	const agent, dir, file = 54321, fs.ModeDir | 0o700, fs.FileMode(0o600)
	for _, c := range []struct {
		denied       Denied
		keyDir, want string
	}{
		{Denied{"/srv/keys", 0, dir}, "/srv/keys", "run `sudo chown -R 54321 /srv/keys`"},
		{Denied{"/srv/my keys/ca.key", 0, file}, "/srv/my keys", "run `sudo chown -R 54321 '/srv/my keys'`"},
		{Denied{"/etc/quorate/keys2", 0, dir}, "", "run `sudo chown -R 54321 /etc/quorate/keys2`"},
		{Denied{"/etc/quorate", 0, dir}, "/etc/quorate/keys", "run `sudo chmod 755 /etc/quorate`"},
		{Denied{"/etc/quorate/ca.key", 0, file}, "/etc/quorate", "run `sudo chown 54321 /etc/quorate/ca.key`"},
		{Denied{"/etc/ssl/private", 0, dir}, "/etc/ssl/private/keys", "move the files to /etc/quorate, or let that user enter the directory"},
		{Denied{"/root", 0, dir}, "/root", "move the files to /etc/quorate, or let that user enter the directory"},
	} {
		want := "if the agent runs as 54321, " + c.want + "; otherwise use sudo"
		if got := c.denied.secretRemedy(agent, c.keyDir); got != want {
			t.Errorf("%s: got %q, want %q", c.denied.Path, got, want)
		}
	}
}

func TestSecretAdviceNamesOnlyWhatExists(t *testing.T) {
	dir := t.TempDir()
	got := SecretAdvice(&fs.PathError{Op: "open", Path: dir + "/hunter2", Err: fs.ErrPermission}, "")
	if !strings.Contains(got, "cannot use "+dir+" ") || strings.Contains(got, "hunter2") {
		t.Errorf("denied: %q", got)
	}
	if got := SecretAdvice(&fs.PathError{Op: "open", Path: dir + "/hunter2", Err: fs.ErrNotExist}, ""); got != "" {
		t.Errorf("missing: %q", got)
	}
}
