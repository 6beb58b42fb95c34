package ledger

import (
	"context"
	"crypto/rand"
)

const secretKey = "ledger/agent-secret.json"

type agentSecret struct {
	Secret string `json:"secret"`
}

// AgentSecret returns the secret with which agents without certificates prove themselves to each other, or ErrNone.
func (l *Ledger) AgentSecret(ctx context.Context) (string, error) {
	stored, err := read[agentSecret](ctx, l, secretKey)
	return stored.Secret, err
}

// CreateAgentSecret stores a random secret unless there is one, and returns the one that is stored.
func (l *Ledger) CreateAgentSecret(ctx context.Context) (string, error) {
	stored, err := create(ctx, l, secretKey, agentSecret{rand.Text()})
	return stored.Secret, err
}
