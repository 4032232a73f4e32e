package console

import (
	"errors"
	"testing"

	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestRetentionOfZeroIsUnlimitedAndLimitsAreShown(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	v.post("/topics/new", "topic", "t", "partitions", 1, "retention.ms", "0").want(200, "retention: unlimited")
	save := func(field, value string) {
		v.post("/topic/settings", "topic", "t", field, value, "confirm", "yes").want(200, "Saved")
	}
	save("retention.ms", "2d")
	save("deleteCompleted", "true")
	v.get("/topic", "topic", "t").want(200, "retention: at most 2d")
	v.post("/topic/settings", "topic", "t", "retention.ms", "0s").want(200, "Retention time: 2d → 0")
	save("retention.ms", "0s")
	v.get("/topic", "topic", "t").want(200, "retention: until consumed")
	save("retention.bytes", "1GB")
	v.get("/topic", "topic", "t").want(200, "retention: at most ")
	for text, refused := range map[string]bool{"0": true, "0s": true, "10": false, "-1": false} {
		if err := queentype.RefuseZeroRetention(map[string]*string{"retention.ms": &text}); errors.Is(err, queentype.ErrInvalidConfig) != refused {
			t.Errorf("retention.ms=%s: %v", text, err)
		}
	}
}
