package stack

import (
	"fmt"
	"testing"

	"go.yaml.in/yaml/v4"
)

// machineFiles are what cloud-init writes, as it reads them.
func machineFiles(t *testing.T, n named) map[string]string {
	t.Helper()
	var config cloudConfig
	if err := yaml.Unmarshal([]byte(resolvedUserData(t, n)), &config); err != nil {
		t.Fatalf("%s: %v", n.name, err)
	}
	out := map[string]string{}
	for _, f := range config.WriteFiles {
		out[f.Path] = f.Content
	}
	return out
}

// cloud-init passes over keys that it does not know.
func TestSetupIsRun(t *testing.T) {
	for _, n := range single(t) {
		var config map[string]any
		if err := yaml.Unmarshal([]byte(resolvedUserData(t, n)), &config); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(config["runcmd"]); got != "[[/usr/local/lib/quorate/setup]]" || len(anyList(config["write_files"])) < 5 || len(config) != 2 {
			t.Errorf("%s: runcmd %v among %d keys", n.name, got, len(config))
		}
	}
}

// What went through YAML twice and Fn::Sub is still the script of the tree, less its comments.
func TestScriptsArrive(t *testing.T) {
	for _, n := range single(t) {
		files := machineFiles(t, n)
		for path, want := range map[string]string{"setup": setupScript, "volume": volumeScript, "fetch": fetchScript, "certify": certifyScript, "keys": keysScript} {
			got := files["/usr/local/lib/quorate/"+path]
			if path == "certify" && !n.params.tls() || path == "keys" && !n.params.sealed() {
				want = ""
			}
			if want = shortened(want); got != want {
				t.Errorf("%s: %s is\n%s\nwant\n%s", n.name, path, got, want)
			}
		}
	}
}
