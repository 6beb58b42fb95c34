//go:build integration

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// shellBlocks returns the commands between a heading of a page in docs/ and the next heading.
func shellBlocks(t *testing.T, page, heading string) (commands string) {
	t.Helper()
	text, err := os.ReadFile("../../docs/" + page)
	must(t, err)
	_, section, _ := strings.Cut(string(text), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n#")
	for _, m := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		commands += m[1]
	}
	if commands == "" {
		t.Fatalf("%s has no commands under %q", page, heading)
	}
	return commands
}

// TestGuidesAfterProduction runs the commands that the manual gives to the reader of docs/production.md:
// it undoes a delete from a workstation, and turns on etcd's authentication.
func TestGuidesAfterProduction(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a := r.machine("a", 11)
	file, store := filepath.Join(r.dir, "config.yaml"), filepath.Join(r.dir, "bucket")
	shell := func(script string) (string, error) {
		const prelude = `quorate() { "$0" "$@"; }
as() { who=$1; shift; quorate etcdctl --endpoints "$ADDRESS:2379" --cacert $who/ca.crt --cert $who/tls.crt --key $who/tls.key "$@"; }
`
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", prelude+script, program)
		cmd.Dir, cmd.Env = r.dir, append(os.Environ(), "ADDRESS="+a.addr)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	says := func(script string, wants ...string) {
		t.Helper()
		out, err := shell(script)
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		for _, want := range wants {
			if !strings.Contains(out, want) {
				t.Errorf("%s: want %q in\n%s", script, want, out)
			}
		}
	}
	eventually := func(script string) {
		t.Helper()
		r.eventually(time.Minute, script, func() error { _, err := shell(script); return err })
	}
	says(`mkdir bucket; umask 077; echo ` + secret + ` >password; quorate keygen keys
quorate tls issue --keys keys --role operator --out ann ann
quorate tls issue --keys keys --role client --out app app`)
	must(t, os.WriteFile(file, []byte(strings.Join([]string{"cluster: prod", "name: a", "size: 1", "peers: a=" + a.addr, "data-dir: " + a.dataDir(),
		"store: file://" + store, "keys: " + r.dir + "/keys", "etcd-user: root", "etcd-password-file: " + r.dir + "/password"}, "\n")), 0o600))
	a.run([]string{"--config", file, cheapPasswords})
	eventually(`quorate backup create --agent "$ADDRESS" --tls-dir ann`)

	says("as app put shop/cart full; as app del shop/cart") // revisions 2 and 3
	undo := strings.NewReplacer("s3://my-bucket", "file://"+store, "10.0.0.1", a.addr, "--at 4711", "--at 2 --yes").
		Replace(shellBlocks(t, "backup/get-data-back.md", "From your own machine"))
	find, putBack, _ := strings.Cut(undo, "\nquorate rewind")
	eventually(find + " | grep 'delete .* shop/cart'")
	says("quorate rewind"+putBack+"\nas app get shop/cart", "shop/cart\nfull")

	enable := shellBlocks(t, "configure/security.md", "Turn it on in a running cluster")
	says("cat password password | (export QUORATE_CONFIG=" + file + "\n" + enable + ")") // etcdctl asks twice; the password has a space
	says("as app get shop/cart", "shop/cart\nfull")
	says("! as app put other 1", "permission denied")
	says("! as ann get shop/cart", "permission denied")
	eventually(`quorate backup create --agent "$ADDRESS" --tls-dir ann`)
}
