package etcd

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestCopyInPieces(t *testing.T) {
	const size = 2*copyPiece + 1
	stop := errors.New("stop")
	for pieces, want := range map[int]int64{1: copyPiece, 3: size} {
		in, err := os.Create(filepath.Join(t.TempDir(), "in"))
		if err != nil {
			t.Fatal(err)
		}
		defer in.Close()
		out, err := os.Create(filepath.Join(t.TempDir(), "out"))
		if err = errors.Join(err, in.Truncate(size)); err != nil {
			t.Fatal(err)
		}
		defer out.Close()
		err = copyInPieces(out, in, func() error {
			if pieces--; pieces < 0 {
				return stop
			}
			return nil
		})
		if info, _ := out.Stat(); info.Size() != want || errors.Is(err, stop) != (want < size) {
			t.Errorf("copied %d bytes, want %d: %v", info.Size(), want, err)
		}
	}
}
