package config

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/pki"
)

func keysDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := pki.Init(dir); err != nil {
		t.Fatal(err)
	}
	if err := seal.Generate(dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

// Only the value none lowers what the backups have, however else a key is left out.
func TestOmittedKeys(t *testing.T) {
	keys := keysDir(t)
	missing := func(args ...string) (all []string) {
		c := must(t, good(t, args...)...)
		for _, err := range c.Validate() {
			if !input.IsUnavailable(err) {
				t.Errorf("%q keeps a member down: %v", args, err)
			}
		}
		s := c.Sealer()
		s.SawNewest(seal.Protection{Encrypted: true, Signed: true, Readable: true})
		for _, err := range s.MissingKeys() {
			all = append(all, input.KeyOf(err))
		}
		return all
	}
	for key, beside := range map[string]string{recipientKey: "--size=3", identityKey: "--backup-kms=awskms://alias/a", signKey: "--backup-verify-key-file=" + filepath.Join(keys, "verify.pem")} {
		for _, args := range [][]string{nil, {"--" + key, ""}, {"--" + key + "=", beside}, {"--insecure"}, {"--keys="},
			{"--config", file(t, key+`: ""`)}, {"--config", file(t, key+":\n")}} {
			if got := missing(args...); !slices.Contains(got, key) && !slices.Contains(got, "keys") {
				t.Errorf("%s: %q is no missing key", key, args)
			}
		}
		for _, args := range [][]string{{"--" + key, None, "--backup-identity-file", keys + "/identity.txt"}, {"--config", file(t, "keys: "+keys+"\n"+key+": none")}, {"--backup-key-dir", None}, {"--keys", keys, "--" + key, None}} {
			if got := missing(args...); slices.Contains(got, key) || slices.Contains(got, "keys") {
				t.Errorf("%s: %q is a missing key", key, args)
			}
		}
	}
	if s := must(t, good(t, "--keys", keys, "--backup-recipient=none", "--backup-sign-key-file=none")...).Sealer(); s.Encrypts() || s.Verifies() || !s.Decrypts() {
		t.Error("none does not override the directory, or takes its identity too")
	}
}

// Settings may start a new cluster exactly if they protect it, or waive that. They mean the same
// after they have been written to a file for another machine.
func TestRefuseNew(t *testing.T) {
	keys, local := keysDir(t), t.TempDir()
	ownCA := []string{"--cert-file=c", "--key-file=k", "--trusted-ca-file=ca", "--client-cert-auth", "--peer-cert-file=p", "--peer-key-file=pk", "--peer-trusted-ca-file=pca"}
	rapid.Check(t, func(r *rapid.T) {
		pick := func(label string, from ...string) string { return rapid.SampledFrom(from).Draw(r, label) }
		listen, store, second := pick("listen", "127.0.0.11", "::1", "0.0.0.0", "10.0.0.1"), pick("store", "", None, local, "s3://b", "gs://b"), pick("copy", "", local, "azblob://b")
		tls, sealing := pick("tls", "", "dir", "own", "half", None), pick("sealing", "", "dir", "sign", None)
		withKeys, insecure, convert := rapid.Bool().Draw(r, "keys"), rapid.Bool().Draw(r, "insecure"), rapid.Bool().Draw(r, "convert")
		args := slices.Concat([]string{"--listen-host=" + listen, "--store=" + store, "--backup-copy=" + second},
			map[string][]string{"dir": {"--tls-dir", keys}, "own": ownCA, None: {"--tls-dir=none"},
				"half": slices.DeleteFunc(slices.Clone(ownCA), func(f string) bool { return f == "--client-cert-auth" })}[tls],
			map[string][]string{"dir": {"--backup-key-dir", keys}, "sign": {"--backup-sign-key-file", keys + "/sign.pem"}, None: {"--backup-recipient=none"}}[sealing],
			map[bool][]string{true: {"--keys", keys}}[withKeys], map[bool][]string{true: {"--insecure"}}[insecure], map[bool][]string{true: {"--tls-convert"}}[convert])

		mutual := !convert && (tls == "dir" || tls == "own" || tls == "" && withKeys)
		encrypted := sealing == "dir" || withKeys && sealing != None
		portsSafe := mutual || listen == "127.0.0.11" || listen == "::1"
		backupsSafe := encrypted || !strings.Contains(store+second, "://")
		want := store != "" && (insecure || portsSafe && backupsSafe)

		c := must(t, good(t, args...)...)
		if err := c.RefuseNew(); (err == nil) != want {
			r.Fatalf("%q: %v", args, err)
		} else if err != nil && store != "" && !strings.Contains(err.Error(), "--insecure") {
			r.Fatalf("%q: the refusal names no way on: %v", args, err)
		}
		raw, err := reread("", nil, good(t, args...)[1:]...)
		if err != nil {
			r.Fatal(err)
		}
		if raw.RefuseNewElsewhere() == nil && !want {
			r.Fatalf("%q may start on another machine", args)
		}
		text, err := raw.YAML()
		if err != nil {
			r.Fatal(err)
		}
		again := must(t, "run", "--config", file(t, string(text)))
		if (again.RefuseNew() == nil) != want || again.TLSDir != c.TLSDir || again.Sealer().Required() != c.Sealer().Required() {
			r.Fatalf("%q mean something else as\n%s", args, text)
		}
	})
}

func TestKeysAreBlamed(t *testing.T) {
	problems := must(t, good(t, "--keys", t.TempDir())...).Validate()
	if len(problems) == 0 || slices.ContainsFunc(problems, func(err error) bool { return input.KeyOf(err) != "keys" }) {
		t.Errorf("an empty directory: %v", problems)
	}
}

// A directory that was copied in part starts no node, whichever file it lacks.
func TestPartOfTheKeys(t *testing.T) {
	for _, name := range slices.Concat(pki.CAFiles, []string{"identity.txt", "recipient.txt", "sign.pem", "sign.pem verify.pem"}) {
		keys := keysDir(t)
		for file := range strings.FieldsSeq(name) {
			if err := os.Remove(filepath.Join(keys, file)); err != nil {
				t.Fatal(err)
			}
		}
		if err := errors.Join(must(t, good(t, "--keys", keys)...).Validate()...); err == nil || !strings.Contains(err.Error(), strings.Fields(name)[0]) {
			t.Errorf("without %s: %v", name, err)
		}
	}
}
