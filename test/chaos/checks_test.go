//go:build integration

package chaos

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// TestChecks shows that the checks reject each kind of violation, and accept what is excused.
func TestChecks(t *testing.T) {
	const s, next = time.Second, 1_000_000_000
	write := func(cluster uint64, revision int64, value string, at time.Duration) op {
		return op{write: true, cluster: cluster, revision: revision, header: revision, value: value, call: at, end: at + s/10}
	}
	read := func(cluster uint64, revision, header int64, value string, at time.Duration) op {
		return op{cluster: cluster, revision: revision, header: header, value: value, call: at, end: at + s/10}
	}
	a, b, c := write(1, 2, "a", s), write(1, 3, "b", 2*s), write(2, next+4, "c", 3*s)
	lateB, failedB := write(1, 3, "b", 5*s), write(0, 0, "b", 2*s)
	sawA, sawB := event{cluster: 1, revision: 2, key: "a"}, event{cluster: 1, revision: 3, key: "b"}
	compacted, sawC := event{cluster: 2, revision: next + 3, compacted: true}, event{cluster: 2, revision: next + 4, key: "c"}
	type held = map[string]int64
	type times = map[uint64]time.Duration
	ab, abc := held{"a": 2, "b": 3}, held{"a": 2, "b": 3, "c": next + 4}

	for name, test := range map[string]struct {
		ops     []op
		events  []event
		held    held
		excuses excuses
		want    string
	}{
		"a recovery":                 {ops: []op{a, b, read(2, 3, next+3, "b", 2500*s/1000), c}, events: []event{sawA, sawB, compacted, sawC}, held: abc},
		"a lost write":               {ops: []op{a, b}, held: held{"a": 2}, want: "are lost"},
		"a moved write":              {ops: []op{a}, held: held{"a": 3}, want: "now at revision"},
		"a loss in the window":       {ops: []op{a, b}, held: held{"a": 2}, excuses: excuses{mayLose: times{1: 2 * s}}},
		"a loss before the window":   {ops: []op{a, b}, excuses: excuses{mayLose: times{1: 2 * s}}, want: "are lost"},
		"a hole in the window":       {ops: []op{a, b}, held: held{"b": 3}, excuses: excuses{mayLose: times{1: 0}}, want: "are lost"},
		"a hole before a failure":    {ops: []op{a, failedB}, held: held{"b": 3}, excuses: excuses{mayLose: times{1: 0}}, want: "are lost"},
		"a survivor's own log":       {ops: []op{a, failedB}, held: held{"b": 3}, excuses: excuses{mayLose: times{1: 0}, forked: map[string]bool{"b": true}}},
		"a rewind":                   {ops: []op{a, b}, held: held{"a": 2}, excuses: excuses{rewound: map[uint64]int64{1: 2}}},
		"a rewind too far":           {ops: []op{a, b}, excuses: excuses{rewound: map[uint64]int64{1: 2}}, want: "are lost"},
		"a rewind too short":         {ops: []op{a, b}, held: ab, excuses: excuses{rewound: map[uint64]int64{1: 2}}, want: "kept the"},
		"two clusters":               {ops: []op{a, c, lateB}, held: abc, want: "two clusters"},
		"fenced in time":             {ops: []op{a, c, lateB}, held: abc, excuses: excuses{mayServe: times{1: 6 * s}}},
		"fenced too late":            {ops: []op{a, c, lateB}, held: abc, excuses: excuses{mayServe: times{1: 5 * s}}, want: "two clusters"},
		"a stale read":               {ops: []op{a, b, read(1, 2, 3, "a", 3*s)}, held: ab, want: "linearizability"},
		"a read of nothing":          {ops: []op{a, read(1, 0, 2, "", 3*s)}, held: ab, want: "linearizability"},
		"a read from the future":     {ops: []op{read(1, 2, 2, "a", 0), a}, held: ab, want: "linearizability"},
		"a failed write is applied":  {ops: []op{a, failedB, read(1, 2, 2, "a", 3*s), read(1, 3, 3, "b", 4*s)}, held: ab},
		"a failed write is reverted": {ops: []op{a, failedB, read(1, 3, 3, "b", 3*s), read(1, 2, 3, "a", 4*s)}, held: ab, want: "linearizability"},
		"a skipped event":            {events: []event{sawB}, want: "got revision 3 after 1"},
		"a repeated event":           {events: []event{sawA, sawA}, want: "got revision 2 after 2"},
		"a wrong event":              {ops: []op{a}, events: []event{{cluster: 1, revision: 2, key: "b"}}, held: ab, want: "another client saw a"},
		"a silent change of cluster": {events: []event{sawA, sawC}, want: "without an error"},
		"a compaction":               {events: []event{sawA, {cluster: 1, revision: 5, compacted: true}}, want: "within one epoch"},
	} {
		r := record{test.ops, test.events}
		err := errors.Join(r.oneClusterAtATime(test.excuses), r.durable(test.held, test.excuses), r.linearizable(), r.watchesComplete())
		if (err == nil) != (test.want == "") || !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%s: got %v, want %q", name, err, test.want)
		}
	}
}
