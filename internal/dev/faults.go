package dev

import (
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/quorate/quorate/internal/sys/input"
)

// Kill kills the node's etcd, as a crash would.
func Kill(dir, name string, out io.Writer) error {
	s, err := Read(dir)
	if err != nil {
		return err
	}
	n, err := s.node(name)
	if err != nil {
		return err
	}
	pid, runs := n.etcd(dir)
	if !runs {
		return fmt.Errorf("the etcd of %s is not running", n.Name)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		return err
	}
	fmt.Fprintf(out, "killed etcd of %s (pid %d); its agent will restart it\n", n.Name, pid)
	return nil
}

// Lose calls the machine terminated in the peers file, ends its processes and sets its
// directory out of reach.
func Lose(dir, name string, out io.Writer) error {
	return changeDev(dir, func(s *State) error {
		n, err := s.node(name)
		if err != nil {
			return err
		}
		if n.Lost {
			return input.Bad(fmt.Errorf("node: %s is lost already", n.Name))
		}
		n.Lost = true
		if err := s.save(dir); err != nil {
			return err
		}
		if err := n.killAll(dir); err != nil {
			return err
		}
		fmt.Fprintf(out, "%s is permanently gone; `quorate dev add NAME` adds a new machine\n", n.Name)
		return n.bury(dir)
	})
}

// Wipe ends the node's processes and empties its disk.
func Wipe(dir, name string, out io.Writer) error {
	return changeDev(dir, func(s *State) error {
		n, err := s.node(name)
		if err != nil {
			return err
		}
		if n.Lost {
			return input.Bad(fmt.Errorf("node: %s is lost: there is no disk to wipe", n.Name))
		}
		if err := n.killAll(dir); err != nil {
			return err
		}
		fmt.Fprintf(out, "%s has lost its disk; it will rejoin as a new member\n", n.Name)
		return os.RemoveAll(n.dataDir(dir))
	})
}

// Add adds a machine to the peers file; the running `quorate dev` starts it.
func Add(dir, name string, out io.Writer) error {
	return changeDev(dir, func(s *State) error {
		if _, err := s.node(name); err == nil {
			return input.Bad(fmt.Errorf("node: %s exists already", name))
		}
		n, err := s.add(name)
		if err != nil {
			return err
		}
		if err := n.portsFree(); err != nil {
			return err
		}
		fmt.Fprintf(out, "%s is a new machine, on client port %d\n", n.Name, n.Client)
		return s.save(dir)
	})
}
