package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/app"
	"github.com/quorate/quorate/internal/backup/hostfiles"
	"github.com/quorate/quorate/internal/backup/restore"
	"github.com/quorate/quorate/internal/sys/slice"
)

// site returns the etcd whose data the command replaces. There is none for a scratch directory.
func (c *restoreCmd) site(k *kong.Context) (s restore.Site, inPlace bool, err error) {
	dir := c.To
	if dir != "" {
		if dir, err = filepath.Abs(dir); err != nil {
			return s, false, err
		}
	}
	switch {
	case c.InPlace:
		inPlace = true
		s, err = thisMachine(k).Site(dir, c.Store)
	case dir != "":
		s, inPlace = thisMachine(k).FoundAt(dir)
	}
	switch {
	case c.From != "" && !inPlace:
		err = errors.New("from: requires --in-place")
	case c.KeepWrites && !inPlace:
		err = errors.New("keep-writes: requires --in-place")
	case err != nil || c.WALDir == "":
	case !inPlace:
		err = errors.New("wal-dir: requires --in-place")
	default:
		var walDir string
		if walDir, err = filepath.Abs(c.WALDir); !restore.SamePath(walDir, s.WALDir) {
			s.WALDir, s.WALLink = walDir, ""
		}
	}
	return s, inPlace, err
}

// thisMachine reads the settings of this machine's agent, whichever store the command uses.
func thisMachine(k *kong.Context) app.Machine {
	g := gathered{inputs: gather(k)}
	g.loadFile(io.Discard) // the command has reported its problems
	unset(g.added, "")
	if !g.own.Exists() {
		g.own = localAgent(g.node)
		g.node.DataDir = cmp.Or(g.own.DataDir, g.node.DataDir)
		g.node.BackupOnly = g.node.BackupOnly || g.own.Setting("backup-only") == "true"
	}
	return app.Machine{Node: g.node, Agent: g.own}
}

// atDiffers says why --at, as typed, is another instant on another machine, or returns "".
// Scripts for a scratch directory have always been free to use local time.
func atDiffers(k *kong.Context, inPlace bool) string {
	switch text, _ := typedValue(k, "at"); {
	case movesWithClock(text, time.Now()):
		return fmt.Sprintf("%q is another instant each time that it is used", text)
	case inPlace && dependsOnZone(text, time.Now()):
		return fmt.Sprintf("%q depends on each machine's time zone", text)
	}
	return ""
}

func (c *restoreCmd) runInPlace(ctx context.Context, k *kong.Context, job *restore.Job, site restore.Site, to streams) error {
	if !isGiven(k, "initial-cluster") {
		job.InitialCluster = ""
	}
	site.Login = thisMachine(k).LoginAt(site)
	talk := &inPlaceDialog{restoreCmd: c, ctx: ctx, to: to, commands: restoreCommandsFor(k, c, site)}
	var reading context.Context
	reading, talk.hasRead = context.WithCancel(ctx)
	defer talk.hasRead()
	go sayWhileLong(reading, to.err, "reading the store")
	err := job.Replace(ctx, site, talk, restore.Output{Warnings: to.err})
	if errors.Is(err, restore.ErrRunning) {
		return fmt.Errorf("%w\n%s", err, strings.TrimSuffix(talk.howToStop(), "\n"))
	}
	if unstored, is := errors.AsType[*restore.UnstoredError](err); is {
		return fmt.Errorf("%w\n%s", err, talk.commands.keepOrGiveUp(unstored.Replacement, c.KeepWrites))
	}
	return withOtherClusters(ctx, c.Place, err)
}

// sayWhileLong prints nothing if ctx ends soon.
func sayWhileLong(ctx context.Context, out io.Writer, doing string) {
	_, _ = whileLong(out, func() string { return doing }, func() (any, error) { <-ctx.Done(); return nil, nil })
}

// inPlaceDialog is the restore.Operator of the command line.
type inPlaceDialog struct {
	*restoreCmd
	ctx      context.Context
	to       streams
	commands restoreCommands
	hasRead  func() // ends the progress of reading the store
	several  bool   // the cluster has more than one member
}

// inPlaceReport is the field in_place of the JSON output.
type inPlaceReport struct {
	Name           string   `json:"name"`
	PeerURLs       []string `json:"peer_urls"`
	InitialCluster string   `json:"initial_cluster"`
	At             string   `json:"at"` // a fixed point
	DataDir        string   `json:"data_dir"`
	WALDir         string   `json:"wal_dir,omitempty"`
	Owner          string   `json:"owner"`
	Running        bool     `json:"running"`
	Warnings       []string `json:"warnings"`
	// These are commands for a shell.
	Managers []manager       `json:"managers"`
	Others   []memberCommand `json:"other_members"`
	Undo     []string        `json:"undo"`
	// UndoInterrupted is restore.Replaced's.
	UndoInterrupted []string `json:"undo_interrupted,omitempty"`
	// With several members, these end the logs that Undo and UndoInterrupted bring back.
	UndoEnd            restore.LogEnd `json:"undo_end,omitzero"`
	UndoInterruptedEnd restore.LogEnd `json:"undo_interrupted_end,omitzero"`

	Quarantine restore.Quarantine `json:"quarantine"`
	// Files are the paths that are put back, and DifferingFiles those that stay although other content is saved.
	Files          []string           `json:"files"`
	DifferingFiles []string           `json:"differing_files"`
	Kubeadm        *hostfiles.Kubeadm `json:"kubeadm,omitempty"`
}

