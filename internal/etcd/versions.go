package etcd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/slice"
	"github.com/quorate/quorate/internal/sys/volume"
)

// BuiltInSpec names, as --etcd, the etcd inside this executable.
const BuiltInSpec = "built-in"

// Candidate is one etcd that could be started.
type Candidate struct {
	Version Version
	Binary  Binary
	kept    bool // it is in KeptDir, and --etcd does not name it
}

// Command is what runs it from a process of this program, before etcd's own flags.
func (c Candidate) Command() []string {
	return append([]string{c.Binary.file()}, c.Binary.Prefix...)
}

// Unfit is an etcd that cannot be: it does not run, or does not know a flag
// that it would be given.
type Unfit struct {
	Path    string
	Version Version // zero: it does not say
	Err     error   // names the version and each flag
}

// Offers are the etcds that --etcd names: the one built in, a path, a URL, or a
// directory of versions, and those in KeptDir. Each is asked for its version and whether it takes the
// operator's flags. Safe for concurrent use.
type Offers struct {
	spec, dataDir string
	passThrough   []string

	refreshing sync.Mutex        // held while binaries are asked, which may take long
	asked      map[string]answer // by path; of who refreshes

	fetching sync.Mutex // held while a URL is fetched
	again    time.Time  // it is not tried before

	mu        sync.Mutex
	usable    []Candidate // oldest first
	former    []Candidate // of URLs before the one that --etcd names, while that one is usable
	unfit     []Unfit     // by path
	unfetched error       // why what the URL names is not here
}

// answer is what a binary said while its file was as it was.
type answer struct {
	file    fs.FileInfo
	version Version
	err     error
	again   bool      // it may have been a moment's trouble
	until   time.Time // it did not answer in time, and is asked again after that
}

// OpenOffers finds the etcds that spec names; a URL is fetched below dataDir once, and not
// waited for for long where others were fetched before. Not finding one that can run is an
// error that says why of each; in a directory of versions others may be unfit.
func OpenOffers(ctx context.Context, spec, dataDir string, passThrough []string) (*Offers, error) {
	o := &Offers{spec: spec, dataDir: dataDir, passThrough: passThrough, asked: map[string]answer{}}
	if len(fetchedBefore(dataDir)) > 0 {
		o.fetchBriefly(ctx, fetchAnswer)
	} else {
		o.Fetch(ctx)
	}
	if err := o.Refresh(ctx); err != nil {
		return nil, err
	}
	return o, nil
}

// All are the etcds that can be started, oldest first.
func (o *Offers) All() []Candidate {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.usable)
}

// Versions are those of All.
func (o *Offers) Versions() []Version {
	return slice.Map(o.All(), func(c Candidate) Version { return c.Version })
}

// Unfit are the others.
func (o *Offers) Unfit() []Unfit {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.unfit)
}

// Why is what is wrong with the etcd of that very version; nil: it can be started, or is
// not there.
func (o *Offers) Why(v Version) error {
	u, _ := cluster.First(o.Unfit(), func(u Unfit) bool { return u.Version == v })
	return u.Err
}

// WithFormer are the versions of All and of what was fetched before a new URL: while the new
// etcd cannot go on with the data, what ran last is still here.
func (o *Offers) WithFormer() []Version {
	all := o.Versions()
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, c := range o.former {
		if !slices.Contains(all, c.Version) {
			all = append(all, c.Version)
		}
	}
	return all
}

// Exact is the etcd of that very version, of WithFormer.
func (o *Offers) Exact(v Version) (Candidate, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return cluster.First(slices.Concat(o.usable, o.former), func(c Candidate) bool { return c.Version == v })
}

// OfMinor is the newest of the version's minor.
func (o *Offers) OfMinor(v Version) (Candidate, bool) {
	for _, c := range slices.Backward(o.All()) {
		if c.Version.SameMinor(v) {
			return c, true
		}
	}
	return Candidate{}, false
}

// Newest is the newest that can be started.
func (o *Offers) Newest() Candidate {
	all := o.All()
	return all[len(all)-1]
}

// Refresh looks again: a version may have been added to the directory, or a
// binary replaced. Only what has changed is run, and what failed for another reason
// than its flags. Nobody else waits meanwhile. After an error everything
// stands as it was found last.
func (o *Offers) Refresh(ctx context.Context) error {
	o.refreshing.Lock()
	defer o.refreshing.Unlock()
	binaries, err := o.binaries()
	if err != nil {
		return err
	}
	asked := map[string]answer{}
	usable, unfit := o.askAll(ctx, binaries, false, asked)
	if err := o.whyUnfetched(); err != nil {
		unfit = append(unfit, Unfit{Path: "--etcd", Err: err})
	}
	binaries, err = o.kept()
	kept, unfitKept := o.askAll(ctx, binaries, true, asked)
	if err != nil {
		unfitKept = []Unfit{{Path: o.KeptAt(), Err: err}}
	}
	o.asked = asked
	if len(usable) == 0 {
		o.askAgain() // who did not answer in time: nobody else can run meanwhile
		return errors.Join(slice.Map(unfit, func(u Unfit) error { return u.Err })...)
	}
	var former []Candidate
	if i := slices.IndexFunc(usable, func(c Candidate) bool { return c.Binary.Path == o.named() }); i >= 0 { // the others do not count beside it
		former, usable, unfit = slices.Concat(usable[:i], usable[i+1:]), usable[i:i+1], nil
	}
	usable, unfit = slices.Concat(usable, kept), append(unfit, unfitKept...) // of two with one version, --etcd's counts
	slices.SortStableFunc(usable, func(a, b Candidate) int { return a.Version.Compare(b.Version) })
	o.mu.Lock()
	defer o.mu.Unlock()
	o.unfit, o.former = unfit, former
	o.usable = slices.CompactFunc(usable, func(a, b Candidate) bool { return a.Version == b.Version })
	return nil
}

