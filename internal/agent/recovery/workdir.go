package recovery

import (
	"os"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/sys/durable"
)

// WorkDir makes an empty directory beside etcd's data. If the caller does not remove it, Sweep does.
func (rc *Recovery) WorkDir() (string, error) {
	if err := durable.MkdirAll(rc.Beside(), 0o700); err != nil {
		return "", err
	}
	return os.MkdirTemp(rc.Beside(), partialPrefix+"work-")
}

// scratchTarget is for a restore that no etcd will serve.
func scratchTarget(dir string) backup.Target {
	const url = "http://localhost:2380"
	return backup.Target{DataDir: dir, Name: "trial", PeerURL: url, InitialCluster: "trial=" + url, Token: "trial", Scratch: true}
}
