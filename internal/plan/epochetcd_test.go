package plan

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func epochEtcdTables() []table {
	return []table{{recordedEtcdRows(), askRecordedEtcd}, {initialEtcdRows(), askInitialEtcd}, {joinEtcdRows(), askJoinEtcd},
		{rewindEtcdRows(), askRewindEtcd}, {restoreAsRows(), askRestoreAs}}
}

func TestEpochEtcd(t *testing.T) {
	for _, each := range epochEtcdTables() {
		checkAs(t, each.rows, each.ask)
	}
}

const e34, e35, e36, e37 = "3.4.23 ", "3.5.33 ", "3.6.14 ", "3.7.5 "

// provides sets the versions in a node's --etcd.
func provides(name, list string) opt {
	return func(o *Observation) {
		all := versions(list)
		if name == o.Self.Name {
			o.Process.Offers, o.Process.Binaries = all, Binaries{Named: all, All: all}
			return
		}
		says(name, func(r *cluster.Report) { r.Offers = all })(o)
	}
}

// images gives each list to one node, in alphabetical order from first.
func images(first rune, lists ...string) opt {
	var all []opt
	for i, list := range lists {
		all = append(all, provides(string(first+rune(i)), list))
	}
	return and(all...)
}

func backupFrom(etcd string) opt {
	return ledger(func(l *Ledger) {
		b := l.Backup.Value()
		b.Etcd = etcd
		l.Backup = cluster.Known(b)
	})
}

func recordsEtcd(list string) opt {
	return ledger(func(l *Ledger) {
		c := l.Charter.Value()
		c.EtcdVersions = versions(list)
		l.Charter = cluster.Known(c)
	})
}

func runsVersion(name, version string) opt {
	return says(name, func(r *cluster.Report) { r.Etcd.Running, r.Etcd.Version = true, strings.TrimSpace(version) })
}

// askRecordedEtcd prints the initial members and the versions of the record that a node writes or proposes.
func askRecordedEtcd(o Observation) string {
	d := Decide(o)
	var c cluster.Charter
	for _, step := range d.Steps {
		switch s := step.(type) {
		case WriteCharter:
			c = s.Charter
		case GrantCharter:
			c = s.Charter
		}
	}
	if c.Epoch == 0 {
		return string(d.Code) + ": " + d.Detail
	}
	text := fmt.Sprint(labels(c.InitialMembers()), c.EtcdVersions)
	if from, _, changed := c.EtcdChange(); changed {
		text += " from " + from.MinorString()
	}
	return text
}

func recordedEtcdRows() map[string]row {
	restored := func(wrote string, opts ...opt) Observation { return fresh(backupFrom(wrote), and(opts...)) }
	first := func(opts ...opt) Observation { return see(empty("b", "c"), and(opts...)) }
	storeless := func(opts ...opt) Observation { return see(noStore, agrees("b", "c"), and(opts...)) }
	imported := ledger(func(l *Ledger) { l.Backup = cluster.Known(cluster.Backup{Key: "k", Imported: true}) })
	survivor := func(opts ...opt) Observation {
		return leftover(lost("b", "c"), reaching("k", 5, 50), func(o *Observation) { o.Process.LastRun.Version = version(e36) }, and(opts...))
	}
	return map[string]row{
		"all have the backup's":          {restored(e34, images('d', e34+e37, e34, e34+e37)), "[d e f] [3.4.0]"},
		"patches differ":                 {restored(e36, images('d', "3.6.11", e36, "3.6.2")), "[d e f] [3.6.0]"},
		"the writer lacks it":            {restored(e34, images('d', e37, e34, e34)), "[e f] [3.4.0]"},
		"another lacks it":               {restored(e34, images('d', e34+e37, e34+e37, e37)), "[d e] [3.4.0]"},
		"two lack it":                    {restored(e34, images('d', e34, e37, e37)), "[e f] [3.7.0] from 3.4"},
		"two lack it, and all have 3.7":  {restored(e34, images('d', e34+e37, e37, e37)), "[d e f] [3.7.0] from 3.4"},
		"all lack it":                    {restored(e34, images('d', e37, e37, e37)), "[d e f] [3.7.0] from 3.4"},
		"the closest later one":          {restored(e34, images('d', e35+e37, e35+e37, e37)), "[d e] [3.5.0] from 3.4"},
		"a spare has it":                 {restored(e34, peers("d", "e", "f", "g"), images('d', e37, e34, e34, e34)), "[e f g] [3.4.0]"},
		"a majority of five":             {restored(e34, size(5), peers("d", "e", "f", "g", "h"), images('d', e34+e37, e34+e37, e37, e35, e36)), "[d e f] [3.7.0] from 3.4"},
		"no majority has any":            {restored(e34, images('d', e34, e35, e37)), "no_common_etcd: the backup is from etcd 3.4; d has 3.4.23; e has 3.5.33; f has 3.7.5"},
		"the majority's is too old":      {restored(e37, images('d', e37, e34, e34)), "no_common_etcd: the backup is from etcd 3.7; d has 3.7.5; e has 3.4.23; f has 3.4.23"},
		"nobody has a newer one":         {restored(e37, images('d', e36, e36, e36)), "[d e f] [3.6.0] from 3.7"},
		"a node reports no versions":     {restored(e34, images('d', e34, e34)), "[d e f] [3.4.0]"},
		"no node does":                   {restored(e34), "[d e f] []"},
		"the backup has no version":      {restored("", images('d', e35+e36+e37, e35+e36, e35+e36)), "[d e f] [3.5.0 3.6.0]"},
		"an import":                      {first(imported, backupFrom("3.5.0"), images('a', e37, e35+e37, e35+e37)), "[b c] [3.5.0]"},
		"an import without a version":    {first(imported, backupFrom("3.0.0"), images('a', e37, e37, e37)), "[a b c] [3.7.0]"},
		"a bootstrap: what all have":     {first(images('a', e36+e37, e36+e37, e35+e36)), "[a b c] [3.6.0]"},
		"a bootstrap: the newest":        {first(images('a', e36+e37, e36+e37, e36+e37)), "[a b c] [3.7.0]"},
		"a bootstrap: what most have":    {first(images('a', e37, e34, e34)), "[b c] [3.4.0]"},
		"a bootstrap: all differ":        {first(images('a', e34, e35, e37)), "no_common_etcd: a has 3.4.23; b has 3.5.33; c has 3.7.5"},
		"no store: every peer is named":  {storeless(images('a', e37, e34, e34)), "[a b c] [3.4.0]"},
		"no store: all differ":           {storeless(images('a', e34, e35, e37)), "no_common_etcd: a has 3.4.23; b has 3.5.33; c has 3.7.5"},
		"a survivor keeps its version":   {survivor(provides("a", e36+e37)), "[a] [3.6.0]"},
		"only a survivor's data tells":   {survivor(provides("a", e36+e37), func(o *Observation) { o.Process.LastRun = LastRun{Agreed: version("3.6.0")} }), "[a] [3.6.0]"},
		"a survivor has only the next":   {survivor(provides("a", e37)), "[a] [3.7.0] from 3.6"},
		"a survivor restores the backup": {survivor(logged(5, 120), backupFrom(e35), provides("a", e35+e36)), "[a] [3.5.0]"},
		"an adoption":                    {house3(unstamped, bareLedger, provides("a", e37)), "[a b c] []"},
	}
}

