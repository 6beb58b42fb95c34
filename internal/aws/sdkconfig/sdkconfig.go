// Package sdkconfig loads the AWS SDK's configuration, and sends the SDK's log to slog.
// The SDK's own logger writes plain text to standard error, which breaks a JSON log.
package sdkconfig

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/smithy-go/logging"
)

// Logger logs to slog's default logger at debug level. The SDK warns once a request about
// things that need no action, and returns real failures as errors.
var Logger = logging.LoggerFunc(func(class logging.Classification, format string, args ...any) {
	slog.Debug("AWS SDK", "class", string(class), "message", fmt.Sprintf(format, args...))
})

// Option changes what Load loads.
type Option = func(*config.LoadOptions) error

// Load reads the environment and AWS's own files. An empty region leaves the choice to them.
func Load(ctx context.Context, region string, options ...Option) (aws.Config, error) {
	return config.LoadDefaultConfig(ctx, append([]Option{config.WithLogger(Logger), config.WithRegion(region)}, options...)...)
}
