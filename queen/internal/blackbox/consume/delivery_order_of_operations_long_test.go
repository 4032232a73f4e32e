//go:build long

package consume_test

import (
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
)

func TestDeleteCompletedWaitsForAGroupFromItsFirstRequest(t *testing.T) {
	for name, register := range map[string]func(*pair, enginetest.StoredLog){
		"a pop after a deletion": func(p *pair, change enginetest.StoredLog) {
			p.take(queen.PopRequest{}, "")
			p.deleteGroup(change)
			p.take(queen.PopRequest{}, "")
		},
		"a short wait after a deletion": func(p *pair, change enginetest.StoredLog) {
			p.take(queen.PopRequest{}, "")
			p.deleteGroup(change)
			p.take(queen.PopRequest{Wait: 30 * time.Millisecond}, "")
		},
		"a seek before the first push": func(p *pair, change enginetest.StoredLog) { p.seek(change, queen.SeekTo{Start: true}) },
	} {
		t.Run(name, func(t *testing.T) {
			forEachPair(t, func(p *pair, change enginetest.StoredLog) {
				p.configure(p.a, queen.OptionsPatch{DeleteCompleted: new(true)})
				register(p, change)
				p.push(p.b, "p", "1")
				enginetest.PopBatch(p.T, p.a.Broker, queen.PopRequest{Queue: "q", AutoAck: true, Wait: time.Minute}) // the workers finish first
				p.a.Must(p.a.Retention.RetainOnce(p.Context()))
				p.take(queen.PopRequest{}, "1")
			})
		})
	}
}
