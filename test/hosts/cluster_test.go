//go:build integration

package hosts

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// Shell expressions for the processes of a host's service.
const (
	agentPID = "$(systemctl show -p MainPID --value quorate)"
	etcdPID  = "$(sudo jq .pid /var/lib/quorate/etcd.pid.json)"
)

// installDeb follows docs/start/install.md. Its editor adds settings to the configuration, and before runs ahead of the start.
func (h *host) installDeb(settings, before string) {
	h.t.Helper()
	h.getKeys("keys")
	h.write("/home/op/settings", settings)
	h.write("/home/op/credentials", credentials)
	h.write("/usr/local/bin/edit", "#!/bin/sh\nfor file; do :; done; cat /home/op/settings >>\"$file\"\n") // the last argument
	h.sh("sudo chmod +x /usr/local/bin/edit; export EDITOR=edit; ln -s /dist/" + artifact(".deb") + " .\n" +
		documented(h.t, "start/install.md", "sudoedit", "sudo systemctl enable", "sudo install -m600 credentials /etc/quorate/environment\n"+before+"\nsudo systemctl enable"))
}

// healthy waits until each host is ready, and sees a healthy cluster of them all.
func healthy(all ...*host) {
	all[0].t.Helper()
	for _, h := range all {
		h.until(fmt.Sprintf("sudo quorate ready; s=$(sudo quorate status) || { echo \"$s\"; exit 1; }; echo \"$s\" | grep 'voters %d/%[1]d healthy'", len(all)))
	}
}

// commandsWork runs the operator's commands without flags.
func (h *host) commandsWork(quorate string) {
	h.t.Helper()
	h.until(quorate + " backup create")
	for _, command := range []string{"status", "doctor", "doctor --agent " + h.addr, "explain", "backup list", "backup verify", "journal list", "restore --to /var/tmp/restored --dry-run",
		"pause --for 1m --reason test", "resume"} {
		h.sh(quorate + " " + command)
	}
	h.want("sudo find /var/lib/quorate ! -user quorate ! -name lost+found 2>/dev/null || true", "") // files come and go
}

func (s *site) client(all ...*host) *clientv3.Client {
	var endpoints []string
	for _, h := range all {
		endpoints = append(endpoints, h.addr+":2379")
	}
	c, err := clientv3.New(clientv3.Config{Endpoints: endpoints, TLS: s.tls, Logger: zap.NewNop()})
	must(s.t, err)
	s.t.Cleanup(func() { c.Close() })
	return c
}

func (s *site) leader(all []*host) (leader *host) {
	c := s.client(all...)
	eventually(s.t, "a member leads", func() error {
		ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
		defer cancel()
		for _, leader = range all {
			if st, err := c.Status(ctx, leader.addr+":2379"); err == nil && st.Leader == st.Header.MemberId {
				return nil
			}
		}
		return errors.New("none does")
	})
	return leader
}

// underWrites runs do while a client writes. Writes must succeed before and after it, and
// every member must have each one that was acknowledged.
func (s *site) underWrites(all []*host, do func()) {
	s.t.Helper()
	c, prefix := s.client(all...), fmt.Sprint(time.Now().UnixNano(), "/")
	ctx, stop := context.WithCancel(s.t.Context())
	defer stop()
	var acked []string
	var count atomic.Int64
	var writer sync.WaitGroup
	writer.Go(func() {
		for i, tick := 0, time.Tick(50*time.Millisecond); ctx.Err() == nil; i++ {
			<-tick
			put, cancel := context.WithTimeout(ctx, 5*time.Second)
			if _, err := c.Put(put, fmt.Sprint(prefix, i), "x"); err == nil {
				acked = append(acked, fmt.Sprint(prefix, i))
				count.Add(1)
			}
			cancel()
		}
	})
	progress := func() {
		from := count.Load()
		eventually(s.t, "writes succeed", func() error {
			if count.Load() < from+3 {
				return errors.New("they do not")
			}
			return nil
		})
	}
	progress()
	do()
	progress()
	stop()
	writer.Wait()
	for _, h := range all {
		h.has(prefix, acked)
	}
}

// has fails the test unless the host's member has these keys below the prefix.
func (h *host) has(prefix string, keys []string) {
	h.t.Helper()
	c, found := h.client(h), map[string]bool{}
	eventually(h.t, h.name+" serves reads", func() error {
		ctx, cancel := context.WithTimeout(h.t.Context(), 10*time.Second)
		defer cancel()
		got, err := c.Get(ctx, prefix, clientv3.WithPrefix())
		if err == nil {
			for _, kv := range got.Kvs {
				found[string(kv.Key)] = true
			}
		}
		return err
	})
	for _, key := range keys {
		if !found[key] {
			h.t.Fatalf("%s lacks the acknowledged key %s", h.name, key)
		}
	}
}

// rebootLeader checks that the leader stops in order while it has its network, and that it comes back.
func (s *site) rebootLeader(all []*host) {
	s.t.Helper()
	h := s.leader(all)
	h.reboot()
	healthy(all...)
	log := h.sh("sudo journalctl --boot=-1 -u quorate -o cat")
	contains(s.t, log, "closed etcd server", "quorate.service: Deactivated successfully")
	if strings.Contains(log, "network is unreachable") {
		s.t.Errorf("%s lost its network before the service stopped:\n%s", h.name, log)
	}
}
