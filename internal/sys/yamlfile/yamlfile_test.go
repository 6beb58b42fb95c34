package yamlfile

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
)

func show(v Value) string {
	var parts []string
	for _, item := range v.Items {
		parts = append(parts, show(item))
	}
	for _, p := range v.Pairs {
		parts = append(parts, p.Key+"="+show(p.Value))
	}
	if v.Kind == List || v.Kind == Map {
		return "(" + strings.Join(parts, " ") + ")"
	}
	return v.Text
}

var valid = map[string]string{
	"":            "",
	"# nothing\n": "",
	"[010, 1.10, 0x1F, 1e3, True, no, .inf, '007', !!str 08, ~]": "(010 1.10 0x1F 1e3 True no .inf 007 08 )",
	"\ufeffa: 1\r\nb: x y\r\n":                                   "(a=1 b=x y)",
	"%YAML 1.2\n---\na: |-\n  text\n...\n":                       "(a=text)",
	"- &d {zone: z, host: h}\n- {host: i, <<: *d}\n":             "((zone=z host=h) (host=i zone=z))",
	"a:\t1\n\t\nb: 2 \t# two\n---\n":                             "(a=1 b=2)",
	"{\n\t\"a\": [\n\t\t\"x\\/y\"\n\t]\n}":                       "(a=(x/y))",
	"# caf\xe9\na: 1":                                            "(a=1)",
	"\t{\"a\": 1}":                                               "(a=1)",
	"\t# c\na:\n  -\tx\n \t# d\n  - \t{b: 1}\n":                  "(a=(x (b=1)))",
	"{store: s3://b?prefix=x, host: ::1}":                        "(store=s3://b?prefix=x host=::1)",
	"{name:a, host:2001:db8::1, zone:}":                          "(name=a host=2001:db8::1 zone=)",
	"a: 1\na: 2":                                                 "(a=1 a=2)",
	"{store: 's3://b?prefix=x', host: 2001:db8::1}":              "(store=s3://b?prefix=x host=2001:db8::1)",
}

func TestTextStaysAsTyped(t *testing.T) {
	for text, want := range valid {
		if v, err := Parse([]byte(text)); err != nil || show(v) != want {
			t.Errorf("%q: %s, %v; want %s", text, show(v), err, want)
		}
	}
}

func lines(n int, line func(int) string) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(line(i) + "\n")
	}
	return b.String()
}

// TestLimits bounds all that Parse allocates, which bounds its peak memory too.
func TestLimits(t *testing.T) {
	file := func(name string) string {
		data, err := os.ReadFile("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	key, half := strings.Repeat("k", 64), MaxMarks/2-100
	for name, c := range map[string]struct{ text, want string }{
		"merge bomb":            {file("merge.yaml"), "aliases expand"},
		"alias bomb":            {file("alias-c.yaml"), "aliases expand"},
		"aliased long text":     {"- &a " + strings.Repeat("x", 500_000) + "\n" + strings.Repeat("- *a\n", 1000), "aliases expand"},
		"alias of itself":       {"&a [*a]", "nested more than 16"},
		"deep brackets":         {strings.Repeat("[", half) + strings.Repeat("]", half), "nested more than 16"},
		"deeper brackets":       {strings.Repeat("[", MaxBytes), "punctuation"},
		"deep dashes":           {strings.Repeat("- ", half), "nested more than 16"},
		"deep indentation":      {lines(1000, func(i int) string { return strings.Repeat(" ", i) + "a:" }), "nested more than 16"},
		"long key":              {strings.Repeat("k", 500_000) + ": [" + strings.Repeat("a,", half) + "]", ""},
		"large":                 {strings.Repeat("x", MaxBytes+1), "the limit is"},
		"UTF-16":                {"\xff\xfea\x00", "UTF-16"},
		"long list":             {strings.Repeat("- a\n", half), ""},
		"long list of nulls":    {strings.Repeat("-\n", 2*half), ""},
		"many keys":             {lines(half, func(i int) string { return fmt.Sprint("k", i, ": v") }), ""},
		"many keys in brackets": {"[\n" + lines(half, func(i int) string { return fmt.Sprint("k", i, ": v") }) + "]", "line"},
		"many empty keys":       {lines(MaxMarks/3-100, func(i int) string { return "- k:" }), ""},
		"many documents":        {strings.Repeat("---\na\n", half), "more than one"},
		"long paths":            {strings.Repeat("{"+key+": ", MaxDepth-1) + "[" + strings.Repeat("a,", 2*half) + "a]" + strings.Repeat("}", MaxDepth-1), ""},
		"long text":             {"a: " + strings.Repeat("x ", MaxBytes/2-10), ""},
	} {
		t.Run(name, func(t *testing.T) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err := Parse([]byte(c.text))
			runtime.ReadMemStats(&after)
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %.200v, want %q", err, c.want)
			}
			if used := (after.TotalAlloc - before.TotalAlloc) >> 20; used > 80 {
				t.Errorf("allocated %d MiB", used)
			}
		})
	}
}

func FuzzParse(f *testing.F) {
	for text := range valid {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		v, err := Parse(data)
		if n := len(show(v)); err == nil && n > 64*MaxExpanded {
			t.Errorf("%q expands to %d bytes", data, n)
		}
	})
}
