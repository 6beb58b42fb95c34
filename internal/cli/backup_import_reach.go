package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// answerLimit is how long a cluster may take for a first answer.
const answerLimit = 5 * time.Second

// unanswered adds the usual causes to an error that is only that time ran out.
func (c *backupImport) unanswered(ctx context.Context, err error) error {
	if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
		return err
	}
	return fmt.Errorf("endpoints: no etcd answers at %s, so nothing was written; give the client addresses of a cluster that has quorum, "+
		"and with TLS also --cacert, --cert and --key", strings.Join(c.Endpoints, ", "))
}

// hostPort is the address of an endpoint, with or without a scheme.
func hostPort(endpoint string) string {
	if _, rest, ok := strings.Cut(endpoint, "://"); ok {
		endpoint = rest
	}
	return strings.TrimSuffix(endpoint, "/")
}
