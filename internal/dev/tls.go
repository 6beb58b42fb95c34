package dev

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// CADir is the nodes' --tls-dir, if they use TLS.
func (s State) CADir() string { return filepath.Join(s.Dir, "tls") }

// Scheme is that of every port.
func (s State) Scheme() string {
	if s.TLS {
		return "https"
	}
	return "http"
}

// OperatorDir holds an operator's certificate; "" without TLS.
func (s State) OperatorDir() string {
	if !s.TLS {
		return ""
	}
	return filepath.Join(s.Dir, "operator")
}

// OperatorFiles are the files in OperatorDir; empty without TLS.
func (s State) OperatorFiles() tlsfiles.Files {
	if !s.TLS {
		return tlsfiles.Files{}
	}
	return pki.Issued(s.OperatorDir())
}

// certify creates the CAs once, and a new operator's certificate at each start.
func (s State) certify() error {
	if !s.TLS {
		return nil
	}
	if err := pki.Init(s.CADir()); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return pki.Issue(s.CADir(), s.OperatorDir(), "dev", pki.Operator, 365*24*time.Hour)
}

// Endpoints are the client URLs of the nodes that run, separated by commas. If none runs, they are those of all nodes.
func (s State) Endpoints() string {
	var urls []string
	for _, n := range s.Nodes {
		if _, runs := n.agent(s.Dir); runs || !s.Running() {
			urls = append(urls, s.Scheme()+"://127.0.0.1:"+strconv.Itoa(n.Client))
		}
	}
	return strings.Join(urls, ",")
}
