package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/input"
)

// memberAt returns the data directory of a member that has not saved its member list yet.
func memberAt(t *testing.T, name, host string) string {
	t.Helper()
	dir := t.TempDir()
	charter := cluster.Charter{Epoch: 1, Founders: []cluster.Founder{{Name: name, PeerURL: "http://" + host + ":2380"}}}
	if err := etcd.WriteStamp(filepath.Join(dir, "etcd"), cluster.Stamp{Cluster: "quorate", Epoch: 1, Charter: charter, Name: name}); err != nil {
		t.Fatal(err)
	}
	wal := filepath.Join(dir, "etcd", "member", "wal")
	if err := os.MkdirAll(wal, 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(wal, "0000000000000000-0000000000000000.wal"), "")
	return dir
}

func TestNameAndHostFromTheData(t *testing.T) {
	hostname, _ := os.Hostname()
	down := "--peers=file://" + filepath.Join(t.TempDir(), "missing.yaml")
	hangs := write(t, filepath.Join(t.TempDir(), "peers"), "#!/bin/sh\nexec sleep 3600\n")
	if err := syscall.Chmod(hangs, 0o700); err != nil {
		t.Fatal(err)
	}
	const here, elsewhere = "127.0.0.11", "192.0.2.1"
	for name, tc := range map[string]struct {
		recorded string
		args     []string
		want     string // name and host, or a part of the problems
	}{
		"discovery is down":           {here, []string{down}, "m1 127.0.0.11"},
		"discovery hangs":             {here, []string{"--peers=exec://" + hangs + "?timeout=1h"}, "m1 127.0.0.11"},
		"discovery has forgotten it":  {here, []string{"--peers=" + file(t, "- {name: m2, host: 127.0.0.12}\n")}, "m1 127.0.0.11"},
		"the host is renamed":         {here, []string{"--peers=m1=127.0.0.11"}, "m1 127.0.0.11"},
		"renamed, with host and zone": {here, []string{"--peers=m1=127.0.0.11", "--host=127.0.0.11", "--zone=z"}, "m1 127.0.0.11"},
		"renamed in the peers too":    {here, []string{"--peers=" + hostname + "=127.0.0.11", "--host=127.0.0.11", "--zone=z"}, hostname + " 127.0.0.11"},
		"renamed to another's name":   {here, []string{"--peers=m1=127.0.0.11," + hostname + "=127.0.0.12"}, "m1 127.0.0.11"},
		"discovery has a new address": {here, []string{"--peers=m1=127.0.0.12"}, "m1 127.0.0.12"},
		"the name is given":           {here, []string{down, "--name=x"}, "x 127.0.0.11"},
		"another host is given":       {here, []string{down, "--host=127.0.0.12"}, hostname + " 127.0.0.12"},
		"another cluster's data":      {here, []string{down, "--cluster=other"}, "--host is not given"},
		"a clone":                     {elsewhere, []string{down}, `member "m1" at 192.0.2.1, which is not known to be this node's address`},
		"a clone, with a list":        {elsewhere, []string{"--peers=m1=192.0.2.1"}, "is not in peers"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := must(t, append([]string{"run", "--data-dir=" + memberAt(t, "m1", tc.recorded)}, tc.args...)...)
			got := lines(c.Validate())
			if got == "" {
				got = fmt.Sprint(c.Name, " ", c.Host)
			}
			if !strings.Contains(got, tc.want) {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestNamesMachine(t *testing.T) {
	const host = "m1.example.org"
	here, elsewhere := []string{"127.0.0.11"}, []string{"192.0.2.1"}
	for name, tc := range map[string]struct {
		resolved []string
		last     etcd.Address
		hostname string
		want     bool
	}{
		"it resolves to this machine":    {here, etcd.Address{}, "other", true},
		"it resolves to another":         {elsewhere, etcd.Address{Host: host, IPs: here}, "m1", false},
		"it did resolve to this machine": {nil, etcd.Address{Host: host, IPs: here}, "other", true},
		"a clone with the host name":     {nil, etcd.Address{Host: host, IPs: elsewhere}, "m1", false},
		"no record, the same host name":  {nil, etcd.Address{}, "M1.corp", true},
		"no record, another host name":   {nil, etcd.Address{Host: "m2", IPs: here}, "m2", false},
	} {
		if got := namesMachine(host, tc.resolved, tc.last, tc.hostname); got != tc.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestUnavailableOrMalformed(t *testing.T) {
	missing, half := filepath.Join(t.TempDir(), "missing"), file(t, "-----BEGIN PRIVATE KEY-----\nMC4C")
	for flags, unavailable := range map[string]bool{
		"--backup-identity-file=" + missing:                        true,
		"--backup-identity-file=" + file(t, ""):                    true,
		"--backup-sign-key-file=" + half:                           true,
		"--backup-allow-unsigned --backup-verify-key-file=" + half: true,
		"--etcd-user=root --etcd-password-file=" + missing:         true,
		"--etcd-user=root":                                         false,
		"--backup-identity-file=AGE-SECRET-KEY-1X":                 false,
		"--backup-recipient=age1":                                  false,
		"--store=s4://bucket":                                      false,
		"--tls-dir=" + missing:                                     false,
	} {
		problems := must(t, good(t, strings.Fields(flags)...)...).Validate()
		if len(problems) != 1 || input.IsUnavailable(problems[0]) != unavailable {
			t.Errorf("%s: want one problem, unavailable: %v; got %v", flags, unavailable, problems)
		}
	}
}
