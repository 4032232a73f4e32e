//go:build !linux

package writeback

func start(string) {}
