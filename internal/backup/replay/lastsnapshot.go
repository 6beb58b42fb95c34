package replay

import (
	"os"

	"github.com/quorate/quorate/internal/sys/scratch"
)

// LastSnapshot keeps the temporary file of the snapshot that Load read last, for a caller that
// may load it again. The nil value keeps nothing. It is for one goroutine.
type LastSnapshot struct {
	key  string
	file *os.File
}

// open returns a snapshot's file, which the caller closes. It frees the space of another snapshot before a download.
func (l *LastSnapshot) open(key string, download func() (*os.File, error)) (_ *os.File, err error) {
	if l == nil {
		return download()
	}
	if l.file == nil || l.key != key {
		l.Close()
		if l.file, err = download(); err != nil {
			return nil, err
		}
		l.key = key
	}
	return scratch.Reopen(l.file)
}

// Close frees the file's space, once no Follower reads it.
func (l *LastSnapshot) Close() {
	if l.file != nil {
		_ = l.file.Close() // it has no name, and is not written any more
		l.file = nil
	}
}
