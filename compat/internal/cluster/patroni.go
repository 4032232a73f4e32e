package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/jackc/pgx/v5"
)

// request calls Patroni's REST API or a broker's health check. body and response may be nil.
func (c *Cluster) request(ctx context.Context, method, url string, body, response any) (err error) {
	var text []byte
	if body != nil {
		text, err = json.Marshal(body)
		if err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(text))
	if err != nil {
		return err
	}
	if body != nil {
		req.SetBasicAuth("patroni", c.vars["PATRONI_PASSWORD"])
	}
	resp, err := c.client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err = io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %s: status %d: %s", method, url, resp.StatusCode, text)
	}
	if err != nil || response == nil {
		return err
	}
	return json.Unmarshal(text, response)
}

func (d *Database) api(path string) string { return "https://" + d.Address + ":8008/" + path }

// AwaitHealthy returns the primary once the cluster can survive its loss: both standbys stream
// from it, and Patroni has recorded the synchronous one.
func (c *Cluster) AwaitHealthy(ctx context.Context) (primary *Database, _ error) {
	var servers []*daemon
	for i, d := range c.Databases {
		servers = append(servers, c.Brokers[i].etcd, d.patroni)
	}
	err := await(ctx, "a primary with two standbys", func(ctx context.Context) (err error) {
		primary, _, err = c.Roles(ctx)
		return err
	}, servers...)
	return primary, err
}

// Roles returns the primary and the synchronous standby. It fails unless the cluster is healthy.
func (c *Cluster) Roles(ctx context.Context) (primary, synchronous *Database, _ error) {
	type member struct{ Name, Role string }
	var state struct{ Members []member }
	if err := c.request(ctx, http.MethodGet, c.Databases[0].api("cluster"), nil, &state); err != nil {
		return nil, nil, err
	}
	for _, d := range c.Databases {
		switch {
		case slices.Contains(state.Members, member{d.Name, "leader"}):
			primary = d
		case slices.Contains(state.Members, member{d.Name, "sync_standby"}):
			synchronous = d
		}
	}
	if primary == nil || synchronous == nil {
		return nil, nil, fmt.Errorf("Patroni has the members %v", state.Members)
	}
	conn, err := pgx.Connect(ctx, primary.URL())
	if err != nil {
		return nil, nil, err
	}
	defer conn.Close(ctx)
	var standbys []string
	err = conn.QueryRow(ctx, `SELECT ARRAY(SELECT application_name FROM pg_stat_replication
		WHERE state = 'streaming' AND NOT pg_is_in_recovery() ORDER BY sync_state = 'sync' DESC)`).Scan(&standbys)
	if err == nil && (len(standbys) != 2 || standbys[0] != synchronous.Name) {
		err = fmt.Errorf("the standbys %v are streaming, and Patroni has the members %v", standbys, state.Members)
	}
	return primary, synchronous, err
}

// Lag returns by how many bytes of WAL a standby is behind the primary, as recorded in etcd.
func (d *Database) Lag(ctx context.Context) (int64, error) {
	var state struct {
		Members []struct {
			Name string
			Lag  any // a number, or "unknown"
		}
	}
	if err := d.cluster.request(ctx, http.MethodGet, d.api("cluster"), nil, &state); err != nil {
		return 0, err
	}
	for _, m := range state.Members {
		if lag, known := m.Lag.(float64); known && m.Name == d.Name {
			return int64(lag), nil
		}
	}
	return 0, fmt.Errorf("the lag of %s is unknown: Patroni has the members %v", d.Name, state.Members)
}

// Switchover makes the synchronous standby the primary, like patronictl switchover.
func (c *Cluster) Switchover(ctx context.Context) error {
	primary, synchronous, err := c.Roles(ctx)
	if err != nil {
		return errors.Join(errors.New("the cluster is not healthy"), err)
	}
	return c.request(ctx, http.MethodPost, primary.api("switchover"), map[string]string{"leader": primary.Name, "candidate": synchronous.Name}, nil)
}
