package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/app"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/peers"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/printed"
	"github.com/quorate/quorate/internal/sys/input"
)

// printFlags are print mode's own: no agent runs anywhere, and before each start
// of its etcd a machine asks how to start it.
type printFlags struct {
	Register      bool          `group:"Running etcd yourself" help:"Make the change that was decided: register with the discovery service, add this node as a learner, promote it, update its address, or remove its old member or (see --join) dead members."`
	AsVoter       bool          `group:"Running etcd yourself" help:"Add this node as a voter, so that it needs no promotion."`
	FirstStart    bool          `group:"Running etcd yourself" help:"Confirm that this cluster has never run. With a list of peers, a first start looks the same as a lost disk."`
	Wait          time.Duration `group:"Running etcd yourself" placeholder:"TIME" help:"How long to wait until etcd can be started or a change can be made."`
	Elastic       bool          `hidden:""`
	ElasticOutput bool          `hidden:""` // the lines that only elastic-etcd printed
}

// prints says that the machine's etcd is its owner's, and no agent's: then the
// decision is print mode's.
func (c *explainCmd) prints(ctx context.Context, w *app.Wiring) bool {
	if c.Register || c.AsVoter || c.FirstStart || c.Wait > 0 || c.Elastic {
		return true
	}
	if c.Output == "text" || c.Output == "json" || w.Config.Store != "" || etcd.ReadDisk(w.Config.DataDir, w.Config.EtcdDataDir).Stamp != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	conn, err := w.Here().Dial(ctx, new(net.Dialer), "tcp", net.JoinHostPort(w.Config.Host, fmt.Sprint(w.Config.AgentPort)))
	if err == nil {
		conn.Close()
	}
	return err != nil
}

func (c *explainCmd) print(ctx context.Context, w *app.Wiring, to streams) error {
	if c.Register && w.Config.Store != "" {
		return input.Bad(errors.New("register: cannot be combined with --store, which only agents maintain; use `quorate run` on this node"))
	}
	if w.Config.TLSConvert {
		return input.Bad(errors.New("tls-convert: only agents can convert a cluster; use `quorate run` on this node"))
	}
	if err := c.sayable(to.out, w, etcd.Start{}); err != nil {
		return input.Bad(err)
	}
	node := c.node(w)
	node.Sayable = func(s etcd.Start) error { return c.sayable(to.out, w, s) }
	d, err := node.Run(ctx, c.Wait)
	switch start, ok := printed.Start(d); {
	case err != nil && d.Code != "":
		return fmt.Errorf("%s: %w", d, err)
	case err != nil:
		return err
	case c.Output == "json":
		return writeJSON(to.out, d)
	case c.Output == "text":
		_, err = fmt.Fprintln(to.out, d)
		return err
	case !ok:
		return fmt.Errorf("etcd cannot be started yet: %s", d.Text())
	default:
		return c.write(to.out, w, start)
	}
}

func (c *explainCmd) node(w *app.Wiring) *printed.Node {
	self := cluster.Peer{Name: w.Config.Name, Host: w.Config.Host, PeerPort: w.Config.PeerPort}
	return &printed.Node{
		Asked: plan.Print{Name: w.Config.Name, PeerURL: self.PeerURL(w.Parts.Secure.Peer), Scheme: w.Parts.Secure.Peer, Join: w.Config.Join,
			Size: w.Options.Settings.Size, DefaultSize: w.Options.Settings.DefaultSize, Register: c.Register, AsVoter: c.AsVoter, First: c.FirstStart, Token: tokenOf(w.Config.Cluster, w.Config.Peers)},
		AutoSize: w.Options.Settings.AutoSize,
		EtcdDir:  w.Config.EtcdDataDir, Dir: w.Config.DataDir, Scheme: w.Parts.Secure.Client, Look: c.Look,
		Open:   func() (printed.Source, error) { return peers.Open(w.Config.Peers, w.Config.Ports()) },
		Dial:   w.Parts.Dial,
		AtPeer: w.Parts.AtPeer,
	}
}

// tokenOf is the --initial-cluster-token of founders: the same on each, of other
// groups another. By a registry it is the one of etcd's own --discovery-token and
// --discovery, so that those who found with these make the same cluster id.
func tokenOf(name, source string) string {
	base, _, _ := strings.Cut(source, "?") // options are ours alone
	base = strings.TrimRight(base, "/")
	switch scheme, _, _ := strings.Cut(base, "://"); scheme {
	case "etcd":
		return path.Base(base)
	case "http", "https":
		return base
	}
	return name
}

// elasticSettings are those that elastic-etcd printed: who changes to quorate
// has given etcd the others.
var elasticSettings = []string{"name", "data-dir", "initial-advertise-peer-urls", "initial-cluster-state", "initial-cluster", "initial-cluster-token"}

func (c *explainCmd) write(out io.Writer, w *app.Wiring, start etcd.Start) error {
	text, err := c.text(w, start)
	if err == nil {
		_, err = io.WriteString(out, text)
	}
	return err
}

func (c *explainCmd) text(w *app.Wiring, start etcd.Start) (string, error) {
	settings := etcd.Settings(w.Parts.Offers.Newest().Version, w.Options.Etcd, start)
	if c.Elastic {
		settings = slices.DeleteFunc(settings, func(s etcd.Setting) bool { return !slices.Contains(elasticSettings, s.Flag) })
	}
	if c.ElasticOutput && c.Output != "flags" { // etcd refuses --initial-cluster if its unit still sets a discovery URL
		settings = append(settings, etcd.Setting{Flag: "discovery"})
	}
	text, err := printed.Render(c.Output, settings)
	if c.ElasticOutput && c.Output == "dropin" {
		text = elasticUnit + text
	}
	return text, err
}

// sayable says why a start could not be printed. It writes nothing, and so has
// the output say that it takes nothing.
func (c *explainCmd) sayable(out io.Writer, w *app.Wiring, start etcd.Start) error {
	if _, err := out.Write(nil); err != nil {
		return fmt.Errorf("printing: %w", err)
	}
	if c.Output == "text" || c.Output == "json" {
		return nil
	}
	_, err := c.text(w, start)
	return err
}
