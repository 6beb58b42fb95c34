package etcd

import (
	"net"
	"slices"
	"strings"
	"testing"
)

var adopter = Config{Name: "a", DataDir: "/nowhere/etcd", AdvertiseHost: "10.0.0.1", ListenHost: "10.0.0.1", ClientPort: 2379, PeerPort: 2380}

func TestSettingsOfAProcess(t *testing.T) {
	got := settingsOf(strings.Fields("/usr/bin/etcd --snapshot-count 5 -enable-pprof --snapshot-count=7 --max-wals=3"),
		[]string{"ETCD_MAX_WALS=9", "ETCD_ENABLE_V2=true", "ETCD_ROOT_PASSWORD=secret", "ETCD_VERSION=3.5", "ETCD_CORS=", "DAEMON_ARGS=x", "ETCD_NAME=a"})
	wantStrings(t, "settings", flagArgs(got), []string{"--enable-pprof=true", "--enable-v2=true", "--max-wals=3", "--name=a", "--snapshot-count=7"})
}

func TestFileSettings(t *testing.T) {
	got, err := fileSettings([]byte(`
name: 'a'
wal-dir:
quota-backend-bytes: 8589934592
max-request-bytes: 1.0e+7
experimental-watch-progress-notify-interval: 5000000000
enable-pprof: yes
log-outputs: [stderr, /var/log/etcd.log]
password: secret
client-transport-security: {cert-file: /c.pem, client-cert-auth: false}
peer-transport-security: {key-file: /k.pem, allowed-cn: [x, z]}
socket-options: {reuse-port: true}
`))
	if err != nil {
		t.Fatal(err)
	}
	wantStrings(t, "settings", flagArgs(got), strings.Fields(`--cert-file=/c.pem --client-cert-auth=false --enable-pprof=true
		--experimental-watch-progress-notify-interval=5s --log-outputs=stderr,/var/log/etcd.log --max-request-bytes=10000000 --name=a
		--peer-cert-allowed-cn=x,z --peer-key-file=/k.pem --quota-backend-bytes=8589934592 --socket-reuse-port=true`))
	if _, err := fileSettings([]byte("secret: [")); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("a broken file: %v", err)
	}
}

func TestAdoption(t *testing.T) {
	for name, tt := range map[string]struct{ args, portable, local, lost string }{
		"what quorate sets to the same": {args: `--name=a --data-dir=/nowhere/etcd/ --listen-peer-urls=http://10.0.0.1:2380 --initial-cluster=x --discovery-password=secret
			--advertise-client-urls=http://10.0.0.1:2379 --strict-reconfig-check --auto-tls=false --proxy=off`},
		"what quorate changes": {args: `--name=b --data-dir=/other --wal-dir=/wal --advertise-client-urls=http://10.0.0.1:2379,http://lb:2379
			--client-cert-auth --cert-file=/c --unsafe-no-fsync --strict-reconfig-check=false`,
			lost: "advertise-client-urls cert-file client-cert-auth data-dir name strict-reconfig-check unsafe-no-fsync wal-dir"},
		"addresses": {args: `--listen-client-urls=http://10.0.0.1:2379,http://localhost:2379,http://10.0.0.1:4001,http://192.168.0.1:2379,unix://s:0 --listen-metrics-urls=http://10.0.0.1:2381`,
			portable: "--listen-client-urls={scheme}://localhost:2379,{scheme}://{host}:4001 --listen-metrics-urls=http://{host}:2381",
			local:    "--listen-client-urls={scheme}://192.168.0.1:2379,unix://s:0"},
		"files": {args: "--peer-crl-file=/crl --auth-token=jwt,priv-key=/k --log-outputs=/log --max-wals=3",
			portable: "--max-wals=3", local: "--auth-token=jwt,priv-key=/k --log-outputs=/log --peer-crl-file=/crl"},
		"compaction that is off": {args: "--auto-compaction-mode=periodic --auto-compaction-retention=0"},
		"compaction that is on":  {args: "--auto-compaction-retention=10h", portable: "--auto-compaction-retention=10h"},
	} {
		t.Run(name, func(t *testing.T) {
			a := Running{Settings: settingsOf(strings.Fields(tt.args), nil)}.Adoption(adopter)
			portable, local := Portable(a.Flags)
			var lost []string
			for _, o := range a.Lost {
				lost = append(lost, o.Flag)
			}
			wantStrings(t, "portable", portable, strings.Fields(tt.portable))
			wantStrings(t, "local", local, strings.Fields(tt.local))
			wantStrings(t, "lost", lost, strings.Fields(tt.lost))
		})
	}
}

