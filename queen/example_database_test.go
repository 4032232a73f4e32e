package queen_test

import (
	"fmt"
	"testing"

	"queenmq/store/storetest"
)

// databaseURL returns the URL of the tests' PostgreSQL, for examples.
func databaseURL() string { return storetest.URL(exampleT{}) }

// exampleT stands in for the *testing.T that an example lacks.
type exampleT struct{ testing.TB }

func (exampleT) Helper() {}

func (exampleT) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }
