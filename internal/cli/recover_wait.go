package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/status"
	"github.com/quorate/quorate/internal/sys/clock"
)

// refusedFor is how long an agent must refuse before --wait gives up. Agents may refuse for a few
// seconds more, until they have read the authorization and claimed the epoch.
const refusedFor = 30 * time.Second

// follow prints each change of what the agents do, until the cluster has quorum.
func (c *recoverCmd) follow(ctx context.Context, out io.Writer) error {
	doing, refusing := map[string]string{}, map[string]time.Time{}
	for began, said := time.Now(), time.Now(); clock.Sleep(ctx, 500*time.Millisecond) == nil; {
		s, err := fetch(ctx, c.Target, (*control.Client).Status)
		if err == nil && s.State != control.NoQuorum {
			for _, n := range s.Nodes { // while the store is unread, only the disks tell the epoch
				s.Epoch = max(s.Epoch, n.Epoch)
			}
			fmt.Fprintf(out, "The cluster has quorum in epoch %d, with %d of %d voters healthy.\n", s.Epoch, s.Healthy, s.Voters)
			return nil
		}
		for _, n := range s.Nodes {
			if n.Agent != "" && doing[n.Name] != string(n.Code)+n.Error {
				doing[n.Name], refusing[n.Name], said = string(n.Code)+n.Error, time.Now(), time.Now()
				fmt.Fprintln(out, strings.TrimSpace(n.Name+": "+status.Doing(n)+" "+n.Error))
			}
			if strings.HasPrefix(n.Doing, "refuse: ") && time.Since(refusing[n.Name]) > refusedFor {
				return fmt.Errorf("the recovery is authorized, but does not proceed: %s says %s", n.Name, n.Doing)
			}
		}
		if time.Since(said) >= 15*time.Second {
			said = time.Now()
			if fmt.Fprintf(out, "still no quorum (%s)\n", time.Since(began).Round(time.Second)); err != nil {
				fmt.Fprintln(out, err)
			}
		}
	}
	return fmt.Errorf("interrupted; the recovery stays authorized: %w", context.Cause(ctx))
}
