package ssh

import (
	"errors"
	"fmt"
	"strings"
	"sync"
)

// explained is an error for what ssh said when it could not connect.
func explained(said string) error {
	lines := strings.Split(strings.TrimSpace(said), "\n")
	last := lines[len(lines)-1]
	if strings.HasPrefix(last, "kex_exchange_identification:") || strings.HasPrefix(last, "Connection closed by") {
		last = strings.TrimSpace(lines[0]) // a bastion's client has said why, before
	}
	switch {
	case strings.Contains(said, "IDENTIFICATION HAS CHANGED"), strings.Contains(said, "HOST KEY HAS CHANGED"), strings.Contains(said, "REVOKED HOST KEY"):
		return errors.New("the host's key does not match the one in known_hosts: the machine was replaced, or the connection is being intercepted; if it was replaced, remove the old key with ssh-keygen -R")
	case strings.Contains(said, "host key is known for"), strings.Contains(said, "Host key verification failed"):
		return errors.New("the host's key is not in known_hosts: connect once with ssh, or use --accept-new")
	case strings.Contains(said, "Permission denied"), strings.Contains(said, "Too many authentication failures"):
		return fmt.Errorf("SSH authentication failed: %s (check --user, --identity and your SSH agent)", last)
	case last == "":
		return errors.New("ssh exited without an error message")
	}
	return errors.New(last)
}

// tailBytes is how much of what a program said is kept: its end.
const tailBytes = 4096

// tail keeps the end of what is written to it.
type tail struct {
	mu   sync.Mutex
	text []byte
}

func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, p...)
	if over := len(t.text) - tailBytes; over > 0 {
		t.text = append(t.text[:0], t.text[over:]...)
	}
	return len(p), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.TrimSpace(string(t.text))
}
