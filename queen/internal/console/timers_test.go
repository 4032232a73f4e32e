package console

import (
	"testing"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/store/storetest"
)

func TestTimerPagesShowATopicThatHasOnlyTimers(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	const key = `z/<b>&"`
	must(storetest.Pool(t, s.db).Exec(t.Context(), `SELECT schedule('later', 'k' || 100 + n, '1', '2099-01-01') FROM generate_series(1, 50) n;
		SELECT schedule('later', '`+key+`', '"<i>"', '2099-01-01', key => 'customer-7', headers => '{"source": "checkout"}');
		UPDATE timers SET attempts = 2, last_error = '<u>refused' WHERE record_key IS NOT NULL`))
	v := visit(t, s.url)
	v.get("/topics").want(200, "1 topic with only timers")
	v.get("/timers").want(200, "later 51 1")
	v.get("/topic", "topic", "later").want(200, "does not exist yet", "51 pending", "k150").lacks("refused")
	v.get("/topic", "topic", "other").want(404, "unknown queue")
	v.get("/topic/timers", "topic", "later", "after", "k150").want(200, key, "<u>refused").lacks("<u>")
	v.get("/topic/timers", "topic", "later", "failing", "yes").want(200, key).lacks("k101")
	v.get("/topic/timer", "topic", "later", "timer", key).want(200, `"<i>"`, "customer-7", "source checkout", "2 failed attempts").lacks("<b>&")
	if got := v.get("/topic/value", "topic", "later", "timer", key).html; got != `"<i>"` {
		t.Errorf("the download is %q", got)
	}
	v.post("/topic/cancel-timer", "topic", "later", "timer", key).want(200, "will not be sent")
	v.post("/topic/cancel-timer", "topic", "later", "timer", key, "confirm", "yes").want(200, "Cancelled the timer", "50 pending")
	v.post("/topic/cancel-timer", "topic", "later", "timer", key, "confirm", "yes").want(404, "it has fired")
}

func TestAConsumerCancelsOnlyDelayedJobs(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	must(storetest.Pool(t, s.db).Exec(t.Context(), `SELECT schedule('q', k, '1', '2099-01-01') FROM unnest('{queen-job:a,reminder}'::text[]) k`))
	s.addUser("u", accesstest.Allow("u", access.Read, access.Topic("q")), accesstest.Allow("u", access.Read, access.Group(access.DefaultGroupName+":q")))
	v := s.logIn("u")
	v.get("/topic/timer", "topic", "q", "timer", "reminder").want(200).lacks("Cancel timer")
	v.post("/topic/cancel-timer", "topic", "q", "timer", "reminder", "confirm", "yes").want(403, "needs the write permission")
	v.get("/topic/timer", "topic", "q", "timer", "queen-job:a").want(200, "Cancel timer")
	v.post("/topic/cancel-timer", "topic", "q", "timer", "queen-job:a", "confirm", "yes").want(200, "Cancelled the timer")
}

func TestTimerPagesShowHowATimerRepeats(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	must(storetest.Pool(t, s.db).Exec(t.Context(), `SELECT schedule('q', k, '1', '2099-01-01 00:00Z', key => k) FROM unnest('{a,b,c}'::text[]) k;
		UPDATE timers SET txn = '', headers = ARRAY[CASE timer_key WHEN 'a' THEN '{"cron":"0 9 * * *","timeZone":"Asia/Tokyo"}'
			WHEN 'b' THEN '{"everyNs":7200000000000}' ELSE '{"cron":"<u>","timeZone":"<u>"}' END::bytea, NULL, NULL]`))
	v := visit(t, s.url)
	v.get("/topic/timers", "topic", "q").want(200, "0 9 * * * in Asia/Tokyo", "Repeats every 2", "cannot evaluate").lacks("<u>")
	v.get("/topic/timer", "topic", "q", "timer", "a").want(200, "Next times", "2099-01-02 00:00:00", "2099-01-05 00:00:00")
	v.get("/topic/timer", "topic", "q", "timer", "c").want(200, "cannot evaluate").lacks("<u>")
}
