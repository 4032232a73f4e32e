//go:build !linux

package reader

func (dirtyRange) write() {}
