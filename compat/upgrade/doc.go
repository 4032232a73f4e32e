// Package upgrade tests this source tree against every release. Run it with
//
//	make test TAGS=long PKG=./compat/upgrade
//
// The tests build each release from git history. They check that its data opens, and that only the
// previous release runs beside this one.
package upgrade
