// Package parse reads the values that people type: durations, rates, sizes, times, booleans,
// keywords, addresses and text files. Flags, the configuration file and the HTTP API share it,
// so that a value means the same everywhere.
//
// It is for Queen's own packages, and may change in any release.
//
//	ttl, err := parse.Duration("7d")
//	from, err := parse.Time("-1h", time.Now())
//
// Surrounding white space is ignored. Ambiguous input is an error, never a guess. Errors about
// a value start with "must be", so callers put the name of the flag or field in front.
package parse
