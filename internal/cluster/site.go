package cluster

import "strings"

// Site identifies a group of machines, and stays the same when all of them are replaced. It is the UID
// of one namespace of one Kubernetes cluster, or KIND:NAME for any other group. Empty: not known.
type Site string

// SiteOf returns the site of a group that is not a Kubernetes namespace.
func SiteOf(kind, name string) Site { return Site(kind + ":" + name) }

// Is reports that both sites are known, and equal.
func (s Site) Is(other Site) bool { return s != "" && s == other }

// IsNamespace reports a Kubernetes namespace. A restored namespace has another site.
func (s Site) IsNamespace() bool { return s != "" && !strings.Contains(string(s), ":") }
