//go:build integration

package e2e

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/testutil/faultys3"
)

// deployFlags are the flags of `ssh deploy`, by name. Those in capitals are variables for --env.
type deployFlags map[string]string

// with returns a copy that has these names and values too. An empty value leaves the flag out.
func (c deployFlags) with(pairs ...string) deployFlags {
	c = maps.Clone(c)
	for pair := range slices.Chunk(pairs, 2) {
		if c[pair[0]] = pair[1]; pair[1] == "" {
			delete(c, pair[0])
		}
	}
	return c
}

// deployed is an sshRig with keys, a bucket that checks credentials, and an application.
type deployed struct {
	*sshRig
	right  deployFlags // the command that suits the present state
	bucket string
	booted int
	wrote  bool // the application has its certificate, and has written its key
}

func newDeployed(t *testing.T) *deployed {
	d := &deployed{sshRig: newSSHRig(t)}
	bucket := new(faultys3.Bucket)
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Authorization"), "Credential=valid") {
			http.Error(w, "<Error><Code>InvalidAccessKeyId</Code></Error>", http.StatusForbidden)
			return
		}
		bucket.ServeHTTP(w, r)
	}))
	t.Cleanup(s3.Close)
	d.bucket = "s3://bucket?region=us-east-1&endpoint=" + s3.URL
	d.does("keygen", filepath.Join(d.dir, "other"))
	data, err := os.ReadFile(program)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(d.dir, "store/quorate"), data, 0o755))
	must(t, os.WriteFile(filepath.Join(d.dir, "store/another"), append(data, "another"...), 0o755))
	d.right = deployFlags{"cluster": "prod", "store": d.bucket, "keys": d.makeKeys(), "size": "1", "binary": filepath.Join(d.dir, "store/quorate"),
		"founding-wait": "1s", "max-fsync": "10s", "backup-verify-interval": "0", "within": "90s",
		"AWS_ACCESS_KEY_ID": "valid", "AWS_SECRET_ACCESS_KEY": "hunter2", "AWS_EC2_METADATA_DISABLED": "true"}
	return d
}

// stagedBinaries is a script that gives a host both binaries. Uploads would take most of a test's time.
var stagedBinaries = sync.OnceValue(func() string {
	data, _ := os.ReadFile(program) // newDeployed has read it
	return fmt.Sprintf("mkdir -p /opt/quorate/bin; cd /opt/quorate/bin; ln -s /srv/store/quorate %x; ln -s /srv/store/another %x",
		sha256.Sum256(data), sha256.Sum256(append(data, "another"...)))
})

// replace boots a machine for each name, at a new address.
func (d *deployed) replace(names ...string) {
	for _, name := range names {
		d.booted++
		h := d.boot(fmt.Sprint("machine", d.booted), 10+d.booted, nil)
		delete(d.hosts, h.name)
		d.hosts[name] = h
		h.sh(stagedBinaries())
	}
}

func (h *sshHost) kill() {
	must(h.r.t, h.init.Process.Kill())
	_ = h.init.Wait()
	h.r.eventually(20*time.Second, h.name+" is off", func() error {
		if _, err := h.try("true"); err == nil {
			return errors.New("it answers")
		}
		return nil
	})
}

// renew switches all machines off, and boots a and a spare.
func (d *deployed) renew() {
	for name, h := range d.hosts {
		h.kill()
		delete(d.hosts, name)
	}
	d.replace("a", "spare")
	d.right["hosts"] = d.list("a")
}

// fresh gives new machines and an empty store.
func (d *deployed) fresh() {
	d.renew()
	d.right["store"], d.wrote = strings.Replace(d.bucket, "?", "?prefix="+rand.Text()+"&", 1), false
}

// create deploys a cluster, in which the application writes its key.
func (d *deployed) create(names ...string) (out string) {
	d.replace(append(slices.Clone(names), "spare")...)
	d.right["hosts"], d.right["size"] = d.list(names...), fmt.Sprint(len(names))
	out = d.succeeds(d.right)
	d.backUp(d.hosts[names[0]])
	return out
}

