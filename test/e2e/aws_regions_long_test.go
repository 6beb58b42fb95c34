//go:build integration && long

package e2e

import "testing"

// TestDeployThreeRegions creates 2+2+1 with one command.
func TestDeployThreeRegions(t *testing.T) {
	frontedMoto(t, unlinted)
	_, errOut := runAWS(t, 2, inRegions(3, "deploy", "--yes", "--in-turn")...)
	wantAll(t, errOut, "the machines in eu-central-1 are no quorum")
	out, _ := runAWS(t, 0, inRegions(3, "deploy", "--yes")...)
	wantAll(t, out, "layout 2+2+1, quorum 3", "losing eu-central-1 leaves 3 of 5 voters: the cluster keeps its quorum, and backups go to eu-west-1", "eu-north-1: a new stack")
	wantLayout(t, 2, 2, 1)
}
