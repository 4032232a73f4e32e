package coordinator

import (
	"context"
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
	"queenmq/queen"
)

// recordingSlot is a oneSlot that keeps its records.
type recordingSlot struct {
	oneSlot
	mu      sync.Mutex
	records []queen.GroupRecord
}

func (s *recordingSlot) ReadGroupRecords(_ context.Context, fences []queen.Fence) ([]queen.SlotRecords, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return []queen.SlotRecords{{Fence: fences[0], Records: slices.Clone(s.records)}}, nil
}

func (s *recordingSlot) WriteGroupRecords(_ context.Context, changes queen.SlotRecords) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range changes.Records {
		s.records = slices.DeleteFunc(s.records, func(old queen.GroupRecord) bool { return old.Group == r.Group && old.Key == r.Key })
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
	s.records = slices.DeleteFunc(s.records, func(r queen.GroupRecord) bool { return r.Group == group })
	owner := *s.owner.Load()
	owner.Epoch++
	s.owner.Store(&owner)
}

func TestFencingAGroupNeitherEndsNorExtendsOtherSessions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const session = 10 * time.Second
		s := &recordingSlot{}
		s.owner.Store(&queen.Coordination{Fence: ownFence, Mine: true, Known: true})
		c := Open(t.Context(), Config{
			GroupsMax: 5, BytesMax: 1 << 20, Store: s, Log: slog.New(slog.DiscardHandler),
			Classic:  classicgroup.Limits{MembersMax: 10, BytesMax: 1 << 20},
			Consumer: consumergroup.Limits{MembersMax: 10, BytesMax: 1 << 20, SessionTimeout: session},
			Share:    sharegroup.Limits{MembersMax: 10, BytesMax: 1 << 20},
		}, func(string) queen.Coordination { return *s.owner.Load() })
		defer c.Close()
		synctest.Wait()
		stabilize(t, c, "classic")
		stabilize(t, c, "fenced")
		consumer := c.ConsumerHeartbeat("consumer", ownFence, &consumergroup.HeartbeatRequest{MemberID: "m", HasOwned: true}, consumergroup.NewTopicImage(nil))
		share := c.ShareHeartbeat("share", ownFence, sharegroup.Profile{ID: "m", SessionTimeout: session}, sharegroup.EpochJoin)
		if consumer.Code != errcode.None || share.Code != errcode.None {
			t.Fatal(consumer, share)
		}
		synctest.Wait()
		for i, want := range []string{"[classic consumer share]", "[classic consumer share]", "[classic consumer share]", "[]"} {
			s.fence("fenced")
			<-time.After(3 * time.Second)
			if got := fmt.Sprint(slices.Sorted(maps.Keys(c.List()))); got != want {
				t.Errorf("after %d s: groups %s, want %s", 3*(i+1), got, want)
			}
		}
	})
}
