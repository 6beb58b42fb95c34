package config

import (
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/backup/seal/kms"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/input"
)

// Sealing is which keys seal and open what is stored of the cluster. Secrets
// are in files alone, which are read at each use.
type Sealing struct {
	BackupKeyDir        string `json:"-" env:"QUORATE_BACKUP_KEY_DIR" placeholder:"DIR" help:"Directory from quorate keygen or quorate backup keygen, whose keys encrypt, decrypt, sign and verify backups. It may hold only some of the files; a restore needs identity.txt and verify.pem. The flag for a single key overrides its file. Default: --keys."`
	BackupRecipient     Words  `env:"QUORATE_BACKUP_RECIPIENT" placeholder:"AGE1…" help:"Encrypt backups for this age recipient; repeat it for several. A restore needs the matching identity, so keep a copy away from these machines. The value none turns encryption off."`
	BackupIdentityFile  string `env:"QUORATE_BACKUP_IDENTITY_FILE" placeholder:"FILE" help:"File of age identities that decrypt backups, from age-keygen or quorate backup keygen. Without it a node can take backups, but cannot verify or restore them. To take it from a node that had it, use the value none."`
	BackupKMS           string `name:"backup-kms" env:"QUORATE_BACKUP_KMS" placeholder:"URL" help:"Key service that decrypts --backup-identity-file: awskms://alias/NAME?region=…, gcpkms://projects/… or azurekeyvault://…. Default: the file is not encrypted."`
	BackupSignKeyFile   string `env:"QUORATE_BACKUP_SIGN_KEY_FILE" placeholder:"FILE" help:"PEM ed25519 private key that signs backups. With it or --backup-verify-key-file, quorate refuses backups without a trusted signature, and a store that has lost its newest signed backup. The value none turns signatures off."`
	BackupVerifyKeyFile Words  `env:"QUORATE_BACKUP_VERIFY_KEY_FILE" paths:"" placeholder:"FILE" help:"PEM ed25519 public key to trust as well; repeat it when rotating keys."`
	BackupAllowUnsigned bool   `type:"setting" env:"QUORATE_BACKUP_ALLOW_UNSIGNED" help:"Accept unsigned backups, such as those from before signing was on, and a store that has lost its newest backups. A wrong signature is still refused."`

	// keyDirRead says that the other fields include BackupKeyDir's keys, as they do in a child process's job.
	keyDirRead bool
	keyDirErr  error
	// declined has a Config's other keys too.
	declined declined
}

// Keys are the keys as package seal takes them.
func (s Sealing) Keys() seal.Keys {
	s = s.withKeyDir()
	k := seal.Keys{Recipients: slices.Clone(s.BackupRecipient), IdentityFile: s.BackupIdentityFile, SignKeyFile: s.BackupSignKeyFile,
		VerifyKeyFiles: slices.Clone(s.BackupVerifyKeyFile), AllowUnsigned: s.BackupAllowUnsigned, Unread: s.keyDirProblem()}
	if s.BackupKMS != "" {
		k.Unwrap = kms.Unwrap(s.BackupKMS)
	}
	return k
}

// Sealer seals and opens with these keys; nil when there are none.
func (s Sealing) Sealer() *seal.Sealer { return seal.New(s.Keys()) }

// errKeyNotGiven is the problem of a backup key that another setting needs. A member with data starts without it.
var errKeyNotGiven = input.Unavailable(input.ErrNotGiven)

func (s Sealing) check(p *problems) {
	s = s.withKeyDir()
	*p = append(*p, s.Sealer().Check()...)
	if s.BackupKMS == "" {
		return
	}
	p.add("backup-kms", kms.Validate(s.BackupKMS))
	if s.BackupIdentityFile == "" {
		p.say("backup-identity-file", "%w, and backup-kms is", errKeyNotGiven)
	}
}

// paths are the files, to be made absolute.
func (s *Sealing) paths() []*string {
	all := []*string{&s.BackupKeyDir, &s.BackupIdentityFile, &s.BackupSignKeyFile}
	for i := range s.BackupVerifyKeyFile {
		all = append(all, &s.BackupVerifyKeyFile[i])
	}
	return all
}

// checkSealing is what only a node that takes backups can have wrong.
func (c Config) checkSealing(p *problems) {
	c.Sealing = c.withAgentsKeyDir()
	c.Sealing.check(p)
	if err := c.IncompleteKeys(); err != nil && !c.elsewhere {
		*p = append(*p, err)
	}
	if len(c.BackupVerifyKeyFile) > 0 && c.BackupSignKeyFile == "" && !c.BackupAllowUnsigned {
		p.say("backup-sign-key-file", "%w, and backup-verify-key-file is: this node would refuse its own backups", errKeyNotGiven)
	}
	if c.BackupCopy == "" {
		return
	}
	if c.Store == "" {
		p.say("store", "%w, and backup-copy is", input.ErrNotGiven)
	}
	if store.Same(c.BackupCopy, c.Store) {
		p.say("backup-copy", "is the same as --store; choose another store")
	}
	p.add("backup-copy", store.Validate(c.BackupCopy))
}

// warnings are what works and is probably not meant.
func (s Sealing) warnings() (all []string) {
	switch {
	case len(s.BackupRecipient) > 0 && s.BackupIdentityFile == "":
		all = append(all, "backup-identity-file: not given, and backup-recipient is: this node cannot verify or restore backups, so it cannot recover from a total loss by itself")
	case len(s.BackupRecipient) == 0 && s.BackupIdentityFile != "" && !s.declined.has(recipientKey):
		all = append(all, "backup-recipient: not given, and backup-identity-file is: backups are not encrypted")
	}
	return all
}

// Place is where what a cluster has stored is, for commands that read the store
// themselves, without any agent.
type Place struct {
	Store   string `env:"QUORATE_STORE" group:"The store" placeholder:"URL" help:"The cluster's object store, as for quorate run."`
	Cluster string `env:"QUORATE_CLUSTER" group:"The store" default:"quorate" placeholder:"NAME" help:"The cluster's name (default ${default})."`
}

// Where returns the store's URL and the cluster's name.
func (l Place) Where() (url, cluster string) { return l.Store, l.Cluster }

// Validate says everything that is wrong, each problem beginning with its key.
func (l Place) Validate() []error {
	var p problems
	if l.Store == "" {
		p.say("store", "not given: pass the agents' --store, or their configuration file with --config. On an agent's machine, use sudo, or set QUORATE_DATA_DIR to its --data-dir")
	} else {
		p.add("store", store.Validate(l.Store))
	}
	if !clusterName.MatchString(l.Cluster) {
		p.say("cluster", "%q: want 1 to 63 letters, digits, dots, dashes or underscores, a letter or digit first", l.Cluster)
	}
	return p
}

// Stored is where a cluster's backups are and how they are sealed.
type Stored struct {
	Place
	Sealing `group:"Keys"`
}

// Validate says everything that is wrong, each problem beginning with its key.
func (s Stored) Validate() []error {
	p := problems(s.Place.Validate())
	s.Sealing.check(&p)
	return p
}

// absolutePaths makes paths mean the same in whatever directory a process runs.
func absolutePaths(paths []*string) {
	for _, p := range paths {
		if abs, err := filepath.Abs(*p); err == nil && *p != "" {
			*p = abs
		}
	}
}
