package app

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/deploy/hosts"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/slice"
)

// CheckDeployment makes every start-up check and the survey for `quorate ssh deploy`, before anything is installed.
// It changes this process to user. standIn is an empty directory of that user.
func CheckDeployment(ctx context.Context, version string, c config.Config, user, standIn string) ([]hosts.Fault, *hosts.Survey, error) {
	c, user = asInstalled(c, user, standIn)
	home := os.Getenv("HOME") // from --env
	if _, err := BecomeService(user, c, true); err != nil {
		return nil, nil, err
	}
	if err := os.Setenv("HOME", cmp.Or(home, c.DataDir)); err != nil {
		return nil, nil, err
	}
	c, remove, certErr := WithTemporaryCerts(ctx, c)
	defer remove()
	w, err := Wire(ctx, version, c, io.Discard)
	if err = cmp.Or(err, certErr); err != nil {
		return []hosts.Fault{faultOf(finding{startCheck{name: "configuration"}, err})}, nil, nil
	}
	own := w.ownReport(ctx)
	if own.Stall != "" { // the checks would hang too
		return []hosts.Fault{{Check: "disk", Effect: hosts.Awaits, Text: own.Stall}}, nil, nil
	}
	s := w.beforeStart(ctx, own)
	faults := append([]hosts.Fault{}, slice.Map(s.check(ctx, everyCheck), faultOf)...)
	return faults, s.survey(ctx), nil
}

// asInstalled allows for the installation, which makes the data directory and gives it to the service's user.
// Another user's directory is replaced by standIn if it has no etcd data, and else checked as its owner.
func asInstalled(c config.Config, user, standIn string) (config.Config, string) {
	service, _ := accountOf(user)
	info, err := os.Stat(c.DataDir)
	if err == nil && int(ownerOf(info).Uid) == service.uid {
		return c, user
	}
	etcdDir := cmp.Or(c.EtcdDataDir, filepath.Join(c.DataDir, "etcd"))
	below, relErr := filepath.Rel(c.DataDir, etcdDir)
	inside := relErr == nil && filepath.IsLocal(below)
	if holds, _ := etcd.HoldsData(etcdDir); err == nil && (holds && inside || etcd.OtherDataInside(c.DataDir, etcdDir) != "") {
		return c, fmt.Sprint(ownerOf(info).Uid, ":", ownerOf(info).Gid)
	}
	if c.DataDir = standIn; inside {
		c.EtcdDataDir = filepath.Join(standIn, below)
	}
	return c, user
}

func faultOf(f finding) hosts.Fault {
	effects := map[effect]hosts.Effect{exits: hosts.Stops, staysDown: hosts.Stops, impairs: hosts.Impairs, awaits: hosts.Awaits}
	return hosts.Fault{Check: f.name, Effect: effects[f.effect], Text: strings.ReplaceAll(f.err.Error(), "\n", "; ")}
}
