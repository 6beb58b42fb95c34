package kubedata

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protowire"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/cbor"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
)

// inEachEncoding runs a test with each of the API server's own encoders.
func inEachEncoding(t *testing.T, test func(t *testing.T, store func(key string, o runtime.Object) *mvccpb.KeyValue)) {
	for name, encoder := range map[string]runtime.Encoder{
		"protobuf": protobuf.NewSerializer(nil, nil),
		"JSON":     json.NewSerializerWithOptions(nil, nil, nil, json.SerializerOptions{}),
		"CBOR":     cbor.NewSerializer(nil, nil),
	} {
		t.Run(name, func(t *testing.T) {
			test(t, func(key string, o runtime.Object) *mvccpb.KeyValue {
				value, err := runtime.Encode(encoder, o)
				if err != nil {
					t.Fatal(err)
				}
				return &mvccpb.KeyValue{Key: []byte(key), Value: value, ModRevision: 7}
			})
		})
	}
}

// k8s.io/api has a sample of each kind with every field set, as protobuf and as YAML.
func TestKubernetesSamplesDecode(t *testing.T) {
	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "k8s.io/api").Output()
	if err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob(filepath.Join(strings.TrimSpace(string(dir)), "testdata/HEAD/*.pb"))
	known := 0
	for _, file := range files {
		value, _ := os.ReadFile(file)
		want, _ := os.ReadFile(strings.TrimSuffix(file, "pb") + "yaml")
		d, err := decodeValue(value)
		neverStored := strings.Contains(file, "WatchEvent")
		isListed := slices.Contains(sameAsV1[d.envelope.APIVersion], d.envelope.Kind)
		if neverStored || !isListed && err != nil && strings.Contains(err.Error(), "unknown kind") {
			continue
		}
		known++
		if got := (View{Object: d.fields}).withYAML().YAML; err != nil || got != string(want) || d.unknownFields() != nil {
			t.Errorf("%s: error %v, unknown fields %v, same YAML: %v", filepath.Base(file), err, d.unknownFields(), got == string(want))
		}
	}
	if known < 70 {
		t.Errorf("only %d of %d samples are of a known kind", known, len(files))
	}
}

func TestViewAndCompare(t *testing.T) {
	inEachEncoding(t, func(t *testing.T, store func(string, runtime.Object) *mvccpb.KeyValue) {
		const key = "/registry/configmaps/secrets/web" // only the namespace has that name
		o := &corev1.ConfigMap{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"}, BinaryData: map[string][]byte{"b": {0xff}},
			ObjectMeta: metav1.ObjectMeta{Generation: 1<<53 + 1, ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "kubectl"}}}}
		old := store(key, o)
		want := "apiVersion: v1\nbinaryData:\n  b: /w==\nkind: ConfigMap\nmetadata:\n  generation: 9007199254740993\n"
		if got := (Viewer{}).View(old); got.YAML != want || got.Hidden || got.NotDecoded != "" {
			t.Errorf("view: %+v", got)
		}
		o.Generation = 2
		want = "--- revision 7\n+++ revision 7\n@@ -3,4 +3,4 @@\n   b: /w==\n kind: ConfigMap\n metadata:\n-  generation: 9007199254740993\n+  generation: 2\n"
		if got := (Viewer{}).Compare(old, store(key, o)).Diff; got != want {
			t.Errorf("diff:\n%s", got)
		}
		for _, r := range "\x00\a\b\r\x1b\x7f\u0085\u009b\u2028\u202e\u2066" {
			o.Data = map[string]string{"a" + string(r): "b" + string(r), "lines": "c\nd" + string(r) + "e\n"}
			got := Viewer{}.View(store(key, o)).YAML
			if !strings.Contains(got, "lines:") || strings.ContainsRune(got, r) {
				t.Errorf("with %q: %q", r, got)
			}
		}
	})
}

func secretWithPassword(password string) *corev1.Secret {
	applied := `{"stringData":{"password":"` + password + `"}}`
	return &corev1.Secret{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"},
		ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{corev1.LastAppliedConfigAnnotation: applied, "kapp.k14s.io/original": applied, "team": "shop"}},
		Data:       map[string][]byte{"password": []byte(password), "user": []byte("hunter")}}
}

