//go:build integration

package e2e

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/quorate/quorate/internal/testutil/faultys3"
)

// wanDelay is the time that a packet takes from one region to another.
const wanDelay = 40 * time.Millisecond

// The last byte of the addresses that every region has. Hosts count up from 11.
const (
	wanClient   = 2
	wanStore    = 3
	wanOperator = 4
)

// wan is a rig whose hosts are in regions 1, 2 and so on, each in its own network namespace
// without a default route. Every region has an S3 server. Agents get region 1's as --store
// and region 2's as --backup-copy.
//
// The methods of rig and host observe from outside: they reach every host at once, whatever
// is cut. To be subject to the network, use clientIn and quorateIn.
type wan struct {
	*rig
	// copy is --backup-copy, as store is --store. Both apply to agents that start later.
	copy string
	// buckets are the stores' contents, by region. They survive a power cut.
	buckets map[int]*faultys3.Bucket

	links     *wanLinks
	region    map[string]int // by host name
	operators map[int]*host
	stopped   map[int][]*host // by powerOff
}

// newWAN makes one region for each number, with that many hosts, named a, b, c and so on.
// They are in the peers file, make up --size and get --keys. No agent runs yet.
//
// The test must begin with ranInOwnProcess, and may have one wan at a time.
func newWAN(t testing.TB, hosts ...int) *wan {
	t.Helper()
	if all, err := net.Interfaces(); err != nil || slices.ContainsFunc(all, func(i net.Interface) bool { return i.Flags&(net.FlagUp|net.FlagLoopback) == net.FlagUp }) {
		t.Fatalf("a wan needs a network namespace of its own; this one has %v (%v)", all, err)
	}
	for _, name := range []string{"HTTP_PROXY", "http_proxy", "HTTPS_PROXY", "https_proxy"} {
		t.Setenv(name, "")
	}
	links := newWANLinks(t, wanDelay) // first, so that it ends last
	w := &wan{rig: newRig(t), links: links, buckets: map[int]*faultys3.Bucket{}, region: map[string]int{}, operators: map[int]*host{}, stopped: map[int][]*host{}}
	w.env = []string{"AWS_EC2_METADATA_DISABLED=true", "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test"}
	w.store = w.storeURL(1)
	if len(hosts) > 1 {
		w.copy = w.storeURL(2)
	}
	w.connectSelf(len(hosts))
	for i, n := range hosts {
		w.serveStore(i + 1)
		for range n {
			w.add(string(rune('a'+len(w.nodes))), i+1)
		}
	}
	w.flags = append(w.flags, "--size", fmt.Sprint(len(w.nodes)))
	w.protect()
	w.list(w.names()...)
	return w
}

func wanAddr(region, number int) string { return fmt.Sprintf("10.77.%d.%d", region, number) }

// connectSelf gives this process its own address, and those of every region's client and store.
func (w *wan) connectSelf(regions int) {
	addrs := []string{wanAddr(0, 1)} // the first is the default source
	for region := 1; region <= regions; region++ {
		addrs = append(addrs, wanAddr(region, wanClient), wanAddr(region, wanStore))
	}
	w.links.attach("wan", addrs...)
	for _, addr := range addrs {
		ip(w.t, "addr add "+addr+"/16 dev wan")
	}
	ip(w.t, "link set wan mtu 9000 up")
}

func (w *wan) serveStore(region int) {
	listener, err := net.Listen("tcp", wanAddr(region, wanStore)+":9000")
	must(w.t, err)
	w.buckets[region] = &faultys3.Bucket{}
	server := &http.Server{Handler: w.buckets[region]}
	go server.Serve(listener)
	w.t.Cleanup(func() { server.Close() })
}

// storeURL is the URL of a region's store.
func (w *wan) storeURL(region int) string {
	return fmt.Sprintf("s3://r%d?region=us-east-1&endpoint=http://%s:9000", region, wanAddr(region, wanStore))
}

// add makes another host. It is not in the peers file until list names it.
func (w *wan) add(name string, region int) *host {
	w.t.Helper()
	h := w.connect(name, region, 11+len(w.region))
	w.nodes[name], w.region[name] = h, region
	return h
}

