package salvage

import (
	"errors"
	"testing"

	"github.com/quorate/quorate/internal/backup/seal"
)

// A comparison with the stored log is made once, so it must wait for an identity file that may come back.
func TestUnreadIdentityIsTriedAgain(t *testing.T) {
	if !isUnfit(seal.ErrNoIdentity) || isUnfit(errors.Join(seal.ErrNoIdentity, seal.ErrIdentityUnread)) {
		t.Error("want only a log that the identities do not open to be passed over")
	}
}
