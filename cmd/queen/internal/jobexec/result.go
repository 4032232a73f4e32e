package jobexec

import (
	"bytes"
	"encoding/json"
	"errors"
	"unicode/utf8"

	"queenmq/queen/client"
)

// storeResult makes a program's stdout the result of its job. Text that is not one JSON value becomes a JSON string. A job that has
// done its work does not fail for the form of its output.
func storeResult(job *client.Job, stdout *limitedBuffer) {
	switch text := stdout.bytes; {
	case stdout.exceeded:
		job.SetResultError(errOutputTooLarge)
	case len(bytes.TrimSpace(text)) == 0:
	case !utf8.Valid(text):
		job.SetResultError(errors.New("the program's stdout is not UTF-8; print JSON or text, and binary data in base64"))
	case json.Valid(text):
		job.SetResult(json.RawMessage(text))
	default:
		job.SetResult(string(bytes.TrimSuffix(text, []byte("\n"))))
	}
}