// askInitialEtcd prints what an initial member starts or restores for, or why it waits.
func askInitialEtcd(o Observation) string {
	d := Decide(o)
	for _, step := range d.Steps {
		switch s := step.(type) {
		case StartEtcd:
			return "start " + s.Etcd.Version.String()
		case RestoreSeed:
			return fmt.Sprint("restore ", s.Charter.EtcdVersions)
		}
	}
	return string(d.Code) + ": " + d.Detail
}

func initialEtcdRows() map[string]row {
	const lacks = "epoch_etcd_missing: epoch 2 starts on etcd 3.4, and --etcd provides 3.7.5"
	starts := func(opts ...opt) Observation { return see(charter(2, "a", "b", "c"), and(opts...)) }
	restores := func(opts ...opt) Observation {
		return starts(seed(cluster.Seed{Kind: cluster.SeedBackup, Backup: "k"}), and(opts...))
	}
	on34 := recordsEtcd("3.4.0")
	return map[string]row{
		"the recorded one":               {starts(on34, images('a', e34+e37, e34+e37, e34+e37)), "start 3.4.23"},
		"the patch that all have":        {starts(recordsEtcd("3.6.0"), images('a', "3.6.11 "+e36, "3.6.11", "3.6.11")), "start 3.6.11"},
		"it is missing":                  {starts(on34, images('a', e37, e34, e34)), lacks},
		"it is missing for a restore":    {restores(on34, images('a', e37, e34, e34)), lacks},
		"the next minor does not do":     {starts(on34, provides("a", e35)), "epoch_etcd_missing: epoch 2 starts on etcd 3.4, and --etcd provides 3.5.33"},
		"it has arrived":                 {restores(on34, images('a', e34+e37, e34, e34)), "restore [3.4.0]"},
		"only the others lack it":        {restores(on34, images('a', e34, e37, e37)), "restore [3.4.0]"},
		"a majority lacks it":            {restores(on34, images('a', e37, e37, e34)), lacks + "; to start another epoch on the versions that are installed, run `quorate recover --lost a,b`"},
		"an operator gives them up":      {starts(on34, images('a', e37, e37, e37), lost("a", "b", "c")), "all_disks_lost: restore source: empty"},
		"it is given up, and has it":     {starts(on34, provides("a", e34), lost("a", "b", "c")), "start 3.4.23"},
		"the others were upgraded":       {starts(on34, images('a', e34+e35, e35, e35), runsVersion("b", e35)), "start 3.5.33"},
		"the last epoch's etcd runs on":  {restores(on34, provides("a", e34+e37), holds("b", 1, 5, 100), runsVersion("b", e37)), "restore [3.4.0]"},
		"unrecorded: a majority has it":  {restores(images('a', e37, e34, e34)), lacks},
		"unrecorded: the backup decides": {restores(images('a', e34+e37, e34+e37, e37)), "restore [3.4.0 3.7.0]"},
		"unrecorded: another has begun":  {restores(images('a', e37, e34+e37, e34+e37), runsVersion("b", e34)), lacks},
		"unrecorded: all differ":         {starts(images('a', e37, e34, e35)), "start 3.7.5"},
		"unrecorded: the lone oldest":    {starts(images('a', e34, e37, e35)), "start 3.4.23"},
		"unrecorded: what all have":      {starts(images('a', e36+e37, e36+e37, e36)), "start 3.6.14"},
		"unrecorded: patches differ":     {starts(images('a', "3.6.11 "+e37, e36+e37, e36)), "start 3.6.11"},
		"unrecorded: what most have":     {starts(images('a', e37, e34, e34)), lacks},
	}
}

