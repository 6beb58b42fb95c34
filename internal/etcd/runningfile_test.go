package etcd

import (
	"testing"

	"sigs.k8s.io/yaml"
)

// TestFileIsReadAsByEtcd compares with the library that etcd reads its file with.
func TestFileIsReadAsByEtcd(t *testing.T) {
	const anchors = "x: &x {name: x}\nz: &z {name: z}\n"
	for _, text := range []string{
		"name: a\n---\nname: b\n", "name: a\n...\nnotes", "---\nname: a\n---\n", "---\n---\nname: a\n", "name: a\nname: b\n",
		anchors + "name: a\n<<: *x", anchors + "<<: *x\nname: a", anchors + "name: a\n<<: [*x, *z]", anchors + "<<: *x\n<<: *z",
	} {
		var want struct{ Name string }
		if err := yaml.Unmarshal([]byte(text), &want); err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		if got, err := fileSettings([]byte(text)); err != nil || settingOf(got, "name") != want.Name {
			t.Errorf("%q: %v, %v; etcd reads the name %q", text, got, err, want.Name)
		}
	}
}
