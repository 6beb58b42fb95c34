// Package builtin runs the etcd that is linked into quorate, behind a gate if an agent starts it.
package builtin

import (
	"context"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdmain"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"google.golang.org/grpc"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/gate"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/sys/tune"
)

// Run is the built-in etcd. The one that an agent starts serves behind a
// gate. All else is etcd's own main: help, versions, the gateway, and whatever
// is wrong with the flags, which it says best. It ends the process.
func Run(args []string) {
	if domain := os.Getenv(etcd.PodDomainVar); domain != "" {
		net.DefaultResolver = kube.Resolver(kube.InCluster(), domain)
	}
	socket := os.Getenv(gate.SocketVar)
	_ = os.Unsetenv(gate.SocketVar)
	if socket != "" {
		if cfg, ok := etcdConfigOf(args[1:]); ok {
			os.Exit(serveEtcd(cfg, socket, args))
		}
	}
	os.Args = args // the gateway and the gRPC proxy read their arguments there
	etcdmain.Main(args)
}

// gated is an etcd that serves behind a gate.
type gated struct {
	etcd   *embed.Etcd
	log    *zap.Logger
	gate   gate.Gate
	ports  tlsPorts
	policy pki.Policy
	up     chan struct{}   // closed once etcd is there
	ctx    context.Context // ends with the signal that ends etcd
	stops  context.CancelFunc
	mu     sync.Mutex
	grpcs  []*grpc.Server
}

// What etcd says before it reads its database, and before it serves other members.
const (
	reads  = "starting an etcd server"
	serves = "starting etcd server"
)

// serveEtcd runs the server until a signal or a failure ends it, and gives the
// exit code. It is etcdmain's way, with another end: see stop.
func serveEtcd(cfg *embed.Config, socket string, args []string) int {
	grpc.EnableTracing = false
	peers := doorsOf(cfg.ListenPeerUrls)
	cues := map[string]func(){reads: peers.close, serves: peers.open, unpublished: func() { time.Sleep(publishPause) }}
	g := &gated{up: make(chan struct{}), policy: pki.PolicyFromEnv()}
	holdAnnouncement(cfg, cues, g)
	kept := newKeptLog(cfg, cues)
	log := cfg.GetLogger().WithOptions(zap.WrapCore(func(c zapcore.Core) zapcore.Core {
		return cued{zapcore.NewTee(lostPeers{g.peerLost}, copyErrors(withoutInner{copyRecent(c), &g.ports})), cues, kept.waiting}
	}))
	cfg.ZapLoggerBuilder = embed.NewZapLoggerBuilder(log)
	g.log = log
	g.ctx, g.stops = context.WithCancel(context.Background())
	defer g.stops()
	g.log.Info("Running: ", zap.Strings("args", args))
	cfg.SetupGlobalLoggers()
	tuneRuntime(g.ctx, cfg)
	cfg.GRPCAdditionalServerOptions = slices.Concat(cfg.GRPCAdditionalServerOptions, g.roleOptions(), g.gate.Options(), tune.Server())
	cfg.ServiceRegister = g.note
	cfg.UserHandlers = map[string]http.Handler{
		cluster.LineagePath:         http.HandlerFunc(g.serveLineage),
		cluster.ExpiringClientsPath: http.HandlerFunc(g.listExpiringClients),
	}
	if err := g.ports.takeOver(cfg, filepath.Dir(socket)); err != nil { // etcd reports a port that is in use
		g.log.Warn("could not open the TLS client port for gRPC's own server; leaving the port to etcd, without the HTTP/JSON API", zap.Error(err))
		cfg.EnableGRPCGateway = false // it would lend etcd's own certificate to every caller
	}
	startMeter := g.countRequests(cfg)
	signals, failed := make(chan os.Signal, 1), make(chan error, 1)
	var err error
	if g.etcd, err = embed.StartEtcd(cfg); err != nil {
		g.log.Error("could not start etcd", zap.Error(err))
		return 1
	}
	g.gate.CheckTokens(g.etcd.Server)
	g.gate.Handle(passwordQuestion, g.setPassword)
	g.gate.TurnAwayWhen(g.gone)
	g.gate.FailLostWrites(g.etcd.Server)
	startMeter()
	go kept.follow(g.ctx, &g.etcd.Server.Cfg.SnapshotCatchUpEntries, absence(g.etcd.Server), nextEntry(g.etcd.Server))
	close(g.up)
	if err := g.ports.start(g.ctx, g.etcd, g.authorizeHTTP, failed); err != nil {
		failed <- err
	}
	if err := g.gate.Serve(socket, g.etcd.Server); err != nil { // then it is as a stock etcd
		g.log.Warn("could not open the request gate; client requests may fail during a leadership transfer", zap.Error(err))
	}
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT)
	select {
	case err := <-g.etcd.Err():
		g.log.Error("listener failed", zap.Error(err))
		return 1
	case err := <-failed:
		g.log.Error("listener failed", zap.Error(err))
		return 1
	case <-g.etcd.Server.StopNotify(): // it has been removed
		g.closeDown()
		return 0
	case s := <-signals:
		return g.stop(s)
	}
}

