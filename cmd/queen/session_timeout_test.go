//go:build release

package main

import (
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/poll"
	"queenmq/store/localpg"
)

// wantJoin joins a new member with a session timeout, once the broker coordinates the group.
func (s adminSession) wantJoin(sessionMillis int32, want *kerr.Error) {
	s.Helper()
	var code int16
	poll.Until(s, "the coordinator", func() bool {
		code = s.request(&kmsg.JoinGroupRequest{
			Group: "g", SessionTimeoutMillis: sessionMillis, ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}},
		}).(*kmsg.JoinGroupResponse).ErrorCode
		return !kerr.IsRetriable(kerr.ErrorForCode(code))
	})
	if code != want.Code {
		s.Errorf("a session of %d ms: got %v, want %s", sessionMillis, kerr.ErrorForCode(code), want.Message)
	}
}

func (s adminSession) setBrokerConfig(name, value string, want int16) {
	s.Helper()
	got := s.request(&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
	}}}).(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode
	if got != want {
		s.Errorf("%s=%s: code %d, want %d", name, value, got, want)
	}
}

func TestClassicSessionRangeAppliesAtEveryCoordinator(t *testing.T) {
	t.Parallel()
	const low, high = "group.min.session.timeout.ms", "group.max.session.timeout.ms"
	pg, err := localpg.StartEphemeral(t.Context(), localpg.Config{BinDir: postgresBin}, "queen")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = pg.Stop(t.Context()) })
	start := func() (*serving, adminSession) {
		b := serve(t, openTempDir(t), "--database-url="+pg.URL(), "--unsafe-database")
		return b, adminSession{T: t, kafka: readyPattern.FindStringSubmatch(b.ready)[1]}
	}
	broker, first := start()
	first.wantJoin(3000, kerr.InvalidSessionTimeout)
	poll.Until(t, "the remedy in the log", func() bool { return strings.Contains(broker.Stderr.String(), low+"=3000") })
	first.setBrokerConfig(low, "0", kerr.InvalidConfig.Code)
	first.setBrokerConfig(low, "3000", 0)
	first.wantJoin(3000, kerr.MemberIDRequired)

	_, second := start()
	broker.end(t, syscall.SIGKILL)
	second.wantJoin(3000, kerr.MemberIDRequired)
	second.wantJoin(2999, kerr.InvalidSessionTimeout)
	broker, third := start()
	third.setBrokerConfig(high, "60000", 0) // after the second has cached the range
	broker.end(t, syscall.SIGKILL)
	second.wantJoin(60_000, kerr.MemberIDRequired)
	second.wantJoin(60_001, kerr.InvalidSessionTimeout)
	described := second.request(&kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "2", ConfigNames: []string{low},
	}}}).(*kmsg.DescribeConfigsResponse).Resources[0].Configs
	if len(described) != 1 || *described[0].Value != "3000" || described[0].Source != kmsg.ConfigSourceDynamicDefaultBrokerConfig {
		t.Errorf("described as %+v", described)
	}
}
