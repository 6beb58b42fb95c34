//go:build integration && long

package hosts

import "testing"

// TestBesideDebian: the packaged service backs up an etcd with Debian's defaults, from the page alone.
func TestBesideDebian(t *testing.T) {
	const page = "start/beside-etcd.md"
	scene(t, func(s *site) {
		a := s.hosts("a")[0]
		a.debianEtcd("")
		a.until("systemctl is-active etcd")
		a.write("/home/op/credentials", credentials)
		a.sh("sudo dpkg -i /dist/" + artifact(".deb") + "; sudo install -m600 credentials /etc/quorate/environment")
		a.sh(documented(t, page, "user.conf", "s3://my-bucket", s3Store))
		a.until("sudo quorate status")
		t.Log(a.sh("sudo quorate status; sudo quorate doctor"))
		a.want("ss -Hltn | grep :2378 | grep -vc ' 127.0.0.1:' || true", "0")

		a.sh("sudo systemctl stop etcd")
		a.until("sudo quorate journal | grep 'would have done.*start etcd'")
		a.sh("sudo systemctl restart quorate")
		a.until("(sudo quorate status || true) | grep 'its owner has to start it'")
		a.want("pidof etcd || echo none", "none")
		a.sh("sudo systemctl start etcd")
		a.until(`curl -fs localhost:2379/v3/kv/put -d '{"key": "b2xk", "value": "eWVz"}'`)
		a.until("sudo quorate data get old | grep yes")
		a.until("sudo journalctl -u quorate | grep 'restore test passed'")
		a.until("sudo quorate status")
		a.want("sudo ls /var/lib/etcd/default", "member")
	})
}
