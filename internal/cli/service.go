package cli

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/config/envfile"
	"github.com/quorate/quorate/internal/deploy/hosts/deploy"
	"github.com/quorate/quorate/internal/sys/smallfile"
)

// systemFiles are where an installed service has its configuration: that of `ssh deploy`,
// whose unit overrides a package's, and that of packages and cloud-init.
var systemFiles = []string{deploy.Current + "/config.yaml", cloudConfigPath}

// systemFile is the configuration of this machine's service. It need not exist.
func systemFile() string {
	for _, path := range systemFiles {
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return systemFiles[len(systemFiles)-1]
}

func isSystemFile(path string) bool { return slices.Contains(systemFiles, filepath.Clean(path)) }

// environmentOf is the EnvironmentFile of the service with this system file.
func environmentOf(path string) string { return filepath.Join(filepath.Dir(path), "environment") }

// inspectedFile is the configuration file of a command that looks at this node as its agent would.
func inspectedFile(k *kong.Context) string {
	if c, ok := selected[*doctorCmd](k); ok {
		return c.File
	}
	if c, ok := selected[*explainCmd](k); ok {
		return c.File
	}
	return ""
}

// awsIdentity are the variables that together choose AWS credentials. Two sets must not be mixed.
var awsIdentity = []string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_PROFILE"}

// useServiceEnvironment gives this process the service's variables if path is the service's
// configuration, and returns their names. The operator's own variables win.
func useServiceEnvironment(path string, warnings io.Writer) (added []string) {
	if !isSystemFile(path) {
		return nil
	}
	text, err := smallfile.ReadAny(environmentOf(path))
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) { // most commands need no credentials
		fmt.Fprintf(warnings, "warning: ignoring the service's variables: %v\n", err)
	}
	ownIdentity := slices.ContainsFunc(awsIdentity, func(name string) bool { return os.Getenv(name) != "" })
	for name, value := range envfile.Parse(string(text)) {
		if _, set := os.LookupEnv(name); set || ownIdentity && slices.Contains(awsIdentity, name) {
			continue
		}
		if os.Setenv(name, value) == nil {
			added = append(added, name)
		}
	}
	bypassProxyForMetadata()
	return added
}

// unset removes those of the variables that have the prefix.
func unset(names []string, prefix string) {
	for _, name := range names {
		if strings.HasPrefix(name, prefix) {
			_ = os.Unsetenv(name)
		}
	}
}

// withSudoHint explains missing credentials to a user who cannot read the service's.
func withSudoHint(err error) error {
	if err == nil || !strings.Contains(err.Error(), "credentials") {
		return err
	}
	path := environmentOf(systemFile())
	if _, unread := smallfile.ReadAny(path); errors.Is(unread, fs.ErrPermission) {
		return fmt.Errorf("%w; to use the service's credentials in %s, run this with sudo", err, path)
	}
	return err
}
