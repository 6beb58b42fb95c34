package cli

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestDoctorDropsNoSetting(t *testing.T) {
	for _, settings := range [][]string{{"--data-dir", "/other"}, {"--user", "root"}, {"--", "--snapshot-count=1"}} {
		err := dispatch(t.Context(), append([]string{"doctor", "--agent", "127.0.0.1:1"}, settings...), io.Discard, io.Discard)
		if !strings.Contains(fmt.Sprint(err), "that agent's own settings") {
			t.Errorf("%q: %v", settings, err)
		}
	}
}
