// Package franzgo runs the tests of franz-go's package kgo against Queen. compat/expect/kgo.txt
// lists the known failures. Run it with `make test TAGS=long,release PKG=./compat/franzgo`.
package franzgo
