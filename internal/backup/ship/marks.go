package ship

import (
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
)

// maxMarks bounds how finely time is remembered: at ten polls a second, some
// minutes of a store that does not answer.
const maxMarks = 4096

// mark says when the member was first seen to have applied an index.
type mark struct {
	Index    uint64    `json:"raft_index"`
	At       time.Time `json:"at"`
	Revision int64     `json:"revision"` // a lower bound of the revision once Index is applied

	late time.Duration // by how much At may be: that was the time of the poll before
}

// marks are a member's progress that is not yet in the store. Safe for
// concurrent use: the metric is read at any time.
type marks struct {
	mu   sync.Mutex
	list []mark
	safe uint64 // up to here all is stored, or changes nothing
	last mark   // as the last poll had it
	// polled is the index of the poll just before; 0 if that failed, because etcd may have restarted.
	polled uint64
	most   chain.Bound // the newest upper bound of a revision
	shut   time.Time   // since when the member lives and tells us nothing, nor does anybody ship; zero: it does
}

// blind says so: whatever has been committed since is not stored, as far as we know.
func (m *marks) blind(yes bool, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case !yes:
		m.shut = time.Time{}
	case m.shut.IsZero():
		m.shut = now
	}
}

// note adds what a poll has seen. etcd reads the revision before the index, and
// an entry raises the revision before the index: so the revision of the poll
// before is the one that has surely been reached at this index.
func (m *marks) note(index uint64, revision int64, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	reached, late := m.last.Revision, time.Duration(0)
	if !m.last.At.IsZero() {
		late = now.Sub(m.last.At)
	}
	if m.polled > 0 && m.polled <= index { // this revision was read after that index
		m.most = chain.Bound{Index: m.polled, Revision: revision}
	}
	m.last, m.polled = mark{Index: index, At: now, Revision: revision}, index
	if n := len(m.list); n > 0 && index <= m.list[n-1].Index {
		m.list[n-1].Revision = max(m.list[n-1].Revision, reached)
		return
	}
	m.list = append(m.list, mark{index, now, reached, late})
	if len(m.list) > maxMarks {
		m.list = thinned(m.list)
	}
}

// thinned forgets every second time: an index then counts as seen when the one
// before it was, so that what is unshipped looks older, never younger.
func thinned(list []mark) []mark {
	kept := list[:0]
	for i := 0; i < len(list); i += 2 {
		one := list[i]
		if i+1 < len(list) {
			one.Index, one.Revision = list[i+1].Index, list[i+1].Revision
		}
		kept = append(kept, one)
	}
	return kept
}

// waiting is what is not safe, in so many marks at most.
func (m *marks) waiting(most int) []mark {
	m.mu.Lock()
	defer m.mu.Unlock()
	i := slices.IndexFunc(m.list, func(one mark) bool { return one.Index > m.safe })
	if i < 0 {
		return nil
	}
	list := slices.Clone(m.list[i:])
	for len(list) > most {
		list = thinned(list)
	}
	return list
}

// recall takes up what an earlier agent has seen, before anything is noted.
func (m *marks) recall(list []mark) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.list = list
}

// settle says that everything up to index is safe. The last mark stays: the
// next poll of an idle member is not news.
func (m *marks) settle(index uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.safe = index
	for len(m.list) > 1 && m.list[0].Index <= index {
		m.list = m.list[1:]
	}
}

func (m *marks) safeIndex() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.safe
}

// forget begins anew: the member has another history.
func (m *marks) forget() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.list, m.safe, m.last, m.polled, m.most = nil, 0, mark{}, 0, chain.Bound{}
}

// unshipped is the age of the oldest entry that is not safe; 0 when all are.
func (m *marks) unshipped(now time.Time) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, one := range m.list {
		if one.Index > m.safe {
			return max(now.Sub(one.At)+one.late, 0)
		}
	}
	if !m.shut.IsZero() {
		return max(now.Sub(m.shut), 0)
	}
	return 0
}

// seenWaiting is a lower bound where unshipped is an upper one: it counts from the poll that first saw the entry.
func (m *marks) seenWaiting(now time.Time) time.Duration {
	return now.Sub(m.seen(m.safeIndex()+1, now))
}

// seen is when an index was first seen applied.
func (m *marks) seen(index uint64, now time.Time) time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, one := range m.list {
		if one.Index >= index {
			return one.At
		}
	}
	return now
}

// revisionAt is a lower bound of the revision once index is applied.
func (m *marks) revisionAt(index uint64) (revision int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, one := range m.list {
		if one.Index <= index {
			revision = max(revision, one.Revision)
		}
	}
	return revision
}

// missed records a poll that etcd did not answer.
func (m *marks) missed() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.polled = 0
}

// ceilingWithin returns an upper bound of the revision at one of these entries, or the zero Bound.
func (m *marks) ceilingWithin(first, last uint64) chain.Bound {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.most.Index < first {
		return chain.Bound{}
	}
	return chain.Bound{Index: min(m.most.Index, last), Revision: m.most.Revision}
}
