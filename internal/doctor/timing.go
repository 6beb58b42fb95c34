package doctor

import (
	"fmt"
	"time"
)

// timing checks etcd's heartbeat interval and election timeout against the longest round trip.
// etcd's tuning guide asks for a heartbeat of about one round trip, and a timeout of at least ten.
func timing(f Facts) []Check {
	var far Peer
	for _, p := range f.Peers {
		if p.Err == nil && p.Took > far.Took {
			far = p
		}
	}
	if far.Took == 0 {
		return nil
	}
	c := Check{"etcd timing", Go, fmt.Sprintf("heartbeat %s, election timeout %s; %s round trip to %s", f.Heartbeat, f.Election, round(far.Took), far.Name), ""}
	const step = 50 * time.Millisecond
	beat := max(f.Heartbeat, far.Took.Truncate(step)+step)
	remedy := fmt.Sprintf(": set --heartbeat-interval=%d --election-timeout=%d in etcd-flags on every node, and run `quorate roll`",
		beat.Milliseconds(), max(f.Election, 10*beat).Milliseconds())
	switch {
	case f.Election <= 2*far.Took:
		c.Verdict, c.Say = NoGo, "an election may time out before its votes arrive"+remedy
	case f.Election < 10*far.Took:
		c.Verdict, c.Say = Warn, "the election timeout is less than ten round trips, so a short delay can start an election"+remedy
	case 3*f.Heartbeat < 2*far.Took:
		c.Verdict, c.Say = Warn, "the heartbeat interval is much shorter than the round trip"+remedy
	}
	return []Check{c}
}
