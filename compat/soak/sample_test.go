//go:build soak

package soak

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/minio/minio-go/v7"

	"queenmq/compat/internal/harness"
)

// kind is a kind of measurement.
type kind struct {
	name string
	unit float64 // the report divides values by it
	tolerance
}

var (
	// Relations grow by whole pages, and their dead rows depend on when autovacuum comes by.
	relationSize = kind{"KiB", 1 << 10, tolerance{0.05, 64 << 10, 2}}
	liveRows     = kind{"rows", 1, tolerance{0.05, 20, 2}}
	bucketSize   = kind{"KiB in objects", 1 << 10, tolerance{0.05, 1 << 20, 2}}
	memory       = kind{"MiB", 1 << 20, tolerance{0.05, 2 << 20, 2}}
	heap         = kind{"MiB", 1 << 20, tolerance{0.05, 256 << 10, 10}}
	count        = kind{"count", 1, tolerance{0.05, 5, 2}}
	// A latency is divided by the same percentile of the probe commits in the same interval.
	latency = kind{"x probe", 1, tolerance{0.5, 0.5, 25}}
)

type measure struct {
	kind
	subject string
}

// sampler collects a series for each measure.
type sampler struct {
	*load
	start  time.Time
	csv    io.Writer
	series map[measure][]float64
}

func (s *sampler) add(k kind, subject string, value float64) {
	m := measure{k, subject}
	s.series[m] = append(s.series[m], value)
	fmt.Fprintf(s.csv, "%.0f,%s,%s,%g\n", time.Since(s.start).Seconds(), subject, k.name, value/k.unit)
}

func (s *sampler) sample(ctx context.Context) error {
	s.sampleLatencies()
	err := errors.Join(s.sampleDatabase(ctx), s.sampleBucket(ctx))
	for i := range s.brokers {
		err = errors.Join(err, s.sampleBroker(ctx, i))
	}
	return err
}

func (s *sampler) sampleLatencies() {
	all := s.takeLatencies()
	if len(all[probe]) == 0 {
		return
	}
	for operation, seconds := range all {
		if operation == probe {
			continue
		}
		for _, p := range []int{50, 90} {
			s.add(latency, fmt.Sprintf("%s p%d", operation, p), percentile(seconds, p)/percentile(all[probe], p))
		}
	}
}

// relationsSQL lists Queen's tables and indexes. A table's size includes its TOAST table.
const relationsSQL = `SELECT relname, relkind = 'r', pg_table_size(oid) FROM pg_class WHERE relnamespace = 'queen'::regnamespace AND relkind IN ('r', 'i')`

func (s *sampler) sampleDatabase(ctx context.Context) error {
	rows, _ := s.db.Query(ctx, relationsSQL) // CollectRows returns the error
	relations, err := pgx.CollectRows(rows, pgx.RowToStructByPos[struct {
		Name  string
		Table bool
		Bytes float64
	}])
	if err != nil {
		return err
	}
	read := func(k kind, subject, query string) {
		var value float64
		if err == nil {
			err = s.db.QueryRow(ctx, query).Scan(&value)
			if err == nil {
				s.add(k, subject, value)
			}
		}
	}
	for _, r := range relations {
		s.add(relationSize, r.Name, r.Bytes)
		if r.Table {
			read(liveRows, r.Name, "SELECT count(*) FROM "+pgx.Identifier{"queen", r.Name}.Sanitize())
		}
	}
	read(relationSize, "whole database", `SELECT pg_database_size(current_database())`)
	read(count, "PostgreSQL connections", `SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND backend_type = 'client backend'`)
	return err
}

func (s *sampler) sampleBucket(ctx context.Context) error {
	var objects, bytes float64
	for o := range s.s3.ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Recursive: true}) {
		if o.Err != nil {
			return o.Err
		}
		objects, bytes = objects+1, bytes+float64(o.Size)
	}
	s.add(count, "objects in the bucket", objects)
	s.add(bucketSize, "bucket", bytes)
	return nil
}

func (s *sampler) sampleBroker(ctx context.Context, i int) error {
	text, err := s.via(i).Do(ctx, http.MethodGet, "/metrics", nil)
	if err != nil {
		return err
	}
	metrics := map[string]float64{}
	for line := range strings.Lines(string(text)) {
		if at := strings.LastIndexByte(line, ' '); at > 0 && line[0] != '#' {
			metrics[line[:at]], err = strconv.ParseFloat(strings.TrimSpace(line[at:]), 64)
			if err != nil {
				return err
			}
		}
	}
	name := fmt.Sprintf("broker %d ", i+1)
	resident, _ := harness.Resident(s.t, s.brokers[i].pid)
	s.add(memory, name+"RSS", float64(resident))
	s.add(count, name+"metric series", float64(len(metrics)))
	for _, m := range []struct {
		measure
		metric string
	}{
		{measure{count, "goroutines"}, "go_goroutines"},
		{measure{count, "file descriptors"}, "process_open_fds"},
		{measure{count, "partitions in the dedup cache"}, "queen_dedup_cache_partitions"},
	} {
		value, ok := metrics[m.metric]
		if !ok {
			return fmt.Errorf("%sdoes not report %s", name, m.metric)
		}
		s.add(m.kind, name+m.subject, value)
	}
	live, err := liveHeap(ctx, s.brokers[i].debug)
	if err == nil {
		s.add(heap, name+"live heap", live)
	}
	return err
}

// liveHeap returns the size of a broker's heap right after a garbage collection.
func liveHeap(ctx context.Context, debugAddr string) (bytes float64, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+debugAddr+"/debug/pprof/heap?gc=1&debug=1", nil)
	if err != nil {
		return 0, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	profile, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err
	}
	_, value, _ := strings.Cut(string(profile), "# HeapAlloc = ")
	_, err = fmt.Sscan(value, &bytes)
	return bytes, err
}
