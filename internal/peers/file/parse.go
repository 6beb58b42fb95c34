package file

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/peers/entry"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/yamlfile"
)

// parse is strict: all of the entries, or an error with every problem.
func parse(data []byte, ports entry.Ports) ([]cluster.Peer, error) {
	if bytes.IndexByte(data, 0) >= 0 && !bytes.HasPrefix(data, []byte("\xff\xfe")) {
		return nil, errors.New("the file contains a zero byte; it may be half written")
	}
	list, err := yamlfile.Parse(data)
	if err != nil {
		return nil, err
	}
	return peersOf(list, ports)
}

const example = "{name: a, host: 10.0.0.1}"

func peersOf(list yamlfile.Value, ports entry.Ports) ([]cluster.Peer, error) {
	switch {
	case list.Kind != yamlfile.List && list.Kind != yamlfile.Null:
		return nil, fmt.Errorf("expected a list of entries such as %s", example) // the file may be a key, so it is not quoted
	case len(list.Items) == 0:
		return nil, errors.New("empty: no entry in it")
	}
	var peers []cluster.Peer
	var problems []error
	for i, item := range list.Items {
		p, err := peerOf(item, ports)
		switch {
		case err == nil:
			peers = append(peers, p)
		case entry.CheckName(p.Name) == nil:
			problems = append(problems, fmt.Errorf("entry %d (%s): %w", i+1, p.Name, err))
		default:
			problems = append(problems, fmt.Errorf("entry %d: %w", i+1, err))
		}
	}
	if err := errors.Join(append(problems, entry.Unique(peers))...); err != nil {
		return nil, err
	}
	cluster.SortPeers(peers)
	return peers, nil
}

func peerOf(item yamlfile.Value, ports entry.Ports) (p cluster.Peer, err error) {
	switch item.Kind {
	case yamlfile.Null:
		return p, errors.New("empty")
	case yamlfile.Scalar, yamlfile.List:
		return p, fmt.Errorf("expected keys, as in %s", example)
	}
	p = cluster.Peer{State: cluster.Running, ClientPort: ports.Client, PeerPort: ports.Peer, AgentPort: ports.Agent}
	seen := map[string]bool{}
	for _, pair := range item.Pairs {
		key := human.Key(pair.Key)
		if seen[key] {
			return p, fmt.Errorf("%q is already defined", pair.Key)
		}
		seen[key] = true
		if err := set(&p, key, pair.Value); err != nil {
			return p, fmt.Errorf("%q: %w", pair.Key, err)
		}
	}
	if p.Host, err = entry.Host(p.Host); err != nil {
		return p, err
	}
	p.ID = cmp.Or(p.ID, p.Name)
	return p, entry.Check(p)
}

// set stores one key's value. A key without a value keeps its default.
func set(p *cluster.Peer, key string, v yamlfile.Value) (err error) {
	text := map[string]*string{"id": &p.ID, "name": &p.Name, "host": &p.Host, "zone": &p.Zone, "region": &p.Region, "state": (*string)(&p.State)}[key]
	port := map[string]*int{"client-port": &p.ClientPort, "peer-port": &p.PeerPort, "agent-port": &p.AgentPort}[key]
	switch {
	case text == nil && port == nil && key != "launched":
		return errors.New("unknown field; expected name, host, id, zone, region, state, launched, client_port, peer_port or agent_port")
	case v.Kind == yamlfile.Null:
	case v.Kind != yamlfile.Scalar:
		return fmt.Errorf("expected one value, got %s", v)
	case key == "state" && !strings.EqualFold(v.Text, string(cluster.Terminated)): // on Google Cloud, TERMINATED is only stopped
		*text = strings.ToLower(v.Text)
	case text != nil:
		*text = v.Text
	case port != nil:
		*port, err = v.Int()
	default:
		p.Launched, err = human.Date(v.Text, time.UTC) // all nodes must read the same time
	}
	return err
}
