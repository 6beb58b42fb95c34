package config

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/slice"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// Unconfigured names the settings that an adopted node has only because --backup-only found them,
// or returns nil. They are lost with the data directory, and the store must not name files. c is filled.
func (c Config) Unconfigured() error {
	all := slice.Map(c.onlyFound(), func(s foundSetting) string { return c.spelled(s.key, s.value) })
	if len(all) == 0 {
		return nil
	}
	return fmt.Errorf("this node would not come back after losing its disk, because some of its settings are only in %s; add %s to %s, and restart the agent",
		c.DataDir, strings.Join(all, ", "), c.settingsPlace())
}

type foundSetting struct{ key, value string }

// onlyFound leaves out what is given, and what an empty data directory would lead to anyway.
func (c Config) onlyFound() (all []foundSetting) {
	if c.found == nil || c.BackupOnly {
		return nil
	}
	add := func(key, value, otherwise string) {
		if value != "" && value != otherwise && !c.isGiven(key) {
			all = append(all, foundSetting{key, value})
		}
	}
	hostname, _ := os.Hostname()
	add("peers", c.Peers, "")
	add("name", c.Name, hostname)
	add("listen-host", c.ListenHost, listen(c.Host, false))
	add("client-port", strconv.Itoa(c.ClientPort), "2379")
	add("peer-port", strconv.Itoa(c.PeerPort), "2380")
	add("etcd-data-dir", c.EtcdDataDir, filepath.Join(c.DataDir, "etcd"))
	addTLS := func(prefix string, used, found tlsfiles.Files) {
		if used.Cert == "" || used.Cert != found.Cert || c.isGiven(prefix+"cert-file") {
			return
		}
		add(prefix+"cert-file", used.Cert, "")
		add(prefix+"key-file", used.Key, "")
		add(prefix+"trusted-ca-file", used.CA, "")
		add(prefix+"client-cert-auth", strconv.FormatBool(used.ClientCertAuth), "false")
	}
	addTLS("", c.Files(), c.found.Client)
	addTLS("peer-", c.PeerFiles(), c.found.Peer)
	return all
}

// plainYAML matches values that need no quotes.
var plainYAML = regexp.MustCompile(`^[\w/]([\w/.,:=-]*[\w/])?$`)

// spelled is a setting as a line of the configuration file or, without a file, as a flag.
func (c Config) spelled(key, value string) string {
	switch {
	case c.File == "":
		return "`--" + key + "=" + human.ShellWord(value) + "`"
	case !plainYAML.MatchString(value):
		value = strconv.Quote(value)
	}
	return "`" + key + ": " + value + "`"
}

// settingsPlace is where what spelled returns goes.
func (c Config) settingsPlace() string { return cmp.Or(c.File, "the command line") }

// peersAdvice says what to add to a configuration without peers.
func (c Config) peersAdvice() string {
	return fmt.Sprintf("add %s to %s, with every member; after a lost disk, use the names and addresses that they had",
		c.spelled("peers", "NAME=HOST"), c.settingsPlace())
}
