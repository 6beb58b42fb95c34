package deploy

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/deploy/hosts"
)

// checkDir holds a copy of the release while its start-up checks run.
const checkDir = Base + "/check"

// checkStarts makes the agent's start-up checks on the hosts, each with the release that it is to run.
func (f *Fleet) checkStarts(ctx context.Context, nodes []*Node) {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n *Node) bool { return !n.looked.Checkable() })
	if len(nodes) == 0 {
		return
	}
	f.Say("", "making the start-up checks on the hosts")
	check := func(ctx context.Context, n *Node) error {
		n.looked.Want, n.looked.Next = n.Release.Manifest(), n.Release.inventory()
		if err := n.checkStart(ctx); err != nil {
			n.looked.Faults = []hosts.Fault{{Effect: hosts.Stops, Text: "making the start-up checks: " + err.Error()}}
		}
		return nil
	}
	if !f.SharesDirectory {
		_ = each(ctx, nodes, check)
		return
	}
	for _, n := range nodes { // each removes the directories that it has made in the store
		_ = check(ctx, n)
	}
}

func (n *Node) checkStart(ctx context.Context) error {
	all, order := n.Release.contents()
	for _, name := range []string{"config.yaml", "environment"} {
		all[name] = bytes.ReplaceAll(all[name], []byte(Current+"/"), []byte(checkDir+"/"))
	}
	out, err := n.script(ctx, "check", files(all, order), [2]string{"BINARY", n.Release.Binary}, [2]string{"DIR", checkDir})
	if err != nil {
		return err
	}
	l, answer := &n.looked, json.NewDecoder(strings.NewReader(strings.ReplaceAll(out, checkDir+"/", Current+"/")))
	if err := errors.Join(answer.Decode(&l.Next.Version), answer.Decode(&l.Faults)); err != nil || !answer.More() {
		return err
	}
	return answer.Decode(&l.Survey)
}
