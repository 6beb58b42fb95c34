package etcd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/local"
)

// Nomination tells a follower to start an election now, in the name of the leader of a term.
type Nomination struct {
	Cluster  cluster.ClusterID
	From, To cluster.MemberID
	Term     uint64
}

// Nominate sends Raft's MsgTimeoutNow to the follower's peer port. That election skips
// pre-vote and would depose a live leader, so the caller must know that From has exited or
// cannot replicate to a quorum.
// Raft ignores the message once the follower is past the term, as it is after the first one.
func Nominate(ctx context.Context, peerURL string, files TLSFiles, n Nomination) (err error) {
	defer failure.During(&err, "asking "+peerURL+" to start an election")
	if n.Term == 0 { // Raft would apply it in any term
		return errors.New("the leader's term is unknown")
	}
	body, err := proto.Marshal(&raftpb.Message{Type: raftpb.MsgTimeoutNow.Enum(), From: new(uint64(n.From)), To: new(uint64(n.To)), Term: &n.Term})
	if err != nil {
		return err
	}
	web, err := peerClient(local.Host{}, files)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimRight(peerURL, "/")+"/raft", bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/protobuf")
	req.Header.Set("X-Etcd-Cluster-ID", n.Cluster.String())
	req.Header.Set("X-Server-From", n.From.String())
	req.Header.Set("X-Server-Version", version.Version)
	req.Header.Set("X-Min-Cluster-Version", version.MinClusterVersion)
	r, err := web.Do(req)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusNoContent {
		return fmt.Errorf("etcd answered %s", r.Status)
	}
	return nil
}
