package store

import (
	"bytes"
	"encoding/json"
)

// resultErrorPrefix begins a stored result that says why the job has none. No JSON value begins so. A broker of release 0.8.0
// copies the bytes after "result": in its response, which then has a null result and the field resultError.
const resultErrorPrefix = `null,"resultError":`

// EncodeResultError returns what is stored instead of a result, for the reason why the worker could not send one.
func EncodeResultError(why string) []byte {
	text, _ := json.Marshal(why) // a string always encodes
	return append([]byte(resultErrorPrefix), text...)
}

// DecodeResult returns a stored result, or the reason of EncodeResultError.
func DecodeResult(stored []byte) (result []byte, why string) {
	text, failed := bytes.CutPrefix(stored, []byte(resultErrorPrefix))
	if !failed || json.Unmarshal(text, &why) != nil {
		return stored, ""
	}
	return nil, why
}