func TestWanted(t *testing.T) {
	c := Config{Extra: []string{"--max-wals=1", "--compaction-batch-limit=5"}, Environ: []string{"ETCD_SNAPSHOT_COUNT=9"}, Ignored: []string{"--cors"}}
	flags := strings.Fields("--max-wals=3 --experimental-compaction-batch-limit=7 --snapshot-count=3 --cors=* --force-new-cluster=true --max-txn-ops=500")
	wantStrings(t, "wanted", Wanted(c, flags), []string{"--max-txn-ops=500"})
	wantStrings(t, "with all ignored", Wanted(Config{Ignored: []string{"all"}}, flags), nil)
	if CheckIgnored([]string{"all", "--cors"}) != nil || CheckIgnored([]string{"quota"}) == nil {
		t.Error("CheckIgnored must take flags and all, and nothing else")
	}
}

// TestFit takes flags of etcd 3.5 to the built-in etcd, on a replacement with TLS.
func TestFit(t *testing.T) {
	c, e := adopter, Candidate{Version: Version{Major: 3, Minor: 7}, Binary: builtIn(t)}
	c.AdvertiseHost, c.ListenHost, c.Client, c.MetricsApart = "10.0.0.9", "10.0.0.9", TLSFiles{Cert: "/c", Key: "/k"}, true
	carried, omitted, err := e.Fit(t.Context(), c, strings.Fields(`--experimental-initial-corrupt-check=true --experimental-watch-progress-notify-interval=5s --enable-v2=true
		--listen-client-urls=http://127.0.0.1:2379,http://0.0.0.0:4001 --listen-peer-urls=http://0.0.0.0:2380 --listen-metrics-urls=http://{host}:2381`))
	if err != nil {
		t.Fatal(err)
	}
	want := []Omitted{{"listen-client-urls=http://0.0.0.0:4001", "it would let other machines bypass TLS"}, {"enable-v2=true", "etcd 3.7.0 does not accept it"}}
	if !slices.Equal(omitted, want) {
		t.Errorf("omitted %v, want %v", omitted, want)
	}
	c.Carried = carried
	args := Args(e.Version, c, Start{})
	for _, want := range strings.Fields(`--feature-gates=CompactHashCheck=true,InitialCorruptCheck=true --watch-progress-notify-interval=5s
		--listen-client-urls=https://10.0.0.9:2379,http://127.0.0.1:2379 --listen-peer-urls=http://0.0.0.0:2380 --listen-metrics-urls=http://127.0.0.1:0,http://10.0.0.9:2381`) {
		if !slices.Contains(args, want) {
			t.Errorf("no %s in %v", want, args)
		}
	}
}

func TestTryCarried(t *testing.T) {
	c := Config{Extra: []string{"--election-timeout=1000"}, Carried: []Setting{{"heartbeat-interval", "500"}}}
	if err := builtIn(t).TryCarried(t.Context(), c); err == nil || !strings.Contains(err.Error(), "election-timeout") {
		t.Errorf("a carried heartbeat that the operator's timeout is too short for: %v", err)
	}
}

func TestBindable(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	taken := "http://" + ln.Addr().String()
	kept, omitted := Bindable([]Setting{{"listen-client-urls", taken}, {"listen-metrics-urls", "http://127.0.0.1:0"}, {"max-wals", "3"}})
	wantStrings(t, "kept", flagArgs(kept), []string{"--listen-metrics-urls=http://127.0.0.1:0", "--max-wals=3"})
	if len(omitted) != 1 || omitted[0].Flag != "listen-client-urls="+taken {
		t.Errorf("omitted %v", omitted)
	}
}

func TestConfigFileOfBracketsIsRefused(t *testing.T) {
	for _, depth := range []int{5000, 400_000} {
		text := "name: " + strings.Repeat("[", depth) + strings.Repeat("]", depth)
		if _, err := fileSettings([]byte(text)); err == nil || !strings.Contains(err.Error(), "more than") {
			t.Errorf("%d brackets: %.200v", depth, err)
		}
	}
}
