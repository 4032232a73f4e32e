package storagelimit

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"queenmq/store/delay"
)

// vacuumPause follows each vacuum. It grows while dead rows stay, as they do beside a long transaction.
// After a slow vacuum, the pause grows to five times its duration.
var vacuumPause = delay.Backoff{Min: time.Second, Max: 15 * time.Second}

// tablesToVacuum returns the tables whose dead rows matter, once space is short. Autovacuum would wait until a fifth
// of a table is dead.
func tablesToVacuum(limit int64, u usage) []string {
	if !u.short(limit) && u.files <= limit {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(u.dead)), func(table string) bool { return u.dead[table] < limit/200 })
}

// vacuum runs one round.
func (g *Guard) vacuum(ctx context.Context) (err error) {
	tables := g.vacuumDue.Load()
	if tables == nil || len(*tables) == 0 {
		g.vacuums = 0
		return nil
	}
	began := time.Now()
	for _, table := range *tables {
		err = errors.Join(err, g.cfg.DB.Vacuum(ctx, table))
	}
	g.measureSoon()
	delay.Sleep(ctx, max(vacuumPause.Delay(g.vacuums), min(time.Since(began)*time.Duration(min(g.vacuums, 5)), 5*time.Minute)))
	g.vacuums++
	return err
}
