package access

import (
	"crypto/pbkdf2"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/xdg-go/scram"

	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

const clientHost = "192.0.2.1"

// openWithAdmin returns a service with the superuser admin, whose password is secret.
func openWithAdmin(t testing.TB, db *store.DB, log io.Writer, delay time.Duration) *Service {
	t.Helper()
	s, err := Open(t.Context(), Config{DB: db, FailureDelay: delay, Log: slog.New(slog.NewTextHandler(log, nil))})
	if err == nil {
		t.Cleanup(s.Close)
		err = s.EnsureSuperuser(t.Context(), "admin", "secret")
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestSCRAM(t *testing.T) {
	t.Parallel()
	s := openWithAdmin(t, storetest.Isolated(t), io.Discard, 1)
	for _, m := range mechanisms {
		for _, c := range []struct {
			user, password, authzID string
			steps                   int // that succeed
		}{
			{"admin", "secret", "", 2},
			{"admin", "secret", "admin", 2},
			{"admin", "secret", "other", 0},
			{"admin", "wrong", "", 1},
			{"unknown", "secret", "", 1},
			{AnonymousUser, "", "", 1},
		} {
			client, _ := scram.HashGeneratorFcn(m.newHash).NewClientUnprepped(c.user, c.password, c.authzID)
			conversation, server, steps := client.NewConversation(), s.BeginSCRAM(m, clientHost), 0
			for message, _ := conversation.Step(""); !conversation.Done(); steps++ {
				reply, id, err := server.Step(t.Context(), []byte(message))
				if errors.Is(err, ErrLoginFailed) {
					break
				}
				message, err = conversation.Step(string(reply))
				if err != nil || s.Image().Superuser(id) != (steps == 1) {
					t.Fatalf("%s %+v: identity %v, %v", m, c, id, err)
				}
			}
			if steps != c.steps {
				t.Errorf("%s %+v: %d steps succeeded", m, c, steps)
			}
		}
	}

	// Each final message has a proof that fits its own nonce.
	for _, c := range []struct {
		noncePrefix, password string
		want                  error
	}{{"", "secret", nil}, {"abc", "secret", nil}, {"abc", "wrong", ErrLoginFailed}, {"xyz", "secret", ErrLoginFailed}} {
		server, hash, verifier := s.BeginSCRAM(SCRAMSHA256, clientHost), SCRAMSHA256.newHash, s.Image().verifier("admin", SCRAMSHA256)
		challenge, _, _ := server.Step(t.Context(), []byte("n,,n=admin,r=abc"))
		final := "c=biws,r=" + c.noncePrefix + strings.Split(string(challenge), ",")[0][2:]
		salted, _ := pbkdf2.Key(hash, c.password, verifier.salt, verifier.Iterations, 32)
		proof := mac(hash, verifier.storedKey, "n=admin,r=abc,"+string(challenge)+","+final)
		subtle.XORBytes(proof, proof, mac(hash, salted, "Client Key"))
		if _, _, err := server.Step(t.Context(), []byte(final+",p="+base64.StdEncoding.EncodeToString(proof))); !errors.Is(err, c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func FuzzSCRAMNeedsThePassword(f *testing.F) {
	s := openWithAdmin(f, storetest.Isolated(f), io.Discard, 1)
	s.Close() // spares each input a query
	f.Add("n,,n=admin,r=abc", "c=biws,r=NONCE,p="+strings.Repeat("A", 43)+"=")
	f.Add("n,,n=nobody,r=abc,x=y", "c=biws,r=abcNONCE,p=")
	f.Fuzz(func(t *testing.T, first, final string) {
		server := s.BeginSCRAM(SCRAMSHA256, clientHost)
		challenge, early, _ := server.Step(t.Context(), []byte(first))
		nonce, _, _ := strings.Cut(strings.TrimPrefix(string(challenge), "r="), ",")
		if _, id, _ := server.Step(t.Context(), []byte(strings.Replace(final, "NONCE", nonce, 1))); id != nil || early != nil {
			t.Fatal("logged in")
		}
	})
}

func TestPasswordIdentity(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	ctx, db := t.Context(), storetest.Isolated(t)
	s := openWithAdmin(t, db, &log, 1)
	login := func(name, password string, want error) *Identity {
		t.Helper()
		id, err := s.LoginPassword(ctx, clientHost, name, password)
		if !errors.Is(err, want) {
			t.Fatalf("%s with %q: got %v, want %v", name, password, err, want)
		}
		return id
	}
	admin := login("admin", "secret", nil)
	login("admin", "secret\x00", ErrLoginFailed) // HMAC pads keys with NUL
	login("secret", "admin", ErrLoginFailed)
	login("secret", "admin", ErrLoginFailed)
	if got := log.String(); strings.Contains(got, "secret") || strings.Count(got, wrongPassword) != 1 {
		t.Errorf("want one line for the repeated failure, and no password:\n%s", got)
	}
	if s.Image().Superuser(&Identity{User: "admin", Proof: ProofToken}) || s.Image().Superuser(&Identity{User: "admin", Proof: ProofNone}) {
		t.Error("a superuser needs no password")
	}
	other := openWithAdmin(t, db, io.Discard, 1)
	if !other.Image().Superuser(admin) || !slices.Equal(s.Image().verifier("x", SCRAMSHA256).salt, other.Image().verifier("x", SCRAMSHA256).salt) {
		t.Error("a second broker must keep sessions valid and make up the same salts")
	}
	if err := s.UpdateUser(ctx, admin, "admin", new("changed"), nil); err != nil || s.Image().Valid(admin) {
		t.Errorf("the identity outlives its password: %v", err)
	}
	login("admin", "secret", ErrLoginFailed)

	db.Close() // the last image still admits, but its refusals are not final
	login("admin", "changed", nil)
	login("admin", "newer", queentype.ErrUnavailable)
}

func TestFailureDelayDoubles(t *testing.T) {
	t.Parallel()
	var counts failureCounts
	var got []int
	now := time.Now()
	for i := range 9 {
		got = append(got, counts.add(now, networkOf(fmt.Sprint("2001:db8::", i))))
	}
	got = append(got, counts.add(now, networkOf("2001:db8:1::")), counts.add(now.Add(time.Minute), networkOf("2001:db8::")))
	if want := []int{1, 2, 4, 8, 16, 32, 50, 50, 50, 1, 1}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestPendingLoginsAreLimited(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var s Service
		var aborted [PendingLoginsMax]atomic.Int32
		done := s.BeginLogin("192.0.2.2", func() { t.Error("the only login of an address was aborted") })
		for i := range aborted {
			s.BeginLogin(clientHost, func() { aborted[i].Add(1) })
		}
		if aborted[0].Load() != 1 || aborted[1].Load() != 0 {
			t.Error("want only the oldest login of the busiest address aborted")
		}
		done()
		<-time.After(LoginTimeout + time.Second)
		for i := range aborted {
			if n := aborted[i].Load(); n != 1 {
				t.Fatalf("login %d was aborted %d times", i, n)
			}
		}
	})
}
