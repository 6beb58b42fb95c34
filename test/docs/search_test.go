package docs

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/docs"
)

func TestSearch(t *testing.T) {
	m := manualOf(map[string]string{
		"README.md": "## One\n- [Undelete](undelete.md): undo kubectl delete\n- [Backups](backups.md): the schedule\n" +
			"## Two\n- [Codes](reference/codes.md): every code\n",
		"undelete.md":        "# Undelete\nA disk that is full.\n## Undo `helm uninstall`\n## Encrypted Secrets\n## Limits\nSee [this](backups.md#hidden).\n",
		"backups.md":         "# Backups\nEvery node.\n## Test the encryption\nA full disk.\n## Encryption\n## Limits\nNot with no leader.\n",
		"reference/codes.md": "# Codes and their encryption\n## `no_leader`\n## `no_leader_yet`\n",
	})
	for _, c := range []struct{ what, query, want string }{
		{"a code finds only itself", "No_Leader", "reference/codes.md#no_leader"},
		{"a code's words", "no leader", "reference/codes.md#no_leader reference/codes.md#no_leader_yet"},
		{"any order and case", "Uninstall HELM", "undelete.md#undo-helm-uninstall"},
		{"a whole heading or a title first", "encryption", "backups.md#encryption reference/codes.md backups.md#test-the-encryption"},
		{"a word's beginning", "encrypt", "backups.md#encryption reference/codes.md undelete.md#encrypted-secrets backups.md#test-the-encryption"},
		{"equals in the manual's order", "limit", "undelete.md#limits backups.md#limits"},
		{"the page narrows it", "backup limits", "backups.md#limits"},
		{"a title finds the page", "backup", "backups.md"},
		{"so does its line in the contents", "kubectl", "undelete.md"},
		{"the text, a phrase first", "full disk", "backups.md#test-the-encryption undelete.md"},
		{"any ending", "tested", "backups.md#test-the-encryption"},
		{"not a short word's beginning", "nod", ""},
		{"not a link's target", "hidden", ""},
		{"no word", "?", ""},
	} {
		var got []string
		for _, s := range m.Search(c.query) {
			got = append(got, s.Address.String())
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: %q finds %v, want %s", c.what, c.query, got, c.want)
		}
	}
}

// TestOperatorsSearches: what operators type leads to the page for it, among the first results.
func TestOperatorsSearches(t *testing.T) {
	const first = 5
	for query, want := range map[string][]string{
		"restore snapshot":    {"backup/get-data-back.md", "backup/restore.md"},
		"upgrade quorate":     {"compatibility.md#upgrading-quorate"},
		"firewall ports":      {"configure/agent.md#ports"},
		"split brain":         {"start/never-two-clusters.md"},
		"uninstall":           {"start/install.md#uninstall", "deploy/ssh.md#remove-hosts-or-uninstall", "deploy/kubernetes.md#uninstall"},
		"upgrade etcd":        {"operate/rolling-restarts.md#upgrade-etcd"},
		"lost quorum":         {"backup/recover.md"},
		"deleted namespace":   {"backup/undelete.md#you-deleted-a-namespace-or-another-object"},
		"lost control plane":  {"backup/restore-kubernetes.md#a-lost-control-plane"},
		"connect application": {"clients.md"},
		"s3 cost":             {"configure/object-stores.md"},
	} {
		var got []string
		for _, s := range docs.Embedded().Search(query) {
			got = append(got, s.Address.String())
		}
		got = got[:min(len(got), first)]
		for _, address := range want {
			if !slices.Contains(got, address) {
				t.Errorf("%q finds %v, want %s among them", query, got, address)
			}
		}
	}
}
