package keys

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/sys/pki"
)

var fresh = []Need{{Pairs: CAs}, {Pairs: seal.Pairs}}

// region is a Place in memory. before runs ahead of each Create, and may fail it.
type region struct {
	files  map[string]string
	before func() error
}

func (region) String() string { return "a region" }

func (r region) Read(context.Context, ...string) (map[string]string, error) {
	return maps.Clone(r.files), nil
}

func (r region) Create(_ context.Context, name, value string) (string, error) {
	if err := r.before(); err != nil {
		return "", err
	}
	if r.files[name] == "" {
		r.files[name] = value
	}
	return r.files[name], nil
}

func deploy(t *testing.T, needs []Need, before func() error, regions ...map[string]string) error {
	var places []Place
	for _, files := range regions {
		places = append(places, region{files, before})
	}
	set, err := Find(t.Context(), places, needs)
	if err != nil {
		return err
	}
	return set.Complete(t.Context(), func(Place, string) {})
}

func undisturbed() error { return nil }

// at runs an event ahead of the nth write.
func at(n int, event func() error) func() error {
	return func() error {
		if n--; n == -1 {
			return event()
		}
		return nil
	}
}

// wantOneSet checks that two regions have the same eight files, and that those belong together.
func wantOneSet(t *testing.T, a, b map[string]string) {
	t.Helper()
	if len(a) != 8 || !maps.Equal(a, b) {
		t.Fatalf("the regions have %d and %d files, or others", len(a), len(b))
	}
	dir := t.TempDir()
	for name, value := range a {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(value), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := pki.Check(dir); err != nil || a["ca.key"] == a["peer-ca.key"] {
		t.Errorf("the CAs: %v", err)
	}
	for _, pair := range seal.Pairs {
		if public, err := pair.Derive([]byte(a[pair.Secret])); err != nil || string(public) != a[pair.Public] {
			t.Errorf("%s does not belong to %s: %v", pair.Public, pair.Secret, err)
		}
	}
}

func TestDeploymentDiesAtAnyWrite(t *testing.T) {
	for n := range 16 {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			a, b, dies := map[string]string{}, map[string]string{}, errors.New("killed")
			if err := deploy(t, fresh, at(n, func() error { return dies }), a, b); !errors.Is(err, dies) {
				t.Fatal(err)
			}
			if err := deploy(t, fresh, undisturbed, a, b); err != nil {
				t.Fatal(err)
			}
			wantOneSet(t, a, b)
		})
	}
}

// Ahead of each write of one deployment, another makes any number of its own.
func TestTwoDeploymentsAtOnce(t *testing.T) {
	for n := range 16 {
		for m := range 17 {
			a, b := map[string]string{}, map[string]string{}
			other := func() error {
				_ = deploy(t, fresh, at(m, func() error { return errors.New("killed") }), a, b)
				return nil
			}
			if err := deploy(t, fresh, at(n, other), a, b); err != nil {
				t.Fatalf("%d, %d: %v", n, m, err)
			}
			wantOneSet(t, a, b)
		}
	}
}

func TestRegionsShareKeys(t *testing.T) {
	used := []Need{{CAs, "machines"}, {seal.Pairs, "backups"}}
	first, added, emptied, foreign := map[string]string{}, map[string]string{}, map[string]string{}, map[string]string{}
	if err := errors.Join(deploy(t, fresh, undisturbed, first), deploy(t, fresh, undisturbed, foreign),
		deploy(t, used, undisturbed, first, added), deploy(t, used, undisturbed, emptied, added)); err != nil {
		t.Fatal(err)
	}
	wantOneSet(t, first, added)
	wantOneSet(t, first, emptied)

	added["sign.pem"] += "\n"
	if err := deploy(t, used, undisturbed, first, added); err != nil {
		t.Errorf("a copy by the AWS CLI: %v", err)
	}
	empty := map[string]string{}
	err := deploy(t, used, undisturbed, first, empty, foreign)
	if err == nil || !strings.Contains(err.Error(), "differs") || len(empty) > 0 {
		t.Errorf("a region with other keys: %v, and %d were copied", err, len(empty))
	}
}
