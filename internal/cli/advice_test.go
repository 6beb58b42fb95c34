package cli

import (
	"strings"
	"testing"
)

// TestAdvice: each message names what the user has to do, or to know.
func TestAdvice(t *testing.T) {
	for line, want := range map[string]string{
		"tls init " + t.TempDir():                           "`quorate ssh deploy`, which copies it",
		"data log --agent=127.0.0.1":                        "unknown flag --agent",
		"rewind --at 1 --store=/none":                       "unknown flag --store",
		"backup list s3://id:hunter2@bucket":                "unexpected argument, perhaps",
		"status AGE-SECRET-KEY-1" + strings.Repeat("Q", 58): "unexpected argument, perhaps",
		"statsu": `did you mean "status"`,
		"backup list --store s3://b?secret_access_key=x": "AWS_ACCESS_KEY_ID",
		"pause --help":          "rolling restarts",
		"aws deploy --help-all": "sign.pem",
		"restore --to " + t.TempDir() + " --store " + t.TempDir(): `the store holds no snapshot of cluster "quorate"; check --store and --cluster`,
	} {
		out, errOut, _ := quorate(strings.Fields(line)...)
		if got := strings.Join(strings.Fields(out+errOut), " "); !strings.Contains(got, want) || strings.HasPrefix(got, "at: ") {
			t.Errorf("%s: want %q in: %s", line, want, got)
		}
	}
}
