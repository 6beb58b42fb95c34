package background

import (
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/sys/async"
)

const (
	// firstLook is how long the machine is looked at before the work begins.
	firstLook = 100 * time.Millisecond
	// telling is how much work tells whether it has to do with disks.
	telling = 200 * time.Millisecond
	// starved is how long the work goes on at most when it gets no processor, or
	// waits for something else: by then its smallest share has come (see sharing).
	starved = 150 * time.Millisecond
	// glance is the shortest rest in which others are seen, and looks parts two of them.
	glance, looks = 100 * time.Millisecond, 500 * time.Millisecond
	// still is how many bytes move, in a second or in a stint, where nobody waits for a disk.
	still = 256 << 10
)

// use is what has been used since the machine began.
type use struct {
	processors float64 // seconds, of all
	count      int     // processors, of which we may be allowed some alone
	disk       float64 // bytes
}

// useOfAll is the whole machine's; nothing of what the kernel does not tell.
func useOfAll() (u use) {
	if machine, err := procfs.NewDefaultFS(); err == nil {
		stat, _ := machine.Stat()
		t := stat.CPUTotal // guests are in User and Nice already
		u.count, u.processors = len(stat.CPU), t.User+t.Nice+t.System+t.IRQ+t.SoftIRQ+t.Steal
	}
	vm, _ := os.ReadFile("/proc/vmstat")
	for line := range strings.Lines(string(vm)) {
		if kib, is := strings.CutPrefix(line, "pgpg"); is { // in, out
			n, _ := strconv.ParseFloat(strings.Fields(kib)[1], 64)
			u.disk += n * 1024
		}
	}
	return u
}

// spent is the processors' time of these processes.
func spent(pids []int) (all time.Duration) {
	const process = 2 // of the clocks that a pid has, by clock_getcpuclockid(3)
	for _, p := range pids {
		var t unix.Timespec
		if unix.ClockGettime(int32(^p<<3|process), &t) == nil { // else it has ended
			all += time.Duration(t.Nano())
		}
	}
	return all
}

// moved is how many bytes these processes, and those that they have waited for,
// have moved to and from disks.
func moved(pids []int) (all float64) {
	for _, pid := range pids {
		if p, err := procfs.NewProc(pid); err == nil {
			io, _ := p.IO()
			all += float64(io.ReadBytes + io.WriteBytes)
		}
	}
	return all
}

// governor has a process, and all that descend from it, rest while others are busy,
// and hurries them when they are old.
type governor struct {
	terms
	began time.Time
	pids  []int // as they were at the last look
	seen  sight
	at    time.Time // of that
}

// govern looks at the machine for a moment, before the work begins.
func govern(t terms) *governor {
	g := &governor{terms: t, seen: sight{Within: t.within, Moves: true}}
	from, since := useOfAll(), time.Now()
	time.Sleep(firstLook)
	g.seen.Processors, g.seen.Disk = usedSince(from, since)
	g.began = time.Now()
	return g
}

// usedSince says how much of the machine's processors was used since then, and
// whether its disks were: 1 or 0.
func usedSince(from use, since time.Time) (processors, disk float64) {
	now, took := useOfAll(), time.Since(since).Seconds()
	if now.disk-from.disk > still*took {
		disk = 1
	}
	return (now.processors - from.processors) / took / float64(max(1, now.count)), disk
}

// watch goes on until the process has ended, or is told to, and says for how long it
// has rested: never, unless it wakes up when we die.
func (g *governor) watch(pid int, wakes bool, ended <-chan struct{}) (rested time.Duration) {
	g.pids = []int{pid}
	hurried := false
	for {
		g.seen.Age = time.Since(g.began)
		if !hurried && g.seen.Age >= g.patience {
			hurry(pid)
			hurried = true
		}
		work, rest := longest, time.Duration(0)
		if wakes {
			work, rest = g.pace(g.seen)
		}
		if g.work(work, ended) {
			return rested
		}
		if rest > 0 {
			began := time.Now()
			g.rest(pid, rest, ended)
			rested += time.Since(began)
		}
	}
}

// work lets them work for so long, and longer if they get no processor meanwhile, and
// no disk: else they would never come to anything on a machine that is always busy. It says
// whether that is over.
func (g *governor) work(long time.Duration, ended <-chan struct{}) bool {
	began, before, had := time.Now(), spent(g.pids), moved(g.pids)
	for !async.Within(ended, long) {
		if time.Since(began) >= starved || spent(g.pids)-before >= long/2 || moved(g.pids)-had >= still {
			return false
		}
	}
	return true
}

// rest stops all of them for so long, or until that is over, and now and then for long
// enough to look at the others: what is used in the second half of it they use, for what was
// under way for ours is done by then.
func (g *governor) rest(pid int, long time.Duration, ended <-chan struct{}) {
	look := long >= glance || time.Since(g.at) >= looks
	if look {
		g.pids, g.at, long = below(pid), time.Now(), max(long, glance)
	}
	g.signal(unix.SIGSTOP)
	defer g.signal(unix.SIGCONT)
	if !look {
		async.Within(ended, long)
		return
	}
	if async.Within(ended, long/2) {
		return
	}
	from, since := useOfAll(), time.Now()
	if async.Within(ended, long/2) {
		return
	}
	processors, disk := usedSince(from, since)
	g.seen.Processors, g.seen.Disk = (g.seen.Processors+processors)/2, (g.seen.Disk+disk)/2
	if worked := spent(g.pids); worked >= telling {
		g.seen.Moves = moved(g.pids) > still*worked.Seconds()
	}
}

func (g *governor) signal(s unix.Signal) {
	for _, p := range g.pids {
		_ = unix.Kill(p, s) // nothing, if it has ended
	}
}