// note is called with each gRPC server before it serves: not before it can.
func (g *gated) note(s *grpc.Server) {
	g.mu.Lock()
	g.grpcs = append(g.grpcs, s)
	g.mu.Unlock()
	select {
	case <-g.up:
		untilCaughtUp(g.ctx, g.etcd.Server.LinearizableReadNotify, func() uint64 {
			applied := g.etcd.Server.AppliedIndex() // first: it never passes the other
			return g.etcd.Server.CommittedIndex() - applied
		})
	case <-time.After(catchUpLimit): // etcd has not come up, and ends once we have returned
	}
}

func (g *gated) servers() []*grpc.Server {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.grpcs)
}

// streamsAfter is when watches and keep-alives end after clients were told to go
// elsewhere: they have gone by then, and do not come back to us with them.
const streamsAfter = 100 * time.Millisecond

// stop ends etcd so that no request fails: the clients are told to go elsewhere
// while this member still takes and answers what they send, and only then does it
// leave the cluster's traffic. etcd alone does the same, but waits for watches,
// which never end. Both cut after 7 s, etcd's own limit for one request, what is
// under way: a client that reads nothing any more, or waits for a lock.
func (g *gated) stop(s os.Signal) int {
	g.log.Info("received signal; shutting down", zap.String("signal", s.String()))
	g.closeDown()
	return g.end(s)
}

// gone reports that this member can no longer serve.
func (g *gated) gone() bool {
	server := g.etcd.Server
	return async.Closed(server.StoppingNotify()) || server.IsIDRemoved(uint64(server.MemberID()))
}

func (g *gated) closeDown() {
	g.stops()
	if !async.Closed(g.etcd.Server.ReadyNotify()) { // it serves nobody yet, and without a quorum Close would wait for ever; etcd alone ends at once, too
		return
	}
	time.AfterFunc(streamsAfter, g.gate.EndStreams)
	drained := make(chan struct{})
	go func() {
		defer close(drained)
		g.ports.drain(g.drain)
	}()
	if !async.Within(drained, g.etcd.Server.Cfg.ReqTimeout()) {
		g.ports.cut()
		for _, s := range g.servers() {
			s.Stop() // else Close would wait as long again
		}
	}
	g.etcd.Close()
}

// end has the signal end the process, so that it is seen to have ended by it, as
// etcd's own is.
func (g *gated) end(s os.Signal) int {
	_ = g.log.Sync()
	signal.Reset(s)
	_ = syscall.Kill(syscall.Getpid(), s.(syscall.Signal))
	time.Sleep(time.Second) // it comes to any of our threads
	return 0
}

// drain has each of etcd's own gRPC servers send GOAWAY, and waits for their requests. If etcd
// serves TLS itself they cannot, and Close ends them.
func (g *gated) drain() {
	if slices.ContainsFunc(g.etcd.Config().ListenClientUrls, isTLS) {
		return
	}
	var all sync.WaitGroup
	for _, s := range g.servers() {
		all.Go(s.GracefulStop)
	}
	all.Wait()
}
