package app

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/user"
	"strconv"
	"strings"
	"syscall"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/deploy/unit"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/access"
	"github.com/quorate/quorate/internal/sys/slice"
)

// packagedUser is the user of the service that the packages and deploy commands install.
const packagedUser = "quorate"

// account is a user and its groups.
type account struct {
	uid, gid int
	groups   []int
	home     string
	because  string // why it is taken for the service's user
}

// BecomeService makes this process the user that the agent runs as, and says who that is. name
// is the operator's choice, or "". packaged says that c is the installed service's configuration.
// Only root changes; anyone else is taken for the service's user.
func BecomeService(name string, c config.Config, packaged bool) (who string, err error) {
	a, found := account{}, false
	if name != "" {
		if a, found = accountOf(name); !found {
			return "", fmt.Errorf("user: %s: no such user; give a name, or UID:GID", name)
		}
	} else if os.Geteuid() == 0 {
		a, found = serviceAccount(c, packaged)
	}
	if !found || a.uid == os.Geteuid() {
		if who = access.UserName(os.Geteuid()); name == "" && os.Geteuid() == 0 {
			who += "; give --user if the service runs as another"
		}
		return who, nil
	}
	who = access.UserName(a.uid)
	if os.Geteuid() != 0 {
		return "", fmt.Errorf("user: only root can check as %s", who)
	}
	if err := a.become(); err != nil {
		return "", fmt.Errorf("user: changing to %s: %w", who, err)
	}
	// Root's credential files and working directory are not the service's.
	return who + a.because, os.Setenv("HOME", a.home)
}

// BecomeInstalled is BecomeService for the installed service's configuration. Root also takes on
// the groups and capabilities that systemd gives u, which may be nil.
func BecomeInstalled(name string, c config.Config, u unit.Installed) (who string, err error) {
	a, found := accountOf(cmp.Or(name, u.User()))
	if u == nil || !found || os.Geteuid() != 0 {
		return BecomeService(name, c, true)
	}
	who = access.UserName(a.uid)
	if own, found := accountOf(u.User()); found && own.uid == a.uid {
		who += ", the service's user"
		a.groups = append(a.groups, groupIDs(u["SupplementaryGroups"])...)
		if ids := groupIDs(u["Group"]); len(ids) == 1 && !strings.Contains(name, ":") {
			a.gid = ids[0]
		}
	}
	if err := withCapabilities(u.Capabilities(a.uid), a.become); err != nil {
		return "", fmt.Errorf("user: changing to %s: %w", who, err)
	}
	return who, os.Setenv("HOME", a.home)
}

func (a account) become() error {
	return errors.Join(syscall.Setgroups(a.groups), syscall.Setgid(a.gid), syscall.Setuid(a.uid))
}

// groupIDs takes names and numbers, separated by spaces.
func groupIDs(list string) []int {
	groups := strings.Fields(list)
	for i, name := range groups {
		if g, err := user.LookupGroup(name); err == nil {
			groups[i] = g.Gid
		}
	}
	return numbers(groups)
}

func serviceAccount(c config.Config, packaged bool) (account, bool) {
	if p, running, _ := etcd.Find(c.DataDir, c.EtcdDataDir); running && p.Ours() {
		if a, ok := accountOfProcess(p.PID()); ok {
			a.because = ", who runs this node's etcd"
			return a, true
		}
	}
	if info, err := os.Stat(c.DataDir); err == nil && (ownerOf(info).Uid != 0 || !packaged) {
		s := ownerOf(info)
		a, ok := accountOf(fmt.Sprint(s.Uid))
		if !ok {
			a, _ = accountOf(fmt.Sprint(s.Uid, ":", s.Gid))
		}
		a.because = ", who owns " + c.DataDir
		return a, true
	}
	a, exists := accountOf(packagedUser)
	a.because = ", the service's user"
	return a, packaged && exists
}

func ownerOf(info os.FileInfo) *syscall.Stat_t { return info.Sys().(*syscall.Stat_t) }

// accountOf takes a name, a UID that has a name, or UID:GID.
func accountOf(name string) (a account, ok bool) {
	a.home = "/"
	if _, err := fmt.Sscanf(name, "%d:%d\n", &a.uid, &a.gid); err == nil {
		return a, a.uid >= 0 && a.gid >= 0
	}
	u, err := user.Lookup(name)
	if err != nil {
		if u, err = user.LookupId(name); err != nil {
			return a, false
		}
	}
	ids, _ := u.GroupIds() // without them it has fewer rights, not more
	a.uid, _ = strconv.Atoi(u.Uid)
	a.gid, _ = strconv.Atoi(u.Gid)
	a.groups, a.home = numbers(ids), u.HomeDir
	return a, true
}

func accountOfProcess(pid int) (account, bool) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	ids := map[string][]int{}
	for line := range strings.Lines(string(status)) {
		key, values, _ := strings.Cut(line, ":")
		ids[key] = numbers(strings.Fields(values))
	}
	if err != nil || len(ids["Uid"]) == 0 || len(ids["Gid"]) == 0 {
		return account{}, false
	}
	a, _ := accountOf(strconv.Itoa(ids["Uid"][0])) // for its home
	a.uid, a.gid, a.groups = ids["Uid"][0], ids["Gid"][0], ids["Groups"]
	return a, true
}

func numbers(texts []string) []int {
	return slice.Pick(texts, func(text string) (int, bool) {
		n, err := strconv.Atoi(text)
		return n, err == nil
	})
}
