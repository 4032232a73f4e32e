package kafkawire

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestElectLeadersReportsElectionNotNeeded(t *testing.T) {
	t.Parallel()
	d := open(t)
	d.fake.topic("t", 2)
	c := d.dial()
	for version := int16(0); version <= 2; version++ {
		req := at(kmsg.NewPtrElectLeadersRequest(), version)
		for _, topic := range []string{"t", "absent", "two words"} {
			rt := kmsg.NewElectLeadersRequestTopic()
			rt.Topic, rt.Partitions = topic, []int32{1, 2}
			req.Topics = append(req.Topics, rt)
		}
		resp := ask[*kmsg.ElectLeadersResponse](c, req)
		if resp.ErrorCode != 0 || len(resp.Topics) != 3 {
			t.Fatalf("version %d: %+v", version, resp)
		}
		for i, want := range [][2]int16{{84, 3}, {3, 3}, {3, 3}} {
			for j, p := range resp.Topics[i].Partitions {
				if p.ErrorCode != want[j] || p.ErrorMessage == nil {
					t.Errorf("version %d: %s/%d: %+v, want %d", version, resp.Topics[i].Topic, p.Partition, p, want[j])
				}
			}
		}
		req.Topics = nil
		if resp := ask[*kmsg.ElectLeadersResponse](c, req); resp.ErrorCode != 0 || len(resp.Topics) != 0 {
			t.Errorf("version %d, all partitions: %+v, want an empty list", version, resp)
		}
		req.ElectionType = 5
		if version >= 1 {
			if resp := ask[*kmsg.ElectLeadersResponse](c, req); resp.ErrorCode != 42 {
				t.Errorf("version %d, an unknown election type: %d, want 42", version, resp.ErrorCode)
			}
		}
	}
}
