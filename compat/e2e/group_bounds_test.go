//go:build release

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/suite"
)

func TestGroupConfigRangesAreClusterSettings(t *testing.T) {
	t.Parallel()
	const lock, lockMin = "share.record.lock.duration.ms", "group.share.min.record.lock.duration.ms"
	p := harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t)})
	harness.On(t, p, func(ctx context.Context, k *suite.T) {
		w, invalid := k.Control(), kerr.InvalidConfig.Code
		set := func(name, value string) suite.Change { return suite.Change{Name: name, Op: suite.OpSet, Value: value} }
		alter := func(kind kmsg.ConfigResourceType, name string, validate bool, changes ...suite.Change) int16 {
			return w.Alter(1, validate, suite.Alteration(kind, name, changes...))[name]
		}
		wantConfig := func(kind kmsg.ConfigResourceType, name, key, want string) {
			got := w.Describe(4, kind, name, key).Configs
			if len(got) != 1 || fmt.Sprint(*got[0].Value, " ", got[0].Source) != want {
				k.Errorf("%s: %+v, want %s", key, got, want)
			}
		}
		setOverHTTP := func(status int) {
			harness.Call(ctx, t, p, http.MethodPost, "/api/v1/consumer-groups/g/configs", map[string]any{"configs": map[string]string{lock: "2s"}}, nil, status)
		}
		const cluster, group = kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeGroupConfig

		k.WantCode("a bound out of range", alter(cluster, "", false, set("log.retention.ms", "1"), set(lockMin, "999")), invalid)
		k.WantCode("a bound beside a bad default", alter(cluster, "", false, set("log.retention.ms", "x"), set(lockMin, "1000")), invalid)
		k.WantCode("validate a bound", alter(cluster, "", true, set(lockMin, "1000")), 0)
		if configs := w.Describe(4, cluster, "").Configs; len(configs) != 0 {
			k.Errorf("refused changes have set %+v", configs)
		}
		wantConfig(cluster, "1", lockMin, "15000 DEFAULT_CONFIG")
		k.WantCode("a short lock", alter(group, "g", false, set(lock, "1000")), invalid)
		setOverHTTP(http.StatusBadRequest)

		k.WantCode("lower the bound", alter(cluster, "", false, set(lockMin, "1000")), 0)
		wantConfig(cluster, "", lockMin, "1000 DYNAMIC_DEFAULT_BROKER_CONFIG")
		setOverHTTP(http.StatusOK)
		shares := k.ShareGroup(k.Topic(1), lock+"=1000")
		shares.Write(1)
		first, second := shares.Join(), shares.Join()
		first.Expect("0x1")
		second.Expect("0x2")

		k.WantCode("restore the bound", alter(cluster, "1", false, suite.Change{Name: lockMin, Op: suite.OpDelete}), 0)
		wantConfig(group, "g", lock, "15000 GROUP_CONFIG")
	})
}
