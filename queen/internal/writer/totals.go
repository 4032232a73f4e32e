package writer

import (
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"queenmq/queen/queentype"
)

// WriteTotals returns this broker's counters. It does not query the database.
func (w *Writer) WriteTotals() queentype.WriteTotals {
	t := queentype.WriteTotals{Stored: counterValue(w.metrics.stored)}
	for _, verdicts := range w.metrics.verdicts {
		t.Duplicates += counterValue(verdicts[1])
	}
	return t
}

func counterValue(c prometheus.Counter) int64 {
	var m dto.Metric
	_ = c.Write(&m) // cannot fail for a counter
	return int64(m.GetCounter().GetValue())
}
