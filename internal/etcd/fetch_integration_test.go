//go:build integration

package etcd

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// TestFetchedBefore: while what a new URL names cannot be had, what ran last is offered, and
// the reason is told; once it comes, it is offered, and alone if it can run at all.
func TestFetchedBefore(t *testing.T) {
	var programs [2][]byte
	for i, version := range []string{etcdbin.V35, etcdbin.V36} {
		var err error
		if programs[i], err = os.ReadFile(etcdbin.Etcd(t, version)); err != nil {
			t.Fatal(err)
		}
	}
	content, dir := programs[0], t.TempDir()
	url, asked := served(t, &content)
	if _, err := OpenOffers(limit(t), url+sumOf(programs[0]), dir, nil); err != nil {
		t.Fatal(err)
	}
	o, err := OpenOffers(limit(t), url+sumOf(programs[1]), dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	wantOffers(t, o, "3.5.37")
	if u := o.Unfit(); len(u) != 1 || !strings.Contains(u[0].Err.Error(), "does not match the one in --etcd") || strings.Contains(u[0].Err.Error(), "secret") {
		t.Errorf("unfit: %v", u)
	}
	content = programs[1]
	o.Fetch(limit(t))
	if *asked != 2 {
		t.Errorf("asked %d times, the last one at once after a failure", *asked)
	}
	o.again = time.Time{}
	o.Fetch(limit(t))
	if err := o.Refresh(limit(t)); err != nil {
		t.Fatal(err)
	}
	wantOffers(t, o, "3.6.18")
	if u, all := o.Unfit(), fmt.Sprint(o.WithFormer()); len(u) > 0 || all != "[3.6.18 3.5.37]" {
		t.Errorf("unfit: %v, with the former: %s", u, all)
	}
	if c, ok := o.Exact(Version{Major: 3, Minor: 5, Patch: 37}); !ok || c.Binary.Path != fetchedPath(dir, sumOf(programs[0])) {
		t.Errorf("the former: %v %v", c, ok)
	}
	o, err = OpenOffers(limit(t), url+sumOf(programs[1]), dir, []string{"--enable-v2"})
	if err != nil {
		t.Fatal(err)
	}
	wantOffers(t, o, "3.5.37")
	if u := o.Unfit(); len(u) != 1 || !strings.Contains(u[0].Err.Error(), "unknown flag --enable-v2") {
		t.Errorf("unfit: %v", u)
	}
}