func (d *inPlaceDialog) report(r restore.Replacement) inPlaceReport {
	managers := d.commands.managers
	if r.Files.Kubeadm != nil {
		managers = d.commands.onNewPlane(*r.Files.Kubeadm)
	}
	return inPlaceReport{Name: r.Self.Name, PeerURLs: r.Self.PeerURLs, InitialCluster: r.InitialCluster(), At: restore.FixedPoint(r.Plan),
		DataDir: r.DataDir, WALDir: r.WALDir, Owner: ownerName(r.Owner), Running: r.Running, Warnings: list(r.Warnings),
		Managers: managers, Others: list(d.commands.forOthers(r)), Undo: []string{},
		Files: list(slice.Map(r.Files.Missing, func(f hostfiles.File) string { return f.Path })), DifferingFiles: list(r.Files.Differing), Kubeadm: r.Files.Kubeadm}
}

// Preview implements restore.Operator.
func (d *inPlaceDialog) Preview(r restore.Replacement) error {
	d.hasRead()
	d.several = len(r.Members) > 1
	if r.Running && !d.DryRun {
		return nil // the refusal follows
	}
	if len(r.OthersRunning) > 0 {
		r.Warnings = append(r.Warnings, fmt.Sprintf("etcd runs on %s; unless it has been restored to this same state, stop it and restore it too. "+
			"To repair one member of a healthy cluster, use `quorate etcdctl member remove` and `quorate etcdctl member add` instead", strings.Join(r.OthersRunning, ", ")))
	}
	text := report{d.Output}.text(d.to)
	printReplacement(text, r, time.Now())
	printWarnings(d.to.err, r.Warnings)
	if d.DryRun {
		return d.endDryRun(r)
	}
	if asks := d.InPlace || r.HoldsData() || len(r.Files.Missing) > 0; !asks { // --to has never asked about an empty directory
		return nil
	}
	return confirm(d.ctx, text, d.Yes, "Replace the data of "+r.Self.Name+"?")
}

// PreviewFiles implements restore.Operator.
func (d *inPlaceDialog) PreviewFiles(r restore.Replacement) error {
	d.hasRead()
	text := report{d.Output}.text(d.to)
	w := tabwriter.NewWriter(text, 0, 0, 2, ' ', 0)
	printFiles(w, r.Files)
	w.Flush()
	printWarnings(d.to.err, r.Warnings)
	return confirm(d.ctx, text, d.Yes || d.DryRun, "Put back these files?")
}

func (d *inPlaceDialog) endDryRun(r restore.Replacement) error {
	if d.Output == "json" {
		return writeJSON(d.to.out, struct {
			restorePlan
			InPlace inPlaceReport `json:"in_place"`
		}{planOf(r.Rehearsal, time.Now()), d.report(r)})
	}
	fmt.Fprintln(d.to.out)
	if err := printRestorePlan(d.to.out, d.Output, r.Rehearsal, time.Now()); err != nil {
		return err
	}
	if fmt.Fprintln(d.to.out, "\nThis was a dry run, so nothing was changed."); r.Running {
		fmt.Fprint(d.to.out, "etcd is running. ", d.howToStop())
	}
	return nil
}

// Done implements restore.Operator.
func (d *inPlaceDialog) Done(r restore.Replacement, done restore.Replaced) error {
	printWarnings(d.to.err, r.Warnings)
	switch {
	case r.From != "" && d.Token == nil: // its own token keeps a member with other data out
		d.commands.identity = flagText("bump", done.Bump)
	case done.IsRepeat: // the other members need not find that out again
		d.commands.identity = flagText("token", done.Token) + flagText("bump", done.Bump)
	}
	all := d.report(r)
	all.Quarantine, all.Undo = done.Quarantine, list(d.commands.back(r, done.Undo))
	all.UndoInterrupted = d.commands.back(r, done.UndoInterrupted)
	all.UndoEnd, all.UndoInterruptedEnd = done.Undo.End, done.UndoInterrupted.End
	if d.Output == "json" {
		return writeJSON(d.to.out, struct {
			restore.Result
			InPlace inPlaceReport `json:"in_place"`
		}{done.Result, all})
	}
	if err := d.printRestored(d.to.out, done.Result); err != nil {
		return err
	}
	if n := len(r.Files.Missing); n > 0 {
		fmt.Fprintf(d.to.out, "put back %s\n", counted(n, "path"))
	}
	if r.Owner.UID == 0 && r.Name == "" && r.Files.Kubeadm == nil && done.Quarantine.DataDir == "" { // nothing has told etcd's user
		d.To = r.DataDir
		d.tellOwner(d.to.err)
	}
	printNextSteps(d.to.out, all, r.From, d.commands.forOtherMachines(r))
	if r.Name == "" && len(r.Files.Missing) > 0 { // a new machine
		fmt.Fprintln(d.to.out, "\nThen continue the backups, with any other flags that the lost machine had:")
		printCommands(d.to.out, d.commands.setup)
	}
	return nil
}
