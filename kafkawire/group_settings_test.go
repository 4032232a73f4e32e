package kafkawire

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// fixedSettings is an engine whose groups have fixed settings.
type fixedSettings struct {
	Engine
	byGroup map[string]queentype.GroupSettings
}

func (e fixedSettings) GroupSettings(_ context.Context, group string) (queentype.GroupSettings, error) {
	return e.byGroup[group], nil
}

func TestGroupSettingsReplaceTheServersTimeouts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, func(c *Config) {
			c.Groups.ConsumerSession = 12 * time.Second
			c.Engine = fixedSettings{Engine: c.Engine, byGroup: map[string]queentype.GroupSettings{
				"patient":     {ConsumerSession: time.Minute, ConsumerHeartbeat: 15 * time.Second},
				"conflicting": {ConsumerHeartbeat: 15 * time.Second},
			}}
		})
		d.fake.topic("t", 1)
		c := d.dial()
		for group, want := range map[string]int32{"plain": 5000, "patient": 15_000, "conflicting": 4000} {
			if got := c.heartbeat(consumerJoin(group, "m", "t")).HeartbeatIntervalMillis; got != want {
				t.Errorf("%s: interval %d, want %d", group, got, want)
			}
		}
		<-time.After(59 * time.Second)
		c.wantHeartbeat(consumerHeartbeat("plain", "m", 1), errcode.UnknownMemberID, 0, "-")
		c.wantHeartbeat(consumerHeartbeat("patient", "m", 1), errcode.None, 1, "-")
		<-time.After(61 * time.Second)
		c.wantHeartbeat(consumerHeartbeat("patient", "m", 1), errcode.UnknownMemberID, 0, "-")
	})
}

// staleBounds is an engine that cannot reload the range of session timeouts.
type staleBounds struct{ Engine }

func (staleBounds) ClassicSessionBounds(context.Context) (low, high time.Duration, err error) {
	return 3 * time.Second, 0, context.DeadlineExceeded
}

func TestStaleSessionRangeRefusesNoMemberForGood(t *testing.T) {
	t.Parallel()
	c := open(t, func(c *Config) { c.Engine = staleBounds{c.Engine} }).dial()
	for session, want := range map[int32]int16{3000: errcode.MemberIDRequired, 2999: errcode.CoordinatorLoading} {
		r := joinGroup(9, "g", "")
		r.SessionTimeoutMillis = session
		c.want(fmt.Sprint(session, " ms"), ask[*kmsg.JoinGroupResponse](c, r).ErrorCode, want)
	}
}

func describeGroupConfigsRequest(groups ...string) *kmsg.DescribeConfigsRequest {
	r := &kmsg.DescribeConfigsRequest{Version: 4}
	for _, group := range groups {
		r.Resources = append(r.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group, ConfigNames: []string{"consumer.session.timeout.ms"},
		})
	}
	return r
}

func TestDescribeConfigsOfManyGroups(t *testing.T) {
	t.Parallel()
	groups := make([]string, describedGroupsMax+1)
	for i := range groups {
		groups[i] = fmt.Sprint(i)
	}
	c := open(t, func(c *Config) { c.Groups.ConsumerSession = 12 * time.Second }).dial()
	got := ask[*kmsg.DescribeConfigsResponse](c, describeGroupConfigsRequest(groups...)).Resources
	if e := got[describedGroupsMax-1].Configs[0]; text(e.Value) != "12000" || e.Source != kmsg.ConfigSourceStaticBrokerConfig {
		t.Errorf("%s is %s from %s, want the server's value", e.Name, text(e.Value), e.Source)
	}
	c.want("one group too many", got[describedGroupsMax].ErrorCode, errcode.InvalidRequest)
}

func TestGroupConfigsNeedPermissionsOnTheGroup(t *testing.T) {
	t.Parallel()
	realm := newRealm(t)
	realm.grant("u", access.All, access.Cluster(), access.Topic("other"))
	realm.grant("u", access.DescribeConfigs, access.Group("readable"))
	realm.grant("u", access.AlterConfigs, access.Group("writable"))
	c := realm.open(t).as("u")
	for group, want := range map[string][2]bool{"other": {true, true}, "readable": {false, true}, "writable": {false, false}} {
		alter := &kmsg.IncrementalAlterConfigsRequest{
			Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}},
		}
		for i, req := range []kmsg.Request{describeGroupConfigsRequest(group), alter} {
			if denied := isDenied(ask[kmsg.Response](c, req), errcode.GroupAuth); denied != want[i] {
				t.Errorf("%T of %s: denied %t", req, group, denied)
			}
		}
	}
}

func TestListConfigResourcesFiltersByType(t *testing.T) {
	t.Parallel()
	d := open(t)
	d.fake.topic("t", 1)
	for want, req := range map[string]*kmsg.ListConfigResourcesRequest{
		"0":         {Version: 0},
		"0 4:1 2:t": {Version: 1},
		"0 2:t":     {Version: 1, ResourceTypes: []int8{2, 2, 16}},
		"35":        {Version: 1, ResourceTypes: []int8{2, 3}},
	} {
		resp := ask[*kmsg.ListConfigResourcesResponse](d.dial(), req)
		got := []string{fmt.Sprint(resp.ErrorCode)}
		for _, r := range resp.ConfigResources {
			got = append(got, fmt.Sprint(r.Type, ":", r.Name))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("v%d, types %v: %q, want %q", req.Version, req.ResourceTypes, got, want)
		}
	}
}

// groupConfigTable is the manual's table of group configs.
func groupConfigTable() string {
	var b strings.Builder
	b.WriteString("| Group config | Default | Values | Effect |\n|---|---|---|---|\n")
	for _, k := range admin.GroupConfigKeys() {
		fmt.Fprintf(&b, "| `%s` | `%s` | %s | %s |\n", k.Name, k.Default, k.Values, k.Doc)
	}
	return b.String()
}

// groupBoundTable is the manual's table of the bounds of group configs.
func groupBoundTable() string {
	var b strings.Builder
	b.WriteString("| Broker config | Default | Values |\n|---|---|---|\n")
	for _, k := range admin.GroupConfigBoundKeys() {
		fmt.Fprintf(&b, "| `%s` | `%s` | %s |\n", k.Name, k.Default, k.Values)
	}
	return b.String()
}
