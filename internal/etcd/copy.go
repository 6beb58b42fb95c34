package etcd

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/failure"
)

// CopyDir copies a directory of files and directories, sharing blocks where
// the file system can. dst appears whole and durable or not at all; it must
// not exist. A crash leaves dst + ".tmp", which the next copy replaces. etcd
// must not be writing to src.
func CopyDir(dst, src string) error { return copyDirWhile(dst, src, func() error { return nil }) }

// copyDirWhile is CopyDir that calls proceed before each piece of a file, and ends with its error.
func copyDirWhile(dst, src string, proceed func() error) (err error) {
	defer failure.During(&err, "copying "+src+" to "+dst)
	if _, err := os.Lstat(dst); !errors.Is(err, fs.ErrNotExist) {
		return errors.Join(fs.ErrExist, err)
	}
	tmp := dst + ".tmp"
	if err := os.RemoveAll(tmp); err != nil {
		return err
	}
	if err := copyTree(tmp, src, proceed); err != nil {
		return err
	}
	return durable.Rename(tmp, dst)
}

func copyTree(dst, src string, proceed func() error) error {
	info, err := os.Stat(src)
	if err != nil {
		return err
	}
	if err := os.Mkdir(dst, info.Mode().Perm()); err != nil {
		return err
	}
	entries, err := os.ReadDir(src)
	if err != nil {
		return err
	}
	for _, e := range entries {
		from, to := filepath.Join(src, e.Name()), filepath.Join(dst, e.Name())
		switch {
		case e.IsDir():
			err = copyTree(to, from, proceed)
		case e.Type().IsRegular():
			err = copyFile(to, from, proceed)
		default:
			err = fmt.Errorf("%s is neither a file nor a directory", from)
		}
		if err != nil {
			return err
		}
	}
	return durable.SyncDir(dst)
}

// copyPiece is how many bytes are copied between two calls of proceed.
const copyPiece = 16 << 20

func copyFile(dst, src string, proceed func() error) error {
	in, err := os.Open(src)
	if err != nil {
		return err
	}
	defer in.Close()
	info, err := in.Stat()
	if err != nil {
		return err
	}
	out, err := os.OpenFile(dst, os.O_CREATE|os.O_EXCL|os.O_WRONLY, info.Mode().Perm())
	if err != nil {
		return err
	}
	if reflink(out, in) != nil {
		if err := copyInPieces(out, in, proceed); err != nil {
			return errors.Join(err, out.Close())
		}
	}
	return errors.Join(out.Sync(), out.Close())
}

func copyInPieces(out, in *os.File, proceed func() error) error {
	for {
		if err := proceed(); err != nil {
			return err
		}
		if _, err := io.CopyN(out, in, copyPiece); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}
