package losses

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v7"
	"go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/salvage"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
)

const (
	// uploadFile lies in a quarantined directory.
	uploadFile = "quorate-upload.json"
	// patience is how long an upload waits for another member's, to add to it instead of repeating it.
	patience = time.Minute
	// The pause after a failed upload doubles from firstRetry to lastRetry. While a loss is open,
	// the store is asked that often whether it still has the history.
	firstRetry, lastRetry = time.Second, 30 * time.Second
)

// upload is how far the upload of one quarantined directory is.
type upload struct {
	Nonce string `json:"nonce"`
	Done  bool   `json:"done,omitempty"`
	// Stored is zero if nothing had to be uploaded, or nothing could be.
	Stored salvage.Result `json:"stored,omitzero"`
	// Fatal are the entries that were found to crash etcd, and Damaged the earlier uploads that did not last.
	Fatal   []cluster.FatalEntry `json:"fatal_entries,omitempty"`
	Damaged []cluster.History    `json:"damaged,omitempty"`
}

// round is one pass over the quarantined directories.
type round struct {
	patient   bool // wait for another member's upload
	everyByte bool // read the whole of each history whose loss is open
}

// RunUploads uploads lost writes after each check, and prunes acknowledged ones, until ctx ends.
func (ls *Losses) RunUploads(ctx context.Context) {
	if ls.Vault.Store == nil {
		return
	}
	hourly := time.Tick(time.Hour)
	var retry <-chan time.Time
	var unpruned error
	pause := backoff.ExponentialBackOff{InitialInterval: firstRetry, MaxInterval: lastRetry, Multiplier: 2}
	for began := time.Now(); ; {
		var r round
		select {
		case <-ctx.Done():
			return
		case <-hourly:
			r.everyByte = true
		case <-ls.upload:
			began = time.Now()
			pause.Reset()
		case <-retry:
		}
		if r.everyByte || unpruned != nil {
			unpruned = ls.prune(ctx)
			ls.JobResult("deleting acknowledged histories", unpruned)
		}
		var failure error
		r.patient = time.Since(began) < patience
		if retry = nil; unpruned != nil || slices.ContainsFunc(cluster.OpenLosses(ls.All()), func(l cluster.Loss) bool { return l.Node == ls.Name }) {
			retry = time.After(lastRetry)
		}
		for _, dir := range etcd.Quarantined(ls.DataDir, ls.Etcd.DataDir) {
			switch err := ls.uploadFrom(ctx, dir, r); {
			case errors.Is(err, salvage.ErrBusy):
				retry = time.After(2 * firstRetry)
			case err != nil && ctx.Err() == nil:
				failure = fmt.Errorf("could not upload the lost writes in %s; retrying: %w", dir, err)
				retry = time.After(pause.NextBackOff())
			}
		}
		ls.Notice("lost writes", failure)
	}
}

// uploadFrom uploads one directory, if it holds lost writes and that has not been done.
func (ls *Losses) uploadFrom(ctx context.Context, dir string, r round) error {
	var n note
	var u upload
	if err := node.ReadJSON(filepath.Join(dir, noteFile), &n); err != nil {
		return nil // check reports a note that cannot be read
	}
	current, path := ls.Latest().Observation.Ledger.Charter.Value(), filepath.Join(dir, uploadFile)
	if err := node.ReadJSON(path, &u); err != nil && !errors.Is(err, fs.ErrNotExist) {
		ls.Log.Warn("could not read how far an upload of lost writes was; starting it again", "path", path, "error", err)
	}
	loss, kept, wanted := ls.toUpload(n, dir, current)
	open := slices.ContainsFunc(cluster.OpenLosses(ls.All()), loss.Same)
	if !wanted || !open && !n.Upload || u.Done && (!open || u.Stored.Manifest == "") {
		return nil
	}
	st := ls.Archive(ls.Vault.Store, ls.Vault.Seal)
	if u.Done { // perhaps to the store before a takeover
		if remains, err := u.Stored.Remains(ctx, st, r.everyByte); remains || err != nil {
			return err
		}
		ls.Log.Warn("the store no longer holds all of an abandoned history; uploading it again", "history", u.Stored.At)
		u = upload{Damaged: append(u.Damaged, u.Stored.History)}
	}
	d := ls.dataIn(dir, n, kept)
	var err error
	if u.Nonce == "" {
		u.Fatal, err = salvage.Read(st, d).FindFatal(ctx, ls.WorkDir)
		ls.WarnOnce("could not check the lost writes for an entry that crashes etcd; uploading them as they are", err)
		if u.Nonce = node.Nonce(); ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := node.WriteJSON(path, u); err != nil {
			return err
		}
	}
	d.Nonce, d.Fatal, d.Damaged = u.Nonce, append(d.Fatal, u.Fatal...), u.Damaged
	if u.Stored, err = ls.salvage(ctx, salvage.Read(st, d), loss, kept.Rewound, r.patient); err != nil {
		return err
	}
	u.Done = true
	return node.WriteJSON(path, u)
}

