package docs

import (
	"cmp"
	"errors"
	"maps"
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

// parseMoves reads moved.txt: on each line an old address and its new one.
func parseMoves(text string) map[Address]Address {
	moves := map[Address]Address{}
	for line := range strings.Lines(text) {
		if f := strings.Fields(line); len(f) == 2 && !strings.HasPrefix(line, "#") {
			moves[parseAddress(f[0])] = parseAddress(f[1])
		}
	}
	return moves
}

// The errors of Resolve.
var (
	ErrNoPage    = errors.New("no such page")
	ErrNoSection = errors.New("no such section")
)

// maxMoves ends a chain of moves that is a loop.
const maxMoves = 20

// Resolve returns the section or page at an address, such as docs/runbook.md#no-quorum. The address
// may be an earlier one, may be in any case, and may lack the folder or ".md".
func (m *Manual) Resolve(address string) (Section, error) {
	given := parseAddress(address)
	at := Address{m.fullName(given.Page), Anchor(given.Anchor)}
	if at.Page == "" {
		return Section{}, ErrNoPage
	}
	for range maxMoves {
		if i := slices.IndexFunc(m.pages[at.Page], func(s Section) bool { return s.Address == at }); i >= 0 {
			return m.pages[at.Page][i], nil
		}
		if to, ok := m.moved[at]; ok {
			at = to
		} else if to, ok := m.moved[Address{Page: at.Page}]; ok { // a page takes its sections along
			at.Page = to.Page
		} else {
			break
		}
	}
	return Section{}, ErrNoSection
}

// fullName returns the name of a present or earlier page with its folder and ".md", or "".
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

// Moved returns the earlier addresses, sorted.
func (m *Manual) Moved() []Address {
	return slices.SortedFunc(maps.Keys(m.moved), func(a, b Address) int {
		return cmp.Or(cmp.Compare(a.Page, b.Page), cmp.Compare(a.Anchor, b.Anchor))
	})
}
