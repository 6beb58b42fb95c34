package hosts

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/pki"
)

// scene is the hosts a, b and c, which all see one store.
type scene struct {
	w     Wanted
	hosts []Looked
	store *Stored
}

type opt func(*scene)

func onEach(change func(*Looked)) opt {
	return func(s *scene) {
		for i := range s.hosts {
			change(&s.hosts[i])
		}
	}
}

func inStore(change func(*Stored)) opt { return func(s *scene) { change(s.store) } }
func gone(names ...string) opt         { return func(s *scene) { s.w.Gone = names } }
func drop(key string) opt              { return func(s *scene) { s.w.Drop = []string{key} } }

func setting(key, is, next string) opt {
	return onEach(func(l *Looked) { l.Facts.Settings[key], l.Next.Settings[key] = is, next })
}

// allLost has the cluster in the store, and on no host.
func allLost(s *scene) {
	*s.store = Stored{URL: "s3://b", Identity: "i", Epoch: 4, Served: true, HasBackup: true, Site: "ca:1",
		Members: []cluster.Member{{Name: "a"}, {Name: "b"}, {Name: "c"}}, AsOf: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}
}

func running(s *scene) {
	allLost(s)
	s.w.Quorum = true
	onEach(func(l *Looked) {
		runs(l)
		l.Survey.Holds, l.Survey.Identity, l.Want, l.Next.Settings = true, "i", l.Facts.Release, map[string]string{"name": l.Host.Name}
	})(s)
	setting("store", "s3://b", "s3://b")(s)
}

// replaced are new machines under old names.
func replaced(indexes ...int) opt {
	return func(s *scene) {
		for _, i := range indexes {
			s.hosts[i].Facts, s.hosts[i].Survey.Holds = good("").Facts, false
		}
	}
}

// signs sets the signing key and the verification keys of the hosts, and then of the new release.
func signs(signer, trusted, nextSigner, nextTrusted string) opt {
	return onEach(func(l *Looked) {
		l.Facts.Files, l.Facts.Verify = map[string]string{"sign.pem": signer}, trusted
		l.Next.Files, l.Next.Verify = map[string]string{"sign.pem": nextSigner}, nextTrusted
		l.Want.Files, l.Want.StartupFiles = "new", "new"
	})
}

// authority returns a new CA, and a node's certificate from it.
func authority(t *testing.T) (ca, cert string) {
	dir := t.TempDir()
	node := pki.Node{Dir: dir, Out: dir, Name: "a"}
	if err := pki.Init(dir); err != nil {
		t.Fatal(err)
	}
	if _, err := node.Renew(time.Now(), nil); err != nil {
		t.Fatal(err)
	}
	caFile, _ := os.ReadFile(filepath.Join(dir, "ca.crt"))
	certFile, _ := os.ReadFile(node.Files().Cert)
	return string(caFile), string(certFile)
}

