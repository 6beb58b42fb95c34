package seal

import (
	"os"
	"strings"
	"testing"
)

func TestKeyFilesFromAnEditor(t *testing.T) {
	p := newPair(t)
	keys := p.keys()
	sealed := encrypted(t, p.writer(), []byte("text"))
	files, err := os.ReadDir(p.dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		text := "\ufeff" + strings.ReplaceAll(string(p.read(t, f.Name())), "\n", " \t\r\n")
		if err := os.WriteFile(p.file(f.Name()), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s := New(keys)
	if text, err := decrypted(s, sealed); err != nil || string(text) != "text" {
		t.Errorf("decrypted %q: %v", text, err)
	}
	signature, err := s.Sign([]byte("text"))
	if err == nil {
		err = p.reader().Verify([]byte("text"), signature)
	}
	if err != nil {
		t.Error(err)
	}
}
