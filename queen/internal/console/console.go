// Package console serves the web console at /console/. Open one and give it to the HTTP
// server:
//
//	ui, err := console.Open(ctx, console.Config{Engine: engine, Access: service, Groups: kafka, Topics: kafka.Topics()})
//	defer ui.Close()
//	server := httpapi.New(httpapi.Config{Access: service, Console: ui}, engine, engine.Router)
//
// Pages are rendered with html/template, and every change is a form POST. JavaScript only
// refreshes parts of a page. To add a page, write a handler and a template, and add a row
// with its admin.Action to routes.go.
package console

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"queenmq/queen"
	"queenmq/queen/access"
	"queenmq/queen/admin"
	"queenmq/queen/internal/proxy"
	"queenmq/queen/internal/registry"
	"queenmq/queen/schemaregistry"
)

//go:embed templates static
var embedded embed.FS

// Config configures a Console. Engine, Access, Groups and Topics are required.
type Config struct {
	Engine        *queen.Engine
	Access        *access.Service
	Groups        admin.Groups
	Topics        admin.Topics
	Log           *slog.Logger // default: slog.Default()
	Version       string
	PartitionsMax int // per topic; default 10,000

	// PathPrefix is the path below which a proxy publishes the HTTP server, such as /queen. Links,
	// redirects and cookies get it. The server must remove it from requests.
	PathPrefix string

	// Schemas is the built-in schema registry, or nil if it is off.
	Schemas *registry.Service
	// SchemaRegistry, if set, decodes keys and values instead. The caller closes it.
	SchemaRegistry *schemaregistry.Registry
}

// Console is the web console of one broker. It is safe for concurrent use.
type Console struct {
	cfg       Config
	engine    *queen.Engine
	admin     *admin.Service
	routes    map[string]route
	prefix    proxy.Prefix
	templates map[string]pageTemplate
	assets    map[string]asset
	origin    http.CrossOriginProtection
	running   *semaphore.Weighted // limits the memory and connections that pages use
	sessions  sessions
	history   history
	decoder   *schemaregistry.Registry // compiles and caches the schemas of the built-in registry

	searchTime  time.Duration // tests raise it
	countWait   time.Duration // tests change it
	summaryWait time.Duration // tests change it

	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// Open starts collecting samples for the charts, until Close.
func Open(ctx context.Context, cfg Config) (*Console, error) {
	c, err := newConsole(cfg, embedded)
	if err != nil {
		return nil, fmt.Errorf("console: %w", err)
	}
	ctx, c.cancel = context.WithCancel(context.WithoutCancel(ctx))
	c.wg.Go(func() { c.history.run(ctx, c.engine) })
	return c, nil
}

func newConsole(cfg Config, files fs.FS) (c *Console, err error) {
	if cfg.Engine == nil || cfg.Access == nil || cfg.Groups == nil || cfg.Topics == nil {
		return nil, errors.New("Config.Engine, Config.Access, Config.Groups and Config.Topics are required")
	}
	cfg.Log = cmp.Or(cfg.Log, slog.Default())
	cfg.PartitionsMax = cmp.Or(cfg.PartitionsMax, 10_000)
	c = &Console{cfg: cfg, engine: cfg.Engine, running: semaphore.NewWeighted(runningMax), searchTime: searchTime, countWait: countWait, summaryWait: summaryWait}
	c.admin = admin.New(admin.Config{Engine: cfg.Engine, Access: cfg.Access, Groups: cfg.Groups, Topics: cfg.Topics})
	c.prefix, err = proxy.ParsePrefix(cfg.PathPrefix)
	if err != nil {
		return nil, fmt.Errorf("Config.PathPrefix %w", err)
	}
	c.decoder, err = schemaregistry.OpenBuiltIn(nil) // it makes no requests, because decode gives it each schema
	if err != nil {
		return nil, err
	}
	c.routes = c.routeTable()
	c.assets, err = readAssets(files)
	if err != nil {
		return nil, err
	}
	c.templates, err = parseTemplates(files, c.prefix)
	return c, err
}

// Close stops collecting samples.
func (c *Console) Close() {
	c.cancel()
	c.wg.Wait()
}
