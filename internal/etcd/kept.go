package etcd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/dustin/go-humanize"
	"github.com/prometheus/procfs"

	"github.com/quorate/quorate/internal/sys/access"
	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/reserve"
	"github.com/quorate/quorate/internal/sys/volume"
)

// KeptDir, below quorate's data directory, is a directory of versions that is available beside
// --etcd. It holds the copy of an adopted etcd's binary, and whatever the operator adds.
const KeptDir = "etcd-versions"

// keptRoom must stay free after a copy, for the running etcd's next WAL segment.
const keptRoom = 64 << 20

// errCannotHold says that installing a binary in KeptDir by hand would not help either.
var errCannotHold = errors.New("the data directory cannot hold it")

// KeptAt is the path of KeptDir.
func (o *Offers) KeptAt() string { return filepath.Join(o.dataDir, KeptDir) }

// kept lists the binaries in KeptDir. Another user's directory is refused: restores use a
// shared temporary directory as dataDir, and root must not run what a service has written.
func (o *Offers) kept() ([]Binary, error) {
	info, err := os.Lstat(o.KeptAt())
	if err != nil {
		return nil, nil // a data directory that cannot be read is reported elsewhere
	}
	if owner := ownerOf(info); !trusted(owner) {
		return nil, fmt.Errorf("%s is not used, because it belongs to %s and not to this user or root", o.KeptAt(), access.UserName(owner))
	}
	all, err := inDirectory(o.KeptAt())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return all, err
}

func ownerOf(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }

func trusted(uid int) bool { return uid == 0 || uid == os.Geteuid() }

// OnlyKept reports that v's minor version is in KeptDir, and that --etcd does not provide it.
func (o *Offers) OnlyKept(v Version) bool {
	same := slices.DeleteFunc(o.All(), func(c Candidate) bool { return !c.Version.SameMinor(v) })
	return len(same) > 0 && !slices.ContainsFunc(same, func(c Candidate) bool { return !c.kept })
}

// Continuing is the available etcd that resumes data of version v without changing its minor version.
func (o *Offers) Continuing(v Version) (Candidate, bool) {
	if c, found := o.Exact(v); found {
		return c, true
	}
	return o.OfMinor(v)
}

// lacks reports that an adopted etcd of version v needs its own binary. An earlier copy of
// another patch release does not count: the operator has changed the version since.
func (o *Offers) lacks(v Version) bool {
	c, found := o.Continuing(v)
	return !found || c.Version != v && o.OnlyKept(v)
}

// Successor is the etcd that will follow process pid, an etcd of version v that quorate did not start.
// If that is the process's own binary and Keep has not copied it yet, it can be run only while
// the process lives. Successor writes nothing.
func (o *Offers) Successor(ctx context.Context, pid int, v Version) (Candidate, error) {
	if !o.lacks(v) {
		c, _ := o.Continuing(v)
		return c, nil
	}
	exe, err := openExecutable(pid)
	if err != nil {
		return Candidate{}, o.cannotKeep(v, err)
	}
	defer exe.Close()
	if err := o.canHold(exe); err != nil {
		return Candidate{}, o.cannotKeep(v, err)
	}
	c := Candidate{Version: v, Binary: Binary{Path: exe.Name()}, kept: true}
	return c, o.cannotKeep(v, runsAs(ctx, c.Binary, v))
}

// Keep makes sure that this node can start the minor version of process pid, an etcd of version v
// that quorate did not start. If --etcd does not provide it, Keep copies the process's binary
// to KeptDir, also out of a container. pid is 0 if the process was not found.
func (o *Offers) Keep(ctx context.Context, pid int, v Version) error {
	if !o.lacks(v) {
		return nil
	}
	if err := o.Why(v); err != nil { // a copy would be no better
		return err
	}
	if err := o.copyExecutable(ctx, pid, v); err != nil {
		return o.cannotKeep(v, err)
	}
	return errors.Join(o.Refresh(ctx), o.Why(v))
}

func (o *Offers) cannotKeep(v Version, err error) error {
	if err == nil {
		return nil
	}
	remedy := fmt.Sprintf("install etcd %s as %s", v, o.KeptPath(v))
	if errors.Is(err, errCannotHold) {
		remedy = fmt.Sprintf("change that, or install etcd %s elsewhere and name it in --etcd", v)
	}
	return fmt.Errorf("--etcd does not provide etcd %d.%d, and the running binary cannot be copied: %w; %s", v.Major, v.Minor, err, remedy)
}

// canHold refuses a copy that could not run, or that would fill a disk which the running etcd may use too.
func (o *Offers) canHold(exe *os.File) error {
	info, err := exe.Stat()
	if err != nil {
		return err
	}
	dir, need := volume.Nearest(o.KeptAt()), info.Size()+keptRoom
	if mountedNoexec(dir) {
		return fmt.Errorf("%w: its file system is mounted noexec", errCannotHold)
	}
	if free, err := volume.Free(dir); err == nil && free < need {
		return reserve.WithQuarantined(fmt.Errorf("%w: its file system has less than %s free", errCannotHold, humanize.IBytes(uint64(need))), dir)
	}
	return nil
}

// KeptPath is where KeptDir has version v.
func (o *Offers) KeptPath(v Version) string { return filepath.Join(o.KeptAt(), v.String(), "etcd") }

// copyExecutable gives the copy its name only after it has run here.
func (o *Offers) copyExecutable(ctx context.Context, pid int, v Version) error {
	exe, err := openExecutable(pid)
	if err != nil {
		return err
	}
	defer exe.Close()
	if err := o.canHold(exe); err != nil {
		return err
	}
	to := o.KeptPath(v)
	if err := durable.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	if _, err := o.kept(); err != nil {
		return err
	}
	part := to + ".part"
	defer os.Remove(part)
	if err := writeExecutable(part, exe); err != nil {
		return err
	}
	if err := runsAs(ctx, Binary{Path: part}, v); err != nil {
		return err
	}
	return durable.Rename(part, to)
}

// runsAs fails for a binary that needs its container's libraries, or that is not this etcd.
func runsAs(ctx context.Context, b Binary, v Version) error {
	says, err := b.Check(ctx, nil)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return errors.New("it needs libraries that this machine does not have")
	case err == nil && says != v:
		return fmt.Errorf("it reports version %s", says)
	}
	return err
}

// openExecutable opens a process's binary. Any user can start a process that looks like etcd, so
// the file or the process must belong to root or to this user.
func openExecutable(pid int) (*os.File, error) {
	if pid == 0 {
		return nil, errors.New("this user cannot see etcd's process")
	}
	exe, err := os.Open(fmt.Sprintf("/proc/%d/exe", pid))
	if errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("%w (the agent needs etcd's user and group, or root with CAP_SYS_PTRACE)", err)
	} else if err != nil {
		return nil, err
	}
	info, err := exe.Stat()
	if err == nil && !trusted(ownerOf(info)) && !runByTrusted(pid) {
		err = fmt.Errorf("it belongs to %s, and another user than this one or root runs it", access.UserName(ownerOf(info)))
	}
	if err != nil {
		return nil, errors.Join(err, exe.Close())
	}
	return exe, nil
}

func runByTrusted(pid int) bool {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return false
	}
	status, err := p.NewStatus()
	return err == nil && trusted(int(status.UIDs[0]))
}
