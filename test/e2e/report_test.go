//go:build integration

package e2e

import (
	"archive/tar"
	"compress/gzip"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/testutil/faultys3"
)

// unpacked is a report's files, by their names below its one directory.
type unpacked map[string]string

// bugReport runs `quorate report`, and returns its archive and what it printed.
func (r *rig) bugReport(args ...string) (unpacked, string) {
	r.t.Helper()
	out := r.does(slices.Concat([]string{"report", r.dir}, args)...)
	f, err := os.Open(regexp.MustCompile(`wrote (\S+)`).FindStringSubmatch(out)[1])
	must(r.t, err)
	defer f.Close()
	zipped, err := gzip.NewReader(f)
	must(r.t, err)
	files := unpacked{}
	for archive := tar.NewReader(zipped); ; {
		header, err := archive.Next()
		if err == io.EOF {
			return files, out
		}
		must(r.t, err)
		content, err := io.ReadAll(archive)
		must(r.t, err)
		_, name, _ := strings.Cut(header.Name, "/")
		files[name] = string(content)
	}
}

func (u unpacked) has(t *testing.T, patterns map[string]string) {
	t.Helper()
	for name, pattern := range patterns {
		if !regexp.MustCompile("(?s)" + pattern).MatchString(u[name]) {
			t.Errorf("%s lacks %s:\n%s", name, pattern, tail([]byte(u[name]), 3000))
		}
	}
}

// lacks looks for each secret as it is, escaped, in hex, in decimal bytes, and in base64 at any offset.
func (u unpacked) lacks(t *testing.T, secrets []string) {
	t.Helper()
	for _, s := range secrets {
		forms := []string{s, strings.Trim(strconv.Quote(s), `"`), url.QueryEscape(s), hex.EncodeToString([]byte(s)), strings.Trim(fmt.Sprint([]byte(s)), "[]")}
		for skip := range 3 {
			whole := []byte(s[skip:][:(len(s)-skip)/3*3])
			forms = append(forms, base64.StdEncoding.EncodeToString(whole), base64.URLEncoding.EncodeToString(whole))
		}
		for name, content := range u {
			content = strings.ToLower(content)
			for _, form := range forms {
				if at := strings.Index(content, strings.ToLower(form)); at >= 0 {
					t.Errorf("%s holds %q: %s", name, form, content[max(0, at-200):min(len(content), at+200)])
				}
			}
		}
	}
}

// privateKeys returns the lines of the private keys below the directories.
func privateKeys(t *testing.T, dirs ...string) (lines []string) {
	for _, dir := range dirs {
		files, _ := filepath.Glob(filepath.Join(dir, "*"))
		for _, file := range files {
			if text, _ := os.ReadFile(file); strings.Contains(string(text), "PRIVATE KEY") || strings.Contains(string(text), "AGE-SECRET-KEY") {
				lines = append(lines, regexp.MustCompile(`(?m)^[\w+/=-]{40,}$`).FindAllString(string(text), -1)...)
			}
		}
	}
	if len(lines) < 4 {
		t.Fatalf("only %d lines of private keys in %q", len(lines), dirs)
	}
	return lines
}

