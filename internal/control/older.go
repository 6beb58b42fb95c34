package control

import (
	"regexp"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// AilmentKind returns Ailment. An older agent sends it only as the start of Ails.
func (n Node) AilmentKind() string {
	if kind, _, found := strings.Cut(n.Ails, ":"); found && n.Ailment == "" {
		return kind
	}
	return n.Ailment
}

// deriveKinds adds the kinds to what has arrived from release 0.4.0 or earlier, which sent only sentences.
// Nothing else reads those sentences. They are spelled out here, because the current ones may change.
func deriveKinds(arrived any) {
	switch a := arrived.(type) {
	case *Error:
		if a.Kind == nil {
			a.Kind = new(olderFailureKind(a.Message))
		}
	case *Status:
		for i, n := range a.Nodes {
			if n.NoticeKinds == nil {
				a.Nodes[i].NoticeKinds = olderNoticeKinds(n.Notices)
			}
		}
		a.Findings = a.AllFindings()
	case *cluster.Report:
		if a.NoticeKinds == nil {
			a.NoticeKinds = olderNoticeKinds(a.Notices)
		}
		if l := a.Log; l != nil && !a.SendsKinds {
			l.UnableKind = olderFailureKind(l.Unable)
			l.Store.FailingKind = olderFailureKind(l.Store.Failing)
			l.Copy.FailingKind = olderFailureKind(l.Copy.Failing)
		}
	}
}

var (
	// olderRequest matches a provider's answer, and the URL of its store. A URL may hold parentheses.
	olderRequest       = regexp.MustCompile(`(.*?) in store (\w+:.*?)\)(?:[;:,]? |$)`)
	olderDirectoryFull = regexp.MustCompile(`no space left on device|dis[kc] quota exceeded|not enough free space`)
)

// olderFailureKind is a part of deriveKinds.
func olderFailureKind(text string) cluster.FailureKind {
	kind := cluster.FailureKind{Reserve: strings.Contains(text, "must stay free for etcd")}
	for line := range strings.SplitSeq(text, "\n") {
		for _, m := range olderRequest.FindAllStringSubmatch(line, -1) {
			answer, url := m[1], m[2]
			directoryIsFull := strings.HasPrefix(url, "file:") && olderDirectoryFull.MatchString(answer)
			if directoryIsFull || store.IsFullReply(answer) {
				kind.FullStore = url
				return kind
			}
		}
	}
	return kind
}

// olderNoticeKinds is a part of deriveKinds.
func olderNoticeKinds(notices []string) (all []cluster.FaultKind) {
	for _, text := range notices {
		kind := cluster.FaultOther
		switch {
		case strings.HasPrefix(text, "the store forbids overwrites: "):
			kind = cluster.FaultNoOverwrites
		case strings.HasPrefix(text, "etcd has v2 keys, "):
			kind = cluster.FaultV2Keys
		case strings.HasPrefix(text, "unencrypted backups remain"):
			kind = cluster.FaultUnencrypted
		}
		all = append(all, kind)
	}
	return all
}
