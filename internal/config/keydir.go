package config

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/dns/publish"
	"github.com/quorate/quorate/internal/sys/access"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/slice"
	"github.com/quorate/quorate/internal/sys/smallfile"
)

const keyDirKey = "backup-key-dir"

// settingOf is the setting whose value none leaves a file of the directory unused.
var settingOf = map[string]string{"identity.txt": identityKey, "recipient.txt": recipientKey, "sign.pem": signKey, "verify.pem": signKey}

// KeyFilesIn returns the names of those files of `quorate backup keygen` that a directory holds.
func KeyFilesIn(dir string) (names []string, err error) {
	entries, err := smallfile.Await("list "+dir, func() ([]os.DirEntry, error) { return os.ReadDir(dir) })
	if errors.Is(err, smallfile.ErrHung) {
		return nil, smallfile.ErrHung
	} else if advice := access.SecretAdvice(err, dir); advice != "" {
		return nil, fmt.Errorf("%w%s", publish.WithoutPath("reading it", err), advice)
	} else if err != nil { // people put a key where its path should be
		return nil, fmt.Errorf("%w: want a directory from `quorate keygen`", publish.WithoutPath("reading it", err))
	}
	names = slice.Where(slice.Map(entries, os.DirEntry.Name), func(name string) bool { return slices.Contains(seal.Files, name) })
	if len(names) == 0 {
		return nil, fmt.Errorf("%s holds none of %s", dir, strings.Join(seal.Files, ", "))
	}
	return names, nil
}

// withKeyDir takes the keys that have no setting of their own from BackupKeyDir. It does so only
// once, so a file that disappears later is a missing key, and turns nothing off.
func (s Sealing) withKeyDir() Sealing {
	if s = s.withoutNone(); s.BackupKeyDir == "" || s.keyDirRead {
		return s
	}
	names, err := KeyFilesIn(s.BackupKeyDir)
	for _, name := range names {
		switch path := filepath.Join(s.BackupKeyDir, name); {
		case s.declined.has(settingOf[name]):
		case name == "identity.txt":
			s.BackupIdentityFile = cmp.Or(s.BackupIdentityFile, path)
		case name == "sign.pem":
			s.BackupSignKeyFile = cmp.Or(s.BackupSignKeyFile, path)
		case name == "verify.pem":
			s.BackupVerifyKeyFile = append(slices.Clip(s.BackupVerifyKeyFile), path)
		case len(s.BackupRecipient) == 0:
			s.BackupRecipient, err = recipientsIn(path)
		}
	}
	s.keyDirRead, s.keyDirErr = true, err
	return s
}

// recipientsIn reads one recipient a line, as age does.
func recipientsIn(path string) (all Words, err error) {
	text, err := smallfile.ReadSecret(path)
	if err != nil {
		return nil, fmt.Errorf("%w%s", err, access.SecretAdvice(err, filepath.Dir(path)))
	}
	for line := range strings.Lines(string(smallfile.Tidy(text))) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			all = append(all, line)
		}
	}
	if len(all) == 0 || len(seal.New(seal.Keys{Recipients: all}).Check()) > 0 {
		return nil, fmt.Errorf("%s: want an age recipient, age1…, on each line", path)
	}
	return all, nil
}

// withAgentsKeyDir is withKeyDir for a node that takes backups. An identity shows that they are meant to be encrypted.
func (s Sealing) withAgentsKeyDir() Sealing {
	if s.BackupKeyDir == "" || s.keyDirRead {
		return s
	}
	given := s.BackupIdentityFile
	s = s.withKeyDir()
	noRecipient := len(s.BackupRecipient) == 0 && !s.declined.has(recipientKey)
	if s.keyDirErr == nil && s.BackupIdentityFile != given && noRecipient {
		s.keyDirErr = fmt.Errorf("%s has identity.txt, but no recipient.txt to encrypt backups for", s.BackupKeyDir)
	}
	if s.keyDirErr != nil {
		s.keyDirErr = fmt.Errorf("%w; the agent reads this directory only when it starts", s.keyDirErr)
	}
	return s
}

// withKeyDirElsewhere takes a directory on another machine to hold the keys that other settings need.
func (s Sealing) withKeyDirElsewhere() Sealing {
	if s.keyDirRead = true; s.BackupKeyDir != "" {
		s.BackupIdentityFile = cmp.Or(s.BackupIdentityFile, filepath.Join(s.BackupKeyDir, "identity.txt"))
		s.BackupSignKeyFile = cmp.Or(s.BackupSignKeyFile, filepath.Join(s.BackupKeyDir, "sign.pem"))
	}
	return s
}

// keyDirProblem is an unavailability: a member with data starts without its backup keys.
func (s Sealing) keyDirProblem() error {
	if s.keyDirErr == nil {
		return nil
	}
	return input.Field(keyDirKey, input.Unavailable(s.keyDirErr))
}