// Silent names a program that has not said its version in time; empty: there is none.
func (o *Offers) Silent() string {
	u, _ := cluster.First(o.Unfit(), func(u Unfit) bool { return errors.Is(u.Err, context.DeadlineExceeded) })
	return u.Path
}

// Insist is Refresh, and asks again who did not answer in time.
func (o *Offers) Insist(ctx context.Context) error {
	o.refreshing.Lock()
	o.askAgain()
	o.refreshing.Unlock()
	return o.Refresh(ctx)
}

// askAgain has the next Refresh ask whoever did not answer in time.
func (o *Offers) askAgain() {
	for path, a := range o.asked {
		a.until = time.Time{}
		o.asked[path] = a
	}
}

// TakeFlags has other flags of the operator's count, if the etcd that ran last, of version
// ran, knows them: else it could come back as another one. Where that is not there, which
// one starts in its place is not known, and all of them must.
func (o *Offers) TakeFlags(ctx context.Context, ran Version, passThrough []string) error {
	started := o.All()
	if c, found := o.Exact(ran); found {
		started = []Candidate{c}
	}
	for _, c := range started {
		if _, err := c.Binary.Check(ctx, passThrough); err != nil {
			return input.Field("etcd-flags", err)
		}
	}
	o.refreshing.Lock()
	o.passThrough, o.asked = passThrough, map[string]answer{}
	o.refreshing.Unlock()
	return nil // the next Refresh asks by them
}

// askAll sorts binaries by their answers, which it adds to asked. kept says that they are in KeptDir.
func (o *Offers) askAll(ctx context.Context, binaries []Binary, kept bool, asked map[string]answer) (usable []Candidate, unfit []Unfit) {
	for _, b := range binaries {
		a := o.ask(ctx, b)
		if asked[b.Path] = a; a.err == nil {
			usable = append(usable, Candidate{Version: a.version, Binary: b, kept: kept})
		} else {
			unfit = append(unfit, Unfit{b.Path, a.version, a.err})
		}
	}
	return usable, unfit
}

// ask runs a binary, unless it is the file that has answered before.
func (o *Offers) ask(ctx context.Context, b Binary) answer {
	file, err := os.Stat(b.file())
	if err != nil {
		return answer{err: fmt.Errorf("etcd: %w", err), again: true}
	}
	if a, ok := o.asked[b.Path]; ok && volume.Unchanged(a.file, file) && (!a.again || time.Now().Before(a.until)) {
		return a
	}
	began := time.Now()
	a := answer{file: file}
	if a.version, err = b.Check(ctx, nil); err != nil {
		a.err, a.again = fmt.Errorf("etcd: %w", err), true
	} else if len(o.passThrough) > 0 {
		if _, err := b.Check(ctx, o.passThrough); err != nil {
			a.err, a.again = input.Field("etcd-flags", err), !errors.As(err, new(badFlag))
		}
	}
	if errors.Is(a.err, context.DeadlineExceeded) { // it is not to hold up each start
		a.until = time.Now().Add(10 * time.Since(began))
	}
	return a
}

// binaries are the files that the spec names, in a stable order.
func (o *Offers) binaries() ([]Binary, error) {
	if o.spec == BuiltInSpec {
		b, err := BuiltIn()
		if err != nil {
			return nil, fmt.Errorf("etcd: %w", err)
		}
		return []Binary{b}, nil
	}
	if IsURL(o.spec) {
		return o.ofURL()
	}
	info, err := os.Stat(o.spec)
	switch {
	case err != nil:
		return nil, fmt.Errorf("etcd: %w", err)
	case !info.IsDir():
		return []Binary{{Path: o.spec}}, nil
	}
	return inDirectory(o.spec)
}

// inDirectory are the etcds of a directory of versions: etcd in each directory
// below it. What the directories are called is for people.
func inDirectory(dir string) ([]Binary, error) {
	entries, err := os.ReadDir(dir) // sorted by name
	if err != nil {
		return nil, fmt.Errorf("etcd: %w", err)
	}
	var all []Binary
	for _, e := range entries {
		path := filepath.Join(dir, e.Name(), "etcd")
		info, err := os.Stat(path)
		if err == nil && info.Mode().IsRegular() || errors.Is(err, fs.ErrPermission) { // ask says so
			all = append(all, Binary{Path: path})
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("etcd: %s is a directory without a VERSION%cetcd in it: %w", dir, filepath.Separator, fs.ErrNotExist)
	}
	return all, nil
}

// IsURL says that --etcd is to be fetched.
func IsURL(spec string) bool {
	return strings.HasPrefix(spec, "https://") || strings.HasPrefix(spec, "http://")
}
