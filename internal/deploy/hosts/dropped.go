package hosts

import (
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/quorate/quorate/internal/sys/slice"
)

// notDropped are settings that are each host's own, are judged by themselves, or only waive a check.
var notDropped = []string{"name", "host", "zone", "cluster", "data-dir", "insecure"}

// keyDirs are the settings that --keys stands for.
var keyDirs = []string{"tls-dir", "backup-key-dir"}

// dropped are settings and variables that are in force and that this deployment
// does not give: who forgets --store ends no backups. Hosts alike are told of once.
func (j *judge) dropped(all []Looked) {
	for lost, alike := range slice.Groups(all, func(l Looked) string { return j.wanted.lost(l.Facts) }) {
		names := slice.Map(alike, func(l Looked) string { return l.Host.Name })
		if lost != "" {
			j.no(strings.Join(names, ", "), "%s %s", english.PluralWord(len(alike), "its", "their"), lost)
		}
	}
}

// lost says what the host would lose, and what to do; empty: nothing.
func (w Wanted) lost(f Facts) string {
	if f.Release.Cluster != w.Cluster {
		return "" // that is what is wrong
	}
	settings := slices.DeleteFunc(slices.Sorted(maps.Keys(f.Settings)), func(key string) bool {
		given, known := w.Settings[key]
		ours := key == "peers" && f.Release.Peers != "" // --hosts has made it
		return given || !known || ours || slices.Contains(notDropped, key) || slices.Contains(w.Drop, key)
	})
	variables := slice.Without(slices.Sorted(maps.Keys(f.Variables)), w.Variables, w.Drop)
	var has []string
	if len(settings) > 0 {
		has = append(has, "configuration has "+english.WordSeries(settings, "and"))
	}
	if len(variables) > 0 {
		has = append(has, "environment has "+english.WordSeries(variables, "and"))
	}
	if len(has) == 0 {
		return ""
	}
	return strings.Join(has, ", the ") + ", but this deployment does not: " + remedy(slices.Concat(settings, variables))
}

// remedy never offers --drop for keys: that would delete them from the hosts.
func remedy(lost []string) string {
	others := slice.Without(lost, keyDirs)
	drop := " with --drop " + strings.Join(others, ",")
	switch {
	case len(others) == 0:
		return "give the cluster's --keys again"
	case len(others) < len(lost):
		return "give the cluster's --keys again; give the rest too, or remove it" + drop
	case len(others) == 1:
		return "give it again, or remove it" + drop
	}
	return "give them again, or remove them" + drop
}
