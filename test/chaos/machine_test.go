//go:build integration

package chaos

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/testutil/netns"
	"github.com/quorate/quorate/internal/testutil/skew"
)

// machine is a host with an agent, a disk, a clock and a client of its etcd.
type machine struct {
	*netns.Host
	r      *rig
	name   string
	size   int // its agent's --size
	clock  *skew.Clock
	client *client
	agent  *exec.Cmd
}

func (m *machine) String() string { return m.name }

// path returns the name of one of the machine's files.
func (m *machine) path(suffix string) string { return filepath.Join(m.r.dir, m.name+suffix) }

// newMachines creates n machines for a cluster of that size. They are powered off.
func (r *rig) newMachines(n int) (made []*machine) {
	for range n {
		made = append(made, r.newMachine(n))
	}
	return made
}

func (r *rig) newMachine(size int) *machine {
	m := &machine{Host: r.net.Add(), r: r, name: fmt.Sprint("n", len(r.all)+1), size: size}
	var err error
	m.clock, err = skew.NewClock(m.path(".clock"))
	must(r.t, err)
	m.client, err = r.load.connect(m.name, m.IP+":2379")
	must(r.t, err)
	r.all = append(r.all, m)
	return m
}

// boot starts the machines' agents.
func boot(machines ...*machine) {
	for _, m := range machines {
		m.r.note("start the agent on %s", m)
		log, err := os.OpenFile(m.path(".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
		must(m.r.t, err)
		m.agent = m.Command(os.Getenv(programVariable), "run", "--cluster", clusterName, "--name", m.name, "--host", m.IP,
			"--size", fmt.Sprint(m.size), "--data-dir", m.dataDir(), "--peers", "file://"+m.path(".peers.yaml"),
			"--store", "s3://bucket?region=us-east-1&endpoint=http://"+storeAddress,
			"--founding-wait", foundingWait.String(), "--compaction-keep", "0")
		m.agent.Args = append(m.agent.Args, m.r.agentFlags...)
		m.agent.Env = append(m.r.environment(), m.clock.Env()...)
		m.agent.Stdout, m.agent.Stderr = log, log
		m.agent.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // the same share of the CPU as its etcd
		must(m.r.t, m.agent.Start())
		log.Close()
		go m.reap(m.agent)
	}
}

// reap fails the test if the agent exits without being killed.
func (m *machine) reap(agent *exec.Cmd) {
	_ = agent.Wait() // the state has the reason
	if agent.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
		m.r.t.Errorf("the agent on %s exited by itself: %s", m, agent.ProcessState)
	}
}

// environment keeps this machine's settings, proxies and credentials from quorate.
func (r *rig) environment() []string {
	return []string{"PATH=" + os.Getenv("PATH"), "HOME=" + r.dir, "TMPDIR=" + r.dir, "TZ=UTC", "QUORATE_CONFIG=",
		"AWS_EC2_METADATA_DISABLED=true", "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test"}
}

// powerOff kills all processes of the machines. They are frozen first, so that none reacts to the others.
func powerOff(machines ...*machine) {
	for _, m := range machines {
		m.Freeze()
	}
	for _, m := range machines {
		m.Kill()
		m.r.note("power off %s", m)
	}
}

// terminate permanently removes the machines and their disks. Discovery is not told.
func terminate(machines ...*machine) {
	powerOff(machines...)
	for _, m := range machines {
		m.Unplug()
		m.client.close()
		m.wipe()
	}
}

// freeze stops the machines' processes until thaw is called.
func freeze(machines []*machine, kind freezeKind) (thaw func()) {
	r := machines[0].r
	for _, m := range machines {
		m.Freeze()
	}
	since := time.Now()
	r.note("freeze %v, %s", machines, kind)
	return func() {
		for _, m := range machines {
			if kind == clocksStop {
				m.clock.Hide(time.Since(since))
			}
			m.Thaw()
		}
		r.note("thaw %v", machines)
	}
}

type freezeKind string

const (
	clocksRun  freezeKind = "clocks run"  // like a stopped process
	clocksStop freezeKind = "clocks stop" // like a paused virtual machine
)

func (m *machine) killAgent() {
	m.r.note("kill the agent on %s", m)
	must(m.r.t, m.agent.Process.Kill())
}

// etcdPID returns 0 if etcd does not run.
func (m *machine) etcdPID() int {
	for _, pid := range m.PIDs() {
		if args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)); bytes.Contains(args, []byte(m.IP+":2380")) {
			return pid
		}
	}
	return 0
}

func (m *machine) killEtcd() {
	m.r.await("etcd on "+m.name, func() error {
		pid := m.etcdPID()
		if pid == 0 {
			return os.ErrProcessDone
		}
		return syscall.Kill(pid, syscall.SIGKILL)
	})
	m.r.note("kill etcd on %s", m)
}
