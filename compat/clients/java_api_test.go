//go:build clients

package clients

import (
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/kafkanode"
)

func TestJavaAPIWorksAsOnApacheKafka(t *testing.T) {
	callAll := func(t *testing.T, addr string) {
		if r := Run(t.Context(), Client{Name: "java-api", prepare: java("java", "Api")}, addr, t.Output()); r.Failed() {
			t.Errorf("%v, steps %+v", r.Err, r.Steps)
		}
	}
	t.Run("queen", func(t *testing.T) { callAll(t, broker.Temporary(t).Kafka) })
	t.Run("kafka", func(t *testing.T) {
		n, err := kafkanode.Start(t.Context(), kafkanode.Config{Authorizer: true})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := n.Stop(); err != nil {
				t.Error(err)
			}
		})
		callAll(t, n.Addr)
	})
}
