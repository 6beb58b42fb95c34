package split

import (
	"crypto/x509"
	"fmt"
	"net"
	"testing"
	"time"
)

func TestGoneClientsAreFewAndForgotten(t *testing.T) {
	cs, now := newClients(), time.Now()
	connect := func(signature string) net.Conn {
		conn, _ := net.Pipe()
		cs.add(conn, &x509.Certificate{Signature: []byte(signature)})
		return conn
	}
	connect("stays")
	for range 3 {
		cs.remove(connect("brief"), now)
	}
	if all := cs.list(now.Add(time.Minute)); len(all) != 2 || !all[0].Closed.IsZero() || !all[1].Closed.Equal(now) {
		t.Errorf("a minute after three brief connections of one client: %v", all)
	}
	for i := range 2 * maxGone {
		cs.remove(connect(fmt.Sprint(i)), now)
	}
	if got := len(cs.list(now)); got != maxGone+1 {
		t.Errorf("after a flood, %d clients are listed", got)
	}
	if all := cs.list(now.Add(goneFor + time.Second)); len(all) != 1 || string(all[0].Cert.Signature) != "stays" {
		t.Errorf("in the end: %v", all)
	}
}
