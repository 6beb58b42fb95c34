package stack

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Survival says, in lines for an operator, how the machines are spread and which region
// losses the cluster survives. The parameters must be valid. A single stack has no lines.
func (p Params) Survival() []string {
	if !p.multiRegion() {
		return nil
	}
	quorum := cluster.Quorum(p.Size)
	var sizes, losses []string
	for i, region := range p.Regions {
		left := p.Size - p.sizeIn(region)
		effect := "the cluster keeps its quorum"
		switch {
		case left < quorum:
			effect = "the cluster STOPS until the region returns or you recover it; a third region avoids this"
		case i == 0:
			effect += ", and backups go to " + p.Regions[1]
		}
		sizes = append(sizes, strconv.Itoa(p.sizeIn(region)))
		losses = append(losses, fmt.Sprintf("  losing %s leaves %d of %d voters: %s", region, left, p.Size, effect))
	}
	lines := []string{fmt.Sprintf("layout %s, quorum %d; the store is in %s and its copy in %s", strings.Join(sizes, "+"), quorum, p.Regions[0], p.Regions[1])}
	return append(append(lines, losses...), p.sharedDownloads()...)
}

// sharedDownloads warns of software that all regions fetch from one S3 bucket.
func (p Params) sharedDownloads() (lines []string) {
	for _, d := range [][2]string{{"--binary-url", p.BinaryURL}, {"--etcd-url", p.EtcdURL}} {
		if objectOf(d[1]) != "" && !strings.Contains(d[1], regionMark) {
			lines = append(lines, fmt.Sprintf("  warning: %s names one bucket, so no new machine can boot while its region is down; put %s in the bucket's name", d[0], regionMark))
		}
	}
	return lines
}

// HoldQuorum says whether these regions alone have a quorum of the machines.
func (p Params) HoldQuorum(regions []string) bool {
	return slice.Sum(regions, p.sizeIn) >= cluster.Quorum(p.Size)
}

// CopyName is a name for a new second bucket. random, of lower-case letters and digits, keeps
// it apart from the buckets that earlier stacks have left, and keeps others from taking it first.
func (p Params) CopyName(random string) string {
	suffix := "-copy-" + random
	name := strings.ToLower(p.Stack)
	return name[:min(len(name), 63-len(suffix))] + suffix
}
