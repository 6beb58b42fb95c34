package dev

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"strconv"

	"github.com/quorate/quorate/internal/sys/input"
)

// portsFree says which of the agents' ports are taken, all at once. etcd's are
// its agent's to judge: an etcd that has outlived its agent is adopted.
func (s State) portsFree() error {
	var errs []error
	for _, n := range s.Living() {
		if err := tryPort(n.Client - 1); err != nil {
			errs = append(errs, input.Bad(fmt.Errorf("base-port: the port of the agent of %s: %w", n.Name, err)))
		}
	}
	return errors.Join(errs...)
}

// portsFree says which port of a new machine is taken.
func (n Node) portsFree() error {
	if err := cmp.Or(tryPort(n.Client-1), tryPort(n.Client), tryPort(n.Client+1)); err != nil {
		return input.Bad(fmt.Errorf("node: %s would use a port that is taken: %w", n.Name, err))
	}
	return nil
}

func tryPort(port int) error {
	ln, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	if err != nil {
		return err
	}
	return ln.Close()
}
