package cli

import (
	"compress/gzip"
	"path/filepath"
	"strings"
	"testing"
)

// JSON lines are read in place, plain or gzipped. The limits hold for both.
func TestImportLimitsJSONLines(t *testing.T) {
	const key = `{"key":"/a","value":"b"}` + "\n"
	for _, row := range []struct{ text, limit, want string }{
		{strings.Repeat(key, 50_000), "1MB", "more than 977 KiB; if that is expected, raise --max-size"},
		{strings.Repeat(key, 50_000), "2MB", "50000 keys would be created"},
		{key + strings.Repeat("\n", 200_000), "2MB", "100000 empty lines in a row"},
	} {
		var zipped strings.Builder
		w := gzip.NewWriter(&zipped)
		_, err := w.Write([]byte(row.text))
		must(t, err)
		must(t, w.Close())
		for _, content := range []string{row.text, zipped.String()} {
			file := writeFile(t, filepath.Join(t.TempDir(), "keys"), content)
			if out, errOut, _ := quorate("backup", "import", file, "--dry-run", "--max-size", row.limit); !strings.Contains(out+errOut, row.want) {
				t.Errorf("%d bytes: want %q in: %s%s", len(content), row.want, out, errOut)
			}
		}
	}
}
