package cli

import (
	"slices"
	"strings"
)

// etcdctlLine is etcdctl's command line, as far as quorate must understand it.
type etcdctlLine struct {
	// flags are by their long names. The values of a repeated flag are joined by commas.
	flags givenFlags
	words []string // the command and its arguments
	tail  bool     // it has a --
}

// etcdctlValueFlags take the next argument as their value: the global ones, and that of `lock`.
var etcdctlValueFlags = []string{"endpoints", "discovery-srv", "discovery-srv-name", "cacert", "cert", "key", "user", "password", "auth-jwt-token",
	"write-out", "dial-timeout", "command-timeout", "keepalive-time", "keepalive-timeout", "max-request-bytes", "max-recv-bytes", "ttl"}

var etcdctlShortFlags = map[string]string{"-d": "discovery-srv", "-w": "write-out", "-i": "interactive"}

func parseEtcdctlLine(args []string) etcdctlLine {
	line := etcdctlLine{flags: givenFlags{}}
	for i := 0; i < len(args); i++ {
		arg := args[i]
		if arg == "--" {
			line.words, line.tail = append(line.words, args[i+1:]...), true
			break
		}
		if len(arg) < 2 || arg[0] != '-' {
			line.words = append(line.words, arg)
			continue
		}
		name, value, hasValue := strings.Cut(arg[2:], "=")
		if arg[1] != '-' {
			name, value, hasValue = etcdctlShortFlags[arg[:2]], strings.TrimPrefix(arg[2:], "="), len(arg) > 2
		}
		if !hasValue && slices.Contains(etcdctlValueFlags, name) && i+1 < len(args) {
			i++
			value = args[i]
		}
		line.flags[name] = givenFlag{value: strings.TrimPrefix(line.flags[name].value+","+value, ","), typed: true}
	}
	return line
}

// startsCommands reports that etcdctl may start a program, which inherits its variables.
func (l etcdctlLine) startsCommands() bool {
	switch {
	case len(l.words) == 0:
		return false
	case l.words[0] == "lock":
		return len(l.words) > 2
	}
	return l.words[0] == "watch" && (l.tail || l.flags.has("interactive"))
}
