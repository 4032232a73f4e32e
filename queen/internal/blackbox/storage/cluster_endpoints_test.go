//go:build long

package storage_test

import (
	"reflect"
	"testing"

	"github.com/google/uuid"

	"queenmq/queen/internal/enginetest"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestEndpointsBelongToOneRegistration(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	previous := uuid.Nil
	for _, want := range []*store.Endpoints{
		{PeerKey: "ab12", Listeners: map[string]store.Address{"SASL_SSL": {Host: "::1", Port: 9093}, "PLAINTEXT2": {Host: "b.test", Port: 1}}},
		nil, // a broker without endpoints takes over the id
	} {
		row := store.BrokerRow{Instance: uuid.New(), Host: "b.test", Endpoints: want}
		if _, err := db.Register(t.Context(), row, 70, previous); err != nil {
			t.Fatal(err)
		}
		previous = row.Instance
		if err := e.Brokers.Round(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := e.Cluster().Brokers; len(got) != 2 || !reflect.DeepEqual(got[1].Endpoints, want) {
			t.Errorf("brokers %+v, want the second with endpoints %+v", got, want)
		}
	}
}