func (d *deployed) backUp(h *sshHost) {
	d.eventually(30*time.Second, "a backup", func() error {
		if out, err := h.try("/opt/quorate/current/ask backup create"); err != nil {
			return errors.New(out)
		}
		return nil
	})
}

// loseAll loses the one machine of the last deployment. The right command then names it as gone.
func (d *deployed) loseAll(last deployFlags) {
	name, h := d.firstHost(last)
	d.backUp(h)
	d.renew()
	d.right["gone"] = name
}

// turnAway leaves a running, and takes it for lost.
func (d *deployed) turnAway() {
	d.hosts["old"] = d.hosts["a"]
	d.replace("a")
	d.right["hosts"], d.right["gone"] = d.list("a"), "a"
}

func (d *deployed) firstHost(c deployFlags) (string, *sshHost) {
	first, _, _ := strings.Cut(c["hosts"], ",")
	name, addr, _ := strings.Cut(first, "=")
	for _, h := range d.hosts {
		if h.addr == addr {
			return name, h
		}
	}
	d.t.Fatalf("no host is %s", first)
	return "", nil
}

func (d *deployed) deploy(c deployFlags) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 4*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, "ssh", "deploy", "--accept-new", "--ssh-config", d.config)
	cmd.Env = os.Environ()
	for _, name := range slices.Sorted(maps.Keys(c)) {
		flag := "--" + name + "=" + c[name]
		if name == strings.ToUpper(name) {
			flag, cmd.Env = "--env="+name, append(cmd.Env, name+"="+c[name])
		}
		cmd.Args = append(cmd.Args, flag)
	}
	out, err := cmd.CombinedOutput()
	if strings.Contains(string(out), "hunter2") {
		d.t.Errorf("a secret is printed:\n%s", out)
	}
	return string(out), err
}

func (d *deployed) succeeds(c deployFlags) string {
	d.t.Helper()
	out, err := d.deploy(c)
	if d.t.Log(out); err != nil {
		d.t.Fatal(err)
	}
	d.serves(c)
	return out
}

// refuses wants a failure that says these, and changes no host.
func (d *deployed) refuses(c deployFlags, texts ...string) {
	d.t.Helper()
	before := d.state()
	out, err := d.deploy(c)
	if d.t.Log(out); err == nil || d.state() != before {
		d.t.Fatalf("want a refusal that changes no host, got %v", err)
	}
	d.says(out, texts...)
}

// serves wants the application to read its key. On a new cluster, it first gets a certificate and writes that key.
func (d *deployed) serves(c deployFlags) {
	d.t.Helper()
	names := []string{}
	for _, h := range d.hosts {
		if strings.Contains(c["hosts"]+",", "="+h.addr+",") {
			names = append(names, h.name)
		}
	}
	if ca := c["tls-dir"]; !d.wrote && ca != "" {
		d.certify(ca)
	} else if !d.wrote && c["keys"] != "" {
		d.certify(c["keys"])
	}
	app := d.client(names...)
	defer app.Close()
	if !d.wrote {
		d.put(app, "kept", "1")
	}
	d.wrote = true
	d.wantValue(app, "kept", "1")
}

// certify gives the application a new certificate.
func (d *deployed) certify(keys string) {
	out := filepath.Join(d.dir, "app-"+rand.Text())
	d.does("tls", "issue", "--keys", keys, "--role", "client", "--out", out, "app")
	files := pki.Issued(out)
	files.ServerName = "localhost" // every node's certificate has this name
	d.secure = files.Client()
}

// state is what a deployment would change on the hosts: releases, the service and its process, the data and the user.
func (d *deployed) state() (all string) {
	for _, name := range slices.Sorted(maps.Keys(d.hosts)) {
		all += name + ": " + d.hosts[name].sh("ls -di /opt/quorate/current /opt/quorate/releases/* /etc/systemd/system/quorate.service /var/lib/quorate 2>/dev/null; "+
			"grep ^quorate: /etc/passwd; cat /run/fake/main 2>/dev/null; true") + "\n"
	}
	return all
}