// toUpload returns the loss in a checked directory. What a rewind has dropped needs no acknowledgement,
// but its last writes may not have been shipped, and undoing it must bring them back.
func (ls *Losses) toUpload(n note, dir string, current cluster.Charter) (_ cluster.Loss, _ plan.Inheritance, wanted bool) {
	if current.Epoch == 0 || n.Disk.Stamp.Place().Compare(current.Place()) == cluster.AnotherCluster {
		return cluster.Loss{}, plan.Inheritance{}, false
	}
	if n.Loss != nil {
		return *n.Loss, n.inherited(n.Loss.MissingIn), true
	}
	now, kept := time.Now().UTC(), n.inherited(current.Epoch)
	return cluster.Loss{Node: ls.Name, Path: dir, Epoch: n.Disk.Epoch(), MissingIn: current.Epoch, FirstRevision: 1, Uncertain: true,
		At: now, AcknowledgedBy: "rewind", AcknowledgedAt: now}, kept, kept.Rewound
}

func (ls *Losses) dataIn(dir string, n note, kept plan.Inheritance) salvage.Data {
	d := salvage.Data{Dir: dir, Node: ls.Name, Epoch: n.Disk.Epoch(), ClusterID: n.Disk.ClusterID, Etcd: ls.etcdOf(dir), Lacks: kept.Lacks}
	if kept.Fatal.Index > 0 {
		d.Fatal = append(d.Fatal, kept.Fatal)
	}
	return d
}

func (ls *Losses) etcdOf(dir string) string {
	if v := ls.LastRun(dir); !v.Zero() {
		return v.String()
	}
	if v, _, err := etcd.DataVersion(dir); err == nil && !v.Zero() {
		return v.String()
	}
	return version.Version
}

// salvage uploads the data, and makes the result known.
func (ls *Losses) salvage(ctx context.Context, data *salvage.Uploader, loss cluster.Loss, rewound, patient bool) (r salvage.Result, err error) {
	if rewound {
		if stored, err := data.Stored(ctx); stored || err != nil {
			return r, err
		}
	}
	if r, err = data.Upload(ctx, patient); errors.Is(err, salvage.ErrUnreadable) {
		r.Failed = err.Error()
	} else if err != nil {
		return r, err
	}
	loss.Salvage = r.Salvage
	return r, ls.update(ctx, loss)
}

// update reports a loss again, with what has become of its upload.
func (ls *Losses) update(ctx context.Context, loss cluster.Loss) error {
	loss.Salvage.Since = time.Now().UTC()
	all := ls.All()
	if i := slices.IndexFunc(all, loss.Same); i >= 0 {
		known := all[i]
		loss.AcknowledgedBy, loss.AcknowledgedAt = known.AcknowledgedBy, known.AcknowledgedAt
		if !loss.Updates(known) { // the clock has been set back
			loss.Salvage.Since = known.Salvage.Since.Add(time.Second)
		}
	}
	ls.Log.Info(loss.WithNextStep())
	if err := ls.report(ctx, loss); !errors.Is(err, ledger.ErrEnded) {
		return err
	}
	return ls.Journal(ctx, loss)
}

// prune has the leader's agent delete the histories that plan.SpentSalvage names.
func (ls *Losses) prune(ctx context.Context) error {
	for _, l := range plan.SpentSalvage(ls.Latest().Observation, ls.All()) {
		n, err := salvage.Delete(ctx, ls.Vault.Store, l.Epoch, l.Salvage.History)
		if err != nil {
			return err
		}
		if n > 0 {
			ls.Log.Info("deleted an abandoned history whose loss was acknowledged", "history", l.Salvage.At, "acknowledged_at", l.AcknowledgedAt)
		}
	}
	return nil
}
