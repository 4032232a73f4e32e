package coordinator

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/sharegroup"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// recordingSlot is a oneSlot that keeps its records.
type recordingSlot struct {
	oneSlot
	mu      sync.Mutex
	records []store.GroupRecord
	stale   bool // PostgreSQL has a later epoch than the broker knows
}

func (s *recordingSlot) ReadGroupRecords(_ context.Context, fences []store.Fence) ([]store.SlotRecords, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stale {
		return nil, nil
	}
	return []store.SlotRecords{{Fence: fences[0], Records: slices.Clone(s.records)}}, nil
}

func (s *recordingSlot) WriteGroupRecords(_ context.Context, changes store.SlotRecords) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range changes.Records {
		s.records = slices.DeleteFunc(s.records, func(old store.GroupRecord) bool { return old.Group == r.Group && old.Key == r.Key })
		if r.Value != nil {
			s.records = append(s.records, r)
		}
	}
	return 1, nil
}

// fence does what a seek does to a group with members.
func (s *recordingSlot) fence(group string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.records = slices.DeleteFunc(s.records, func(r store.GroupRecord) bool { return r.Group == group })
	owner := *s.owner.Load()
	owner.Epoch++
	s.owner.Store(&owner)
}

const session = 10 * time.Second

func openRecordingSlot(t *testing.T) (*Coordinator, *recordingSlot) {
	s := &recordingSlot{}
	s.owner.Store(&queentype.Coordination{Fence: ownFence, Mine: true, Known: true})
	c := Open(t.Context(), Config{
		GroupsMax: 5, BytesMax: 1 << 20, Store: s, Log: slog.New(slog.DiscardHandler),
		Classic:  classicgroup.Limits{MembersMax: 10, BytesMax: 1 << 20},
		Consumer: consumergroup.Limits{MembersMax: 10, BytesMax: 1 << 20, SessionTimeout: session},
		Share:    sharegroup.Limits{MembersMax: 10, BytesMax: 1 << 20},
	}, func(string) queentype.Coordination { return *s.owner.Load() })
	t.Cleanup(c.Close)
	synctest.Wait()
	return c, s
}

func TestRemovedMemberCommitsOnlyAfterReadingItsOffsets(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, s := openRecordingSlot(t)
		join := func(id string) int32 {
			r := &consumergroup.HeartbeatRequest{MemberID: id, HasOwned: true, RebalanceTimeout: 8 * time.Second}
			return c.ConsumerHeartbeat("g", s.owner.Load().Fence, r, consumergroup.NewTopicImage(nil)).Epoch
		}
		want := func(when, id string, epoch int32, code int16) {
			if got := c.ValidateCommit("g", s.owner.Load().Fence, id, "", epoch, 9, nil); got != code {
				t.Errorf("%s: code %d, want %d", when, got, code)
			}
		}
		join("reads")
		join("seeks")
		synctest.Wait()
		s.fence("g")
		<-time.After(2 * time.Second)
		want("without an epoch", "reads", -1, errcode.UnknownMemberID)
		want("manual assignment", "", -1, errcode.None)
		reads, seeks := join("reads"), join("seeks")
		want("after rejoining", "reads", reads, errcode.UnknownMemberID)
		want("a new member", "new", join("new"), errcode.None)
		c.ValidateOffsetFetch("g", s.owner.Load().Fence, new("reads"), reads)
		want("after reading offsets", "reads", reads, errcode.None)
		want("another member", "seeks", seeks, errcode.UnknownMemberID)
		<-time.After(8 * time.Second)
		want("after the rebalance timeout", "seeks", seeks, errcode.None)
	})
}

func TestFencingAGroupNeitherEndsNorExtendsOtherSessions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, s := openRecordingSlot(t)
		stabilize(t, c, "classic")
		stabilize(t, c, "fenced")
		consumer := c.ConsumerHeartbeat("consumer", ownFence, &consumergroup.HeartbeatRequest{MemberID: "m", HasOwned: true}, consumergroup.NewTopicImage(nil))
		share := c.ShareHeartbeat("share", ownFence, sharegroup.Profile{ID: "m", SessionTimeout: session}, sharegroup.EpochJoin)
		if consumer.Code != errcode.None || share.Code != errcode.None {
			t.Fatal(consumer, share)
		}
		// Sessions expire on whole seconds. A fence at that instant could precede the write of the
		// expiry, and the member would be loaded again, as after any change of coordinator.
		<-time.After(500 * time.Millisecond)
		for elapsed := 3; elapsed <= 21; elapsed += 3 { // each reload may pause the sessions for a second
			s.fence("fenced")
			<-time.After(3 * time.Second)
			got := fmt.Sprint(slices.Sorted(maps.Keys(c.listLoaded())))
			if elapsed < 9 && got != "[classic consumer share]" || elapsed > 15 && got != "[]" {
				t.Errorf("after %d s: groups %s", elapsed, got)
			}
		}
	})
}

func TestListFailsWhileASlotCannotBeReloaded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, s := openRecordingSlot(t)
		stabilize(t, c, "g")
		setStale := func(stale bool) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.stale = stale
		}
		setStale(true)
		s.fence("another group")
		<-time.After(2 * OwnershipPollInterval)
		if got, err := c.List(t.Context()); !errors.Is(err, ErrSlotsMoved) {
			t.Errorf("before the reload: %v, %v", got, err)
		}
		setStale(false)
		if got, err := c.List(t.Context()); err != nil || len(got) != 1 {
			t.Errorf("after the reload: %v, %v", got, err)
		}
	})
}
