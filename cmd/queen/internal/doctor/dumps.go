package doctor

import (
	"context"
	"errors"
)

// checkDumps cannot see the options of the application's pg_dump, so its warning stays until the user skips the check.
func checkDumps(_ context.Context, f *facts, r *report) {
	advice, fails := errors.AsType[adviser](f.db.DumpErr)
	switch {
	case fails && f.flags.DatabaseURL == "": // queen_app is kept from Queen's tables on purpose
		r.otherwiseOK("queen backup includes the application's tables; a pg_dump with the application's URL needs --exclude-schema=%s", f.flags.DatabaseSchema.Name())
	case fails:
		problem, fix := advice.Advice()
		r.warn(problem+"; if their dumps exclude it, pass --skip=dumps", fix)
	case f.db.DumpErr != nil:
		r.skip(f.db.DumpErr.Error())
	}
	r.otherwiseOK("the owners of the database and of its other tables may read Queen's, as pg_dump needs")
}
