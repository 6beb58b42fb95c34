package dev

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/flock"
	"github.com/quorate/quorate/internal/sys/format"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/slice"
)

// State is DIR/dev.json: the machines that a dev cluster has and has had.
// The peers file is made of it.
type State struct {
	Size     int    `json:"size"`
	BasePort int    `json:"base_port"`
	Nodes    []Node `json:"nodes"`
	TLS      bool   `json:"tls,omitempty"`
	Dir      string `json:"-"`
}

type Node struct {
	Name     string    `json:"name"`
	Client   int       `json:"client_port"`
	Launched time.Time `json:"launched"`
	Lost     bool      `json:"lost,omitempty"`
}

func (s State) peersFile() string { return filepath.Join(s.Dir, "peers.yaml") }

// Cluster is the name of every dev cluster.
const Cluster = "dev"

// PeersURL is the nodes' --peers.
func (s State) PeersURL() string { return fileURL(s.peersFile()) }

// StoreURL is the nodes' --store.
func (s State) StoreURL() string { return fileURL(filepath.Join(s.Dir, "store")) }

// Running reports whether any node's agent is running.
func (s State) Running() bool {
	return slices.ContainsFunc(s.Nodes, func(n Node) bool { _, runs := n.agent(s.Dir); return runs })
}

// HasPeerURL reports whether url is the peer URL of one of the nodes.
func (s State) HasPeerURL(url string) bool {
	return slices.ContainsFunc(s.Nodes, func(n Node) bool { return url == fmt.Sprintf("%s://127.0.0.1:%d", s.Scheme(), n.Client+1) })
}

// openDev reads a dev cluster, or makes a new one. A size or a port of 0 is not
// given.
func openDev(dir string, size, basePort int, tls bool) (State, error) {
	s, err := Read(dir)
	if !errors.Is(err, fs.ErrNotExist) {
		return s, err
	}
	s = State{Size: cmp.Or(size, 3), BasePort: cmp.Or(basePort, 2379), TLS: tls, Dir: dir}
	for i := range s.Size {
		if _, err := s.add("n" + strconv.Itoa(i+1)); err != nil {
			return s, err
		}
	}
	if err := s.portsFree(); err != nil { // before the ports are written down for good
		return s, err
	}
	if err := durable.MkdirAll(dir, 0o700); err != nil {
		return s, input.Bad(fmt.Errorf("dir: %w", err))
	}
	return s, s.save(dir)
}

// Read returns the state of the dev cluster in dir.
func Read(dir string) (State, error) {
	s := State{Dir: dir}
	raw, err := os.ReadFile(filepath.Join(dir, "dev.json"))
	if err != nil {
		return s, input.Bad(fmt.Errorf("dir: no dev cluster here: %w", err))
	}
	if err := format.Unmarshal(raw, &s); err != nil {
		return s, input.Bad(fmt.Errorf("dir: %s/dev.json: %w", dir, err))
	}
	return s, nil
}

// save writes the peers file first: a machine is announced before it starts,
// and terminated there before it is buried.
func (s State) save(dir string) error {
	type peer struct {
		Name       string `yaml:"name"`
		Host       string `yaml:"host"`
		Launched   string `yaml:"launched"`
		ClientPort int    `yaml:"client_port"`
		PeerPort   int    `yaml:"peer_port"`
		AgentPort  int    `yaml:"agent_port"`
		State      string `yaml:"state,omitempty"`
	}
	var peers []peer
	for _, n := range s.Nodes {
		state := ""
		if n.Lost {
			state = string(cluster.Terminated)
		}
		peers = append(peers, peer{n.Name, "127.0.0.1", n.Launched.Format(time.RFC3339), n.Client, n.Client + 1, n.Client - 1, state})
	}
	raw, err := yaml.Marshal(peers)
	if err == nil {
		err = durable.WriteFile(s.peersFile(), raw, 0o600)
	}
	if err != nil {
		return err
	}
	return format.WriteFile(filepath.Join(dir, "dev.json"), s, 0o600)
}

var devName = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9._-]{0,30}$`)

func (s *State) add(name string) (Node, error) {
	if !devName.MatchString(name) {
		return Node{}, input.Bad(fmt.Errorf("node: %q: want letters, digits, dots and dashes", name))
	}
	if ext := filepath.Ext(name); ext == ".log" || ext == ".pid" { // lies beside the nodes' data
		return Node{}, input.Bad(fmt.Errorf("node: %q: want a name that does not end in %s", name, ext))
	}
	n := Node{Name: name, Client: s.BasePort + 10*len(s.Nodes), Launched: time.Now().UTC().Truncate(time.Second)}
	s.Nodes = append(s.Nodes, n)
	return n, nil
}

func (s State) node(name string) (*Node, error) {
	if i := slices.IndexFunc(s.Nodes, func(n Node) bool { return n.Name == name }); i >= 0 {
		return &s.Nodes[i], nil
	}
	names := slice.Map(s.Nodes, func(n Node) string { return n.Name })
	return nil, input.Bad(fmt.Errorf("node: %q does not exist; the nodes are %s", name, strings.Join(names, ", ")))
}

// Living returns the nodes that are not lost.
func (s State) Living() []Node {
	return slice.Where(s.Nodes, func(n Node) bool { return !n.Lost })
}

// changeDev makes one change at a time.
func changeDev(dir string, change func(*State) error) error {
	s, err := Read(dir)
	if err != nil {
		return err
	}
	release, err := flock.Lock(filepath.Join(dir, "change.lock"), flock.Create|flock.Wait)
	if err != nil {
		return err
	}
	defer release()
	if s, err = Read(dir); err != nil {
		return err
	}
	return change(&s)
}

func (n Node) dataDir(dir string) string { return filepath.Join(dir, "nodes", n.Name) }
func (n Node) pidFile(dir string) string { return filepath.Join(dir, "nodes", n.Name+".pid") }

// bury keeps a lost machine's directory out of reach, as a dead disk is.
func (n Node) bury(dir string) error {
	to := filepath.Join(dir, "lost", n.Name+"-"+time.Now().UTC().Format("20060102T150405"))
	if err := durable.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	err := os.Rename(n.dataDir(dir), to)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
