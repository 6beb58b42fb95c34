package hosts

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/sys/slice"
)

// backupKeys is the setting whose name in --drop gives up the cluster's backup keys.
const backupKeys = "backup-key-dir"

// keySettings say how backups are encrypted and signed, and where they go.
var keySettings = []string{backupKeys, "backup-recipient", "backup-identity-file", "backup-sign-key-file", "backup-verify-key-file", "backup-kms", "store"}

var errOtherCA = errors.New("keys: the CA is not the cluster's, so its clients would be locked out; give the cluster's --keys. " +
	"To replace the CA, follow `quorate manual ssh#replace-the-ca`, and give each step a minute. To replace it at once, add --drop tls-dir")

func (w Wanted) dropsCA() bool { return slices.Contains(w.Drop, "tls-dir") }

// keepsCA refuses CAs that do not trust the certificates which the host uses now. Each step of a replacement passes.
func keepsCA(w Wanted, l Looked) error {
	for i, ca := range l.Next.TLS {
		if !w.dropsCA() && distrusts(certificates(ca), certificates(l.Facts.TLS[i])) {
			return errOtherCA
		}
	}
	return nil
}

// distrusts ignores the dates: the certificates of a host that was off may have expired.
func distrusts(cas, chain []*x509.Certificate) bool {
	for _, ca := range cas {
		if slices.ContainsFunc(chain, func(c *x509.Certificate) bool { return c.Equal(ca) || c.CheckSignatureFrom(ca) == nil }) {
			return false
		}
	}
	return len(cas) > 0 && len(chain) > 0
}

// certificates passes over what it cannot parse, which the start-up checks report.
func certificates(text string) (all []*x509.Certificate) {
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, c)
		}
	}
	return all
}

// keepsBackupKeys refuses keys that cannot read the newest backup, and a new signing key without the
// host's verification keys. The second needs no store, and no backup made with the host's keys.
func keepsBackupKeys(w Wanted, l Looked, st Stored) error {
	is, next := l.Facts.Inventory, l.Next
	newSigner := next.Verify != "" && is.Files["sign.pem"] != next.Files["sign.pem"]
	switch {
	case slices.Contains(w.Drop, backupKeys):
	case newSigner && len(slice.Without(strings.Fields(is.Verify), strings.Fields(next.Verify))) > 0:
		return fmt.Errorf("keys: the backup keys are not those on the hosts; %s", giveBackupKeys)
	case st.OtherKeys && l.changesBackupKeys():
		return fmt.Errorf("keys: they cannot restore the newest backup (%s); %s", st.Unreadable, giveBackupKeys)
	}
	return nil
}

const (
	giveClusterKeys = "give the cluster's --keys, and its --backup-key-dir if it has one"
	giveBackupKeys  = giveClusterKeys + ". To replace them, follow `quorate manual ssh#replace-the-backup-keys`. " +
		"To give up the earlier backups, add --drop " + backupKeys
)

// changesBackupKeys reports that the host may get other keys, or another store for them.
func (l Looked) changesBackupKeys() bool {
	is := l.Facts.Release
	differs := func(key string) bool { return l.Facts.Settings[key] != l.Next.Settings[key] }
	return is.Files != l.Want.Files && is.StartupFiles != l.Want.StartupFiles || slices.ContainsFunc(keySettings, differs)
}