func TestIntent(t *testing.T) {
	oldCA, oldCert := authority(t)
	newCA, newCert := authority(t)
	tls := func(cert, cas string) opt {
		return onEach(func(l *Looked) { l.Facts.TLS[1], l.Next.TLS[1] = cert, cas })
	}
	others := inStore(func(st *Stored) { st.Others = []string{"prod", "test"} })
	otherKeys := inStore(func(st *Stored) { st.Unreadable, st.OtherKeys = "another key has signed it", true })
	otherSite := onEach(func(l *Looked) { l.Survey.Site = "ca:2" })
	otherStore := setting("store", "s3://b", "s3://c")
	emptyStore := inStore(func(st *Stored) { *st = Stored{URL: "s3://c"} })
	left := inStore(func(st *Stored) { st.Left = true })
	unprotected := onEach(func(l *Looked) { l.Survey.Unprotected = "keys: not given" })
	unread := onEach(func(l *Looked) { l.Survey.Store = nil })
	noQuorum := func(s *scene) { s.w.Quorum = false }
	abc := gone("a", "b", "c")
	const (
		restores = "restore cluster prod from s3://b, as of 2026-01-02T03:04:05Z; in i, epoch 5; lost a,b,c; no quorum"
		changes  = "change the existing cluster prod; in i, epoch 0"
	)
	for name, c := range map[string]struct {
		see  []opt
		want string // all of a plan, or the start of a refusal
	}{
		"nothing anywhere":                {nil, "start a new, empty cluster prod; in , epoch 0; no quorum"},
		"a new cluster without keys":      {[]opt{unprotected}, "bad input: keys: not given"},
		"an open cluster that exists":     {[]opt{running, unprotected}, changes},
		"the default name beside others":  {[]opt{others}, "no: cluster: not given, so this would start a new, empty cluster prod; the store holds prod and test"},
		"a chosen name beside others":     {[]opt{others, func(s *scene) { s.w.Settings["cluster"] = true }}, "start a new, empty cluster prod; the store holds prod and test; in , epoch 0; no quorum"},
		"gone from no cluster":            {[]opt{abc}, "no: gone: neither the hosts nor the store have a cluster prod"},
		"a bootstrap that never served":   {[]opt{allLost, inStore(func(st *Stored) { st.Served, st.HasBackup = false, false })}, "start a new, empty cluster prod; in , epoch 0; lost a,b,c; no quorum"},
		"no data, and the store is down":  {[]opt{unread}, "no: store: no host has the cluster's data, and none could read the store"},
		"all lost":                        {[]opt{allLost}, "no: the store holds cluster prod, and none of these hosts has its data. For a separate cluster, give another --cluster"},
		"all lost, a majority named":      {[]opt{allLost, gone("a", "b")}, "no: the store holds cluster prod"},
		"all lost and named":              {[]opt{allLost, abc}, restores},
		"a restore that was interrupted":  {[]opt{allLost, abc, inStore(func(st *Stored) { st.Epoch, st.Served = 5, false })}, restores},
		"still running elsewhere":         {[]opt{allLost, abc, inStore(func(st *Stored) { st.Running = []string{"b"} })}, "no: cluster prod still runs on b"},
		"no backup":                       {[]opt{allLost, abc, inStore(func(st *Stored) { st.HasBackup = false })}, "no: the store has no backup"},
		"a restore with other keys":       {[]opt{allLost, abc, otherKeys}, "no: keys: they cannot restore the newest backup (another key has signed it)"},
		"a restore with another CA":       {[]opt{allLost, abc, otherSite}, "no: keys: the CA is not the cluster's"},
		"a restore after the CA was lost": {[]opt{allLost, abc, otherSite, drop("tls-dir")}, restores},
		"0.5.0 stored no CA":              {[]opt{allLost, abc, otherSite, inStore(func(st *Stored) { st.Site = "" })}, restores},
		"a broken log is not given up": {[]opt{allLost, abc, inStore(func(st *Stored) { st.Incomplete = "a gap" })},
			"restore cluster prod from s3://b, as of 2026-01-02T03:04:05Z. That may need `quorate recover` on a host while this command waits: a gap; in i, epoch 5; no quorum"},
		"running":                          {[]opt{running}, changes},
		"the restore's command again":      {[]opt{running, abc}, changes},
		"the store is down":                {[]opt{running, unread, replaced(2)}, changes},
		"a binary of 0.5.0":                {[]opt{running, onEach(func(l *Looked) { l.Survey, l.Measured.Data = nil, true })}, "change the existing cluster prod; in , epoch 0"},
		"an election":                      {[]opt{running, noQuorum, func(s *scene) { s.hosts[0].Survey.Quorum = true }}, changes},
		"all are stopped":                  {[]opt{running, noQuorum}, changes + "; no quorum"},
		"a healthy member elsewhere":       {[]opt{running, replaced(2), func(s *scene) { s.w.Members = []Node{{Name: "c", Address: "10.0.0.3", Healthy: true}} }}, "no: c: still runs at 10.0.0.3"},
		"a majority is replaced":           {[]opt{running, noQuorum, replaced(1, 2)}, "no: cluster prod has no quorum without the data of b and c"},
		"and named":                        {[]opt{running, noQuorum, replaced(1, 2), gone("b", "c")}, "change the existing cluster prod, which has lost its quorum: it continues from the data on a; in i, epoch 0; no quorum"},
		"another store":                    {[]opt{running, otherStore, emptyStore}, "no: store: not the one in which the hosts keep cluster prod"},
		"a namesake's store":               {[]opt{running, otherStore, inStore(func(st *Stored) { st.Identity = "j" })}, "no: store: not the one"},
		"a move to another store":          {[]opt{running, otherStore, emptyStore, drop("store")}, "change the existing cluster prod, and move it to s3://c without its earlier backups; in i, epoch 0; snapshot"},
		"back to a store that it has left": {[]opt{running, otherStore, left}, "no: store: not the one"},
		"a restore from such a store":      {[]opt{allLost, abc, left}, "no: store: cluster prod has moved from this store"},
		"the later store is lost":          {[]opt{allLost, abc, left, drop("store")}, restores},
		"another URL of the store":         {[]opt{running, otherStore}, changes + "; snapshot"},
		"a first store":                    {[]opt{running, setting("store", "none", "s3://b"), emptyStore}, changes + "; snapshot"},
		"no more store":                    {[]opt{running, setting("store", "s3://b", "none"), emptyStore}, changes},
		"another CA":                       {[]opt{running, tls(oldCert, newCA)}, "no: keys: the CA is not the cluster's"},
		"a second CA":                      {[]opt{running, tls(oldCert, oldCA+newCA)}, changes},
		"the old CA goes":                  {[]opt{running, tls(newCert, newCA)}, changes},
		"a new CA at once":                 {[]opt{running, tls(oldCert, newCA), drop("tls-dir")}, changes},
		"a first CA":                       {[]opt{running, tls("", newCA)}, changes},
		"other backup keys":                {[]opt{running, unread, signs("1", "v1", "2", "v2")}, "no: keys: the backup keys are not those on the hosts"},
		"new keys that read the old":       {[]opt{running, signs("1", "v1", "2", "v2\nv1")}, changes + "; snapshot"},
		"back to the old keys":             {[]opt{running, signs("2", "v2\nv1", "1", "v1")}, "no: keys: the backup keys are not those on the hosts"},
		"the old keys go":                  {[]opt{running, signs("2", "v2\nv1", "2", "v2")}, changes + "; snapshot"},
		"they go too early":                {[]opt{running, signs("2", "v2\nv1", "2", "v2"), otherKeys}, "no: keys: they cannot restore the newest backup"},
		"the backups are given up":         {[]opt{running, signs("1", "v1", "2", "v2"), otherKeys, drop("backup-key-dir")}, changes + "; snapshot"},
		"a stranger's backup":              {[]opt{running, otherKeys, replaced(2)}, changes},
		"first keys":                       {[]opt{running, signs("", "", "1", "v1"), inStore(func(st *Stored) { st.Unreadable = "it is not signed" })}, changes + "; snapshot"},
	} {
		s := scene{Wanted{Cluster: "prod", DataDir: "/data/q", Arch: "x86_64", Limits: Limits{Fsync: time.Second}, Settings: map[string]bool{}}, nil, &Stored{}}
		for _, name := range []string{"a", "b", "c"} {
			l := good(name)
			l.Survey = &Survey{Site: "ca:1", Store: s.store}
			s.hosts = append(s.hosts, l)
		}
		for _, o := range c.see {
			o(&s)
		}
		v := Judge(s.w, s.hosts)
		if got := describe(v); got != c.want && (v.Go() || !strings.HasPrefix(got, c.want)) {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}

func describe(v Verdict) string {
	switch {
	case v.Refused:
		return "bad input: " + v.NoGo[0]
	case !v.Go():
		return "no: " + strings.Join(v.NoGo, "\n")
	}
	in := v.Intent
	text := fmt.Sprintf("%s; in %s, epoch %d", in.Summary, in.Identity, in.Epoch)
	if len(in.Lost) > 0 {
		text += "; lost " + strings.Join(in.Lost, ",")
	}
	if in.NoQuorum {
		text += "; no quorum"
	}
	if in.NewKeys {
		text += "; snapshot"
	}
	return text
}

// TestChanges: each change is listed once, and no value that could be a secret.
func TestChanges(t *testing.T) {
	l := good("a")
	runs(&l)
	l.Want.Binary = "2"
	l.Facts.Inventory = Inventory{Version: "1.0", Variables: sums("KEY:1 OLD:1 SAME:1"), Files: sums("sign.pem:1"), Peers: string(PeersFile([]Host{{Name: "a", Address: "::1"}})),
		Settings: ParseSettings([]byte("size: 3\nlog-level: debug\npeers: etcd://host/secret1\nbackup-recipient: []\n"))}
	l.Next = Inventory{Version: "1.1", Variables: sums("KEY:2 NEW:1 SAME:1"), Files: sums("sign.pem:2"), Peers: string(PeersFile([]Host{{Name: "a", Address: "::2"}, {Name: "b", Address: "b"}})),
		Settings: ParseSettings([]byte("size: 5\ndead-after: 2m0s\npeers: etcd://host/secret2\netcd-flags:\n  - --discovery-password=secret\n"))}
	want := `dead-after: added (2m0s)
etcd-flags: added
file sign.pem: changed
host a: ::1 -> ::2
host b: added (b)
log-level: removed
peers: changed
quorate: 1.0 -> 1.1
size: 3 -> 5
variable KEY: changed
variable NEW: added
variable OLD: removed`
	if got := strings.Join(changes([]Looked{l, l, good("new")}), "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
