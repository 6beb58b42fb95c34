package plan

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func TestProtection(t *testing.T) {
	for _, table := range protectionTables() {
		checkAs(t, table.rows, table.ask)
	}
}

func protectionTables() []table {
	return []table{{unprotectedRows(), askCode}, {omittedTLSRows(), askCode}, {mutualTLSRows(), askCode}, {refusalDetailRows(), askDetail}, {exitRows(), askExit}}
}

func protects(p Protection) opt { return func(o *Observation) { o.Settings.Protection = p } }

var (
	unprotected = protects(Protection{Refusal: "keys: not given.\nAdd them"})
	withoutTLS  = protects(Protection{OmitsClientTLS: true, OmitsPeerTLS: true, OmitsMutualTLS: true})
)

func importedSnapshot(o *Observation) {
	o.Ledger.Backup = cluster.Known(cluster.Backup{Key: "k", Imported: true})
}

func sharesView(names ...string) opt {
	return func(o *Observation) {
		for _, n := range names {
			says(n, func(r *cluster.Report) { r.ViewHash = ViewHash(o.View.Value()) })(o)
		}
	}
}

func unprotectedRows() map[string]row {
	const refused = string(codeUnprotected)
	return map[string]row{
		"three empty machines":                {see(unprotected, empty("b", "c")), refused},
		"the first of them":                   {see(unprotected, justStarted), refused},
		"while discovery gathers":             {see(unprotected, gathers, peers("a")), refused},
		"from an imported snapshot":           {see(unprotected, importedSnapshot), refused},
		"a peer may run an etcd to adopt":     {see(unprotected, justStarted, untried("b")), "too_few_peers"},
		"the backups are unread":              {see(unprotected, unknownBackup), "too_few_peers"},
		"only the ledger is lost":             {see(unprotected, snapshot("k", 0)), "too_few_peers"},
		"the second store may hold it":        {see(unprotected, withCopy, copyHolds(charterOf(3, "x"))), "too_few_peers"},
		"a peer has data":                     {see(unprotected, holds("b", 1, 5, 9)), "peer_has_data"},
		"an initial member of an open one":    {see(unprotected, charter(1, "a", "b", "c")), "start_initial_member: WriteStartedMark{1}, StartEtcd{new}"},
		"no store, and every peer is empty":   {see(unprotected, noStore, agrees("b"), agrees("c")), refused},
		"likewise, and another peer is first": {see(unprotected, noStore, peers("b", "a", "c"), sharesView("b", "c")), refused},
		"no store, and a peer is silent":      {see(unprotected, noStore, agrees("b")), "peer_unresponsive"},
	}
}

func refusalDetailRows() map[string]row {
	const hint = "; if this is a new cluster, it will be refused: keys: not given. Add them"
	return map[string]row{
		"refused":          {see(unprotected), "keys: not given. Add them"},
		"a silent peer":    {see(unprotected, noStore, agrees("b")), "c" + hint},
		"a peer has data":  {see(unprotected, holds("b", 1, 5, 9)), "b"},
		"too few are seen": {see(unprotected, noStore, peers("a")), "1 of 3" + hint},
	}
}

func askExit(o Observation) string {
	if d := Decide(o); d.Code.EndsAgent() {
		return ExitReason(o, d.Code)
	}
	return "stays"
}

func exitRows() map[string]row {
	return map[string]row{
		"unprotected": {see(unprotected), "keys: not given.\nAdd them"},
		"without TLS": {lostWith(withoutTLS, checkpoint(secured(voters("x"), "x")...)), codeTLSOmitted.Text()},
		"in a pod":    {see(unprotected, func(o *Observation) { o.Settings.Pods, o.Settings.BootstrapHint = true, "or values" }), "keys: not given.\nAdd them\nor values"},
		"protected":   {see(), "stays"},
	}
}

// lostWith is a new machine after the only member's was terminated.
func lostWith(opts ...opt) Observation {
	return see(charter(1, "x"), ready, snapshot("k", 0), empty("b", "c"), and(opts...))
}

func servesAt(urls ...string) opt {
	m := voter("x")
	m.ClientURLs = urls
	return checkpoint(m)
}

