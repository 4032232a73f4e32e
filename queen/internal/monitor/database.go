package monitor

import (
	"context"
	"fmt"
	"net"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/store"
)

// collectBroker sends the metrics that need no query.
func (svc *Monitor) collectBroker(ch chan<- prometheus.Metric) {
	live := svc.cfg.Brokers.Cluster().Brokers
	ch <- brokerCount.with(float64(len(live)))
	for _, b := range live {
		ch <- brokerInfo.with(1, fmt.Sprint(b.ID), net.JoinHostPort(b.Host, fmt.Sprint(b.Port)))
	}
	size := svc.cfg.DB.PoolSize()
	ch <- poolSizeMax.with(float64(size.Max))
	ch <- poolSizeAllowed.with(float64(size.Allowed))
	ch <- poolRefusals.with(float64(size.Refusals))
	for _, p := range svc.cfg.DB.PoolStats() {
		ch <- poolConnections.with(float64(p.InUse), p.Name, "in_use")
		ch <- poolConnections.with(float64(p.Idle), p.Name, "idle")
		ch <- poolMax.with(float64(p.Max), p.Name)
		ch <- poolWaits.with(float64(p.Waits), p.Name)
		ch <- poolWaitTime.with(p.WaitTime.Seconds(), p.Name)
	}
}

func (svc *Monitor) collectHealth(ctx context.Context, ch chan<- prometheus.Metric) {
	h, err := svc.DatabaseHealth(ctx)
	if err != nil {
		ch <- databaseUp.with(0)
		return
	}
	var behind, retained int64
	for _, s := range h.Standbys {
		if s.LagBytes != nil {
			behind = max(behind, *s.LagBytes)
		}
	}
	for _, s := range h.Slots {
		retained = max(retained, s.RetainedBytes)
	}
	ch <- databaseUp.with(1)
	if h.Storage != nil {
		collectStorage(h.Storage, ch)
	}
	ch <- connectionsMax.with(float64(h.ConnectionsMax))
	send := func(metric prometheus.Metric, sources ...string) {
		if h.Knows(sources...) { // a zero would look healthy
			ch <- metric
		}
	}
	send(databaseSize.with(float64(h.SizeBytes)), store.SourceSize)
	send(connections.with(float64(h.Connections)), store.SourceSessions)
	send(oldestTransaction.with(h.OldestTransactionSeconds), store.SourceSessions)
	send(transactionIDAge.with(float64(h.TransactionIDAge)), store.SourceDatabases)
	send(multiXactAge.with(float64(h.MultiXactAge)), store.SourceDatabases)
	send(standbys.with(float64(len(h.Standbys))), store.SourceStandbys)
	send(missingStandbys.with(float64(h.MissingStandbys())), store.SourceStandbys)
	send(slotRetained.with(float64(retained)), store.SourceSlots, store.SourceWAL)
	if !h.Restricted {
		send(standbyLag.with(float64(behind)), store.SourceStandbys, store.SourceWAL)
	}
}

func collectStorage(use *store.StorageUse, ch chan<- prometheus.Metric) {
	ch <- storageLimit.with(float64(use.MaxBytes))
	ch <- storageUsed.with(float64(use.UsedBytes))
	ch <- storageFiles.with(float64(use.FileBytes))
	ch <- storageFree.with(float64(use.FreeBytes))
	switch {
	case use.Full:
		ch <- storageRefused.with(2)
	case use.Refusing:
		ch <- storageRefused.with(1)
	default:
		ch <- storageRefused.with(0)
	}
}
