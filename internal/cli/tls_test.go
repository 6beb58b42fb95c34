package cli

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"
)

func TestTLSCommands(t *testing.T) {
	dir := t.TempDir()
	file := writeFile(t, filepath.Join(dir, "config.yaml"), "tls-dir: "+dir+"/ca\n")
	for _, c := range []struct{ line, want string }{
		{"tls init D/ca", "created the CAs"},
		{"tls init D/ca", "never overwritten"},
		{"tls issue --config " + file + " --role viewer --out D/v -o json v", `"cert_file": "` + dir + `/v/tls.crt"`},
		{"tls issue --config= --role viewer --out D/v v", "tls-dir: not given"},
		{"tls issue --tls-dir D/v --role viewer --out D/w v", "quorate tls init"},
		{"tls issue --tls-dir D/ca --role member --out D/v v", "must be one of"},
		{"tls issue --tls-dir D/ca --role client --out D/v --valid 0s v", "want 1m or more"},
		{"status --config= --agent 127.0.0.1:1 --tls-dir D/none", "quorate tls issue --out"},
	} {
		var out bytes.Buffer
		args := strings.Fields(c.line)
		for i, arg := range args {
			if rest, ok := strings.CutPrefix(arg, "D/"); ok {
				args[i] = filepath.Join(dir, rest)
			}
		}
		if err := dispatch(t.Context(), args, &out, &out); err != nil {
			out.WriteString(err.Error())
		}
		if !strings.Contains(out.String(), c.want) {
			t.Errorf("%s: %s", c.line, &out)
		}
	}
}
