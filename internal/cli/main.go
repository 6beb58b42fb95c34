// Package cli is the command line: flags, prompts and output, one file for each command.
package cli

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/app"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/etcd/builtin"
	"github.com/quorate/quorate/internal/etcd/deaf"
	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/journald"
	"github.com/quorate/quorate/internal/sys/tune"
)

// cli is the whole command line: one file a subcommand. `quorate --help` lists the commands in this order, with their brief tags.
type cli struct {
	HelpAll helpAllFlag `help:"Show the help with every command or flag."`

	Dev    devCmd    `cmd:"" group:"Run" brief:"Run a cluster on this machine, to try it and break it" help:"Run a cluster on this machine, to try quorate and break it."`
	Run    runCmd    `cmd:"" group:"Run" brief:"Run the agent and its etcd on this node" help:"Run the agent, which starts and supervises this node's etcd."`
	Keygen keygenCmd `cmd:"" group:"Run" brief:"Create the keys that protect a cluster and its backups" help:"Create a directory of keys for --keys: the cluster's certificate authorities, and the keys that encrypt and sign its backups."`
	TLS    tlsCmd    `cmd:"" name:"tls" group:"Run" brief:"Issue certificates for applications and people" help:"Create the cluster's certificate authorities, and issue certificates."`
	Proxy  proxyCmd  `cmd:"" group:"Run" set:"config_default=none" help:"Serve the whole cluster on one local address, for clients that take only one."`

	Status  statusCmd  `cmd:"" group:"Inspect" brief:"Show the cluster's health" help:"Show the cluster's health. Exit code: 0 healthy, 1 degraded, 2 no quorum or no answer, 3 TLS keeps this command out."`
	Top     topCmd     `cmd:"" group:"Inspect" brief:"Show which clients and keys load etcd" help:"Show the clients and key prefixes that load etcd most, open watches and leases, and the slowest requests. It refreshes on a terminal, and prints once to a pipe."`
	Explain explainCmd `cmd:"" group:"Inspect" brief:"Show what a node does, and why" help:"Show what this node would do now and why, or print the settings to start etcd yourself."`
	Doctor  doctorCmd  `cmd:"" group:"Inspect" brief:"Check this machine's disk, clock, network and store" help:"Check this machine's disk, clock, ports, network, store and certificates. Exit code: 0 go, 1 no-go."`
	Journal journalCmd `cmd:"" group:"Inspect" brief:"Show the decisions behind past irreversible steps" help:"Show or replay the decisions recorded before each irreversible step."`
	Report  reportCmd  `cmd:"" group:"Inspect" brief:"Write an archive for a bug report" help:"Write one archive for a bug report: the status, observations, journal, versions, settings and recent logs of every reachable node, without credentials, keys or values. It needs no quorum. --store is used only if no agent can give the journal."`
	Ready   readyCmd   `cmd:"" group:"Inspect" help:"Check that this node is a healthy voter, as a container's health check. Exit code: 0 ready, 1 not ready."`
	Manual  manualCmd  `cmd:"" group:"Inspect" brief:"Print or search the manual and its runbook" help:"Print a page of the manual, which is built in, or search it for words or a code."`

	Roll    rollCmd    `cmd:"" group:"Operate" brief:"Restart the members, one at a time" help:"Restart every member's etcd, one at a time, without failing requests."`
	Upgrade upgradeCmd `cmd:"" group:"Operate" brief:"Upgrade or downgrade etcd" help:"Upgrade or downgrade etcd, one minor version and one member at a time."`
	Leave   leaveCmd   `cmd:"" group:"Operate" brief:"Remove a node permanently" help:"Permanently remove a node from the cluster."`
	Pause   pauseCmd   `cmd:"" group:"Operate" brief:"Pause repairs and maintenance" help:"Temporarily pause member replacement, scheduled snapshots, rolling restarts, leadership transfers, recovery and space reclamation."`
	Resume  resumeCmd  `cmd:"" group:"Operate" brief:"End a pause" help:"End a pause."`

	Backup      backupCmd      `cmd:"" group:"Back up and recover" brief:"Set up, create, list, verify, prune and export backups" help:"Set up, create, list, verify, prune, import and export backups."`
	Data        dataCmd        `cmd:"" group:"Back up and recover" brief:"Show what changed and when, and earlier values" help:"Show from the store what changed and when, earlier values, and what fills the database."`
	Undelete    undeleteCmd    `cmd:"" group:"Back up and recover" brief:"Undo kubectl delete" help:"Bring back deleted Kubernetes objects, with all that their deletion took, or cancel a deletion that is under way. Without a name, list what was deleted lately."`
	Rewind      rewindCmd      `cmd:"" group:"Back up and recover" brief:"Take the cluster, a prefix or objects back in time" help:"Take the running cluster, one prefix or some Kubernetes objects back to an earlier revision or time."`
	Restore     restoreCmd     `cmd:"" group:"Back up and recover" brief:"Restore etcd's data directory from the store" help:"Restore a data directory from the store, as of any revision or time, for an etcd that you run yourself. --in-place replaces the data of this machine's etcd."`
	Recover     recoverCmd     `cmd:"" group:"Back up and recover" brief:"Authorize a recovery after quorum is lost" help:"Authorize a recovery after quorum is permanently lost."`
	Acknowledge acknowledgeCmd `cmd:"" group:"Back up and recover" brief:"Accept the lost writes that status reports" help:"Accept the lost writes that status reports. The data directory that holds them is not deleted."`
	SwapStores  swapStoresCmd  `cmd:"" group:"Back up and recover" help:"Make the second store the store of a running cluster, and the store its copy."`
	SetPassword setPasswordCmd `cmd:"" group:"Back up and recover" help:"Replace a lost password of etcd's root user with the one in the agent's password file. Run it on a member, as root. The cluster keeps serving."`

	SSH       sshCmd       `cmd:"" name:"ssh" group:"Deploy" brief:"Deploy and manage a cluster over SSH" help:"Deploy and manage a cluster on hosts reached by SSH."`
	AWS       awsCmd       `cmd:"" name:"aws" group:"Deploy" brief:"Deploy and manage a cluster on AWS" help:"Deploy and manage a cluster on AWS."`
	CloudInit cloudInitCmd `cmd:"" name:"cloud-init" group:"Deploy" brief:"Print user data that installs and starts quorate" help:"Print cloud-init user data that installs, configures and starts quorate."`
	DNS       dnsCmd       `cmd:"" name:"dns" group:"Deploy" help:"Compare, publish or wait for the cluster's DNS records."`

	Discovery  discoveryCmd  `cmd:"" group:"Other" help:"Manage discovery tokens in another etcd."`
	Etcd       etcdCmd       `cmd:"" passthrough:"" group:"Other" help:"Run the built-in etcd, with etcd's own flags."`
	Etcdctl    etcdctlCmd    `cmd:"" passthrough:"" group:"Other" help:"Run the built-in etcdctl, with this node's endpoint, certificates and etcd user. The exit code is etcdctl's."`
	Elastic    elasticCmd    `cmd:"" name:"elastic-etcd" passthrough:"" group:"Other" help:"Replace elastic-etcd, with the same flags, variables and output."`
	Completion completionCmd `cmd:"" group:"Other" help:"Print a shell completion script."`
	Help       helpCmd       `cmd:"" group:"Other" help:"Show the help of a command."`
	Version    versionCmd    `cmd:"" group:"Other" help:"Print the versions of quorate and of the built-in etcd."`
}

