package human

import "testing"

func TestKeyFlag(t *testing.T) {
	for key, want := range map[string]string{
		"/registry/pods/": `--prefix /registry/pods/`,
		"größe $x":        `--prefix 'größe $x'`,
		`it's\n`:          `--prefix 'it'\''s\n'`,
		"-a":              `--prefix=-a`,
		"a\x00\xff":       `--prefix '"a\x00\xff"' --quoted`,
		"\x1b[2J":         `--prefix '"\x1b[2J"' --quoted`,
		"a\u202eb":        `--prefix '"a\u202eb"' --quoted`,
		`"a"`:             `--prefix '"\"a\""' --quoted`,
		"a ":              `--prefix '"a "' --quoted`,
	} {
		if got := KeyFlag("--prefix", key); got != want {
			t.Errorf("%q: got %s, want %s", key, got, want)
		}
	}
}
