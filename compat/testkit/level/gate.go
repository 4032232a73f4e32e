//go:build !release

package level

const isRelease = false