func showsPassword(shown any) bool {
	text := fmt.Sprint(shown)
	return strings.Contains(text, "hunter") || strings.Contains(text, base64.StdEncoding.EncodeToString([]byte("hunter")))
}

func TestSecretsAreHidden(t *testing.T) {
	inEachEncoding(t, func(t *testing.T, store func(string, runtime.Object) *mvccpb.KeyValue) {
		for _, key := range []string{"/registry/secrets/shop/db", "copy/db"} {
			old, now := store(key, secretWithPassword("hunter2")), store(key, secretWithPassword("hunter3"))
			c := Viewer{}.Compare(old, now)
			if showsPassword(c) || !c.Old.Hidden || !c.New.Hidden || !strings.Contains(c.New.YAML, "team: shop") ||
				!strings.Contains(c.Diff, "-  password: (hidden, old value)\n+  password: (hidden, new value)\n   user: (hidden)\n") {
				t.Errorf("%s: %+v", key, c)
			}
			if c := (Viewer{ShowSecrets: true}).Compare(old, now); c.New.Hidden || !strings.Contains(c.Diff, "+  password: aHVudGVyMw==\n") {
				t.Errorf("%s, with ShowSecrets: %+v", key, c)
			}
			now.Value = now.Value[:len(now.Value)-9]
			if v := (Viewer{}).View(now); !v.Hidden || showsPassword(v) || !strings.HasPrefix(v.NotDecoded, "damaged") {
				t.Errorf("%s, truncated: %+v", key, v)
			}
		}
	})
}

func TestDamagedSecretStaysHidden(t *testing.T) {
	inEachEncoding(t, func(t *testing.T, store func(string, runtime.Object) *mvccpb.KeyValue) {
		secret := secretWithPassword("hunter2")
		secret.Annotations = nil
		whole := store("/registry/secrets/shop/db", secret)
		for bit := range 8 * len(whole.Value) {
			value := bytes.Clone(whole.Value)
			value[bit/8] ^= 1 << (bit % 8)
			v := Viewer{}.View(&mvccpb.KeyValue{Key: whole.Key, Value: value})
			text := strings.ReplaceAll(v.YAML, "\n", "") + v.NotDecoded
			if !v.Hidden || showsPassword(v) || text == "" || !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) {
				t.Errorf("%q: %q", value, text)
			}
		}
	})
}

func TestWhatIsNotDecodedIsNamed(t *testing.T) {
	message := func(number protowire.Number, content string) string {
		return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), content))
	}
	object := func(kind, content string) string {
		return protobufMagic + message(1, message(1, "v1")+message(2, kind)) + message(2, content)
	}
	container := message(2, message(1, "web")+message(900, "new"))
	newerPod := object("Pod", message(1, message(clusterNameNumber, ""))+message(2, container+container)+message(99, ""))
	for value, want := range map[string]string{
		"k8s:enc:aescbc:v1:key1:\x01": "encrypted at rest",
		"":                            "not a Kubernetes object",
		"4711":                        "not a Kubernetes object",
		`{"kind":"fruit"}`:            "not a Kubernetes object",
		`{"kind":`:                    "damaged JSON",
		cborMagic + "\xa1":            "damaged CBOR",
		protobufMagic:                 "damaged protobuf",
		object("Pod", "\x0a\x7f"):     "damaged protobuf of a v1 Pod",
		object("Gadget", ""):          `protobuf of the unknown kind "v1 Gadget"`,
		newerPod:                      "protobuf fields that this version of quorate does not know: #99, spec.containers.#900",
	} {
		v := Viewer{}.View(&mvccpb.KeyValue{Value: []byte(value)})
		_, err := fields([]byte(value))
		if partly := value == newerPod; v.NotDecoded != want || strings.Contains(v.YAML, "name: web") != partly || (err == nil) != partly {
			t.Errorf("%q: %+v; fields: %v", value, v, err)
		}
	}
}

func TestSecretAnnotations(t *testing.T) {
	annotations := map[string]any{"openshift.io/token-secret.value": "token", "copy": "data:\n  a: Yg==", "team": "shop"}
	hidden := secretValues(map[string]any{"metadata": map[string]any{"annotations": annotations}})
	if _, hidesTeam := hidden[[2]string{"metadata", "team"}]; len(hidden) != 2 || hidesTeam {
		t.Errorf("hides %v", hidden)
	}
}
