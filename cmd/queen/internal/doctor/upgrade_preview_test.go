package doctor

import (
	"errors"
	"fmt"
	"testing"

	"queenmq/cmd/queen/internal/database"
	"queenmq/store"
)

// beforeUpgrade returns the facts of an external database. Package compat/upgrade tests the previews of real ones.
func beforeUpgrade(p store.UpgradePreview) *facts {
	return &facts{flags: &Command{Flags: database.Flags{DatabaseURL: "postgres:///queen"}}, db: &store.Diagnosis{Upgrade: &p}}
}

func TestUpgradeFindingsCountTheNamesThatTheyLeaveOut(t *testing.T) {
	t.Parallel()
	var queues []store.Touched
	for i := range touchedShown + 3 {
		queues = append(queues, store.Touched{Name: fmt.Sprint("-q", i), Items: []string{"", "b", "c", "d", "e", "f", "g"}})
	}
	f := beforeUpgrade(store.UpgradePreview{Touched: map[string][]store.Touched{"recorded workers": queues, "no workers": queues}})
	want(t, checkSchema, f, statusWarn, `"-q19" (workerGroups "__QUEUE_MODE__", "b", "c", "d", "e", and 2 more), and 3 more`)
	want(t, checkSchema, f, statusWarn, "queen queue set -- -q0 workerGroups=GROUP")
}

func TestUnreadUpgradeFindingDoesNotPassAsClean(t *testing.T) {
	t.Parallel()
	f := beforeUpgrade(store.UpgradePreview{Unread: map[string]error{"dead letters": errors.New("timeout")}, TableBytesErr: errors.New("denied")})
	want(t, checkSchema, f, statusWarn, `"dead letters": timeout`)
	want(t, checkSchema, f, statusWarn, "has the findings above")
	want(t, checkStorageLimit, f, statusWarn, "denied")
}

func TestDefaultStorageLimitIsAWarningUnlessTheTablesAreFarBelowIt(t *testing.T) {
	t.Parallel()
	want(t, checkStorageLimit, beforeUpgrade(store.UpgradePreview{TableBytes: 1 << 20}), statusOK, "to 9.3 GiB")
	large := beforeUpgrade(store.UpgradePreview{TableBytes: 30 << 30})
	want(t, checkStorageLimit, large, statusWarn, "to 60 GiB")
	large.flags.MaxStorage = 100 << 30
	want(t, checkStorageLimit, large, statusOK, "100 GiB")
}

func TestLongTransactionMayHoldTheMigrationUp(t *testing.T) {
	t.Parallel()
	f := beforeUpgrade(store.UpgradePreview{})
	f.db.OldestTransactionSeconds, f.db.OldestTransactionPID = transactionAgeWarn.Seconds(), 7
	want(t, checkTransactions, f, statusWarn, "the migration may wait")
}
