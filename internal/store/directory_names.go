package store

import (
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/internal/sys/slice"
)

// A key's segment is a file name, with % and a leading dot escaped. So no key
// names the directory above, and every name with a leading dot is no object.
var escaper = strings.NewReplacer("%", "%25")

func fileName(segment string) string {
	name := escaper.Replace(segment)
	if strings.HasPrefix(name, ".") {
		name = "%2E" + name[1:]
	}
	return name
}

// segment undoes fileName; false for a file that no key names.
func segment(name string) (string, bool) {
	s := name
	if strings.HasPrefix(s, "%2E") {
		s = "." + s[3:]
	}
	s = strings.ReplaceAll(s, "%25", "%")
	return s, fileName(s) == name
}

func (d *directory) place(key string) string {
	return filepath.Join(d.root, filepath.Join(slice.Map(strings.Split(key, "/"), fileName)...))
}
