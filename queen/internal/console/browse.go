package console

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// cursor holds an offset for each partition number. In a URL it is "0.17_1.42".
type cursor map[int]int64

func (c cursor) String() string {
	var parts []string
	for _, number := range slices.Sorted(maps.Keys(c)) {
		parts = append(parts, fmt.Sprintf("%d.%d", number, c[number]))
	}
	return strings.Join(parts, "_")
}

var errDamagedLink = badInput("the position in this link is damaged; search again")

func parseCursor(text string) (cursor, error) {
	c := cursor{}
	for part := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '_' }) {
		var number int
		var offset int64
		if _, err := fmt.Sscanf(part, "%d.%d", &number, &offset); err != nil {
			return nil, errDamagedLink
		}
		c[number] = offset
	}
	return c, nil
}

// messagePage is the result of browsing.
type messagePage struct {
	Messages   []messageView
	Partitions pager   // a page merges at most pageSize partitions
	Recent     int     // if not 0, the page has that many recently written partitions instead
	Search     *search // nil without a filter
	Hidden     int64   // offsets at or after an open transaction
	Backward   bool
	Follows    bool   // the page has only the messages written after an earlier one
	Overrun    bool   // it follows, and has left partitions out
	Next       string // URL of the next page, if any
	Newer      string // URL of the messages written after this page, if it shows the newest
}

func (c *Console) browse(r *request) error {
	if !r.caller.Can(admin.ReadQueue, r.Get("topic"), "") {
		if r.Has("q") { // a search must say which permission is missing
			return r.caller.Require(admin.ReadQueue, r.Get("topic"), "")
		}
		return r.redirect(link("/topic/partitions", "topic", r.Get("topic")))
	}
	topic, err := c.topic(r)
	if err != nil {
		return err
	}
	sent := r.takeSent()
	page, err := c.readMessages(r, topic)
	r.fail(err)
	var jobs *jobSummary
	if !r.isRefresh() { // following and searching use only the messages
		jobs = r.summarizeJobs(topic.Name, c.summaryWait)
	}
	return r.render("messages", fields{"Topic": topic, "Result": page, "Jobs": jobs, "Sent": sent})
}

func (c *Console) readMessages(r *request, topic queentype.Queue) (*messagePage, error) {
	q, err := browseQuery(r)
	if err != nil {
		return nil, err
	}
	q.Queue = topic.Name
	page := &messagePage{Backward: q.Order == admin.NewestFirst, Follows: r.Has("after") || r.Has("since")}
	if q.Partition == "" {
		if err := r.selectPartitions(topic, &q, page); err != nil {
			return nil, err
		}
	}
	if q.Contains != "" {
		q.TimeMax, q.Decode = c.searchTime, r.decodeForSearch
		q.AllPartitions = !page.Follows // that position covers only some partitions
	}
	found := new(admin.BrowsePage)
	if !r.Has("since") || len(q.Numbers) > 0 { // otherwise nothing was written
		found, err = r.caller.Browse(r.ctx, q)
		if err != nil {
			return nil, err
		}
	}
	for _, m := range found.Messages {
		page.Messages = append(page.Messages, r.viewMessage(topic.Name, m.StoredMessage))
	}
	page.Hidden, page.Recent, page.Next = found.Hidden, len(q.Numbers), r.nextPage(&topic, &q, found)
	if q.Contains != "" {
		page.Search = searchProgress(&q, found, &topic)
	}
	if page.Backward && r.Get("cursor") == "" && page.Newer == "" {
		if numbers := slices.Sorted(maps.Keys(found.Ends)); len(numbers) > pageSize { // a search has gone on to other partitions
			maps.DeleteFunc(found.Ends, func(number int, _ int64) bool { return number >= numbers[pageSize] })
		}
		page.Newer = r.Here("after", cursor(found.Ends))
	}
	return page, nil
}

// selectPartitions limits q to the partitions of a page. If they need several pages, the newest
// messages come from the partitions that were written last, unless the user pages through them all.
func (r *request) selectPartitions(topic queentype.Queue, q *admin.BrowseQuery, page *messagePage) (err error) {
	page.Partitions = r.pager("page", partitionCountOf(topic))
	switch {
	case r.Has("recent") && r.Get("cursor") != "":
		q.Numbers = slices.Sorted(maps.Keys(q.Before))
	case page.Backward && r.Get("cursor") == "" && !r.Has("page") && (page.Partitions.Total > pageSize || r.Has("since")):
		err = r.selectRecent(q, page)
	}
	if err != nil || len(q.Numbers) > 0 || r.Has("since") {
		return err
	}
	if p := &page.Partitions; countsDown(&topic, q) {
		p.From, p.To = p.Total-p.To, p.Total-p.From
		q.Partitions = max(p.To-p.From, 1)
	}
	if first, err := strconv.ParseUint(r.Get("first"), 10, 31); err == nil && (r.Get("cursor") != "" || q.Contains != "") {
		q.FromPartition = int(first)
		return nil
	}
	q.FromPartition, err = r.caller.PartitionNumber(r.ctx, topic, page.Partitions.From)
	return err
}

