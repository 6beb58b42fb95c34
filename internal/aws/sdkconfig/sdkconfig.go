// Package sdkconfig loads the AWS SDK's configuration, and sends the SDK's log to slog.
// The SDK's own logger writes plain text to standard error, which breaks a JSON log.
package sdkconfig

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/smithy-go/logging"

	"github.com/quorate/quorate/internal/sys/reread"
)

// Logger logs to slog's default logger at debug level. The SDK warns once a request about
// things that need no action, and returns real failures as errors.
var Logger = logging.LoggerFunc(func(class logging.Classification, format string, args ...any) {
	slog.Debug("AWS SDK", "class", string(class), "message", fmt.Sprintf(format, args...))
})

// Option changes what Load loads.
type Option = func(*config.LoadOptions) error

// Load reads the environment and AWS's own files. An empty region leaves the choice to them.
// The credentials follow changes of those files; the other settings do not.
func Load(ctx context.Context, region string, options ...Option) (aws.Config, error) {
	options = append([]Option{config.WithLogger(Logger), config.WithRegion(region)}, options...)
	var fromFiles bool // reread runs one load at a time
	load := func() (aws.Config, error) {
		cfg, err := config.LoadDefaultConfig(ctx, options...)
		if err == nil && fromFiles && !filesGiveCredentials(cfg) { // the SDK ignores junk, and would use the machine's identity
			return cfg, errors.New("the files no longer give credentials")
		}
		fromFiles = fromFiles || err == nil && filesGiveCredentials(cfg)
		return cfg, err
	}
	loaded := reread.New("AWS", load,
		cmp.Or(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), config.DefaultSharedCredentialsFilename()),
		cmp.Or(os.Getenv("AWS_CONFIG_FILE"), config.DefaultSharedConfigFilename()))
	ctx = context.WithoutCancel(ctx) // for the later loads
	cfg, err := loaded.Get()
	if err != nil {
		return cfg, err
	}
	cfg.Credentials = aws.CredentialsProviderFunc(func(ctx context.Context) (aws.Credentials, error) {
		now, _ := loaded.Get() // no error after a successful load
		return now.Credentials.Retrieve(ctx)
	})
	return cfg, nil
}

func filesGiveCredentials(cfg aws.Config) bool {
	for _, source := range cfg.ConfigSources {
		if c, ok := source.(config.SharedConfig); ok {
			return c.Credentials.HasKeys() || cmp.Or(c.RoleARN, c.CredentialProcess, c.SSOSessionName, c.SSOStartURL) != ""
		}
	}
	return false
}
