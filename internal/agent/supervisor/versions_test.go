package supervisor

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

// TestFormerEtcd: a new URL's etcd takes over with the next start, unless it cannot go on with
// the data: then what ran last, which has been fetched before, comes back.
func TestFormerEtcd(t *testing.T) {
	for name, row := range map[string]struct {
		ran, now string
		first    string // what the new one does before it says its version
		failed   *cluster.RollFailure
		want     string
	}{
		"it can go on":            {ran: "3.6.14", now: "3.7.3", want: "3.7.3"},
		"too old a patch for it":  {ran: "3.6.10", now: "3.7.3", want: "3.6.10"},
		"it does not know a flag": {ran: "3.6.14", now: "3.7.3", first: "[ $1 = --version ] || { echo 'flag provided but not defined: -x' >&2; exit 2; }", want: "3.6.14"},
		"it has failed in a roll": {ran: "3.6.14", now: "3.7.3", failed: &cluster.RollFailure{Number: 4}, want: "3.6.14"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, sum := t.TempDir(), strings.Repeat("b", 64)
			for sum, script := range map[string]string{strings.Repeat("a", 64): "echo etcd Version: " + row.ran, sum: row.first + "\necho etcd Version: " + row.now} {
				path := filepath.Join(dir, "binaries", sum, "etcd")
				if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(path, []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
					t.Fatal(err)
				}
			}
			offers, err := etcd.OpenOffers(t.Context(), "http://127.0.0.1:1/etcd#sha256="+sum, dir, []string{"--x=1"})
			if err != nil {
				t.Fatal(err)
			}
			a := New(node.New(node.Config{DataDir: dir}), Parts{Offers: offers})
			a.roll.done.Failed = row.failed
			if a.ran, err = cluster.ParseVersion(row.ran); err != nil {
				t.Fatal(err)
			}
			var f Facts
			a.observeVersions(plan.Self{}, &f)
			o := plan.Observation{Process: f.Process}
			choice := plan.ChooseEtcd(o, plan.StartEtcd{State: "resume"})
			c, err := a.binaryOf(t.Context(), choice)
			if err != nil || c.Version.String() != row.want {
				t.Errorf("%s is started (%s), %v; want %s", c.Version, choice.Why, err, row.want)
			}
			if !slices.Contains(o.Process.Offers, c.Version) {
				t.Errorf("others hear of %v", o.Process.Offers)
			}
		})
	}
}

// TestBinaryReplaced: a choice does not outlast the binaries that it was made among.
func TestBinaryReplaced(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "etcd")
	put := func(version string) {
		if err := errors.Join(os.WriteFile(path+"-new", []byte("#!/bin/sh\necho etcd Version: "+version+"\n"), 0o700), os.Rename(path+"-new", path)); err != nil {
			t.Fatal(err)
		}
	}
	put("3.6.12")
	offers, err := etcd.OpenOffers(t.Context(), path, dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	a := New(node.New(node.Config{DataDir: dir, Etcd: etcd.Config{DataDir: dir}}), Parts{Offers: offers})
	choose := func(ran cluster.Version) plan.EtcdChoice {
		if err := WriteRun(dir, ran); err != nil {
			t.Fatal(err)
		}
		f := Facts{Disk: cluster.Disk{State: cluster.DiskData}}
		a.observeVersions(plan.Self{}, &f)
		return plan.ChooseEtcd(plan.Observation{Process: f.Process}, plan.StartEtcd{State: "resume"})
	}
	ran := cluster.Version{Major: 3, Minor: 6, Patch: 12}
	choice := choose(ran)
	put("3.6.14")
	if c, err := a.binaryOf(t.Context(), choice); !errors.Is(err, node.ErrStale) {
		t.Errorf("the old choice: %s, %v", c.Version, err)
	}
	if c, err := a.binaryOf(t.Context(), choose(ran)); err != nil || c.Version.String() != "3.6.14" {
		t.Errorf("the next choice: %s, %v", c.Version, err)
	}
	if c, err := a.binaryOf(t.Context(), choose(cluster.Version{Major: 3, Minor: 7})); err == nil || errors.Is(err, node.ErrStale) {
		t.Errorf("on data of a later version: %s, %v", c.Version, err)
	}
}
