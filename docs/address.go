package docs

import (
	"errors"
	"path"
	"slices"
	"strings"
)

// Address names a page or one of its sections.
type Address struct {
	Page   string // such as "configure/tls.md"
	Anchor string // empty for the whole page
}

// String returns the address as a link from the manual's directory.
func (a Address) String() string { return strings.TrimSuffix(a.Page+"#"+a.Anchor, "#") }

func parseAddress(link string) Address {
	page, anchor, _ := strings.Cut(link, "#")
	return Address{page, anchor}
}

// The errors of Resolve.
var (
	ErrNoPage    = errors.New("no such page")
	ErrNoSection = errors.New("no such section")
)

// Resolve returns the section or page at an address, such as docs/runbook.md#no-quorum. The address
// may be in any case, and may lack the folder or ".md".
func (m *Manual) Resolve(address string) (Section, error) {
	given := parseAddress(address)
	at := Address{m.fullName(given.Page), Anchor(given.Anchor)}
	if at.Page == "" {
		return Section{}, ErrNoPage
	}
	i := slices.IndexFunc(m.pages[at.Page], func(s Section) bool { return s.Address == at })
	if i < 0 {
		return Section{}, ErrNoSection
	}
	return m.pages[at.Page][i], nil
}

// fullName returns the name of a page with its folder and ".md", or "".
// Of two that differ only in their folders, it prefers the one that is given in full.
func (m *Manual) fullName(given string) string {
	given = strings.TrimSuffix(strings.ToLower(given), ".md") + ".md"
	if _, below, ok := strings.Cut(given, "docs/"); ok {
		given = below
	}
	if slices.Contains(m.names, given) {
		return given
	}
	if i := slices.IndexFunc(m.names, func(name string) bool { return path.Base(name) == path.Base(given) }); i >= 0 {
		return m.names[i]
	}
	return ""
}