// countsDown reports whether the pages begin with the highest partition numbers. A queue's newest partitions have most of its new messages.
func countsDown(topic *queentype.Queue, q *admin.BrowseQuery) bool {
	return q.Order == admin.NewestFirst && !topic.Fixed && q.Contains == ""
}

// followedPartitionsMax limits the partitions of one poll. The link to the skipped messages has two offsets for each.
const followedPartitionsMax = 250

// selectRecent limits q to the partitions that were written last, and to the offsets that the previous poll has not seen.
func (r *request) selectRecent(q *admin.BrowseQuery, page *messagePage) error {
	var since []int64
	if r.Has("since") && json.Unmarshal([]byte(r.Get("since")), &since) != nil {
		return errDamagedLink
	}
	limit := pageSize
	if page.Follows {
		limit = followedPartitionsMax
	}
	written, err := r.caller.NewestWrites(r.ctx, q.Queue, since, limit)
	if err != nil {
		return err
	}
	position, _ := json.Marshal(written.Position)
	page.Newer, page.Overrun = r.Here("since", string(position), "after", ""), since != nil && written.More
	if q.Contains != "" && !page.Follows { // a search reads all partitions
		return nil
	}
	q.Numbers, q.Before = slices.Sorted(maps.Keys(written.Before)), written.Before
	if since != nil {
		q.From = written.From
	}
	return nil
}

// nextPage returns the URL that continues q, or "".
func (r *request) nextPage(topic *queentype.Queue, q *admin.BrowseQuery, found *admin.BrowsePage) string {
	switch next := cursor(found.Next); {
	case next == nil:
		return ""
	case len(q.Numbers) > 0:
		return r.Here("cursor", next, "recent", 1, "after", cursor(q.From), "since", "")
	case topic.FreeNumbers > 0 || countsDown(topic, q): // a page number does not name the partitions for long
		return r.Here("cursor", next, "first", found.NextPartition)
	case found.NextPartition == q.FromPartition:
		return r.Here("cursor", next)
	default:
		return r.Here("cursor", next, "page", found.NextPartition/pageSize+1)
	}
}

// browseQuery reads the search form and the position that a link to another page holds.
func browseQuery(r *request) (q admin.BrowseQuery, err error) {
	q = admin.BrowseQuery{Partition: r.Get("partition"), Order: admin.OldestFirst, Partitions: pageSize, Limit: pageSize, Contains: r.Get("q")}
	q.From, err = parseCursor(r.Get("cursor"))
	if err != nil {
		return q, err
	}
	switch start := r.Get("start"); {
	case start == "" || start == "newest":
		q.Order, q.Before = admin.NewestFirst, q.From
		q.From, err = parseCursor(r.Get("after"))
	case start == "oldest" || len(q.From) > 0 && q.Contains == "": // a search needs the start for later partitions
	case start == "offset":
		q.MinOffset, err = r.offsetParam("at")
	case start == "time":
		q.Since, err = r.timeParam("at")
	default:
		err = badInput("start must be newest, oldest, offset or time")
	}
	return q, err
}

var errNoMessage = &statusError{http.StatusNotFound, "this message no longer exists"}

// downloadValue serves the bytes of a message or dead letter as a file that browsers do not render.
func (c *Console) downloadValue(r *request) error {
	if r.Has("timer") {
		t, err := r.pendingTimer()
		if err != nil {
			return err
		}
		return r.download("timer.bin", t.Payload)
	}
	offset, err := r.offsetParam("offset")
	if err != nil {
		return err
	}
	var m queentype.StoredMessage
	if r.Has("letter") {
		m, err = c.deadMessage(r)
	} else {
		m, err = r.caller.Message(r.ctx, r.Get("topic"), r.Get("partition"), offset)
	}
	if err != nil {
		return err
	}
	return r.download(fmt.Sprintf("message-%d.bin", offset), m.Value)
}

// download makes a file the response.
func (r *request) download(name string, content []byte) error {
	r.w.Header().Set("Content-Type", "application/octet-stream")
	r.w.Header().Set("Content-Disposition", `attachment; filename="`+name+`"`)
	r.body = content
	return nil
}

// searchTime limits one request of a search, so that the page can show progress.
const searchTime = 2 * time.Second

// search is the state of a search through messages, after one request.
type search struct {
	Percent    int    // of the topic, or of the named partition
	Partitions string // the partitions that are being searched, or all of them at the end
}

// searchProgress returns how far the search has come in a topic with that many partitions.
func searchProgress(q *admin.BrowseQuery, found *admin.BrowsePage, topic *queentype.Queue) *search {
	partitions := partitionCountOf(*topic)
	if q.Partition != "" || len(q.Numbers) > 0 {
		partitions = max(len(q.Numbers), 1)
	}
	s := &search{100, plural(partitions, "partition")}
	if found.Next == nil {
		return s
	}
	s.Percent = min(int(100*found.Covered/float64(max(partitions, 1))), 99)
	if q.AllPartitions && partitions > pageSize && topic.FreeNumbers == 0 {
		s.Partitions += fmt.Sprintf(", now in %d–%d", found.NextPartition+1, min(found.NextPartition+pageSize, partitions))
	}
	return s
}
