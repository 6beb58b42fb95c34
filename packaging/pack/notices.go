package main

import (
	"fmt"
	"strings"
)

const noticesIntro = `quorate is licensed under the Apache License 2.0. It includes the third-party
software listed below. "stdlib" is Go's standard library and runtime.

The licences and notices follow the list. Each text appears once, under the
names of all files that hold it.

`

// notices returns the list of the modules, then their licences and notices.
func notices(modules []module) []byte {
	out := []byte(noticesIntro)
	var texts []string
	holders := map[string]string{}
	for _, m := range modules {
		out = fmt.Appendf(out, "  %s %s\n", m.path, m.version)
		for _, f := range m.files {
			text := strings.Trim(strings.ReplaceAll(f.text, "\r\n", "\n"), "\n")
			if holders[text] == "" {
				texts = append(texts, text)
			}
			holders[text] += fmt.Sprintf("%s %s: %s\n", m.path, m.version, f.name)
		}
	}
	rule := strings.Repeat("=", 80) + "\n"
	for _, text := range texts {
		out = fmt.Appendf(out, "\n%s%s%[1]s\n%[3]s\n", rule, holders[text], text)
	}
	return out
}
