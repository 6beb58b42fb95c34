package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/app"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/pki"
)

// tlsCmd manages the CAs of `quorate run --keys`.
type tlsCmd struct {
	Init  tlsInit  `cmd:"" help:"Create only the certificate authorities (CAs), for --tls-dir. quorate keygen creates them with the backup keys."`
	Issue tlsIssue `cmd:"" help:"Issue a certificate for an application, a monitor or an operator, and print a command that uses it."`
}

type tlsInit struct {
	report
	Dir string `arg:"" help:"Directory for the CAs; it is created if needed."`
}

func (c *tlsInit) Run(ctx context.Context, to streams) error {
	owner, err := app.WriteServiceKeys(ctx, c.Dir, pki.Init)
	if err != nil {
		return input.Bad(input.Field("dir", err))
	}
	fmt.Fprintf(c.text(to), "created the CAs in %s; whoever can read their keys controls the cluster\n"+
		"Pass it as --tls-dir to `quorate ssh deploy`, which copies it to the nodes. With `quorate run`, copy it to each node yourself.\n", c.Dir)
	fmt.Fprint(c.text(to), owner)
	return c.result(to, map[string]string{"tls_dir": c.Dir})
}

type tlsIssue struct {
	nodeFile
	report
	Name   string        `arg:"" help:"Who holds the certificate. The journal records it, and etcd takes it as the user name if authentication is enabled."`
	TLSDir string        `name:"tls-dir" env:"QUORATE_TLS_DIR" placeholder:"DIR" help:"In place of --keys: a directory made by quorate tls init."`
	Stack  string        `placeholder:"NAME" help:"In place of --keys: an AWS stack in the region of your AWS configuration. Its CA is read from Parameter Store."`
	Role   string        `required:"" enum:"client,viewer,operator" placeholder:"ROLE" help:"client reads and writes etcd's keys; viewer reads status and metrics; operator does both, and changes the cluster."`
	Out    string        `required:"" placeholder:"DIR" help:"Directory for ca.crt, tls.crt and tls.key. An earlier certificate there is replaced."`
	Valid  time.Duration `default:"365d" placeholder:"TIME" help:"How long the certificate is valid; it cannot be revoked (default ${default})."`
	PKCS12 bool          `name:"pkcs12" help:"Also write tls.p12, for a browser, and a new password in tls.p12.password. An existing tls.p12 is renewed without this flag."`

	Endpoints    []string `placeholder:"HOST:PORT,…" help:"Client endpoints for the printed command. Default: those of the node's settings or of the dev cluster, if it trusts the certificate."`
	NoCommonName bool     `help:"With --role client: leave out the common name, for a client that logs in with a password. With authentication enabled, etcd's HTTP/JSON API refuses any other certificate."`
}

func (*tlsIssue) needs() need { return needCA }

func (c *tlsIssue) Run(ctx context.Context, k *kong.Context, to streams) error {
	var problems []error
	if err := human.CheckText(c.Name); err != nil {
		problems = append(problems, input.Field("name", err))
	} else if c.Name == "" || len(c.Name) > 64 {
		problems = append(problems, errors.New("name: want 1 to 64 bytes"))
	}
	if c.Valid < time.Minute {
		problems = append(problems, fmt.Errorf("valid: %s: want 1m or more", c.Valid))
	}
	if c.TLSDir == "" && c.Stack == "" {
		problems = append(problems, errors.New("keys: not given: want the cluster's directory from `quorate keygen`, --tls-dir with one from `quorate tls init`, or --stack"))
	}
	if c.Out == "" {
		problems = append(problems, errors.New("out: empty: want a directory"))
	}
	if c.NoCommonName && pki.Role(c.Role) != pki.Client {
		problems = append(problems, errors.New("no-common-name: needs --role client: the agent identifies viewers and operators by their common names"))
	}
	if len(c.Endpoints) > 0 {
		problems = append(problems, c.endpointProblems()...)
	}
	if err := errors.Join(problems...); err != nil {
		return input.Bad(err)
	}
	if c.Stack != "" {
		remove, err := c.useStack(ctx, flagsOf(k))
		defer remove()
		if err != nil {
			return err
		}
	}
	if err := c.issue(); err != nil {
		return input.Bad(err)
	}
	files, until := pki.Issued(c.Out), time.Now().Add(c.Valid).UTC().Format(time.RFC3339)
	fmt.Fprintf(c.text(to), "wrote ca.crt, tls.crt and tls.key to %s: %s, role %s, valid until %s\n", c.Out, c.Name, c.Role, until)
	if end, err := pki.CAExpiry(c.TLSDir); err == nil && time.Until(end) < c.Valid {
		fmt.Fprintf(to.err, "warning: the certificate stops working on %s, when its CA expires; see `quorate manual tls#replace-the-ca`\n", end.UTC().Format(time.RFC3339))
	}
	result := map[string]string{"cert_file": files.Cert, "key_file": files.Key, "trusted_ca_file": files.CA, "expires": until}
	packed, password := pki.PKCS12(c.Out)
	if _, err := os.Stat(packed); err == nil || c.PKCS12 {
		if err := pki.WritePKCS12(c.Out); err != nil {
			return err
		}
		fmt.Fprintf(c.text(to), "wrote %s for a browser; its new password is in %s\n", packed, password)
		result["pkcs12_file"], result["pkcs12_password_file"] = packed, password
	}
	if len(c.Endpoints) == 0 {
		c.Endpoints = endpointsFor(ctx, files, flagsOf(k))
	}
	lead := "Try it with:"
	if len(c.Endpoints) == 0 {
		lead, c.Endpoints = "Try it with a member's address in place of HOST; --endpoints fills that in:", []string{"HOST:2379"}
	}
	fmt.Fprintf(c.text(to), "%s\n  %s\n", lead, c.trialCommand())
	return c.result(to, result)
}

func (c *tlsIssue) endpointProblems() []error {
	if strings.Contains(strings.Join(c.Endpoints, ","), "http://") {
		return []error{errors.New("endpoints: want HOST:PORT or https://: a certificate needs TLS")}
	}
	return reach{Endpoints: c.Endpoints}.problems()
}

// trialCommand works in any directory. With etcdctl, any one of the endpoints is enough.
func (c *tlsIssue) trialCommand() string {
	out, _ := filepath.Abs(c.Out) // the files have just been written there
	files, prefix := pki.Issued(out), paste{sudo: underSudo()}.prefix()
	if pki.Role(c.Role) == pki.Viewer { // every command of etcdctl needs a client
		word, health := human.ShellWord, "https://"+hostPort(c.Endpoints[0])+"/health"
		return fmt.Sprintf("%scurl -sS --cacert %s --cert %s --key %s %s", prefix, word(files.CA), word(files.Cert), word(files.Key), word(health))
	}
	command := prefix + "quorate etcdctl" + flagText("endpoints", strings.Join(c.Endpoints, ",")) +
		flagText("cacert", files.CA) + flagText("cert", files.Cert) + flagText("key", files.Key)
	if c.NoCommonName {
		command += flagText("user", c.Name)
	}
	return command + " member list"
}

func (c *tlsIssue) issue() error {
	if c.NoCommonName {
		return pki.IssueForPassword(c.TLSDir, c.Out, c.Name, c.Valid)
	}
	return pki.Issue(c.TLSDir, c.Out, c.Name, pki.Role(c.Role), c.Valid)
}
