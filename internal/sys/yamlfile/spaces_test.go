package yamlfile

import (
	"fmt"
	"strings"
	"testing"
)

func TestErrorsNameTheCause(t *testing.T) {
	for text, want := range map[string]string{
		"a: 1\nb:\u00a02\nc: 3\n": "non-breaking", "a: x\u00a0y\n": "<nil>",
		"a:\n\t- b\n": "tabs", "a: 1\n\tb: 2\n": "tabs",
		"{store: s3://b?prefix=x}": "unquoted ?", "a: [s3://b?prefix=x]": "unquoted ?", "- {host: ::1}": "unquoted ? or ::",
	} {
		if _, err := Parse([]byte(text)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}
