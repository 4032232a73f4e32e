package console

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/queentype"
	"queenmq/queen/schemaregistry"
	"queenmq/store/storetest"
)

// addRegistry gives the console a registry in which schema 1 is a string and schema 2 a record
// with a name and a date.
func (s *site) addRegistry() {
	server := srfake.New()
	s.t.Cleanup(server.Close)
	server.SeedSchema("key", 1, 1, sr.Schema{Schema: `"string"`})
	server.SeedSchema("value", 1, 2, sr.Schema{Schema: `{"type": "record", "name": "Customer", "fields": [
		{"name": "name", "type": "string"}, {"name": "since", "type": {"type": "int", "logicalType": "date"}}]}`})
	s.cfg.SchemaRegistry = must(schemaregistry.Open(schemaregistry.Config{URL: server.URL()}))
	s.t.Cleanup(s.cfg.SchemaRegistry.Close)
}

func TestMessagesAreShownAndSearchedDecoded(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	s.push(
		queentype.Message{Queue: "t", Key: []byte("\x00\x00\x00\x00\x01\x04k1"), Value: []byte("\x00\x00\x00\x00\x02\x0a<img>\x02")},
		queentype.Message{Queue: "t", Value: []byte("\x00\x00\x00\x00\x09lost")},
		queentype.Message{Queue: "t", Value: []byte(`{"name":"M\u00fcller"}`)},
	)
	s.reject("t", "g", "declined", 3)
	v.get("/topic", "topic", "t").want(200, "0x00000000020a3c696d673e02", "id 2, not decoded: the built-in registry does not have this schema")

	s.addRegistry()
	const decoded = `{"name":"<img>","since":"1970-01-02"}`
	page := v.get("/topic", "topic", "t").want(200, decoded, `Key "k1"`, "Value schema id 2, Avro", "12 B",
		"0x00000000096c6f7374", "id 9, not decoded: the registry does not have this schema")
	page.lacks("<img>")
	if got := v.do("GET", page.all(`href="([^"]+offset=0[^"]*)"`)[0], "").html; got != "\x00\x00\x00\x00\x02\x0a<img>\x02" {
		t.Errorf("the download is %q, want the stored bytes", got)
	}
	for _, path := range []string{"/topic", "/topic/dead-letters"} {
		v.get(path, "topic", "t", "q", "1970-01-02").want(200, `"since": "1970-01-02"`, "searched only as bytes. Schema id 9").lacks("u00fc")
		v.get(path, "topic", "t", "q", "Müller").want(200, `M\u00fcller`).lacks("1970-01-02")
	}
}

// spread stores one message in each partition. Its key is its partition number.
func (s *site) spread(topic string, partitions int, value func(partition int) string) {
	s.addTopic(topic, partitions)
	var messages []queentype.Message
	for i := range partitions {
		messages = append(messages, queentype.Message{Queue: topic, Partition: fmt.Sprint(i), Key: fmt.Append(nil, i), Value: []byte(value(i))})
	}
	s.push(messages...)
}

func TestSearchCoversAllPartitions(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	const partitions = 2*pageSize + 20
	s.spread("t", partitions, func(i int) string { return fmt.Sprintf("number %d.", i) })
	for query, want := range map[string]int{
		"q=number+119.": 1, "q=number": partitions, "q=number+1&start=oldest": 31, "q=number&start=time&at=-1h": partitions, "q=number&start=offset&at=1": 0,
	} {
		var keys, progress []string
		for next := []string{link("/topic", "topic", "t") + "&" + query}; len(next) > 0; {
			page := v.do("GET", next[0], "").want(200)
			keys, next = append(keys, page.all(keyPattern)...), page.all(`href="([^"]+)" rel="next"`)
			progress = append(progress, page.all(`Searched (\d+% of [^<]*)`)...)
		}
		slices.Sort(keys)
		if len(keys) != want || len(slices.Compact(keys)) != want || progress[len(progress)-1] != "100% of 120 partitions" {
			t.Errorf("%s: keys %v, want %d; progress %q", query, keys, want, progress)
		}
		if want == partitions && !strings.Contains(strings.Join(progress, "\n"), "% of 120 partitions, now in 51–100") {
			t.Errorf("%s: progress %q", query, progress)
		}
	}
}

func TestCopiedTextIsFound(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.addRegistry()
	v := visit(t, s.url)
	s.push(
		queentype.Message{Queue: "t", ID: []byte("json"), Value: []byte(`{"to":{"country":"NZ","zip":[1,2]},"note":"a` + "\u202e" + `b"}`)},
		queentype.Message{Queue: "t", ID: []byte("header"), Value: []byte("1"), Headers: []queentype.Header{{Key: "source", Value: []byte("web")}, {Key: "trace", Value: []byte{0, 0xab}}}},
		queentype.Message{Queue: "t", ID: []byte("binary"), Key: []byte{1, 0xfe, 'K'}, Value: []byte("\x01\xde\xad\xbe\xef and more than one line")},
		queentype.Message{Queue: "t", ID: []byte("avro"), Value: []byte("\x00\x00\x00\x00\x02\x06Ann\x02")},
		queentype.Message{Queue: "t", ID: []byte("long"), Value: []byte("\x1b[1m" + strings.Repeat("line\n", 100))},
	)
	s.reject("t", "g", "declined", 5)
	const idPattern = `<dt>Transaction id</dt><dd>([^<]*)`
	copied := map[string]string{
		`"country": "NZ"`: "json", `"note": "a\u202eb"`: "json", " json ": "json", "source: web": "header", "source web": "header", "trace: 0x00ab": "header",
		"0x01fe4b": "binary", "de ad be ef": "binary", `"name": "Ann"`: "avro", `\x1b[1m`: "long",
	}
	page := v.get("/topic", "topic", "t", "start", "oldest")
	for _, pattern := range []string{`(?s)<pre[^>]*><code>(.*?)</code>`, `<code>([^<]*)</code>\s*</summary>`} {
		for i, shown := range page.all(pattern) {
			if id := page.all(idPattern)[i]; id != "header" {
				copied[strings.ReplaceAll(shown, "\n", " ")] = id // as a browser pastes it
			}
		}
	}
	for text, id := range copied {
		for _, path := range []string{"/topic", "/topic/dead-letters"} {
			if got := v.get(path, "topic", "t", "q", text).want(200).all(idPattern); !slices.Equal(got, []string{id}) {
				t.Errorf("%s: %q finds %q, want %s", path, text, got, id)
			}
		}
	}
	v.get("/topic", "topic", "t", "q", "source: app", "partition", "Default", "start", "offset", "at", 1).
		want(200, "No id, key, value or header has “source: app” in partition “Default”, from offset 1 on")
}

func TestASearchNamesTheMissingPermission(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.addTopic("t", 1)
	s.addUser("ann", accesstest.Allow("ann", access.Describe, access.Topic("t")))
	ann := s.logIn("ann")
	ann.get("/topic", "topic", "t", "q", "x").want(403, "needs the read permission")
	ann.get("/find", "topic", "t", "id", "x").want(403, "needs the read permission")
	ann.get("/schemas", "q", "x").want(200, "only with the describe permission")
}
