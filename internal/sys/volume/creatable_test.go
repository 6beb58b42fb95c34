package volume

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCreatableAsksTheNearestThatExists(t *testing.T) {
	dir := t.TempDir()
	var asked string
	err := creatableBy(filepath.Join(dir, "a/b/c"), func(at string) error { asked = at; return errors.New("read-only") })
	if asked != dir || err == nil || !strings.Contains(err.Error(), "read-only") {
		t.Errorf("asked %q, got %v", asked, err)
	}
	if err := os.Symlink("nowhere", filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	for _, bad := range []string{"relative", filepath.Join(dir, "link/x")} {
		if Creatable(bad) == nil {
			t.Errorf("%s passes", bad)
		}
	}
}
