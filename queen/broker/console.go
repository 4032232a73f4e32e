package broker

import (
	"context"
	"net/http"

	"queenmq/kafkawire"
	"queenmq/queen"
	"queenmq/queen/internal/console"
	"queenmq/queen/schemaregistry"
)

// openSchemaRegistry runs before the database starts, so that a bad file is reported at once.
func (b *Broker) openSchemaRegistry() (err error) {
	b.schemas, err = schemaregistry.Open(b.cfg.SchemaRegistry)
	if b.schemas != nil {
		b.onClose("schema registry", func(context.Context) error { b.schemas.Close(); return nil })
	}
	return err
}

// openConsole returns the web console and logs its addresses. It returns nil with --no-console.
func (b *Broker) openConsole(ctx context.Context, e *queen.Engine, kafka *kafkawire.Server) (http.Handler, error) {
	if !b.settings.Console {
		return nil, nil
	}
	cfg := console.Config{
		Engine: e, Access: b.access, Groups: kafka, Topics: kafka.Topics(),
		Log: b.log, Version: b.cfg.Version, PartitionsMax: b.settings.KafkaMaxPartitions, PathPrefix: b.cfg.HTTPPathPrefix,
		Schemas: b.registry, SchemaRegistry: b.schemas,
	}
	ui, err := console.Open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	b.onClose("console", func(context.Context) error { ui.Close(); return nil })
	for _, l := range b.listeners.http {
		b.log.Info("web console", "url", l.url()+"/console/")
	}
	return ui, nil
}