// TestReport plants secrets in a cluster with TLS, authentication and sealed backups. Node a logs
// to a file, b as under systemd, and c runs the last release. Then the quorum and the store fail.
func TestReport(t *testing.T) {
	t.Parallel()
	const mark = "pLaNtEd" // in every planted text, so that it is found however the rest is escaped
	bucket := new(faultys3.Bucket)
	s3 := httptest.NewServer(bucket)
	t.Cleanup(s3.Close)
	keys := keyFlags(t)
	r := withAuth(t, append(keys, "--etcd-enable-auth", "--etcd-flags=--warning-apply-duration=1ns --warning-unary-request-duration=1ns --distributed-tracing-instance-id "+mark+"-flag")...)
	r.store = "s3://bucket?region=us-east-1&use_path_style=true&endpoint=" + s3.URL
	r.env = append(r.env, "AWS_EC2_METADATA_DISABLED=true", "AWS_ACCESS_KEY_ID="+mark+"-id", "AWS_SECRET_ACCESS_KEY="+mark+"-key", "AWS_SESSION_TOKEN="+mark+"-token",
		"ETCD_DISTRIBUTED_TRACING_SERVICE_NAME="+mark+"-variable")
	ca := filepath.Join(r.dir, "ca")
	r.does("tls", "init", ca)
	operator, viewer := r.issued(ca, "operator", "ann"), r.issued(ca, "viewer", "bob")
	r.useTLS(ca, operator)
	a, b, c := r.trio()
	c.program = releasedProgram(t, lastRelease)
	startAll(a, c)
	must(t, os.WriteFile(filepath.Join(r.dir, "b.log"), nil, 0o600))
	var stream syscall.Stat_t
	must(t, syscall.Stat(filepath.Join(r.dir, "b.log"), &stream))
	b.way = []string{"env", fmt.Sprintf("JOURNAL_STREAM=%d:%d", stream.Dev, stream.Ino)}
	b.start()
	r.secureVoters(operator, a, b, c)

	var client *clientv3.Client
	r.eventually(time.Minute, "root logs in", func() (err error) {
		client, err = clientv3.New(clientv3.Config{Endpoints: []string{"https://" + a.addr + ":2379"}, TLS: r.secure, Username: "root", Password: secret,
			DialTimeout: 10 * time.Second, Logger: zap.NewNop()})
		return err
	})
	defer client.Close()
	ctx, prefix := t.Context(), "/"+mark+" \"\xff/"
	r.put(client, prefix+"a", mark+"-value")
	before, err := client.Get(ctx, prefix, clientv3.WithPrefix())
	must(t, err)
	lease, err := client.Grant(ctx, 600)
	must(t, err)
	_, err = client.Txn(ctx).If(clientv3.Compare(clientv3.Value(prefix+"a"), "=", mark+"-value")).Then(clientv3.OpPut(prefix+"a", mark+"-new", clientv3.WithLease(lease.ID))).Commit()
	must(t, err)
	_, err = client.UserAdd(ctx, mark+"-user", mark+"-password")
	must(t, err)
	_, err = client.RoleAdd(ctx, mark+"-role")
	must(t, err)
	_, err = client.RoleGrantPermission(ctx, mark+"-role", prefix, prefix+"z", clientv3.PermissionType(clientv3.PermRead))
	must(t, err)
	if _, err := client.Authenticate(ctx, mark+"-user", mark+"-wrong"); err == nil {
		t.Fatal("a wrong password was accepted")
	}
	r.backup(a)
	r.eventually(time.Minute, "the prefix is put back", func() error {
		return r.succeeds("rewind", a.agentFlag(), "--quoted", "--prefix", strconv.Quote(prefix), "--into", strconv.Quote("/"+mark+"-into/"), "--at", fmt.Sprint(before.Header.Revision+1), "--yes")
	})
	for _, file := range []string{"a.log", "b.log", "a/etcd.log"} {
		if raw, _ := os.ReadFile(filepath.Join(r.dir, file)); !strings.Contains(string(raw), "/"+mark) {
			t.Fatalf("%s holds no key, so the test proves nothing", file)
		}
	}
	secrets := append(privateKeys(t, ca, operator, pki.NodeDir(a.dataDir()), filepath.Dir(keys[slices.Index(keys, "--backup-sign-key-file")+1])), mark, secret)

	files, _ := r.bugReport(a.agentFlag(), "--timeout=30s")
	files.lacks(t, secrets)
	files.has(t, map[string]string{"README.txt": "Everything was collected",
		"journal.json":             `order: rewind \(the rest needs`,
		"nodes/a/agent.log":        `"msg":"put a prefix back"`,
		"nodes/a/etcd.log":         `became follower.*"msg":"apply request took too long"[^\n]*"took":"\d`,
		"nodes/b/etcd.log":         `became follower.*"msg":"apply request took too long"`,
		"nodes/b/settings.json":    `"--warning-apply-duration=1ns".*"store": "s3://bucket\?region=us-east-1`,
		"nodes/b/versions.json":    `"etcd": "3\.`,
		"nodes/c/agent.log":        `steady_state|serving_voter`,
		"nodes/c/settings.json":    `"--warning-apply-duration=1ns"`,
		"nodes/c/observation.json": `"peer_url": "https://` + c.addr,
		"nodes/c/status.txt":       `cluster test`,
	})
	journal := filepath.Join(r.dir, "journal.json")
	must(t, os.WriteFile(journal, []byte(files["journal.json"]), 0o600))
	if listed := r.does("journal", "--file", journal); !strings.Contains(listed, "order: rewind") {
		t.Errorf("the report's journal:\n%s", listed)
	}

	files, _ = r.bugReport(a.agentFlag(), "--timeout=30s", "--tls-dir", viewer, "--store", r.store)
	files.lacks(t, secrets)
	files.has(t, map[string]string{"README.txt": `a: agent.log, etcd.log, journal.json, settings.json: the certificate lacks the role operator`,
		"nodes/b/status.json": `"cluster": "test"`, "journal.json": `order: rewind`})

	c.crash()
	b.killEtcd()
	b.signal(syscall.SIGSTOP)
	defer b.crash()
	for _, from := range []string{"127.0.0.1", a.addr} {
		bucket.Set(from, faultys3.Hangs)
	}
	r.eventually(time.Minute, "the quorum is lost", func() error {
		if out, _, _ := r.quorate("status", a.agentFlag()); !strings.Contains(out, "no quorum") {
			return fmt.Errorf("status:\n%s", out)
		}
		return nil
	})
	files, out := r.bugReport(a.agentFlag(), "--timeout=10s")
	files.lacks(t, secrets)
	files["printed"] = out
	const gaps = `a: journal.json: .*b: everything: no answer within 10s.*c: everything: .*refused`
	files.has(t, map[string]string{"README.txt": gaps, "printed": `waiting for a, b.*` + gaps, "nodes/a/status.txt": "no quorum", "nodes/a/etcd.log": "became follower"})
}

// Without a store, each node has its own journal. With no agent left, no file is written.
func TestReportWithoutStore(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size=1")
	r.store = noStore
	a := r.machine("a", 11)
	r.list("a")
	a.start()
	r.voters(time.Minute, "a")
	files, _ := r.bugReport(a.agentFlag(), "--timeout=30s")
	files.has(t, map[string]string{"README.txt": "Everything was collected", "journal.json": `"node": "a"`})
	journal := filepath.Join(r.dir, "journal.json")
	must(t, os.WriteFile(journal, []byte(files["journal.json"]), 0o600))
	r.does("journal", "replay", "--file", journal)

	a.crash()
	empty := t.TempDir()
	_, errOut, code := r.quorate("report", a.agentFlag(), empty)
	if left, _ := os.ReadDir(empty); code != 1 || !strings.Contains(errOut, "no agent answers") || len(left) > 0 {
		t.Errorf("exit code %d, files %v: %s", code, left, errOut)
	}
}