// connect makes a network namespace, which a process holds until the test ends.
func (w *wan) connect(name string, region, number int) *host {
	w.t.Helper()
	holder := exec.Command("cat")
	holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	stdin, err := holder.StdinPipe()
	must(w.t, err)
	must(w.t, holder.Start())
	w.t.Cleanup(func() { stdin.Close(); _ = holder.Wait() })
	pid, device := fmt.Sprint(holder.Process.Pid), fmt.Sprintf("wan%d-%d", region, number)
	h := &host{r: w.rig, name: name, addr: wanAddr(region, number), way: []string{"nsenter", "--target", pid, "--net"}}
	w.links.attach(device, h.addr)
	ip(w.t, "link set "+device+" netns "+pid)
	setup := exec.Command(h.way[0], slices.Concat(h.way[1:], []string{"ip", "-batch", "-"})...)
	setup.Stdin = strings.NewReader(fmt.Sprintf("link set lo up\naddr add %s/16 dev %s\nlink set %[2]s mtu 9000 up\n", h.addr, device))
	if out, err := setup.CombinedOutput(); err != nil {
		w.t.Fatalf("connecting %s: %v: %s", name, err, out)
	}
	return h
}

// names returns the hosts of these regions, or of all if none is given.
func (w *wan) names(regions ...int) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(w.nodes)), func(name string) bool {
		return len(regions) > 0 && !slices.Contains(regions, w.region[name])
	})
}

// list writes the peers file, which all regions share. Host a of region 1 is in region r1 and zone r1a.
func (w *wan) list(names ...string) {
	w.t.Helper()
	var b strings.Builder
	for _, n := range names {
		fmt.Fprintf(&b, "- {name: %s, host: %s, region: r%d, zone: r%[3]d%[1]s}\n", n, w.nodes[n].addr, w.region[n])
	}
	w.writePeers(b.String())
}

// start starts the agents of these hosts. Unlike host.start, it adds --backup-copy.
func (w *wan) start(names ...string) {
	w.t.Helper()
	var more []string
	if w.copy != "" {
		more = []string{"--backup-copy", w.copy}
	}
	for _, n := range names {
		w.nodes[n].start(more...)
	}
}

// forms starts every agent and waits until all hosts vote.
func (w *wan) forms() {
	w.t.Helper()
	w.start(w.names()...)
	w.voters(time.Minute, w.names()...)
}

// powerOff kills a region's agents and etcds at one instant, as far as the network can tell.
// Its store and clients become unreachable. Disks and the store's contents stay.
func (w *wan) powerOff(region int) {
	w.t.Helper()
	w.links.change(func() { w.links.off[region] = true })
	for _, n := range w.names(region) {
		h := w.nodes[n]
		if h.agent != nil {
			w.stopped[region] = append(w.stopped[region], h)
		}
		h.crash()
	}
}

// powerOn brings a region's store back, and starts the agents that powerOff killed with the
// flags that they had.
func (w *wan) powerOn(region int) {
	w.t.Helper()
	w.links.change(func() { delete(w.links.off, region) })
	for _, h := range w.stopped[region] {
		h.run(h.ran)
	}
	delete(w.stopped, region)
}

// cut drops every packet between a region and each of the others, in both directions.
func (w *wan) cut(region int, others ...int) {
	w.links.change(func() {
		for _, other := range others {
			w.links.cut[[2]int{min(region, other), max(region, other)}] = true
		}
	})
}

// heal undoes every cut.
func (w *wan) heal() { w.links.change(func() { clear(w.links.cut) }) }

// clientConfig is for a client in that region that uses the etcd of these hosts.
func (w *wan) clientConfig(region int, names ...string) clientv3.Config {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(wanAddr(region, wanClient))}}
	dial := func(ctx context.Context, addr string) (net.Conn, error) { return dialer.DialContext(ctx, "tcp", addr) }
	c := clientv3.Config{TLS: w.secure, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{grpc.WithContextDialer(dial)}}
	for _, n := range names {
		c.Endpoints = append(c.Endpoints, w.nodes[n].url(2379))
	}
	return c
}

// clientIn is a client in that region that uses the etcd of these hosts.
func (w *wan) clientIn(region int, names ...string) *clientv3.Client {
	w.t.Helper()
	c, err := clientv3.New(w.clientConfig(region, names...))
	must(w.t, err)
	w.t.Cleanup(func() { c.Close() })
	return c
}

// quorateIn runs the program on an operator's machine in that region.
func (w *wan) quorateIn(region int, args ...string) (stdout, stderr string, code int) {
	w.t.Helper()
	if w.operators[region] == nil {
		w.operators[region] = w.connect("operator", region, wanOperator)
	}
	return w.quorateBy(w.operators[region].way, args...)
}