// Main is main with its exit code as a result: 0 done, 2 bad input, else what
// the subcommand says.
func Main(release string, args []string, out, errOut io.Writer) int {
	info, _ := debug.ReadBuildInfo()
	version = versionOf(release, info)
	if len(args) > 2 && args[1] == "help" && (args[2] == "etcd" || args[2] == "etcdctl") { // they print their own help
		args = slices.Concat(args[:1], args[2:], []string{"--help"})
	}
	if slices.Contains([]string{"etcd --help", "etcd -h", "etcd --help-all"}, strings.Join(args[1:], " ")) {
		fmt.Fprintf(errOut, "Example: %s\n\n", examples["etcd"][0]) // standard output is etcd's alone
		args = []string{args[0], "etcd", "--help"}
	}
	if len(args) > 1 && args[1] == "etcd" {
		// The agent starts it as /proc/self/exe, which ps would show as "exe".
		_ = os.WriteFile("/proc/self/comm", []byte(filepath.Base(args[0])), 0)
		dropTableCache()
		builtin.Run(args[1:]) // ends the process itself
		return 0
	}
	if slices.Contains([]string{"etcdctl --help", "etcdctl -h", "etcdctl --help-all"}, strings.Join(args[1:], " ")) {
		fmt.Fprintf(errOut, "Example: %s\nThis node's endpoint, certificates and etcd user are the defaults.\n\n", examples["etcdctl"][0])
		args = []string{args[0], "etcdctl", "--help"}
	}
	if len(args) > 1 && args[1] == "etcdctl" { // before NotifyContext: etcdctl handles signals itself
		return runEtcdctl(args[2:], errOut)
	}
	if len(args) == 2 && args[1] == replay.Subcommand {
		return replay.Work(os.Stdin, out)
	}
	if len(args) == 2 && args[1] == deaf.Subcommand {
		return deaf.Work(os.Stdin, out)
	}
	if len(args) > 1 && args[1] == "run" {
		tune.RelaxTimers()
	}
	bypassProxyForMetadata()
	app.ProtectRunningEtcds()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var err error
	if len(args) == 2 && app.Job(args[1]) != nil {
		err = app.Job(args[1])(ctx, os.Stdin, out)
	} else if filepath.Base(args[0]) == "elastic-etcd" { // a link of that name
		err = dispatch(ctx, append([]string{"elastic-etcd"}, args[1:]...), out, errOut)
	} else {
		err = dispatch(ctx, args[1:], out, errOut)
	}
	if code, silent := errors.AsType[exitWith](err); silent || err == nil {
		return int(code)
	}
	fmt.Fprintln(journald.Writer(errOut, slog.LevelError), "quorate:", hint(err))
	return exitCode(err)
}

