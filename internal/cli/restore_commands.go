package cli

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/backup/hostfiles"
	"github.com/quorate/quorate/internal/backup/restore"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/etcd/locate"
	"github.com/quorate/quorate/internal/sys/human"
)

// restoreCommands writes the commands that a restore in place leaves to the operator.
type restoreCommands struct {
	sudo     string
	managers []manager
	typed    string // the flags of this run that every member needs too
	state    string // likewise, but not for the way back
	identity string // --token and --bump, if they do not follow from the state alone
	setup    string // the command that makes the backups continue on a new machine
	store    string // the further flags with which a machine without an agent reads the backups
}

// manager is what runs etcd, with the commands that stop and start it.
type manager struct {
	Name  string   `json:"name"`
	Stop  []string `json:"stop"`
	Start []string `json:"start"`
}

// memberCommand restores another member.
type memberCommand struct {
	Name    string `json:"name"`
	Command string `json:"command"`
	// GuessesDirs says that no agent is known there, so the command names directories like this member's.
	GuessesDirs bool `json:"guesses_dirs"`
}

// readingFlags say which backups a command reads, and how. stateFlags change what it builds from them.
var (
	readingFlags = slices.Concat([]string{"store", "cluster", "backup-allow-unsigned"}, keyFlags)
	stateFlags   = []string{"exact", "allow-old-auth"}
)

func restoreCommandsFor(k *kong.Context, c *restoreCmd, site restore.Site) (r restoreCommands) {
	if os.Geteuid() == 0 && (underSudo() || hasSudo()) {
		r.sudo = "sudo "
	}
	r.managers = managersOf(site, r.sudo)
	r.setup = setupCommand(c.Place, cmp.Or(c.KeysDir, c.BackupKeyDir))
	for _, f := range k.Flags() {
		switch isStore := slices.Contains(readingFlags, f.Name); {
		case f.Name == "cluster" && c.Cluster == config.DefaultCluster && !isGiven(k, "cluster"):
		case f.Name == "store" && isGiven(k, "store"):
			r.typed += flagText("store", absoluteStore(c.Store))
		case (f.Name == "token" || f.Name == "bump") && isGiven(k, f.Name):
			r.identity += flagsText(f)
		case f.Name == "files" && !c.Files:
			r.state += " --no-files"
		case slices.Contains(stateFlags, f.Name) && isGiven(k, f.Name):
			r.state += flagsText(f)
		case (isStore || f.Name == "config" || f.Name == "etcd") && isGiven(k, f.Name):
			r.typed += flagsText(f)
		case isStore:
			r.store += flagsText(f)
		}
	}
	return r
}

func hasSudo() bool {
	_, err := exec.LookPath("sudo")
	return err == nil
}

// absoluteStore makes a relative directory mean the same in another working directory.
func absoluteStore(url string) string {
	if path, err := filepath.Abs(url); err == nil && !strings.Contains(url, ":") {
		return path
	}
	return url
}

// flagsText writes a flag once for each of its values, and not at all if it is empty.
func flagsText(f *kong.Flag) (text string) {
	switch value := f.Target.Interface().(type) {
	case config.Words:
		for _, word := range value {
			text += flagText(f.Name, word)
		}
	case *string:
		text = flagText(f.Name, *value)
	case uint64:
		text = flagText(f.Name, value)
	default:
		if !f.Target.IsZero() {
			text = flagText(f.Name, value)
		}
	}
	return text
}

func systemdService(unit, sudo string) manager {
	unit = human.ShellWord(strings.TrimSuffix(cmp.Or(unit, "etcd"), ".service"))
	return manager{"systemd", []string{sudo + "systemctl stop " + unit}, []string{sudo + "systemctl start --no-block " + unit}}
}

// staticPods stops all of kubeadm's, because the API server and the controllers would keep their caches.
func staticPods(sudo string) manager {
	running, stopped := locate.Manifests, hostfiles.Stopped
	return manager{"kubeadm", []string{sudo + "mkdir -p " + stopped, sudo + "sh -c 'mv " + running + "/*.yaml " + stopped + "'"},
		[]string{sudo + "sh -c 'mv " + stopped + "/*.yaml " + running + "'"}}
}

// managersOf returns what runs the etcd, or each that may.
func managersOf(site restore.Site, sudo string) []manager {
	systemd, pods := systemdService(site.Unit, sudo), staticPods(sudo)
	manifests, _ := filepath.Glob("/etc/kubernetes/*/etcd.yaml")
	_, noKubelet := os.Stat(locate.Manifests)
	_, noSystemd := os.Stat("/run/systemd/system")
	switch {
	case site.Unit != "":
		return []manager{systemd}
	case site.InPod || len(manifests) > 0:
		return []manager{pods}
	case noKubelet != nil && noSystemd == nil:
		return []manager{systemd}
	}
	return []manager{systemd, pods}
}