// askJoinEtcd prints the version with which a node would join, or why it cannot.
func askJoinEtcd(o Observation) string {
	if d := Decide(o); d.Code == "no_joinable_version" {
		return d.Detail
	}
	return ChooseEtcd(o, StartEtcd{State: "existing"}).Version.String()
}

func joinEtcdRows() map[string]row {
	beside := func(runs, agreed string, opts ...opt) Observation {
		return see(charter(1, "b", "c"), leads("b", voters("b", "c")...), runsVersion("b", runs),
			says("b", func(r *cluster.Report) { r.Etcd.ClusterVersion = version(agreed) }), and(opts...))
	}
	needs := func(runs, offers, install string) string {
		return "the cluster runs etcd " + runs + ", and --etcd provides " + offers +
			": a joining node needs the cluster's minor version or the next; install etcd " + install + ", and name it in --etcd"
	}
	on37 := recordsEtcd("3.7.0")
	return map[string]row{
		"it lacks the epoch's":               {beside(e34, "3.4.0", recordsEtcd("3.4.0"), provides("a", e37)), needs("3.4.23", "3.7.5", "3.4")},
		"it has arrived":                     {beside(e34, "3.4.0", recordsEtcd("3.4.0"), provides("a", e34+e37)), "3.4.23"},
		"the data still tells the backup's":  {beside(e37, "3.4.0", on37, provides("a", e34)), needs("3.7.5", "3.4.23", "3.7")},
		"the same, one minor version up":     {beside(e37, "3.6.0", on37, provides("a", e36+e37)), "3.7.5"},
		"the cluster has been downgraded":    {beside(e36, "3.6.0", on37, provides("a", e36+e37)), "3.6.14"},
		"the epoch's version isn't recorded": {beside(e37, "3.6.0", provides("a", e36+e37)), "3.6.14"},
	}
}

func askRewindEtcd(o Observation) string {
	if why := RewindObstacle(o); why != "" {
		return why
	}
	return fmt.Sprint(RewindCharter(o, toRevision7, "op").EtcdVersions)
}

func rewindEtcdRows() map[string]row {
	with := func(opts ...opt) Observation {
		return see(keeping(voters("a", "b", "c")...), runsVersion("b", e36), and(opts...))
	}
	return map[string]row{
		"all have both":               {with(images('a', e35+e36, e35+e36, e35+e36)), "[3.5.0 3.6.0]"},
		"one has deleted the old one": {with(images('a', e35+e36, e35+e36, e36)), "[3.6.0]"},
		"none in common":              {with(images('a', e37, e36, e36)), "the voters have no minor version of etcd in common: add one to --etcd (a has 3.7.5; b has 3.6.14; c has 3.6.14)"},
	}
}

// askRestoreAs prints the version for a restore of the newest backup.
func askRestoreAs(o Observation) string {
	v, err := RestoreAs(o.Ledger.Charter.Value(), o.Process.Offers, SeedAs(o.Process.Offers, wroteBackup(o.Ledger.Backup.Value())))
	if err != nil {
		return err.Error()
	}
	return v.String()
}

func restoreAsRows() map[string]row {
	restore := func(wrote, recorded, offers string, opts ...opt) Observation {
		return see(charter(2, "a"), backupFrom(wrote), recordsEtcd(recorded), provides("a", offers), and(opts...))
	}
	return map[string]row{
		"the backup's":              {restore(e34, "3.4.0", e34+e37), "3.4.23"},
		"the epoch has another":     {restore(e34, "3.7.0", e34+e37), "3.7.5"},
		"a rewind to an older one":  {restore(e35, "3.5.0 3.6.0", e35+e36), "3.5.33"},
		"which other voters lack":   {restore(e35, "3.6.0 3.7.0", e35+e36+e37), "3.6.14"},
		"the backup has no version": {restore("", "3.5.0 3.6.0", e35+e36+e37), "3.6.14"},
		"none is recorded":          {restore(e34, "", e37), "3.7.5"},
		"it is gone":                {restore(e34, "3.4.0", e37), "epoch 2 starts on etcd 3.4, and --etcd provides 3.7.5: install that version, and name it in --etcd"},
		"a survivor is alone":       {restore(e36, "3.6.0", e37, seed(cluster.Seed{Kind: cluster.SeedSurvivor})), "3.7.5"},
	}
}
