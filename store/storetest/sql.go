package storetest

import (
	"queenmq/store"
	"queenmq/store/internal/sqlfunc"
)

var functions = sqlfunc.FromNames(store.FunctionNames())

// SQL lets a test call Queen's internal functions by the names of their files. It returns the statement
// with their installed names. The functions themselves may change in any release.
func SQL(statement string) string { return functions.Resolve(statement) }
