package status

import (
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/quorate/quorate/internal/cluster"
)

// This is the only file that searches text, and it looks for none of quorate's sentences.

// hasAlarm tests that some member has that alarm. etcd's status gives alarms only as text.
func hasAlarm(kind cluster.AlarmKind) func(Status, Finding) bool {
	return func(s Status, _ Finding) bool {
		return s.some(func(n Node) bool { return quotes(n.Alarms, string(kind)) })
	}
}

// isDiskFull reports that an error quotes the operating system's for a full disk.
func isDiskFull(err string) bool {
	return strings.Contains(err, syscall.ENOSPC.Error()) || strings.Contains(err, syscall.EDQUOT.Error())
}

// quotes reports that one of the texts holds a reported error, as one error wraps another.
func quotes(texts []string, err string) bool {
	return err != "" && slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(text, err) })
}

// distrusts reports that Distrusted lists the node, as "name: error".
func (s Status) distrusts(n Node) bool {
	return slices.ContainsFunc(s.Distrusted, func(nameAndError string) bool { return strings.HasPrefix(nameAndError, n.Name+": ") })
}

// link matches a link in Markdown.
var link = regexp.MustCompile(`\[([^\]]+)\]\(([^)]+)\)`)

func withoutLinks(markdown string) string { return link.ReplaceAllString(markdown, "$1") }
