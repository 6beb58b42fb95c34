package bugreport

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestText(t *testing.T) {
	for in, want := range map[string]string{
		"adding learner b at https://10.0.0.2:2380: no quorum":                      "=",
		"a=http://10.0.0.1:2380,b=http://[::1]:2380,c=10.0.0.3":                     "=",
		"s3://bucket/prod?region=eu-west-1&use_path_style=true":                     "=",
		"run `quorate recover --lost n2,n3`, or set --quota-backend-bytes=8000000":  "=",
		`Get "https://10.0.0.2:2378/v1/report": EOF`:                                "=",
		`Put "https://b.s3.example/k?X-Amz-Signature=SECRET&SECRET": EOF`:           `Put "https://b.s3.example/[omitted]?X-Amz-Signature=[omitted]&[omitted]": EOF`,
		"a=http://h:1,b=http://ann:SE/CR@ET@h:2":                                    "a=http://h:1,b=http://[omitted]@h:2",
		"http://ann:SE#CRET@h:2":                                                    "http://[omitted]",
		"s3://b?endpoint=https%3A%2F%2Fann%3ASECRET%40h%2F&profile=SECRET":          "s3://b?endpoint=https://[omitted]@h/&profile=[omitted]",
		"etcd://h:2379/SECRET failed":                                               "etcd://h:2379/[omitted] failed",
		"exec:///bin/peers?arg=SECRET#SECRET":                                       "exec:///bin/peers?arg=[omitted]",
		`order: rewind --prefix '"SECRET\xff"' --quoted --at 5 --into SECRET, by x`: "order: rewind --prefix [omitted]",
		"quorate rewind secret/SECRET -n SECRET --at 5":                             "quorate rewind [omitted]",
		"quorate rewind --at history=1/0":                                           "quorate rewind --at history=1/0",
		"quorate rewind --prefix=-SECRET\nSECRET":                                   "quorate rewind --prefix [omitted]",
		`range key:"SE\"CRET" took too long`:                                        "range key:[omitted] took too long",
		`cut short: key:"SECR\`:                                                     "cut short: key:[omitted]",
		"key[0]=(hex)534543524554 on leaf page; [83 69 67 82 69 84]":                "key[0]=[omitted] on leaf page; [omitted]",
		"rejected --auth-token=jwt,priv-key=SECRET and --x-password=1234":           "rejected --auth-token=[omitted] and --x-password=[omitted]",
		"Authorization: AWS4 SECRET":                                                "Authorization: [omitted]",
		"AccountName=a;AccountKey=SECRET;x":                                         "AccountName=a;AccountKey=[omitted];x",
	} {
		if want == "=" {
			want = in
		}
		if got := new(Redactor).Text(in); got != want {
			t.Errorf("%s\n got %s\nwant %s", in, got, want)
		}
	}
}

func TestUnlistedFieldsAreOmitted(t *testing.T) {
	got, err := new(Redactor).JSON(map[string]any{"name": "a", "index": uint64(1<<64 - 1), "since": "2026-01-02T03:04:05Z",
		"new": map[string]any{"newer": []string{"SECRET"}}, "prefix": "5s", "invitations": map[string]string{"8e9e": "disk"},
		"adopted_flags": []string{"--snapshot-count=5", "--auth-token", "SECRET", "SECRET"}})
	want := `{"adopted_flags":["--snapshot-count=5","--auth-token","[omitted]","[omitted]"],"index":18446744073709551615,` +
		`"invitations":{"8e9e":"disk"},"name":"a","new":{"newer":["[omitted]"]},"prefix":"[omitted]","since":"2026-01-02T03:04:05Z"}`
	if err != nil || string(got) != want {
		t.Errorf("got %s, %v", got, err)
	}
}

// What the settings omit is erased from other text too, where no rule would find it.
func TestSettings(t *testing.T) {
	shown, r := Settings{Password: "SECRET-1", Environ: []string{"AWS_ACCESS_KEY_ID=SECRET-2", "ETCD_AUTH_TOKEN=SECRET-3", "ETCD_MAX_WALS=7", "OTHER=SECRET"},
		Values: map[string]any{"peers": "etcd://h:2379/SECRET-4", "etcd-flags": []string{"--log-level=warn", "--new=SECRET-5"}, "new": "SECRET",
			"dead-after": time.Minute, "tls-names": []string{"lb"}}}.redact()
	want := `{"dead-after":"1m0s","etcd-environment":["--auth-token=[omitted]","--max-wals=7"],"etcd-flags":["--log-level=warn","--new=[omitted]"],` +
		`"new":"[omitted]","peers":"etcd://h:2379/[omitted]","tls-names":["lb"]}`
	if got := string(encode(shown)); got != want {
		t.Errorf("got %s", got)
	}
	if got := r.Text("SECRET-1 SECRET-2 SECRET-3 /registry/SECRET-4 SECRET-5"); strings.Contains(got, "SECRET") {
		t.Errorf("got %s", got)
	}
}

func TestEtcdLog(t *testing.T) {
	const log = `{"level":"warn","ts":"2026-01-02T03:04:05.678Z","msg":"apply request took too long","took":"1.5s","request":"key:SECRET","new":{"SECRET":1}}
{"level":"info","msg":"granted","key":"5s","user-name":"SECRET","steps":["SECRET"]}
{"level":"debug","msg":"SECRET"}
{"level":"info","msg":"torn SECRET
2026-01-02 03:04:05.678901 W | etcdserver: read-only range request SECRET
2026-01-02 03:04:05.678901 W | rafthttp: lost the connection
panic: bad key "SECRET"

goroutine 7 [running]:
go.etcd.io/bbolt.(*Tx).check(0x534543524554, {0x1, 0x2})
	/go/bbolt/tx.go:12 +0x1f
SECRET
`
	const want = `{"ts":"2026-01-02T03:04:05.678Z","level":"warn","msg":"apply request took too long","new":"[omitted]","request":"[omitted]","took":"1.5s"}
{"level":"info","msg":"granted","key":"[omitted]","steps":"[omitted]","user-name":"[omitted]"}
[lines omitted: 3]
2026-01-02 03:04:05.678901 W | rafthttp: lost the connection
panic: bad key [omitted]
goroutine 7 [running]:
go.etcd.io/bbolt.(*Tx).check
	/go/bbolt/tx.go:12
[lines omitted: 1]
`
	if got := new(Redactor).log(etcdFields, []byte(log)); got != want {
		t.Errorf("got\n%s", got)
	}
}

func TestRecentLogIsBounded(t *testing.T) {
	var recent RecentLog
	log := slog.New(recent.Handler())
	const lines = 20_000
	for i := range lines {
		log.Info("line", "n", i+1)
	}
	got := string(recent.read())
	if len(got) < recentSize || len(got) > 3*recentSize || got[0] != '{' || !strings.HasSuffix(got, fmt.Sprintf("%d}\n", lines)) {
		t.Errorf("%d bytes, ending in %s", len(got), got[len(got)-80:])
	}
}
