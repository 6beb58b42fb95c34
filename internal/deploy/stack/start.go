package stack

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Intent are the flags that allow what is otherwise refused as a probable mistake.
type Intent struct {
	Empty     bool     `help:"Start an empty cluster, although the bucket has another cluster's backups, or a stack of this name has left backups in another bucket."`
	MoveStore bool     `help:"Move a running cluster to another --bucket. Its earlier backups stay in the old one."`
	Gone      []string `placeholder:"NAMES" help:"All members of the cluster in --bucket, if they ran outside this stack, account or regions and are permanently gone."`
}

// Found is what a deployment knows of its cluster. What it could not read is zero.
type Found struct {
	Running bool   // a machine of the stack is in service
	Bucket  string // that the stack will use; empty: a new one
	// Earlier are the stack and its deleted namesakes, newest first, with their buckets' names.
	// Unless the cluster runs, only those are listed whose bucket has its backups.
	Earlier []Params

	// The rest is read only if the cluster does not run.
	Newest    cluster.Backup     // in Bucket
	Members   cluster.Checkpoint // likewise
	Others    []string           // the other clusters in Bucket
	Site      cluster.Site       // that the stack's machines will have
	VerifyKey string             // verify.pem in Keys
}

// Outcome says what a deployment will do to the cluster, or why it is refused.
func (p Params) Outcome(f Found, meant Intent) (string, error) {
	switch {
	case f.Running:
		return p.change(f, meant)
	case f.Newest.Key == "":
		return p.startEmpty(f, meant)
	}
	return p.restore(f, meant)
}

func (p Params) change(f Found, meant Intent) (string, error) {
	if len(f.Earlier) > 0 && f.Earlier[0].Bucket != f.Bucket && !meant.MoveStore {
		return "", fmt.Errorf("bucket: cluster %s has its ledger and backups in %s; omit --bucket. To leave them behind, add --move-store", p.Stack, f.Earlier[0].Bucket)
	}
	return "this changes the running cluster " + p.Stack + ", which keeps its data", nil
}

func (p Params) startEmpty(f Found, meant Intent) (string, error) {
	switch {
	case meant.Empty:
	case len(f.Earlier) > 0:
		return "", fmt.Errorf("bucket: this would start an empty cluster, but %s has backups of cluster %s. To restore them, give --bucket %[1]s. Or add --empty", f.Earlier[0].Bucket, p.Stack)
	case len(f.Others) > 0:
		return "", fmt.Errorf("stack: this would start an empty cluster, because bucket %s has no backups of %s. To restore %s, give that name as --stack. Or add --empty",
			f.Bucket, p.Stack, strings.Join(f.Others, " or "))
	}
	return "this starts a new, empty cluster " + p.Stack, nil
}

func (p Params) restore(f Found, meant Intent) (string, error) {
	members := slice.Map(f.Members.Members, cluster.Member.Label)
	var caPaths []string
	ranHere := false
	for _, was := range f.Earlier {
		if was.Bucket != f.Bucket {
			continue
		}
		if ranHere = true; was.tls() {
			caPaths = append(caPaths, was.CAPath())
		}
	}
	slices.Sort(members)
	names := strings.Join(members, ",")
	unattended := len(members) == 0 || f.Members.Site.Is(f.Site)
	mayRunElsewhere := !unattended && (f.Members.Site != "" || !ranHere) // 0.5.0 recorded no site
	otherKeys := p.sealedByKeys() && f.Newest.Signer != "" && !seal.HasSigner([]byte(f.VerifyKey), f.Newest.Signer)
	switch {
	case meant.Empty:
		return "", fmt.Errorf("empty: bucket %s has backups of cluster %s, which the machines would restore; omit --empty, or choose another --stack or --bucket", f.Bucket, p.Stack)
	case mayRunElsewhere && !slices.Equal(slices.Sorted(slices.Values(meant.Gone)), members):
		return "", fmt.Errorf("bucket: cluster %s in %s last ran outside this stack (%s), and may still run there. For a separate cluster, choose another --stack or --bucket. "+
			"If its members are permanently gone, add --gone %s", p.Stack, f.Bucket, cmp.Or(f.Members.Site, "the place is not recorded"), names)
	case otherKeys:
		return "", fmt.Errorf("keys: those in %s did not sign the newest backup in %s, so the machines could not restore it; give the cluster's own as --keys", p.Keys, f.Bucket)
	case len(caPaths) > 0 && !slices.Contains(caPaths, p.CAPath()):
		return "", fmt.Errorf("tls: cluster %s had its CAs in %s, and its clients' certificates need them; give that path as --keys or --tls", p.Stack, caPaths[0])
	}
	text := fmt.Sprintf("this restores cluster %s from bucket %s: the snapshot of %s, and the log after it", p.Stack, f.Bucket, f.Newest.At.UTC().Format(time.RFC3339))
	if !unattended {
		text += "\nunless EC2 still lists the old members as terminated, the new machines wait for you for up to 30 minutes. " +
			"While this command runs, open a session on one of them and run `sudo quorate recover --lost " + names + "`"
	}
	return text, nil
}
