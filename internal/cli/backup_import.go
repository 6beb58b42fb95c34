package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/v2backup"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/sys/input"
)

// backupImport brings v2 keys into v3, or a snapshot file into the store.
type backupImport struct {
	File string `arg:"" placeholder:"FILE" help:"A file from etcdctl snapshot save, plain or in gzip, zstd, zip or tar, which goes to --store; or an etcd-aws backup (JSON lines, optionally gzipped), which goes to --endpoints. - is standard input."`
	reach
	config.Stored
	nodeFile
	User          string `key:"etcd-user" placeholder:"USER" help:"etcd user that may write these keys."`
	PasswordFile  string `key:"etcd-password-file" placeholder:"FILE" help:"File that contains only the user's password."`
	SkipHashCheck bool   `help:"Accept a database without a valid hash, such as member/snap/db of a stopped etcd. Its pages are checked instead."`
	MaxSize       string `default:"16GiB" placeholder:"SIZE" help:"Refuse input that unpacks to more than this (default ${default})."`
	Scratch       string `placeholder:"DIR" help:"Directory for the unpacked copy. Default: the system's temporary directory."`
	Insecure      bool   `env:"QUORATE_INSECURE" help:"Allow an unencrypted snapshot in a bucket or on a network share."`
	DryRun        bool   `help:"Check the file and report its contents; change nothing."`
	Output        string `short:"o" enum:"table,json" default:"table" help:"Output format: table or json."`
}

// problems is everything that is wrong with the flags.
func (c *backupImport) problems(context.Context) []error {
	all := c.reach.problems()
	if (c.User == "") != (c.PasswordFile == "") {
		all = append(all, errors.New("user, password-file: want both or none"))
	}
	if _, err := c.limit(); err != nil {
		all = append(all, err)
	}
	return all
}

func (c *backupImport) Run(ctx context.Context, to streams) error {
	if err := errors.Join(c.problems(ctx)...); err != nil {
		return input.Bad(err)
	}
	file, err := c.open(ctx, to.err)
	if err != nil {
		return err
	}
	defer file.Close()
	if backup.IsDatabase(file) {
		return c.importSnapshot(ctx, file, to)
	}
	// All of it is read before anything is written.
	limit, _ := c.limit() // problems has checked it
	result, err := whileLong(to.err, func() string { return "checking " + c.File }, func() (v2backup.Result, error) { return v2backup.Check(ctx, file, limit) })
	if ctx.Err() != nil {
		return errors.New("stopped before anything was written")
	}
	if err != nil {
		return c.unreadable(err)
	}
	if result == (v2backup.Result{}) {
		return input.Bad(fmt.Errorf("file: %s contains no keys; check that the file is complete", c.File))
	}
	if !c.DryRun {
		if result, err = c.write(ctx, file); err != nil {
			return err
		}
	}
	if c.Output == "json" {
		return writeJSON(to.out, result)
	}
	verb := "created"
	if c.DryRun {
		verb = "would be created unless they exist"
	}
	fmt.Fprintf(to.out, "%d keys %s, %d of them with a lease\n%d already present, %d present with another value and left unchanged\n%d expired, %d directories skipped (v3 has none)\n",
		result.Created, verb, result.Leased, result.Same, result.Kept, result.Expired, result.Dirs)
	return nil
}

// write connects and imports.
func (c *backupImport) write(ctx context.Context, file io.ReadSeeker) (r v2backup.Result, err error) {
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return r, err
	}
	client, err := c.connect()
	if err != nil {
		return r, c.unanswered(ctx, err)
	}
	defer client.Close()
	first, cancel := context.WithTimeout(ctx, answerLimit) // nobody there is said soon
	defer cancel()
	if _, err := client.Get(first, "/", clientv3.WithCountOnly()); err != nil && !errors.Is(err, rpctypes.ErrPermissionDenied) { // the user's keys may be others
		return r, c.unanswered(ctx, fmt.Errorf("reading from %s: %w", strings.Join(c.Endpoints, ", "), err))
	}
	if r, err = v2backup.Import(ctx, file, client, time.Now, false); err != nil {
		err = fmt.Errorf("importing %s: %w\n(the keys written so far are kept; run the command again to import the rest)", c.File, err)
	}
	return r, err
}

func (c *backupImport) connect() (*clientv3.Client, error) {
	settings := clientv3.Config{Endpoints: c.Endpoints, Username: c.User, DialTimeout: 10 * time.Second,
		DialKeepAliveTime: 10 * time.Second, DialKeepAliveTimeout: 5 * time.Second, Logger: zap.NewNop(),
		MaxCallSendMsgSize: math.MaxInt32} // etcd's own limit holds
	var err error
	if settings.Password, err = passwordIn(c.PasswordFile); err != nil {
		return nil, err
	}
	if secure := c.secure(); secure != nil {
		settings.DialOptions = []grpc.DialOption{grpc.WithTransportCredentials(secure)}
	}
	client, err := clientv3.New(settings)
	if err != nil {
		return nil, fmt.Errorf("connecting to %s: %w", strings.Join(c.Endpoints, ", "), err)
	}
	return client, nil
}
