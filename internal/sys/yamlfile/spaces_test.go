package yamlfile

import (
	"fmt"
	"strings"
	"testing"
)

func TestErrorsNameTheCause(t *testing.T) {
	for text, want := range map[string]string{
		"a: 1\nb:\u00a02\nc: 3\n": "line 2 has a non-breaking", "a:\u00a01\n": "line 1 has a non-breaking", "a: x\u00a0y\n": "<nil>",
		"a:\n\t- b\n": "line 2 is indented with a tab", "a: 1\n\tb: 2\n": "line 2 is indented with a tab",
	} {
		if _, err := Parse([]byte(text)); !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}