// onNewPlane returns what starts the control plane on a new machine, and etcd before it.
func (c restoreCommands) onNewPlane(k hostfiles.Kubeadm) []manager {
	pods := staticPods(c.sudo)
	if !k.RunsEtcd {
		pods.Start = slices.Concat(systemdService("", c.sudo).Start, pods.Start)
	}
	pods.Start = append(pods.Start, c.sudo+"kubeadm init --config "+hostfiles.KubeadmConfig)
	return []manager{pods}
}

// forOthers returns the command for each other member. It names the members, so that no machine chooses others.
func (c restoreCommands) forOthers(r restore.Replacement) (all []memberCommand) {
	source := "--at " + human.ShellWord(restore.FixedPoint(r.Plan))
	if r.From != "" {
		source = "--from COPY"
	}
	if r.IsNewest {
		source += " --keep-writes"
	}
	for _, m := range r.Members {
		if m.Name == r.Self.Name {
			continue
		}
		command := c.restore(r, source, m.Name) + c.identity + c.state
		guesses := !slices.Contains(r.WithAgent, m.Name) || r.Name == "" // without a record here, there may be none there
		if guesses {
			command += c.store + placeFlags(r, m.Name)
		}
		all = append(all, memberCommand{m.Name, command, guesses})
	}
	return all
}

// forOtherMachines says how forOthers' commands change on a machine that differs from this one, or returns "".
func (c restoreCommands) forOtherMachines(r restore.Replacement) string {
	switch {
	case !slices.ContainsFunc(r.WithAgent, func(name string) bool { return name != r.Self.Name }):
		return ""
	case r.Name == "":
		return "On a member that still has its agent, leave out the store, the keys and --to."
	}
	return "On a new machine, add:" + c.store + " --to DATA-DIR"
}

// placeFlags names another member's directories, on the assumption that it is set up like this one.
func placeFlags(r restore.Replacement, name string) string {
	theirs := func(dir string) string {
		parts := strings.Split(dir, "/")
		for i := len(parts) - 1; i >= max(0, len(parts)-2); i-- {
			if base, suffix, dotted := strings.Cut(parts[i], ".etcd"); base == r.Self.Name && suffix == "" {
				if parts[i] = name; dotted {
					parts[i] += ".etcd"
				}
				break
			}
		}
		return human.ShellWord(strings.Join(parts, "/"))
	}
	flags := " --to " + theirs(r.DataDir)
	if r.WALDir != "" {
		flags += " --wal-dir " + theirs(r.WALDir)
	}
	return flags
}

// restore returns the command for one member, without the flags for its machine.
func (c restoreCommands) restore(r restore.Replacement, source, name string) string {
	return c.sudo + "quorate restore --in-place " + source + " --name " + human.ShellWord(name) + " --initial-cluster " + human.ShellWord(r.InitialCluster()) + c.typed
}

// back returns the command for a way back, if there is one. The old data's users are to return too.
func (c restoreCommands) back(r restore.Replacement, w restore.WayBack) []string {
	if w.Dir == "" {
		return nil
	}
	source := "--from " + human.ShellWord(w.Dir)
	if w.At != "" {
		source = "--at " + w.At
	}
	flags := " --allow-old-auth"
	if w.Bump > 0 {
		flags += flagText("bump", w.Bump)
	}
	return []string{c.here(r, source, flags)}
}

// keepOrGiveUp offers both ways on from a restore.UnstoredError. isFollowing says that another member was restored first.
func (c restoreCommands) keepOrGiveUp(r restore.Replacement, isFollowing bool) string {
	giveUp := "--at " + human.ShellWord(restore.FixedPoint(r.Plan))
	if r.From != "" {
		giveUp = "--from " + human.ShellWord(r.From)
	}
	keep, identity := "To keep them, restore this member's data:", c.identity
	if isFollowing { // with the first member's token, two different states would form one cluster
		keep, identity = "To keep them, restore this member's data, and then every other member again:", ""
	}
	text := keep + "\n    " + c.here(r, "--from "+human.ShellWord(r.DataDir), identity+c.state) +
		"\nTo give them up, restore without them:\n    " + c.here(r, giveUp, c.identity+c.state)
	if len(r.Members) > 1 {
		text += "\nIf other members still have their data, compare with --dry-run there. Begin on the one whose log has the highest term, and then index."
	}
	return text
}

// here returns a command for this member.
func (c restoreCommands) here(r restore.Replacement, source, flags string) string {
	if r.Name == "" { // no agent has recorded the store
		flags += c.store
	}
	return c.restore(r, source, r.Self.Name) + flags + placeFlags(r, r.Self.Name)
}
