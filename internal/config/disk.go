package config

import (
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/volume"
)

// CheckDataDir says why the agent cannot write its own directory. That is only input.Unavailable
// if the directory exists and etcd can write its data.
func (c Config) CheckDataDir() error {
	err := volume.Creatable(c.DataDir)
	if err != nil && unix.Access(c.DataDir, unix.R_OK|unix.X_OK) == nil && volume.Creatable(c.EtcdDataDir) == nil {
		return input.Unavailable(err)
	}
	return err
}
