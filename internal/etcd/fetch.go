package etcd

import (
	"archive/tar"
	"bufio"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/flock"
	"github.com/quorate/quorate/internal/sys/slice"
)

const (
	fetchedDir = "binaries" // below quorate's directory: binaries/HASH/etcd

	// fetchLimit bounds one download, fetchSoon one for which a member is kept down though
	// it could run as what it was, fetchIdle the wait for its next byte, and fetchMost what
	// it may hold.
	fetchLimit = 10 * time.Minute
	fetchSoon  = time.Minute
	fetchIdle  = 30 * time.Second
	fetchMost  = 1 << 30

	fetchAnswer = 5 * time.Second // for the first byte, in fetchBriefly
	fetchPause  = time.Minute     // at least, after one that has failed
)

// errStalled is a download that does not go on.
var errStalled = errors.New("no data received")

// Fetch gets what a URL names, if it is not here yet. Nobody waits for it who asks for
// the etcds that there are: those that were fetched before are offered meanwhile.
func (o *Offers) Fetch(ctx context.Context) {
	o.fetching.Lock()
	defer o.fetching.Unlock()
	if !IsURL(o.spec) || time.Now().Before(o.again) {
		return
	}
	began := time.Now()
	_, err := fetched(ctx, o.spec, filepath.Join(o.dataDir, fetchedDir))
	if err != nil {
		err = errors.New("etcd: " + err.Error()) // not as one that does not say its version in time (Silent)
		if ctx.Err() == nil {
			o.again = time.Now().Add(max(fetchPause, 10*time.Since(began)))
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.unfetched = err
}

// fetchBriefly is Fetch for a node that has an etcd already. It gives up on a server that has not
// begun to answer in time; the agent then downloads in the background.
func (o *Offers) fetchBriefly(ctx context.Context, answer time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, fetchSoon)
	defer cancel()
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	silent := time.AfterFunc(answer, func() { giveUp(fmt.Errorf("no answer within %s", answer)) })
	defer silent.Stop()
	o.Fetch(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotFirstResponseByte: func() { silent.Stop() }}))
}

func (o *Offers) whyUnfetched() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.unfetched
}

// named is where what the URL names is, once it has been fetched; "": --etcd is no URL.
func (o *Offers) named() string {
	_, sum, err := parseURL(o.spec)
	if !IsURL(o.spec) || err != nil {
		return ""
	}
	return fetchedPath(o.dataDir, sum)
}

// ofURL is what the URL names, and what others before it did: one of them ran last, and runs
// on while the new one cannot be had, or cannot run.
func (o *Offers) ofURL() ([]Binary, error) {
	all := slice.Map(fetchedBefore(o.dataDir), func(path string) Binary { return Binary{Path: path} })
	if err := o.whyUnfetched(); len(all) == 0 {
		return nil, cmp.Or(err, errors.New("etcd: the downloaded binary is missing; downloading it again"))
	}
	return all, nil
}

// Unfetched is the URL that --etcd names, without what may be secret, if its program is not
// here yet; else "".
func Unfetched(spec, dataDir string) string {
	u, sum, err := parseURL(spec)
	if !IsURL(spec) || err != nil {
		return ""
	}
	if _, err := os.Stat(fetchedPath(dataDir, sum)); err == nil {
		return ""
	}
	return redacted(u)
}

func fetchedPath(dataDir, sum string) string { return filepath.Join(dataDir, fetchedDir, sum, "etcd") }

// fetchedBefore are the programs that are here of any URL.
func fetchedBefore(dataDir string) []string {
	all, _ := filepath.Glob(fetchedPath(dataDir, "*")) // fails on the pattern alone
	return all
}

// CheckURL says what is wrong with an --etcd that is a URL: it must end in
// #sha256=, because what it names is run with all rights over the data.
func CheckURL(spec string) error {
	_, _, err := parseURL(spec)
	return err
}

func parseURL(spec string) (u *url.URL, sum string, err error) {
	u, err = url.Parse(spec)
	if err != nil {
		return nil, "", errors.New("not a URL") // the URL may hold a password
	}
	sum, found := strings.CutPrefix(u.Fragment, "sha256=")
	if raw, err := hex.DecodeString(sum); !found || err != nil || len(raw) != sha256.Size {
		return nil, "", fmt.Errorf("%s: want the URL to end with #sha256= and the file's checksum (64 hexadecimal digits)", redacted(u))
	}
	u.Fragment = ""
	return u, strings.ToLower(sum), nil
}

func redacted(u *url.URL) string {
	bare := *u
	bare.Fragment, bare.RawQuery = "", ""
	return bare.Redacted()
}

