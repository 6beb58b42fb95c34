//go:build !linux

package volume

import "github.com/quorate/quorate/internal/cluster"

type system struct{}

func (system) Volume(string) cluster.Volume { return cluster.Volume{} }
func (system) FileID(string) string         { return "" }
