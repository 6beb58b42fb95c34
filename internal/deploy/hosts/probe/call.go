package probe

import (
	"bufio"
	"context"
	"errors"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/deploy/hosts"
	"github.com/quorate/quorate/internal/sys/async"
)

// callLimit is how long a port may take to answer: a firewall that drops lets
// it pass.
const callLimit = 4 * time.Second

// call tries every port of every host at once.
func call(ctx context.Context, task hosts.Task) []hosts.Call {
	var calls []hosts.Call
	at := map[string]string{}
	for _, p := range task.Peers {
		at[p.Name] = p.Host
		for _, port := range p.Ports {
			calls = append(calls, hosts.Call{To: p.Name, Port: port})
		}
	}
	return async.Map(calls, func(c hosts.Call) hosts.Call {
		one(ctx, task.Nonce, at[c.To], &c)
		return c
	})
}

// one makes one call. Whoever answers without our greeting is a service that
// runs there already; the others' own look has found it.
func one(ctx context.Context, nonce, host string, c *hosts.Call) {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(host, strconv.Itoa(c.Port.Number)))
	if err != nil {
		c.Error = why(err)
		return
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	line, err := bufio.NewReader(conn).ReadString('\n')
	if name, ok := strings.CutPrefix(strings.TrimSpace(line), greeting(nonce)); ok && err == nil && name != c.To {
		c.Other = name
	}
}

// why is an error of a call in few words, without addresses: they are said.
func why(err error) string {
	if _, is := errors.AsType[*net.DNSError](err); is {
		return "its name does not resolve on that host"
	}
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err.Error() + "; check the address and the firewall"
}
