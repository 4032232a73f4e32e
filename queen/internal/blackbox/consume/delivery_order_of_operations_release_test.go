//go:build release

package consume_test

import (
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

func TestDeleteCompletedWaitsForAGroupFromItsFirstRequest(t *testing.T) {
	for name, register := range map[string]func(*pair, enginetest.StoredLog){
		"a pop after a deletion": func(p *pair, change enginetest.StoredLog) {
			p.take(queentype.PopRequest{}, "")
			p.deleteGroup(change)
			p.take(queentype.PopRequest{}, "")
		},
		"a short wait after a deletion": func(p *pair, change enginetest.StoredLog) {
			p.take(queentype.PopRequest{}, "")
			p.deleteGroup(change)
			p.take(queentype.PopRequest{Wait: 30 * time.Millisecond}, "")
		},
		"a seek before the first push": func(p *pair, change enginetest.StoredLog) { p.seek(change, queentype.SeekTo{Start: true}) },
	} {
		t.Run(name, func(t *testing.T) {
			forEachPair(t, func(p *pair, change enginetest.StoredLog) {
				p.configure(p.a, queentype.OptionsPatch{DeleteCompleted: new(true)})
				register(p, change)
				p.push(p.b, "p", "1")
				enginetest.PopBatch(p.T, p.a.Broker, queentype.PopRequest{Queue: "q", AutoAck: true, Wait: time.Minute}) // the workers finish first
				p.a.Must(p.a.Retention.RetainOnce(p.Context()))
				p.take(queentype.PopRequest{}, "1")
			})
		})
	}
}