// newParser builds the model of the command line.
func newParser(options ...kong.Option) (*kong.Kong, error) {
	return kong.New(&cli{}, append(options, kong.Name("quorate"), kong.Description("Keeps an etcd cluster alive on any group of machines."),
		kong.UsageOnError(), kong.ConfigureHelp(kong.HelpOptions{Compact: true}), kong.Help(printHelp), kong.PostBuild(addSpellings),
		config.Lenient(), kong.Vars{"features": featureNames()})...)
}

func dispatch(ctx context.Context, args []string, out, errOut io.Writer) error {
	ended := false
	build := func() (*kong.Kong, error) {
		return newParser(kong.Writers(out, errOut), kong.Exit(func(int) { ended = true }),
			kong.BindTo(ctx, (*context.Context)(nil)), kong.BindTo(out, (*io.Writer)(nil)), kong.Bind(streams{out, errOut}))
	}
	switch strings.Join(args, " ") {
	case "", "-h":
		args = []string{"--help"}
	case "--version", "-v", "-V": // what people try first
		args = []string{"version"}
	}
	switch args[0] {
	case "help":
		if !slices.Equal(args[1:], []string{"--help"}) {
			args = append(slices.Clone(args[1:]), "--help")
		}
	case completeCommand:
		return complete(out, args[1:])
	case manCommand:
		return writeManPages(args[1:])
	case secretsCommand:
		return fillSecrets(ctx, args[1:], out)
	}
	if isElastic(args) {
		var err error
		if args, err = fromElastic(args, os.LookupEnv); errors.Is(err, flag.ErrHelp) {
			_, err = io.WriteString(out, elasticHelp)
			return err
		} else if err != nil {
			return input.Bad(err)
		}
	}
	parsed, err := untilStopped(ctx, func() (*kong.Context, error) {
		k, err := parse(build, args)
		if err != nil || ended {
			return k, err
		}
		if expanded, changed := expandKeys(k, args); changed {
			args = expanded
			if k, err = parse(build, args); err != nil {
				return k, err
			}
		}
		if flags := doctorFlags(ctx, k, errOut); len(flags) > 0 {
			args = slices.Insert(slices.Clone(args), 1, flags...)
			if k, err = parse(build, args); err != nil {
				return k, err
			}
		}
		if in := gather(k); in.needs == needSettings && choose(in) == fromSystemFile {
			args = slices.Insert(slices.Clone(args), len(strings.Fields(k.Selected().Path())), "--config="+in.systemFile)
			if k, err = parse(build, args); err != nil {
				return k, err
			}
		}
		if path := inspectedFile(k); len(useServiceEnvironment(path, errOut)) > 0 {
			return parse(build, args)
		}
		if command, ok := selected[operating](k); ok {
			err = command.inherit(ctx, k, errOut)
		}
		return k, err
	})
	switch {
	case errors.Is(err, errStopped):
		return err
	case ended: // help was asked for
		return nil
	case err != nil:
		return input.Bad(err)
	}
	if err := needsLinux(parsed, runtime.GOOS); err != nil {
		return err
	}
	if command, ok := selected[mixedUp](parsed); ok {
		if err := command.checkMixup(parsed, errOut); err != nil {
			return input.Bad(err)
		}
	}
	defer outliveReader(parsed)()
	defer interruptOnHangup(ctx, parsed)()
	tellTimes(parsed, errOut)
	remove, err := useCADir(parsed)
	defer remove()
	if err == nil {
		err = parsed.Run()
	}
	if parsed.Selected().Path() == "status" && errors.Is(err, fs.ErrPermission) { // of a certificate
		return keptOut{withSudoAdvice(err)}
	}
	return withSudoHint(err)
}

// needsLinux refuses, on other systems, the commands that treat this machine as a member.
func needsLinux(k *kong.Context, goos string) error {
	command := k.Selected().Path()
	asMember := slices.Contains([]string{"run", "set-password", "ssh probe", "backup setup"}, command) || strings.HasPrefix(command, "dev ") ||
		(command == "explain" || command == "doctor") && !isGiven(k, "agent")
	if goos == "linux" || !asMember {
		return nil
	}
	return input.Bad(fmt.Errorf("`quorate %s` needs Linux, and this is %s: run it on a cluster node. Commands that manage a cluster, such as status, aws and ssh, work here", command, goos))
}

// helpCmd is only for the help: dispatch turns it into COMMAND --help.
type helpCmd struct {
	Command []string `arg:"" optional:"" help:"The command, such as: backup list."`
}

var errStopped = errors.New("interrupted while reading the settings")

// untilStopped is what read gives, unless a signal comes before: a file on a mount
// that hangs, or a pipe without a writer, is read for ever.
func untilStopped[A any](ctx context.Context, read func() (A, error)) (A, error) {
	a, err := async.Await(ctx, read)
	if err != nil && err == context.Cause(ctx) {
		err = errStopped
	}
	return a, err
}

// streams are where a subcommand writes.
type streams struct{ out, err io.Writer }

// etcdCmd is only for the help: Main starts etcd before any parsing.
type etcdCmd struct {
	Flags []string `arg:"" optional:"" help:"etcd's own flags."`
}
