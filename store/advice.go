package store

import "fmt"

// adviceError is an error with a fix. queen doctor prints the two apart.
type adviceError struct {
	kind         error // one of the errors of this package
	problem, fix string
}

func (e *adviceError) Error() string { return fmt.Sprintf("%v: %s; %s", e.kind, e.problem, e.fix) }
func (e *adviceError) Unwrap() error { return e.kind }

// Advice returns the problem and the fix.
func (e *adviceError) Advice() (problem, fix string) { return e.problem, e.fix }
