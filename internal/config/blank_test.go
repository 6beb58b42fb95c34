package config

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/sys/input"
)

func TestBlankKeys(t *testing.T) {
	isMissing := func(args ...string) bool {
		c := must(t, good(t, args...)...).Filled(t.Context())
		for _, err := range c.Validate() {
			if !input.IsUnavailable(err) {
				t.Errorf("%q keeps a member down: %v", args, err)
			}
		}
		s := c.Sealer()
		s.SawNewest(seal.Protection{Encrypted: true, Signed: true, Readable: true})
		return s.MissingKeys() != nil
	}
	if isMissing() {
		t.Error("a removed setting is a missing key")
	}
	for key, beside := range map[string]string{recipientKey: "--size=3", identityKey: "--backup-kms=awskms://alias/a", signKey: "--backup-verify-key-file=" + filepath.Join(t.TempDir(), "verify.pem")} {
		rendered, err := must(t, good(t, "--"+key, "")...).YAML()
		if err != nil {
			t.Fatal(err)
		}
		for _, args := range [][]string{{"--" + key, ""}, {"--" + key + "=", beside},
			{"--config", file(t, key+`: ""`)}, {"--config", file(t, key+":\n")}, {"--config", file(t, string(rendered))}} {
			if !isMissing(args...) {
				t.Errorf("%s: %q is no missing key", key, args)
			}
		}
		t.Run(key, func(t *testing.T) {
			if t.Setenv("QUORATE_"+strings.ToUpper(strings.ReplaceAll(key, "-", "_")), ""); !isMissing() {
				t.Error("an empty variable is no missing key")
			}
		})
	}
}
