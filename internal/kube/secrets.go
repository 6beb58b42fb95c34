package kube

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/pki"
)

// clientLife is that of the certificate that Helm issues: nothing renews either.
const clientLife = 3650 * 24 * time.Hour

// TLSSecrets names the chart's two Secrets. `helm template` cannot read them, and would make new keys
// at each run. It therefore renders them empty, and the first pod fills them.
type TLSSecrets struct {
	Client          *Client
	Namespace       string
	CAs, ForClients string
	// CommonName is that of the client certificate. Empty accepts any, and gives a new certificate none.
	CommonName string
}

type secret struct {
	APIVersion string            `json:"apiVersion"`
	Kind       string            `json:"kind"`
	Metadata   json.RawMessage   `json:"metadata"` // with the resource version, so that only one pod's update succeeds
	Type       string            `json:"type,omitempty"`
	Immutable  bool              `json:"immutable,omitempty"`
	Data       map[string][]byte `json:"data"`
}

// Fill creates the CAs if their Secret is empty, and copies them to dir. It issues a client certificate unless
// there is one with these CAs and that name. Several pods may call it at once, and a call after a crash finishes the work.
func (t TLSSecrets) Fill(ctx context.Context, dir string) error {
	scratch, err := os.MkdirTemp(dir, "new-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	cas, err := t.ensure(ctx, t.CAs, func(s secret) bool { return len(s.Data) > 0 }, func(s *secret) (err error) {
		if err = pki.Init(scratch); err == nil {
			s.Immutable = true
			s.Data, err = takeFiles(scratch, pki.CAFiles...)
		}
		return err
	})
	for _, name := range pki.CAFiles {
		if err == nil {
			err = durable.WriteFile(filepath.Join(dir, name), cas.Data[name], 0o600)
		}
	}
	if err != nil {
		return err
	}
	if err := pki.Check(dir); err != nil {
		return fmt.Errorf("the Secret %s holds no usable CAs: %w", t.CAs, err)
	}
	fits := func(s secret) bool { return bytes.Equal(s.Data["ca.crt"], cas.Data["ca.crt"]) && t.hasName(s) }
	_, err = t.ensure(ctx, t.ForClients, fits, func(s *secret) (err error) {
		if err = t.issue(dir, scratch); err == nil {
			s.Data, err = takeFiles(scratch, "ca.crt", "tls.crt", "tls.key")
		}
		return err
	})
	return err
}

func (t TLSSecrets) hasName(s secret) bool {
	pair, err := tls.X509KeyPair(s.Data["tls.crt"], s.Data["tls.key"])
	return t.CommonName == "" || err == nil && pair.Leaf.Subject.CommonName == t.CommonName
}

func (t TLSSecrets) issue(dir, out string) error {
	if t.CommonName == "" {
		return pki.IssueForPassword(dir, out, "client", clientLife)
	}
	return pki.Issue(dir, out, t.CommonName, pki.Client, clientLife)
}

// ensure returns a Secret that is filled, or that it has filled.
func (t TLSSecrets) ensure(ctx context.Context, name string, filled func(secret) bool, fill func(*secret) error) (s secret, err error) {
	at := Ref{"secrets", t.Namespace, name}
	for range writeTries {
		s = secret{}
		if err := t.Client.Get(ctx, at, &s); err != nil || filled(s) {
			return s, err
		}
		if err := fill(&s); err != nil {
			return s, fmt.Errorf("filling the Secret %s: %w", name, err)
		}
		if err = t.Client.do(ctx, "PUT", at, "", s, nil); !apierrors.IsConflict(err) {
			break
		}
	}
	return s, err
}

// takeFiles reads files and removes them.
func takeFiles(dir string, names ...string) (files map[string][]byte, err error) {
	files = map[string][]byte{}
	for _, name := range names {
		path := filepath.Join(dir, name)
		data, readErr := os.ReadFile(path)
		files[name], err = data, errors.Join(err, readErr, os.Remove(path))
	}
	return files, err
}
