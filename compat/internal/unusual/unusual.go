// Package unusual creates one queue of every kind that a Kafka client does not expect. Clients of other
// topics must work beside them.
package unusual

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
)

// Group is an HTTP group that has read each queue with a message.
const Group = "unusual-workers"

// The queues that Kafka clients cannot use.
const (
	DeletesIdle = "unusual-deletes-idle"
	TooWide     = "unusual-too-wide"
	BadName     = "unusual: not a topic name"
)

type object = map[string]any

// queues has the options of each queue, and the number of its partitions.
var queues = map[string]struct {
	options    object
	partitions int
}{
	DeletesIdle:        {object{"deleteIdlePartitionsSeconds": 900}, 2},
	TooWide:            {object{}, 1},
	BadName:            {object{}, 1},
	"unusual-empty":    {object{}, 0},
	"unusual.collides": {object{}, 1},
	"unusual_collides": {object{}, 1},
	"__unusual":        {object{}, 1},
	"unusual-jobs":     {object{"ordered": false, "deleteCompleted": true, "maxLeased": 5}, 2},
	"unusual-keys":     {object{"order": "key", "onLastFailure": "hold"}, 2},
	"unusual-delayed":  {object{"delayedProcessing": 3600, "retentionEnabled": false}, 1},
	"unusual-dedup":    {object{"dedupSource": "key", "dedupScope": "queue", "dedupUntil": "completed"}, 2},
	"unusual-extremes": {object{"retentionSeconds": 1<<31 - 1, "maxMessageBytes": 64 << 20, "retentionGroups": []string{"nobody"}}, 1},
	"unusual-paused":   {object{}, 1},
}

// Create creates the queues through the HTTP listener at addr. partitionsMax is the broker's
// --kafka-max-partitions.
func Create(ctx context.Context, addr string, partitionsMax int) (err error) {
	call := func(method, path string, body any) {
		if err == nil {
			err = send(ctx, method, "http://"+addr+"/api/v1"+path, body)
		}
	}
	for name, q := range queues {
		if name == TooWide {
			q.partitions += partitionsMax
		}
		call(http.MethodPost, "/configure", object{"queue": name, "options": q.options})
		for from := 0; from < q.partitions; from += 1000 {
			var items []object
			for n := from; n < min(from+1000, q.partitions); n++ {
				items = append(items, object{"queue": name, "partition": "order-" + strconv.Itoa(n), "payload": n})
			}
			call(http.MethodPost, "/push", object{"items": items})
		}
		call(http.MethodGet, "/pop/queue/"+url.PathEscape(name)+"?autoAck=true&consumerGroup="+Group, nil)
	}
	call(http.MethodPost, "/consumer-groups/"+Group+"/queues/unusual-paused/pause", object{})
	call(http.MethodPost, "/mirror/topics/unusual-mirror", object{"source": object{"clusterId": "elsewhere", "topicId": ""}, "partitions": 2})
	return err
}

func send(ctx context.Context, method, target string, body any) error {
	var encoded bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&encoded).Encode(body); err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, target, &encoded)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("create unusual queues: %s %s: status %d: %.300s", method, target, resp.StatusCode, text)
	}
	return err
}
