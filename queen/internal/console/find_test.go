package console

import (
	"slices"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestFindListsEveryCopyAndItsScope(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	must(s.engine.Configure(t.Context(), "t", queentype.OptionsPatch{DedupWindowSeconds: new(0)}))
	for _, partition := range []string{"a", "a", "b", "a"} {
		s.push(enginetest.Msg("t", partition, "x", "1"))
	}
	page := v.get("/find", "topic", "t", "id", "x").want(200, "Found 4 copies in 2 partitions")
	page.lacks("may be more")
	if got := page.all(`href="/console/topic/job\?idHex=78&amp;([^"]+)"`); !slices.Equal(got, []string{
		"offset=2&partition=a&topic=t", "offset=1&partition=a&topic=t", "offset=0&partition=a&topic=t", "offset=0&partition=b&topic=t",
	}) {
		t.Errorf("the jobs are %q", got)
	}
	page = v.get("/find", "topic", "t", "id", "x", "partition", "b").want(200, "Found in 1 partition", "Only partition “b” was searched")
	v.do("GET", page.all(`href="([^"]+)">Search all partitions`)[0], "").want(200, "Found 4 copies")
	v.get("/find", "topic", "t", "id", "y", "partition", "b").want(200, "No message in partition “b” has the id “y”").lacks("A push would store it")
}

func TestFindAcceptsAnIDAsPagesShowIt(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	for _, id := range []string{"plain", "both", "both ", "\x00\xff", "a\u202eb", "0x00fe", "\x00\xfe"} {
		s.push(enginetest.Msg("t", "Default", id, "1"))
	}
	for typed, want := range map[string]string{
		" plain\t": "plain", "both": "both", "both ": `both\x20`, `both\x20`: `both\x20`, "0x00ff": "0x00ff", `a\u202eb`: `a\u202eb`,
	} {
		if got := v.get("/find", "topic", "t", "id", typed).want(200).all(`<dt>Transaction id</dt><dd>([^<]*)`); !slices.Equal(got, []string{want}) {
			t.Errorf("%q finds %q, want %q", typed, got, want)
		}
	}
	v.get("/find", "topic", "t", "id", "plain ").want(200, `No message has exactly the id “plain\x20”, so “plain” was looked up`)
	v.get("/find", "topic", "t", "id", "0x00fe").want(200, "Offset 5").lacks("was looked up")
	v.get("/find", "topic", "t", "id", "absent ").want(200, `has the id “absent\x20”`)
	v.get("/find", "topic", "t", "id", "plain", "partition", "Default ").want(400, `"Default "`, "begins or ends with a space")
	v.get("/find", "topic", " t", "id", "plain").want(404, "begins or ends with a space")
}
