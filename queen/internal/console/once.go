package console

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha512"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// A form is applied once. Each page gives its forms a nonce. The first request with a nonce and certain
// fields claims a key in the key-value store, which all brokers share, and stores its outcome there.
// A repeated request waits for that outcome, and shows it.
const (
	formsNamespace   = "__console_forms"
	outcomeLifetime  = 24 * time.Hour
	passwordLifetime = 10 * time.Minute // a reload shows a generated password for this long
	outcomePoll      = 100 * time.Millisecond
	formsTimeout     = 10 * time.Second // of one call; a full disk must leave time for the action
	outcomeRunning   = "0"              // the value of a claimed key
)

var errNoOutcome = &statusError{
	http.StatusServiceUnavailable,
	"this form was sent before, and has no result yet; reload to wait for it, and check its effect before you send it again",
}

var errUnclaimed = &statusError{
	http.StatusServiceUnavailable,
	"the database is unavailable, so this request has changed nothing; if you had sent this form before, check its effect before you send it again",
}

// partialError is the failure of an action that has already changed something.
type partialError struct{ error }

func (e partialError) Unwrap() error { return e.error }

// outcome is what an action shows: an error, a generated password, or else a page with a notice.
type outcome struct {
	Status   int
	Error    string
	Password *newPassword
	Location string
	Notice   string
}

// submission identifies the requests that repeat each other.
type submission struct {
	key string
	// cipher keeps an outcome from readers of the database. Its secret is not stored. Only the same
	// user, with the same cookie, nonce and fields, can derive it.
	cipher cipher.AEAD
}

func (r *request) submission() (submission, error) {
	user := access.AnonymousUser
	if r.User != nil {
		user = r.User.User
	}
	sum := sha512.Sum512(fmt.Appendf(nil, "%q %q %q %s", user, r.Path, r.http.URL.RawQuery, r.http.PostForm.Encode()))
	block, err := aes.NewCipher(sum[:32])
	if err != nil {
		return submission{}, err
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	return submission{hex.EncodeToString(sum[32:]), aead}, err
}

// applyOnce runs an action, unless an earlier request with the same form has run it.
func (r *request) applyOnce(action func() error) error {
	s, err := r.submission()
	if err != nil {
		return err
	}
	earlier, err := r.awaitOutcome(s, queentype.KVOp{Op: queentype.KVPutIfAbsent, Value: []byte(outcomeRunning), TTLSeconds: int64(outcomeLifetime.Seconds())})
	switch {
	case errors.Is(err, queentype.ErrStorageFull): // the disk is full, and the user must still be able to delete data
		return action()
	case errors.Is(err, queentype.ErrUnavailable), errors.Is(err, queentype.ErrOutcomeUnknown):
		return errUnclaimed
	case err != nil:
		return err
	case earlier != nil:
		return r.repeat(earlier)
	}
	err = action()
	if err != nil {
		status, text := r.explain(err)
		_, partial := errors.AsType[partialError](err)
		if partial || status >= http.StatusInternalServerError && !errors.Is(err, queentype.ErrOverloaded) { // it may have had an effect
			r.outcome = &outcome{Status: status, Error: fmt.Sprintf("%.2000s", text)}
		}
		err = &statusError{status, text}
	}
	if err := r.storeOutcome(s); err != nil {
		r.console.cfg.Log.Warn("console could not store the result of a form", "path", r.Path, "error", err)
	}
	return err
}

// earlierOutcome returns nil unless the request repeats a form that has been applied. It needs no permission.
func (r *request) earlierOutcome() *outcome {
	if r.console.readForm(r) != nil {
		return nil
	}
	nonce, _ := r.checkFormToken()
	s, err := r.submission()
	if nonce == "" || err != nil {
		return nil
	}
	earlier, _ := r.awaitOutcome(s, queentype.KVOp{Op: queentype.KVGet})
	return earlier
}

// awaitOutcome returns the outcome of an earlier request, or nil if there is none. op reads or claims the key.
func (r *request) awaitOutcome(s submission, op queentype.KVOp) (*outcome, error) {
	op.Key = s.key
	for waited := false; ; waited = true {
		result, err := r.formsKV(r.ctx, op)
		found := result.Applied == (op.Op == queentype.KVGet)
		switch {
		case err != nil && waited:
			return nil, errNoOutcome
		case err != nil || !found:
			return nil, err
		case string(result.Value) != outcomeRunning:
			return s.open(result.Value)
		}
		select {
		case <-time.After(outcomePoll):
		case <-r.ctx.Done():
			return nil, errNoOutcome
		}
	}
}

// storeOutcome releases the claim if the action was refused, or has only asked a question.
func (r *request) storeOutcome(s submission) (err error) {
	op := queentype.KVOp{Op: queentype.KVDelete, Key: s.key}
	if r.outcome != nil {
		op.Op, op.TTLSeconds = queentype.KVPut, int64(outcomeLifetime.Seconds())
		op.Value, err = s.seal(r.outcome)
		if err != nil {
			return err
		}
	}
	_, err = r.formsKV(r.http.Context(), op) // a long action outlasts r.ctx
	return err
}

func (r *request) formsKV(ctx context.Context, op queentype.KVOp) (queentype.KVResult, error) {
	ctx, cancel := context.WithTimeout(ctx, formsTimeout)
	defer cancel()
	op.NS, op.IgnoreStorageLimit = formsNamespace, true // the forms that free storage must work
	answer, err := r.console.engine.KV(ctx, []queentype.KVOp{op})
	if err != nil {
		return queentype.KVResult{}, err
	}
	return answer.Results[0], nil
}

func (s submission) seal(o *outcome) ([]byte, error) {
	text, err := json.Marshal(o)
	if err != nil {
		return nil, err
	}
	return json.Marshal(s.cipher.Seal(nil, nil, text, nil))
}

func (s submission) open(value []byte) (o *outcome, _ error) {
	var sealed []byte
	if err := json.Unmarshal(value, &sealed); err != nil {
		return nil, err
	}
	text, err := s.cipher.Open(nil, nil, sealed, nil)
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal(text, &o)
	return o, err
}

// repeat shows the outcome of an earlier request.
func (r *request) repeat(o *outcome) error {
	switch {
	case o.Error != "":
		return &statusError{o.Status, "this form was sent before, so check its effect before you send it again; its result was: " + o.Error}
	case o.Password == nil:
		return r.done(o.Location, "%s", o.Notice)
	case time.Since(o.Password.At) > passwordLifetime:
		return r.done(link("/users"), "The password of %s is no longer shown. Reset it if you need a new one.", o.Password.User)
	}
	return r.showPassword(*o.Password)
}
