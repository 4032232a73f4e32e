//go:build long

package doctor

import "testing"

func TestSinkCheckShowsCurrentReports(t *testing.T) {
	t.Parallel()
	after := diagnoseAfter(t)
	want(t, checkSinks, after(`INSERT INTO sink_reports VALUES ('t', gen_random_uuid(), 'g', '[{"reason": "the field x has no column", "waitedMs": 0}]', now())`),
		statusWarn, "the field x has no column")
	want(t, checkSinks, after(`UPDATE sink_reports SET reported_at = now() - interval '61 seconds'`), statusOK, "no sink")
}