func wasMutual(o *Observation) {
	list := o.Ledger.Checkpoint.Value()
	list.MutualTLS = true
	o.Ledger.Checkpoint = cluster.Known(list)
}

func initialMemberHadTLS(o *Observation) {
	f := &o.Ledger.Charter.Value().Founders[0]
	f.PeerURL = withTLS(f.PeerURL)
}

func omittedTLSRows() map[string]row {
	refused, recovers := string(codeTLSOmitted), askCode(lostWith(checkpoint(voter("x"))))
	peerTLS := checkpoint(secured(voters("x"), "x")...)
	return map[string]row{
		"a plain cluster":              {lostWith(withoutTLS, servesAt("http://x:2379")), recovers},
		"its client URLs are unknown":  {lostWith(withoutTLS, servesAt()), recovers},
		"it also served plain clients": {lostWith(withoutTLS, servesAt("https://x:2379", "http://x:4001")), recovers},
		"peer TLS is left out":         {lostWith(withoutTLS, peerTLS), refused},
		"peer TLS is kept":             {lostWith(protects(Protection{OmitsClientTLS: true}), peerTLS, func(o *Observation) { o.Ledger.Checkpoint.Value().Members[0].ClientURLs = nil }), recovers},
		"client TLS is left out":       {lostWith(withoutTLS, servesAt("https://x:2379")), refused},
		"client TLS is kept":           {lostWith(protects(Protection{OmitsPeerTLS: true}), servesAt("https://x:2379")), recovers},
		"certificates become optional": {lostWith(protects(Protection{OmitsMutualTLS: true}), peerTLS, wasMutual), refused},
		"they always were":             {lostWith(protects(Protection{OmitsMutualTLS: true}), peerTLS), recovers},
		"the owner says none":          {lostWith(peerTLS, wasMutual), recovers},
		"no list was stored":           {lostWith(withoutTLS, initialMemberHadTLS), refused},
		"the list is unread":           {lostWith(withoutTLS, initialMemberHadTLS, unknownCheckpoint), "ledger_unread"},
	}
}

func mutualTLSRows() map[string]row {
	const stores = "store_member_list: WriteCheckpoint{3 members}"
	mutual, settled := protects(Protection{MutualTLS: true}), askCode(house3())
	return map[string]row{
		"the list does not say so yet": {house3(mutual), stores},
		"it does":                      {house3(mutual, wasMutual), settled},
		"the owner has lowered it":     {house3(wasMutual), stores},
		"there is no ledger":           {house3(mutual, noStore), askCode(house3(noStore))},
	}
}

// TestProtectionInEverySpace compares each decision of a node without etcd to that with fewer settings.
func TestProtectionInEverySpace(t *testing.T) {
	for _, s := range []space{spacesNamed("alone"), spacesNamed("storeless")} {
		for i, n := 0, s.size(); i < n; i += stride(n) {
			o := s.at(i)
			usual := Decide(o)
			unprotected(&o)
			d := Decide(o)
			switch exists := !o.Ledger.Charter.Absent() || o.Disk.State != cluster.DiskEmpty; {
			case exists && !d.Outcome().Equal(usual.Outcome()):
				t.Fatalf("%s: an existing cluster does %s, not %s", s.describe(i), d, usual)
			case !exists && (hasStep[WriteCharter](d) || hasStep[GrantCharter](d) || hasStep[StartEtcd](d)):
				t.Fatalf("%s: an unprotected cluster starts: %s", s.describe(i), d)
			}
			if !o.Ledger.Charter.Known() || o.Disk.State != cluster.DiskEmpty {
				continue
			}
			withoutTLS(&o)
			if plain := Decide(o); !plain.Outcome().Equal(usual.Outcome()) {
				t.Fatalf("%s: a plain cluster does %s, not %s", s.describe(i), plain, usual)
			}
			initialMemberHadTLS(&o)
			if list := o.Ledger.Checkpoint.Value(); len(list.Members) > 0 {
				checkpoint(secured(slices.Clone(list.Members), "a", "b", "c")...)(&o)
			}
			if d := Decide(o); len(d.Steps) > 0 {
				t.Fatalf("%s: TLS is dropped: %s", s.describe(i), d)
			}
		}
	}
}
