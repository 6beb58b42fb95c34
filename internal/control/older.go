package control

import "strings"

// AilmentKind returns Ailment. An older agent sends it only as the start of Ails.
func (n Node) AilmentKind() string {
	if kind, _, found := strings.Cut(n.Ails, ":"); found && n.Ailment == "" {
		return kind
	}
	return n.Ailment
}
