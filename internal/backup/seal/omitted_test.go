package seal

import (
	"io"
	"testing"
)

func TestOmitted(t *testing.T) {
	for name, row := range map[string]struct {
		blank                    Omitted
		newest                   *Protection
		stores, verifies, silent bool
	}{
		"the store is unread":          {Omitted{Recipient: true}, nil, false, true, true},
		"there never were keys":        {Omitted{true, true, true}, &Protection{}, true, true, true},
		"the owner has said none":      {Omitted{}, &Protection{Encrypted: true, Signed: true, Readable: true}, true, true, true},
		"backups were encrypted":       {Omitted{Recipient: true}, &Protection{Encrypted: true}, false, true, false},
		"backups were only signed":     {Omitted{Recipient: true}, &Protection{Signed: true}, true, true, true},
		"the signing key is omitted":   {Omitted{SignKey: true}, &Protection{Signed: true}, false, false, false},
		"only the identity is omitted": {Omitted{Identity: true}, &Protection{Encrypted: true, Readable: true}, true, true, false},
		"it has always been offline":   {Omitted{Identity: true}, &Protection{Encrypted: true}, true, true, true},
	} {
		s := New(Keys{Omitted: row.blank})
		if row.newest != nil {
			s.SawNewest(*row.newest)
			s.SawNewest(Protection{}) // an earlier release stores a plain one
		}
		_, encrypting := s.Encrypt(io.Discard)
		_, signing := s.Sign(nil)
		_, naming := s.Signer()
		for i, err := range []error{encrypting, signing, naming} {
			if (err == nil) != row.stores {
				t.Errorf("%s: call %d: %v", name, i, err)
			}
		}
		if err := s.Verify(nil, nil); (err == nil) != row.verifies {
			t.Errorf("%s: verifying: %v", name, err)
		}
		if problems := s.Check(); (problems == nil) != row.silent {
			t.Errorf("%s: problems: %v", name, problems)
		}
	}
}
