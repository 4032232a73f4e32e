package doctor

import (
	"context"

	"queenmq/cmd/queen/internal/storage"
	"queenmq/cmd/queen/internal/terminal"
	"queenmq/queen"
	"queenmq/store"
)

func checkStorageLimit(_ context.Context, f *facts, r *report) {
	switch own := f.flags.MaxStorage; {
	case f.db.Storage != nil:
		reportStorageUse(f.db.Storage, r)
	case own > 0:
		r.otherwiseOK("%s, once a broker runs with it", terminal.ByteSize(own))
	case own == queen.StorageUnlimited:
		r.otherwiseOK("none is set")
	default:
		r.otherwiseOK("none applies now; a broker with --database-url and without --max-storage sets one of at least 10 GB")
	}
}

func reportStorageUse(use *store.StorageUse, r *report) {
	const fix = `raise --max-storage, or see "Make room" in docs/storage.md; deleted rows count until vacuum can remove them, so also end long transactions`
	detail := storage.DescribeUse(use)
	if len(use.Largest) > 0 {
		detail += "; largest: " + storage.DescribeLargest(use)
	}
	if use.Refusing {
		r.fail(detail, fix)
	} else if use.FreeBytes < use.MaxBytes/4 {
		r.warn(detail, fix)
	}
	if use.FileBytes > use.MaxBytes && use.FileBytes-use.UsedBytes > use.MaxBytes/10 {
		r.warn("the files of Queen's tables take "+terminal.ByteSize(use.FileBytes)+", more than the limit, and each table can reuse only its own free space",
			`list their sizes with \dt+ in psql and run VACUUM FULL on the largest, which blocks that table meanwhile; or raise --max-storage`)
	}
	r.otherwiseOK("%s", detail)
}
