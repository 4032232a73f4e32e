package localpg

import (
	"cmp"
	"context"

	"github.com/jackc/pgx/v5"

	"queenmq/store/internal/eventtrigger"
)

// execute runs statements on one connection, each in its own transaction.
func (s *Server) execute(ctx context.Context, statements ...string) error {
	conn, err := connectSuperuser(ctx, s.URL())
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	for _, sql := range statements {
		if _, err := conn.Exec(ctx, sql); err != nil {
			return cmp.Or(eventtrigger.Explain(ctx, conn, err), err)
		}
	}
	return nil
}

// connectSuperuser opens a session of the superuser. Its search path omits the schemas in which applications
// can create functions and operators.
func connectSuperuser(ctx context.Context, url string) (*pgx.Conn, error) {
	cfg, err := pgx.ParseConfig(url)
	if err != nil {
		return nil, err
	}
	cfg.RuntimeParams["search_path"] = "pg_catalog"
	return pgx.ConnectConfig(ctx, cfg)
}
