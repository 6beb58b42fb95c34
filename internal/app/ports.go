package app

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/doctor"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/locate"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// listen opens the agent's port.
func (w *Wiring) listen() (net.Listener, error) {
	ln, err := net.Listen("tcp", w.address(w.Config.AgentPort))
	if err != nil {
		return nil, input.Bad(fmt.Errorf("agent-port: %w", err))
	}
	if files := w.Config.AgentFiles(); w.Config.TLSConvert {
		ln = control.SecurePort{Listener: w.eitherListener(ln, files), TLS: files.Server()}
	} else if found := w.Config.Found(); w.Config.BackupOnly && !found.Server.Empty() {
		ln = portBesideEtcd(ln, found.TLS, w.Config.KeysDir)
	} else if !files.Empty() {
		ln = control.SecurePort{Listener: tls.NewListener(ln, files.Server()), TLS: files.Server()}
	}
	return ln, nil
}

// portBesideEtcd admits etcd's clients. Under mutual TLS it also admits the CA of --keys, which etcd
// does not trust. That CA gives no orders, because the agent would carry them out with etcd's certificate.
func portBesideEtcd(ln net.Listener, t locate.TLS, keysDir string) control.SecurePort {
	own := t.ServerConfig()
	if keysDir == "" || !t.Server.ClientCertAuth {
		return control.SecurePort{Listener: tls.NewListener(ln, own), TLS: own}
	}
	t.Server.CA, t.CRL, t.AllowedHosts = pki.Issued(keysDir).CA, "", ""
	viewers := t.ServerConfig()
	return control.SecurePort{Listener: tls.NewListener(ln, tlsfiles.Either(own, viewers)), TLS: own, Viewers: viewers}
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

// portsTaken finds the ports that others hold. An etcd that runs here already is to be adopted.
func (s *start) portsTaken(context.Context) error {
	c := s.Config
	var problems []error
	if s.own.Name == "" {
		problems = append(problems, s.taken("agent-port", c.AgentPort))
	}
	if !s.etcdRunsHere() {
		problems = append(problems, s.taken("client-port", c.ClientPort), s.taken("peer-port", c.PeerPort))
	}
	if c.HealthPort != 0 && !s.holdsHealthPort(s.own) {
		problems = append(problems, input.Unavailable(s.taken("health-port", c.HealthPort)))
	}
	return errors.Join(s.fatal(problems...)...)
}

// holdsHealthPort reports that the running agent serves the health port. Its own settings may name another.
func (w *Wiring) holdsHealthPort(own cluster.Report) bool {
	if own.Name == "" {
		return false
	}
	web := http.Client{Timeout: doctor.Limit, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := web.Get("http://" + w.address(w.Config.HealthPort) + "/readyz")
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 16))
	return string(body) == "ok\n" || string(body) == "not ready\n"
}

// unheard refuses a newcomer whose certificate for clients nobody takes at its host: its own
// agent would never hear its etcd, not even in a cluster of one. With data that etcd still
// votes, and a wrong peer-cert-file is no matter to a member that is alone: a warning says so.
func (s *start) unheard(context.Context) error {
	c := s.Config
	err := c.Files().Refused(c.Host)
	if err == nil || etcd.ReadDisk(c.DataDir, c.EtcdDataDir).State != cluster.DiskEmpty {
		return nil
	}
	return fmt.Errorf("cert-file: %w: the agent could not connect to its own etcd; issue a certificate that is valid for it", err)
}
