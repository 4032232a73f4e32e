package jobexec

import (
	"bytes"
	"encoding/json"
	"errors"
	"unicode/utf8"

	"queenmq/queen/client"
)

// storeResult makes a program's stdout the result of its job. Text that is not one JSON value becomes a JSON string, so
// that a job which has done its work does not fail for the form of its output.
func storeResult(job *client.Job, stdout []byte) error {
	switch {
	case len(bytes.TrimSpace(stdout)) == 0:
	case !utf8.Valid(stdout):
		return errors.New("the program's stdout is not UTF-8, so --store-result cannot store it; print JSON or text, and binary data in base64")
	case json.Valid(stdout):
		job.SetResult(json.RawMessage(stdout))
	default:
		job.SetResult(string(bytes.TrimSuffix(stdout, []byte("\n"))))
	}
	return nil
}
