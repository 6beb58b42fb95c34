package recovery

import (
	"os"

	"github.com/quorate/quorate/internal/sys/durable"
)

// WorkDir makes an empty directory beside etcd's data. If the caller does not remove it, Sweep does.
func (rc *Recovery) WorkDir() (string, error) {
	if err := durable.MkdirAll(rc.Beside(), 0o700); err != nil {
		return "", err
	}
	return os.MkdirTemp(rc.Beside(), partialPrefix+"work-")
}
