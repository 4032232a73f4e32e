package access

import (
	"context"
	"crypto/sha256"
	"fmt"
	"hash/maphash"
	"runtime"

	"queenmq/queen/queentype"
)

const hasherQueues = 256

// hasher checks passwords on at most half of the CPUs. A check queues first behind those
// for the same user and address, then behind those from the same address, and then for a
// CPU. So a flood of wrong passwords takes only one queue slot ahead of other clients.
type hasher struct {
	cacheKey          []byte
	seed              maphash.Seed
	byUser, byNetwork [hasherQueues]semaphore
	cpus              semaphore
}

func newHasher() *hasher {
	h := &hasher{cacheKey: randomKey(), seed: maphash.MakeSeed(), cpus: make(semaphore, max(1, runtime.GOMAXPROCS(0)/2))}
	for i := range hasherQueues {
		h.byUser[i], h.byNetwork[i] = make(semaphore, 1), make(semaphore, 1)
	}
	return h
}

// check returns nil for a wrong password. A correct password is hashed once per image.
func (h *hasher) check(ctx context.Context, m *Image, host, name, password string) (*Identity, error) {
	key := [sha256.Size]byte(mac(sha256.New, h.cacheKey, name+"\x00"+password))
	network := networkOf(host)
	for _, queue := range [...]semaphore{
		h.byUser[maphash.Comparable(h.seed, [2]string{network, name})%hasherQueues],
		h.byNetwork[maphash.String(h.seed, network)%hasherQueues],
		h.cpus,
	} {
		if credential, ok := m.passwords.Load(key); ok {
			return passwordIdentity(name, host, credential.(string)), nil
		}
		if err := queue.acquire(ctx); err != nil {
			return nil, err
		}
		defer queue.release()
	}
	for _, mechanism := range mechanisms {
		if c := m.verifier(name, mechanism); c.matches(password) {
			m.passwords.Store(key, c.id)
			return passwordIdentity(name, host, c.id), nil
		}
	}
	return nil, nil
}

type semaphore chan struct{}

func (s semaphore) acquire(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: too many logins or access changes are in progress; retry", queentype.ErrTimedOut)
	}
}

func (s semaphore) release() { <-s }
