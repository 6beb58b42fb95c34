package unit

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Installed are the properties of a service with all its drop-ins. Nil is no service, and forbids nothing.
type Installed map[string]string

// ParseInstalled reads the output of `systemctl show`.
func ParseInstalled(shown string) Installed {
	u := Installed{}
	for line := range strings.Lines(shown) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		u[key] = value
	}
	if u["LoadState"] != "loaded" {
		return nil
	}
	return u
}

// User is the name or the ID of the service's user.
func (u Installed) User() string { return cmp.Or(u["User"], "root") }

// capabilities are the numbers of those that decide about access to files, ports and other processes.
var capabilities = map[string]int{"cap_chown": 0, "cap_dac_override": 1, "cap_dac_read_search": 2, "cap_fowner": 3, "cap_net_bind_service": 10, "cap_sys_ptrace": 19}

// Capabilities is the mask of what the service has as that user. Root keeps those that do not bear on access.
func (u Installed) Capabilities(uid int) uint64 {
	bounding, ambient := strings.Fields(u["CapabilityBoundingSet"]), strings.Fields(u["AmbientCapabilities"])
	var has, lacks uint64
	for name, number := range capabilities {
		if !slices.Contains(bounding, name) {
			lacks |= 1 << number
		} else if slices.Contains(ambient, name) {
			has |= 1 << number
		}
	}
	if uid == 0 {
		return ^lacks
	}
	return has
}

// Access is what a service's mounts allow at a path, whatever its owner and mode.
type Access int

// From least to most.
const (
	Hidden Access = iota
	ReadOnly
	Writable
)

// AccessTo also returns the setting that decides: the one with the deepest path above the file.
// resolve follows the links in a path.
func (u Installed) AccessTo(file string, resolve func(string) string) (access Access, setting string) {
	access, file = Writable, resolve(file)
	depth := -1
	rule := func(key string, a Access, dirs ...string) {
		for _, dir := range dirs {
			dir = strings.TrimSuffix(resolve(dir), "/")
			// Only a bind mount brings something back into a hidden directory.
			if strings.HasPrefix(file+"/", dir+"/") && (a == Hidden || len(dir) >= depth && (access != Hidden || strings.HasPrefix(key, "Bind"))) {
				access, setting, depth = a, key, len(dir)
			}
		}
	}
	homes := []string{"/home", "/root", "/run/user"}
	switch u["ProtectSystem"] {
	case "strict":
		rule("ProtectSystem", ReadOnly, "/")
		rule("ProtectSystem", Writable, append(homes, "/dev")...)
	case "full":
		rule("ProtectSystem", ReadOnly, "/usr", "/boot", "/etc")
	case "yes":
		rule("ProtectSystem", ReadOnly, "/usr", "/boot")
	}
	switch u["ProtectHome"] {
	case "yes", "tmpfs":
		rule("ProtectHome", Hidden, homes...)
	case "read-only":
		rule("ProtectHome", ReadOnly, homes...)
	}
	if cmp.Or(u["PrivateTmp"], "no") != "no" {
		rule("PrivateTmp", Hidden, "/tmp", "/var/tmp")
	}
	for _, l := range pathLists {
		rule(l.key, l.access, u.paths(l.key, l.base)...)
	}
	return access, setting
}

// pathLists are the settings that list paths. At the same path, a later one wins.
var pathLists = []struct {
	key, base string
	access    Access
}{
	{"StateDirectory", "/var/lib", Writable}, {"CacheDirectory", "/var/cache", Writable}, {"LogsDirectory", "/var/log", Writable}, {"RuntimeDirectory", "/run", Writable},
	{"ReadWritePaths", "/", Writable}, {"BindPaths", "/", Writable},
	{"ReadOnlyPaths", "/", ReadOnly}, {"BindReadOnlyPaths", "/", ReadOnly}, {"InaccessiblePaths", "/", Hidden},
}

// listItem is a word, which systemctl puts in quotes if it has a space.
var listItem = regexp.MustCompile(`"[^"]*"|\S+`)

func (u Installed) paths(key, base string) (all []string) {
	for _, item := range listItem.FindAllString(u[key], -1) {
		if parts := strings.Split(item, ":"); strings.HasPrefix(key, "Bind") && len(parts) > 1 {
			item = parts[1]
		}
		all = append(all, path.Join(base, strings.TrimLeft(strings.Trim(item, `"`), "-+")))
	}
	return all
}

// Required are the writable paths without which systemd does not start the service. It makes those of StateDirectory itself.
func (u Installed) Required() (all []string) {
	for _, item := range listItem.FindAllString(u["ReadWritePaths"], -1) {
		if item = strings.Trim(item, `"`); path.IsAbs(item) && !slices.Contains(u.paths("StateDirectory", "/var/lib"), path.Clean(item)) {
			all = append(all, item)
		}
	}
	return all
}
