package plan

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/internal/cluster"
)

func TestRetainLog(t *testing.T) { checkAs(t, retainLogRows(), askRetainLog) }

// stock is what RetainLog is asked about.
type stock struct {
	backups []cluster.Backup
	last    int
	proven  []string
}

func askRetainLog(s stock) string {
	r := RetainLog(s.backups, Retention{Last: s.last}, s.proven...)
	return fmt.Sprint(r.From, " ", r.Drop)
}

func retainLogRows() map[string]rowOf[stock] {
	at := func(key string, epoch cluster.Epoch, index uint64) cluster.Backup {
		return cluster.Backup{Key: key, Epoch: epoch, Revision: int64(index), Index: index}
	}
	all := []cluster.Backup{at("a", 1, 10), at("b", 1, 20), at("c", 2, 5), at("d", 2, 15), at("e", 2, 25)}
	// Nobody writes, and etcd's log grows all the same; the clock went back between the two.
	idle := []cluster.Backup{{Key: "f", Epoch: 1, Revision: 9, Index: 20, At: noon}, {Key: "g", Epoch: 1, Revision: 9, Index: 25, At: noon.Add(-time.Hour)}}
	crossed := []cluster.Backup{{Key: "h", Epoch: 1, Revision: 9, Index: 30}, {Key: "i", Epoch: 1, Revision: 12, Index: 4}}
	return map[string]rowOf[stock]{
		"nothing is known":                                         {stock{last: 1}, "map[] 0"},
		"from the newest on":                                       {stock{backups: all, last: 1}, "map[1:20 2:25] 1"},
		"from the last two on":                                     {stock{backups: all, last: 2}, "map[1:20 2:15] 1"},
		"from the proven on":                                       {stock{backups: all, last: 1, proven: []string{"c"}}, "map[1:20 2:5] 1"},
		"from an older epoch's proven":                             {stock{backups: all, last: 1, proven: []string{"a"}}, "map[1:10 2:25] 1"},
		"from the newest proven on":                                {stock{backups: all, last: 1, proven: []string{"", "a", "c", "d", "gone"}}, "map[1:20 2:15] 1"}, // who proved last month kept all log since
		"of epochs without one nothing":                            {stock{backups: all[2:], last: 1}, "map[2:25] 2"},
		"no policy":                                                {stock{backups: all}, "map[1:20 2:25] 1"},
		"from the lowest index, also if the newest has it":         {stock{backups: crossed, last: 2}, "map[1:4] 1"},
		"from the earlier of two of one revision, dated the later": {stock{backups: idle, last: 2}, "map[1:20] 1"},
	}
}

// Whatever goes, the newest and the proven backup keep all of the log after
// them; and the log is kept by what Retain keeps, whatever the clock says.
func TestRetainLogProperties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all := drawBackups(t)
		if len(all) == 0 {
			return
		}
		for i := range all {
			all[i].Index = rapid.Uint64Range(0, 9).Draw(t, "index")
		}
		policy := Retention{Last: rapid.IntRange(-1, 5).Draw(t, "last"), Hourly: rapid.IntRange(-1, 3).Draw(t, "hourly")}
		proven := all[rapid.IntRange(0, len(all)-1).Draw(t, "proven")]
		kept := without(all, Retain(all, policy, drawTime(t, "now"), proven.Key))
		log := RetainLog(kept, policy, proven.Key)
		for _, b := range []cluster.Backup{newest(all), proven} {
			if from, ok := log.From[b.Epoch]; !ok || from > b.Index || b.Epoch < log.Drop {
				t.Fatalf("backup %+v stays, and its log is cut: %+v", b, log)
			}
		}
	})
}

func TestLogOfHistories(t *testing.T) {
	checkAs(t, historyLogRows(), askHistoryLog)
	checkAs(t, unprunedRows(), askUnpruned)
}

// askHistoryLog prints what becomes of histories 0 to 3 of epoch 2, and of epochs 1 and 3.
func askHistoryLog(all []cluster.Backup) (out string) {
	policy := Retention{Last: 2}
	r := RetainLog(without(all, Retain(all, policy, noon)), policy)
	for _, line := range [][2]int{{1, 0}, {2, 0}, {2, 1}, {2, 2}, {2, 3}, {3, 0}} {
		from, drop := r.Of(cluster.Epoch(line[0]), cluster.History(line[1]))
		out += map[bool]string{true: "drop ", false: fmt.Sprint(from, " ")}[drop]
	}
	return out
}

func historyLogRows() map[string]rowOf[[]cluster.Backup] {
	in := func(h cluster.History, index uint64) cluster.Backup {
		return cluster.Backup{Key: fmt.Sprint(h, index), Epoch: 2, History: h, Revision: int64(index), Index: index}
	}
	return map[string]rowOf[[]cluster.Backup]{
		"a longer abandoned history": {[]cluster.Backup{in(1, 90), in(2, 10), in(2, 20), in(2, 30)}, "drop drop 0 20 0 0 "},
		"a shorter one":              {[]cluster.Backup{in(1, 5), in(2, 30)}, "drop drop 0 30 0 0 "},
	}
}

// tested is the last restore-tested backup, beside a newer one of noon.
type tested struct {
	backup cluster.Backup
	keep   int
	every  time.Duration
}

func askUnpruned(c tested) string {
	c.backup.Key = "tested"
	why := Unpruned([]cluster.Backup{c.backup, {Key: "new", Epoch: 2, History: 1, At: noon}}, Retention{Last: c.keep}, c.every, "tested")
	return fmt.Sprint(strings.Contains(why, "no restore test has passed"))
}

func unprunedRows() map[string]rowOf[tested] {
	yesterday := func(e cluster.Epoch, h cluster.History) cluster.Backup {
		return cluster.Backup{Epoch: e, History: h, At: noon.Add(-24 * time.Hour)}
	}
	return map[string]rowOf[tested]{
		"overdue":                 {tested{yesterday(2, 1), 1, time.Hour}, "true"},
		"not overdue":             {tested{yesterday(2, 1), 1, 8 * time.Hour}, "false"},
		"tests are off":           {tested{yesterday(2, 1), 1, 0}, "false"},
		"kept anyway":             {tested{yesterday(2, 1), 2, time.Hour}, "false"},
		"of an earlier epoch":     {tested{yesterday(1, 1), 1, time.Hour}, "false"},
		"of an abandoned history": {tested{yesterday(2, 0), 1, time.Hour}, "false"},
	}
}
