package human

import (
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Escaped returns bytes from etcd as one line that is safe for a terminal. Plain text stays as it
// is. Anything else is put in double quotes, with Go's escapes.
func Escaped(text string) string {
	plain := text != "" && text[0] != '"' && strings.TrimSpace(text) == text && utf8.ValidString(text) &&
		!strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) })
	if plain {
		return text
	}
	return strconv.Quote(text)
}

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// KeyFlag returns a flag and its key, to be pasted into a shell.
func KeyFlag(flag, key string) string {
	separator, quoted := " ", ""
	if strings.HasPrefix(key, "-") {
		separator = "="
	}
	if escaped := Escaped(key); escaped != key {
		key, quoted = escaped, " --quoted"
	}
	return flag + separator + ShellWord(key) + quoted
}

// ShellWord quotes text for a POSIX shell, if it needs that.
func ShellWord(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
