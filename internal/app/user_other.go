//go:build !linux

package app

func withCapabilities(_ uint64, changeUser func() error) error { return changeUser() }
