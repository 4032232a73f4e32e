//go:build !linux

package logcache

func (dirtyRange) write() {}
