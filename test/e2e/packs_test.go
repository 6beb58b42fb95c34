//go:build integration

package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/testutil/minio"
)

// TestPackingDuringRestores: restores have listed the unpacked log of a versioned bucket. Proxies
// hold each at another request, until the agent has packed and deleted the segments that it needs.
func TestPackingDuringRestores(t *testing.T) {
	t.Parallel()
	s := minio.Start(t)
	s.EnableVersioning()
	packer := newHoldingProxy(t, s, func(r *http.Request) bool {
		return r.Method != http.MethodGet && strings.HasSuffix(r.URL.Path, ".pack")
	})
	p := newPackRig(t, packer.store)
	p.write(60)
	second, last := p.mark(), p.logEnd().Number
	p.write(30)
	p.age(5 * time.Minute)
	p.awaitHeld("the agent uploads a pack", packer)

	reads := func(from, to uint64) func(*http.Request) bool {
		return func(r *http.Request) bool {
			_, key, _ := strings.Cut(r.URL.Path, "/test/")
			return chain.Key(1, 1, from) <= key && key <= chain.Key(1, 1, to)
		}
	}
	var restores sync.WaitGroup
	defer restores.Wait()
	proxies := map[*host]*holdingProxy{}
	for _, matches := range []func(*http.Request) bool{
		reads(1, last), // while it plans
		reads(26, 29),  // in the middle of the log
		func(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, ".db.zst.age") }, // after it has planned
	} {
		h, proxy := p.newHost(), newHoldingProxy(t, s, matches)
		defer proxy.release()
		proxies[h] = proxy
		restores.Go(func() {
			if out, errOut, code := p.quorate(p.restoreArgs(h, proxy.store, second)...); code != 0 {
				t.Errorf("%s: exit code %d\n%s%s", h.name, code, out, errOut)
			}
		})
	}
	for h, proxy := range proxies {
		p.awaitHeld(h.name+" is held", proxy)
	}
	packer.release()
	p.awaitPacked(s, last)
	for _, proxy := range proxies {
		proxy.release()
	}
	restores.Wait()
	for h, proxy := range proxies {
		if proxy.packReads.Load() == 0 {
			t.Errorf("%s has read no pack, so packing did not overtake it", h.name)
		}
		p.wantServed(h, second)
	}
	p.wantOneChain()
}

// TestPacksOfTheSecondStore: the member and the first store are lost. The second store has packed its own log.
func TestPacksOfTheSecondStore(t *testing.T) {
	t.Parallel()
	first, second := minio.Start(t), minio.Start(t)
	p := newPackRig(t, minio.URL(first.Endpoint), "--backup-copy", minio.URL(second.Endpoint))
	p.write(40)
	packed, last := p.mark(), p.logEnd().Number
	p.write(50)
	p.age(5 * time.Minute)
	p.awaitPacked(first, last)
	p.awaitPacked(second, last)
	p.write(2)
	unpacked := p.mark()
	p.write(2)
	p.mark()
	p.wantOneChain()
	wipeAll(p.a)
	must(t, first.Process.Kill())

	p.wantRestored(minio.URL(second.Endpoint), packed)
	p.wantRestored(minio.URL(second.Endpoint), unpacked)
}

// TestPacksExpire: in a versioned bucket, the agent deletes the pack that has left the window, and keeps the next.
func TestPacksExpire(t *testing.T) {
	t.Parallel()
	s := minio.Start(t)
	s.EnableVersioning()
	p := newPackRig(t, minio.URL(s.AtAnyTime()), "--backup-window", "1h",
		"--backup-keep", "1", "--backup-keep-hourly", "0", "--backup-keep-daily", "0", "--backup-keep-weekly", "0")
	p.write(40)
	expired, last := p.mark(), p.logEnd().Number
	p.write(45)
	p.age(25 * time.Minute)
	p.awaitPacked(s, last)
	old := packsIn(s)

	p.step(15 * time.Minute)
	p.write(30)
	kept, last := p.mark(), p.logEnd().Number
	p.write(40)
	p.age(20 * time.Minute)
	p.awaitPacked(s, last)
	p.wantRestored(p.store, expired)

	p.write(2)
	p.age(30 * time.Minute) // the window now begins between the two marked seconds
	p.eventually(time.Minute, "only the first pack expires", func() error {
		if now := packsIn(s); len(now) == 0 || slices.Contains(now, old[0]) {
			return fmt.Errorf("the packs are %v", now)
		}
		return nil
	})
	p.wantRestored(p.store, kept)
	p.fails(2, "no stored snapshot or log reaches that point", p.restoreArgs(p.newHost(), p.store, expired)...)
	p.does(append([]string{"backup", "verify", "--all"}, p.storeFlags(p.keys)...)...)
	p.wantOneChain()
}
