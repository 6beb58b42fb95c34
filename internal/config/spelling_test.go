package config

import (
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

// TestSpellings: each file means the same as the flags beside it.
func TestSpellings(t *testing.T) {
	for text, flags := range map[string]string{
		"size: \"3\"\nclient_port: '4001'\ndefragment-below: '0.25'": "--size=3 --client-port=4001 --defragment-below=0.25",
		"auto_recover: 'false'\nbackup-delta: off\ndns-adopt: yes":   "--no-auto-recover --backup-delta=off --dns-adopt",
		"compaction-keep: 7d\ndead-after: 10 minutes":                "--compaction-keep=1w --dead-after=10m",
		"name: 010\nzone: 1.10\ncluster: no":                         "--name=010 --zone=1.10 --cluster=no",
		"compaction-keep: 0.0\nsize: 0.5e1\ndefragment-below: 0x0":   "--compaction-keep=0 --size=5 --defragment-below=0",
		"zone: !!str null\nname: !local a":                           "--zone=null --name=a",
		"etcd-flags: --a=1 --b":                                      "-- --a=1 --b",
		"peers:\n- a=h\n- {name: b, host: i}":                        "--peers=a=h,b=i",
		"peers: {a: h, b: i}":                                        "--peers=a=h,b=i",
		"peers: /etc/peers 1.yaml\nstore: /srv/x?create_dir=true":    "--peers=file:///etc/peers%201.yaml --store=file:///srv/x?create_dir=true",
	} {
		c := parsed(t, "--config="+file(t, text))
		got := c.Given()
		want := parsed(t, strings.Fields(flags)...).Given()
		if len(c.unread) > 0 || len(want) == 0 || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %v, want %v; %v", text, got, want, c.unread)
		}
	}
}

func TestRelativePaths(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	if c := must(t, good(t, "--peers=peers.yaml", "--store=./s")...); c.Peers != "file://"+dir+"/peers.yaml" || c.Store != "file://"+dir+"/s" {
		t.Errorf("%s, %s", c.Peers, c.Store)
	}
	if got := lines(parsed(t, "--peers=peers.yaml", "--store=./s").ValidateElsewhere()); strings.Count(got, "a relative path is ambiguous") != 2 {
		t.Errorf("for another machine: %s", got)
	}
	if got := lines(must(t, good(t, "--store=s3://b/p", "--backup-copy=s3://b?prefix=p")...).Validate()); !strings.HasPrefix(got, "backup-copy: ") {
		t.Errorf("a copy to the same store: %q", got)
	}
}

func TestBareHosts(t *testing.T) {
	for _, args := range [][]string{{"--peers=192.0.2.1,127.0.0.11"}, {"--peers=127.0.0.12,127.0.0.11", "--host=127.0.0.11"}} {
		c := must(t, append([]string{"run", "--data-dir=" + t.TempDir()}, args...)...)
		if problems := c.Validate(); c.Name != "127.0.0.11" || c.Host != c.Name || len(problems) > 0 {
			t.Errorf("%v: %s at %s, %v", args, c.Name, c.Host, problems)
		}
	}
	for hosts, want := range map[string]string{"db1.example db10.example": "db1.example", "db1.a db1.b": "", "db2 127.0.0.1 127.0.0.2": ""} {
		var view cluster.View
		for _, h := range strings.Fields(hosts) {
			view.Peers = append(view.Peers, cluster.Peer{Name: h, Host: h})
		}
		if p, _ := amongHosts(view, "", "DB1"); p.Name != want {
			t.Errorf("%s: %q, want %q", hosts, p.Name, want)
		}
	}
}

func TestAgentsOfANode(t *testing.T) {
	for text, want := range map[string]string{
		"name: b\npeers: a=h,b=i":             "[http://i:2378 http://h:2378] i",
		"host: i\npeers: /no/such/peers.yaml": "[http://i:2378] i",
		"name: laptop\npeers: a=h":            "[http://h:2378] ",
	} {
		node, err := Load(file(t, text))
		if err != nil {
			t.Fatal(err)
		}
		target := Target{AgentPort: 2378, Timeout: 1 << 40}
		target.UseNode(node)
		all, err := target.Agents(t.Context())
		one, oneErr := target.OneNode(t.Context())
		if got := fmt.Sprint(all, " ", one.Agent); got != want || err != nil || (oneErr == nil) != (one.Agent != "") {
			t.Errorf("%q: %s, %v, %v; want %s", text, got, err, oneErr, want)
		}
	}
}

// FuzzFile: a file is either refused, or kong takes every value in it.
func FuzzFile(f *testing.F) {
	for _, seed := range []string{"size: '3'\nauto_recover: off\ndead-after: 7d\n", "peers: [a=h, {name: b, host: i}]\n", "etcd-flags: [&a --x, *a]\n"} {
		f.Add([]byte(seed))
	}
	path := f.TempDir() + "/config.yaml"
	f.Fuzz(func(t *testing.T, data []byte) {
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		if c := parsed(t, "--config="+path); len(c.unread) == 0 {
			if _, err := c.YAML(); err != nil {
				t.Error(err)
			}
		}
	})
}
