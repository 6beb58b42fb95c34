package cli

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/sys/input"
)

// keyText is a key or a prefix as it was typed. Unlike kong's strings, it keeps bytes that are not UTF-8.
type keyText string

func (k *keyText) Decode(ctx *kong.DecodeContext) error {
	token, err := ctx.Scan.PopValue("key")
	if err == nil {
		*k = keyText(fmt.Sprint(token.Value))
	}
	return err
}

// quoting gives --quoted to a command that takes keys.
type quoting struct {
	Quoted bool `help:"Read a key or prefix in double quotes as it is printed, with escapes such as \\x00."`
}

// key returns the bytes that the value of a flag stands for.
func (q quoting) key(flag string, text keyText) (string, error) {
	if !q.Quoted || !strings.HasPrefix(string(text), `"`) {
		return string(text), nil
	}
	key, err := strconv.Unquote(string(text))
	if err != nil {
		return "", input.Bad(fmt.Errorf(`%s: %q is not a quoted key; want one such as "a\x00b"`, flag, string(text)))
	}
	return key, nil
}

// inJSON returns bytes as text if they are UTF-8, and otherwise for a field in base64.
func inJSON(data string) (text *string, binary []byte) {
	if utf8.ValidString(data) {
		return &data, nil
	}
	return nil, []byte(data)
}

// jsonKey is a key in JSON output: one of the two fields is set.
type jsonKey struct {
	Key       *string `json:"key,omitempty"`
	KeyBase64 []byte  `json:"key_base64,omitempty"`
}

func keyInJSON(key string) (k jsonKey) {
	k.Key, k.KeyBase64 = inJSON(key)
	return k
}

// jsonPrefix is a prefix in JSON output: one of the two fields is set.
type jsonPrefix struct {
	Prefix       *string `json:"prefix,omitempty"`
	PrefixBase64 []byte  `json:"prefix_base64,omitempty"`
}

func prefixInJSON(prefix string) (p jsonPrefix) {
	p.Prefix, p.PrefixBase64 = inJSON(prefix)
	return p
}

// counted returns a number with its noun, such as "1 key" or "2 keys".
func counted[N int | int64](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}