// fetched is the path of the etcd that a URL names: an executable, or a
// release's .tar.gz that holds one. It is fetched once, and there whole or not
// at all.
func fetched(ctx context.Context, spec, dir string) (string, error) {
	u, sum, err := parseURL(spec)
	if err != nil {
		return "", err
	}
	dir = filepath.Join(dir, sum)
	binary := filepath.Join(dir, "etcd")
	if _, err := os.Stat(binary); err == nil {
		return binary, nil
	}
	if err := durable.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	if err := fetchTo(ctx, u.String(), sum, binary); err != nil {
		return "", fmt.Errorf("fetching %s: %w", redacted(u), err)
	}
	for _, made := range []string{filepath.Dir(dir), dir, binary} {
		_ = durable.SameOwner(made)
	}
	return binary, nil
}

// fetchTo leaves a directory behind when it is killed, which the next one removes.
// Others may fetch the same meanwhile: whoever is done last replaces what is there.
func fetchTo(ctx context.Context, address, sum, to string) error {
	ctx, cancel := context.WithTimeout(ctx, fetchLimit)
	defer cancel()
	dir, done, err := ownDir(filepath.Dir(to))
	if err != nil {
		return err
	}
	defer done()
	whole, err := os.Create(filepath.Join(dir, "download"))
	if err != nil {
		return err
	}
	defer whole.Close()
	if err := download(ctx, address, sum, whole, fetchIdle); err != nil {
		return err
	}
	return putInPlace(whole, to)
}

// ownDir makes a directory below in for one fetch, locked until done removes it, and
// removes those that killed ones have left: they hold something, and nobody holds
// them. Where there are no locks, they stay.
func ownDir(in string) (dir string, done func(), err error) {
	const prefix = "fetching-"
	left, _ := filepath.Glob(filepath.Join(in, prefix+"*", "*")) // fails on the pattern alone
	for _, file := range left {
		release, err := flock.Lock(filepath.Dir(file), 0)
		if err == nil {
			_ = os.RemoveAll(filepath.Dir(file))
		}
		release()
	}
	if dir, err = os.MkdirTemp(in, prefix); err != nil {
		return "", nil, err
	}
	release, _ := flock.Lock(dir, flock.Wait)
	return dir, func() { _ = os.RemoveAll(dir); release() }, nil
}

// download writes what the URL answers and proves that it is what was meant. It gives up
// once nothing has come for idle.
func download(ctx context.Context, address, sum string, to io.Writer, idle time.Duration) (err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stalled := time.AfterFunc(idle, func() { cancel(errStalled) })
	defer stalled.Stop()
	defer func() {
		if err != nil && errors.Is(context.Cause(ctx), errStalled) {
			err = fmt.Errorf("%w for %s", errStalled, idle)
		}
	}()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return errors.New("not a URL")
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		if u, is := errors.AsType[*url.Error](err); is {
			err = u.Err // without the URL, which may hold a password
		}
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errors.New(resp.Status)
	}
	h := sha256.New()
	n, err := io.Copy(io.MultiWriter(to, h), io.LimitReader(alive{resp.Body, func() { stalled.Reset(idle) }}, fetchMost+1))
	switch {
	case err != nil:
		return err
	case n > fetchMost:
		return fmt.Errorf("it is larger than %d bytes", fetchMost)
	}
	if got := hex.EncodeToString(h.Sum(nil)); got != sum {
		return fmt.Errorf("its sha256 is %s, which does not match the one in --etcd", got)
	}
	return nil
}

// alive tells of each read that brings something.
type alive struct {
	io.Reader
	tell func()
}

func (a alive) Read(b []byte) (int, error) {
	n, err := a.Reader.Read(b)
	if n > 0 {
		a.tell()
	}
	return n, err
}

// putInPlace makes the executable out of what was fetched, durably, by way of a file
// beside that.
func putInPlace(whole *os.File, to string) error {
	if _, err := whole.Seek(0, io.SeekStart); err != nil {
		return err
	}
	content, err := executable(bufio.NewReader(whole))
	if err != nil {
		return err
	}
	part := filepath.Join(filepath.Dir(whole.Name()), "etcd")
	if err := writeExecutable(part, content); err != nil {
		return err
	}
	return durable.Rename(part, to)
}

// writeExecutable writes a file that only this user may run, and syncs it.
func writeExecutable(path string, content io.Reader) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o700)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	return errors.Join(err, f.Sync(), f.Close())
}

// executable is the file itself, or the etcd in an archive.
func executable(r *bufio.Reader) (io.Reader, error) {
	if magic, err := r.Peek(2); err != nil || magic[0] != 0x1f || magic[1] != 0x8b {
		return r, nil
	}
	plain, err := gzip.NewReader(r)
	if err != nil {
		return nil, err
	}
	for archive := tar.NewReader(plain); ; {
		switch h, err := archive.Next(); {
		case errors.Is(err, io.EOF):
			return nil, errors.New("the archive has no file named etcd")
		case err != nil:
			return nil, fmt.Errorf("reading the archive: %w", err)
		case h.Typeflag == tar.TypeReg && path.Base(h.Name) == "etcd":
			return io.LimitReader(archive, fetchMost), nil
		}
	}
}
