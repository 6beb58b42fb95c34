package seal

import (
	"io"
	"testing"
)

func TestBlank(t *testing.T) {
	for name, row := range map[string]struct {
		blank                    Blank
		newest                   *Protection
		stores, verifies, silent bool
	}{
		"the store is unread":        {Blank{Recipient: true}, nil, false, true, true},
		"there never were keys":      {Blank{true, true, true}, &Protection{}, true, true, true},
		"the settings are removed":   {Blank{}, &Protection{true, true, true}, true, true, true},
		"backups were encrypted":     {Blank{Recipient: true}, &Protection{Encrypted: true}, false, true, false},
		"backups were only signed":   {Blank{Recipient: true}, &Protection{Signed: true}, true, true, true},
		"the signing key is empty":   {Blank{SignKey: true}, &Protection{Signed: true}, false, false, false},
		"only the identity is empty": {Blank{Identity: true}, &Protection{Encrypted: true, Readable: true}, true, true, false},
		"it has always been offline": {Blank{Identity: true}, &Protection{Encrypted: true}, true, true, true},
	} {
		s := New(Keys{Blank: row.blank})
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
