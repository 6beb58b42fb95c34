package cli

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/sys/scratch"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

func TestDataDecode(t *testing.T) {
	const web, db = "/registry/example.org/widgets/shop/web", "/registry/secrets/shop/db"
	put := func(key, value string) *pb.InternalRaftRequest {
		return &pb.InternalRaftRequest{Put: &pb.PutRequest{Key: []byte(key), Value: []byte(value)}}
	}
	widget := func(manager, size string) *pb.InternalRaftRequest {
		return put(web, `{"apiVersion":"example.org/v1","kind":"Widget","metadata":{"managedFields":["`+manager+`"]},"size":`+size+`}`)
	}
	dir := storefixture.WriteRequests(t, map[int64]*pb.InternalRaftRequest{
		10: widget("a", "1"),
		11: put(db, `{"apiVersion":"v1","kind":"Secret","data":{"password":"hunter22"}}`),
		41: widget("a", "9007199254740993"),
		42: widget("b", "9007199254740993"),
		43: widget("b", "9007199254740993"),
		44: put(db, `{"apiVersion":"v1","kind":"Secret","data":{"password":"hunter33"}}`),
		45: put(db, `{"data":{"password":"hunter44`),
		46: put(db, "k8s:enc:aescbc:v1:key1:\xff"),
		47: {DeleteRange: &pb.DeleteRangeRequest{Key: []byte(web)}},
	})
	run := func(args string) string {
		var out, notes bytes.Buffer
		if err := dispatch(t.Context(), append(strings.Fields("data "+args), "--store", "file://"+dir, "--cluster", "test"), &out, &notes); err != nil {
			return fmt.Sprintf("exit code %d: %v", exitCode(err), err)
		}
		if strings.Contains(args, "-o json") && !json.Valid(out.Bytes()) {
			t.Errorf("%s: invalid JSON: %s", args, &out)
		}
		return out.String() + notes.String()
	}
	const resized = web + "\n--- revision 10\n+++ revision 41\n@@ -1,4 +1,4 @@\n apiVersion: example.org/v1\n kind: Widget\n metadata: {}\n-size: 1\n+size: 9007199254740993\n"
	for args, want := range map[string]string{
		"get --at 10 " + web:             "---\n# " + web + "\napiVersion: example.org/v1\nkind: Widget\nmetadata: {}\nsize: 1\n1 key",
		"get --at 41 -o json " + web:     `"object":{"apiVersion":"example.org/v1","kind":"Widget","metadata":{},"size":9007199254740993}`,
		"get k":                          "# k\n# Not decoded: not a Kubernetes object.\n# 62\n",
		"get k -o json":                  `"value":"62","not_decoded":"not a Kubernetes object"}`,
		"get -o json " + db:              `"size":24,"not_decoded":"encrypted at rest","hidden":true}`,
		"get k --raw":                    "exit code 2: decode:",
		"get k --keys-only":              "exit code 2: decode:",
		"diff --from 40 --to 41":         resized + "0 added",
		"diff --from 40 --to 41 -o json": `"diff":"--- revision 10\n`,
		"diff --from 63 --values":        "new value: not a Kubernetes object.\n       - 61\n       + 62\n",
		"diff --from 44 --to 46":         "new value: encrypted at rest.\n--- revision 44\n+++ revision 46 (not decoded)\n",
		"log --to 10":                    "--- /dev/null\n+++ revision 10\n",
		"log --from 40 --to 41":          resized + "1 change",
		"log --from 40 --to 41 -o json":  `"new":{"create_revision":10,"mod_revision":41,"version":2,`,
		"log --from 41 --to 42":          "# Only managedFields or the encoding changed.\n",
		"log --from 42 --to 43":          "# The value is unchanged.\n",
		"log --from 43 --to 44":          "-  password: (hidden, old value)\n+  password: (hidden, new value)\n",
		"log --from 46":                  "--- revision 43\n+++ /dev/null\n",
	} {
		if got := run(args + " --decode"); !strings.Contains(got, want) {
			t.Errorf("%s:\n%s\nwant:\n%s", args, got, want)
		}
	}
	for _, args := range []string{"get --at 44 " + db, "get --at 45 " + db, "log", "diff --from 40 --to 44 --values", "diff --from 1 --to 45 --values", "diff --from 45 --values"} {
		for _, flags := range []string{" --decode", " --decode -o json"} {
			if got := run(args + flags); strings.Contains(got, "hunter") || !strings.Contains(got, "hidden") {
				t.Errorf("%s does not hide the Secret:\n%s", args+flags, got)
			}
			if got := run(args + flags + " --show-secrets"); !strings.Contains(got, "hunter") || strings.Contains(got, "hidden") {
				t.Errorf("%s --show-secrets hides the Secret:\n%s", args+flags, got)
			}
		}
		if got := run(args + " -o json"); strings.Contains(got, "hidden") || strings.Contains(got, "object") || strings.Contains(got, `"diff"`) {
			t.Errorf("%s decodes without --decode:\n%s", args, got)
		}
		if got := run(args + " --show-secrets"); !strings.HasPrefix(got, "exit code 2: show-secrets: needs --decode") {
			t.Errorf("%s --show-secrets: %s", args, got)
		}
	}
}

func newHeldValues(t *testing.T) *heldValues {
	file, err := scratch.File(t.TempDir())
	must(t, err)
	t.Cleanup(func() { _ = file.Close() })
	return &heldValues{file: file}
}

func TestLargeDeleteIsNotDecoded(t *testing.T) {
	var out bytes.Buffer
	p := &logPrinter{out: &listing{Writer: bufio.NewWriter(&out)}, decoding: decoding{Decode: true}, held: newHeldValues(t)}
	for i := range 500 {
		p.Change(keytable.Change{Revision: 9, Key: fmt.Sprint("a/", i), Deleted: true})
	}
	p.Change(keytable.Change{Revision: 9, Key: "b", Value: []byte(`{"apiVersion":"v1","kind":"Pod"}`)})
	must(t, p.Revision(cluster.Point{}, replay.Origin{}, 500)())
	must(t, p.out.Flush())
	if got := out.String(); strings.Count(got, "# Not decoded: more than 10 deletes") != 1 || !strings.HasSuffix(got, "+kind: Pod\n") {
		t.Errorf("printed:\n%s", got)
	}
}

func TestHeldValuesOutliveARelease(t *testing.T) {
	held, value := newHeldValues(t), bytes.Repeat([]byte("v"), releaseStep/4+1)
	var places []heldPlace
	for range 6 {
		places = append(places, held.hold(keytable.Change{Key: "k", Value: value}))
	}
	for i, place := range places {
		if p, err := held.take(place); err != nil || !bytes.Equal(p.New.GetValue(), value) {
			t.Fatalf("change %d has another value: %v", i, err)
		}
	}
	if held.released == 0 {
		t.Error("no space was freed")
	}
}
