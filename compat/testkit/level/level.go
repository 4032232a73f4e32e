// Package level lets a test try more cases in the release check than in the gate. It is for Queen's own tests only.
package level

// Choose returns release if the test was built with the tag release, and otherwise gate.
func Choose[T any](gate, release T) T {
	if isRelease {
		return release
	}
	return gate
}
