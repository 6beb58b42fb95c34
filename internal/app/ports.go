package app

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/input"
)

// listen opens the agent's port, after a look at etcd's own: a port in use is
// bad input. An etcd that runs here already is to be adopted.
func (w *Wiring) listen() (net.Listener, error) {
	ln, err := net.Listen("tcp", w.address(w.Config.AgentPort))
	var problems []error
	if err != nil {
		problems = append(problems, fmt.Errorf("agent-port: %w", err))
	}
	if err := errors.Join(append(problems, w.othersTaken()...)...); err != nil {
		if ln != nil {
			ln.Close()
		}
		return nil, input.Bad(err)
	}
	if files := w.Config.AgentFiles(); w.Config.TLSConvert {
		ln = w.eitherListener(ln, files)
	} else if !files.Empty() {
		ln = tlsListener(ln, files)
	}
	return ln, nil
}

func (w *Wiring) address(port int) string {
	return net.JoinHostPort(w.Config.ListenHost, strconv.Itoa(port))
}

func (w *Wiring) taken(key string, port int) error {
	ln, err := net.Listen("tcp", w.address(port))
	if err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	return ln.Close()
}

// othersTaken are the ports in use beside the agent's own.
func (w *Wiring) othersTaken() []error {
	var problems []error
	if !w.etcdRunsHere() {
		problems = append(problems, w.taken("client-port", w.Config.ClientPort), w.taken("peer-port", w.Config.PeerPort))
	}
	if w.Config.HealthPort != 0 {
		problems = append(problems, w.taken("health-port", w.Config.HealthPort))
	}
	return problems
}

// withPorts adds to what is wrong with the input the ports that are in use.
func withPorts(err error, taken func() []error) error {
	var bad input.Error
	if !errors.As(err, &bad) {
		return err
	}
	return input.Bad(errors.Join(append([]error{bad.Unwrap()}, taken()...)...))
}

// portsTaken are the ports in use, of a configuration that may be wrong
// elsewhere. A port that is no port is told of by Validate.
func portsTaken(ctx context.Context, c config.Config) []error {
	cfg := c.Filled(ctx)
	files, peer := etcdFiles(cfg)
	w := &Wiring{Config: cfg, Parts: agent.Parts{Secure: schemes(cfg),
		Dial: func(endpoint string) *etcd.Client { return etcd.Dial(endpoint, files, etcd.Credentials{}) },
		AtPeer: func(ctx context.Context, u string) (etcd.PeerPort, error) {
			return etcd.ProbePeerPort(ctx, u, peer)
		}}}
	if net.ParseIP(cfg.ListenHost) == nil {
		return nil
	}
	for _, port := range []int{cfg.AgentPort, cfg.ClientPort, cfg.PeerPort, cfg.HealthPort} {
		if port < 0 || port > 65535 {
			return nil
		}
	}
	return append([]error{w.taken("agent-port", cfg.AgentPort)}, w.othersTaken()...)
}

// Barred is what keeps an agent from starting here, beside what Validate finds.
func Barred(ctx context.Context, c config.Config) []error {
	filled := c.Filled(ctx)
	if cut := cutOff(ctx, filled); cut != nil { // the ports would only seem to be another program's
		return cut
	}
	return append(portsTaken(ctx, c), unheard(filled)...)
}

// unheard refuses a newcomer whose certificate for clients nobody takes at its host: its own
// agent would never hear its etcd, not even in a cluster of one. With data that etcd still
// votes, and a wrong peer-cert-file is no matter to a member that is alone: a warning says so.
func unheard(c config.Config) []error {
	err := c.Files().Refused(c.Host)
	if err == nil || etcd.ReadDisk(c.DataDir, c.EtcdDataDir).State != cluster.DiskEmpty {
		return nil
	}
	return []error{fmt.Errorf("cert-file: %w: the agent could not connect to its own etcd; issue a certificate that is valid for it", err)}
}
