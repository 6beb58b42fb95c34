package page

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/store"
)

func TestJournalOnThePageNamesNoKeys(t *testing.T) {
	st, err := store.Open(t.Context(), "file://"+t.TempDir(), "test")
	must(t, err)
	defer st.Close()
	order := control.Order{Command: "rewind --prefix secret/ --at 3 --into 'secret 2/'", Undo: "quorate rewind --prefix 'secret 2/' --at 4"}
	must(t, ledger.Open(st, "test").Journal(t.Context(), ledger.Entry{Epoch: 1, At: time.Now(), Nonce: "n", What: map[string]string{"node": "a", "decision": order.String()}}))
	var a Archive
	must(t, a.readJournal(t.Context(), st, nil))
	if len(a.journal) != 1 || !strings.Contains(a.journal[0].Text, "rewind --prefix") || strings.Contains(a.journal[0].Text+a.journal[0].More, "secret") {
		t.Errorf("journal: %+v", a.journal)
	}
}
