package envfile

import (
	"maps"
	"os"
	"testing"
)

// TestParse: TestEnvironmentFile in test/hosts gives the same file to systemd.
func TestParse(t *testing.T) {
	text, err := os.ReadFile("testdata/environment")
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		"T_PLAIN": "a/b+c=", "T_SPACES": "a  b", "T_HASH": "a # b", "T_DOLLAR": "$HOME", "T_SINGLE": `a\"b`, "T_DOUBLE": "a\"$`\\ \\n",
		"T_INNER": `a"b"`, "T_JOINED": "ab", "T_LINES": "a\nb", "T_CONTINUED": "ab", "T_EMPTY": "", "T_TWICE": "2", "T_CRLF": "a", "T_LAST": "z",
	}
	if got := Parse(string(text)); !maps.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}
