// Package upgrade tests this source tree against every release. Run it with
//
//	make test TAGS=long PKG=./compat/upgrade
//
// The tests build each release from git history. They check that its data, its running
// brokers and programs written against its Go packages keep working.
package upgrade
