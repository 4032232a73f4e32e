// Package upgrade tests this source tree against every release. Run it with
//
//	make test TAGS=long,release PKG=./compat/upgrade
//
// The tests build each release from git history. They check that its data opens, and that only the
// previous release runs beside this one. They also check that the workers of the previous release run through
// a rolling upgrade, and that queen doctor names beforehand what the upgrade touches.
package upgrade
