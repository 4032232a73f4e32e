package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"queenmq/queen/client"
)

type order struct {
	ID       int64       `json:"id"`
	Customer string      `json:"customer"`
	Total    json.Number `json:"total"`
	PlacedAt string      `json:"placed_at"`
	Note     string      `json:"note"`
}

// orderFormat prepares a broker for a topic of orders, and returns their encoder.
type orderFormat func(ctx context.Context, t target, topic string) (func(*order) ([]byte, error), error)

func ordersInJSON(context.Context, target, string) (func(*order) ([]byte, error), error) {
	return func(o *order) ([]byte, error) { return json.Marshal(o) }, nil
}

// cents returns the total as a decimal's unscaled bytes.
func (o *order) cents() ([]byte, error) {
	cents, err := strconv.ParseUint(strings.Replace(string(o.Total), ".", "", 1), 10, 31)
	return binary.BigEndian.AppendUint32(nil, uint32(cents)), err
}

const orderAvro = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"customer","type":"string"},
	{"name":"total","type":{"type":"bytes","logicalType":"decimal","precision":12,"scale":2}},
	{"name":"placed_at","type":{"type":"long","logicalType":"timestamp-millis"}},{"name":"note","type":"string"}]}`

func ordersInAvro(ctx context.Context, t target, topic string) (func(*order) ([]byte, error), error) {
	api, err := client.New(client.Config{URL: "http://" + t.http})
	if err != nil {
		return nil, err
	}
	defer api.Close()
	response, err := api.Do(ctx, "POST", "/registry/subjects/"+topic+"-value/versions", fmt.Appendf(nil, `{"schema":%q}`, orderAvro))
	if err != nil {
		return nil, err
	}
	var schema struct{ ID uint32 }
	appendBytes := func(b, bytes []byte) []byte { return append(binary.AppendVarint(b, int64(len(bytes))), bytes...) }
	return func(o *order) ([]byte, error) {
		at, err := time.Parse(time.RFC3339Nano, o.PlacedAt)
		if err != nil {
			return nil, err
		}
		cents, err := o.cents()
		b := binary.AppendVarint(binary.BigEndian.AppendUint32([]byte{0}, schema.ID), o.ID)
		b = binary.AppendVarint(appendBytes(appendBytes(b, []byte(o.Customer)), cents), at.UnixMilli())
		return appendBytes(b, []byte(o.Note)), err
	}, json.Unmarshal(response, &schema)
}

// ordersFromDebezium writes inserts as Debezium does with Connect's default converter, which repeats the schema in each record.
func ordersFromDebezium(context.Context, target, string) (func(*order) ([]byte, error), error) {
	const row = `{"type":"struct","fields":[{"type":"int64","optional":false,"field":"id"},` +
		`{"type":"string","optional":false,"name":"io.debezium.data.Uuid","version":1,"field":"customer"},` +
		`{"type":"bytes","optional":false,"name":"org.apache.kafka.connect.data.Decimal","version":1,"parameters":{"scale":"2","connect.decimal.precision":"12"},"field":"total"},` +
		`{"type":"string","optional":false,"name":"io.debezium.time.ZonedTimestamp","version":1,"field":"placed_at"},` +
		`{"type":"string","optional":true,"field":"note"}],"optional":true,"name":"shop.public.orders.Value","field":`
	var sourceFields, source []string
	for _, name := range strings.Fields("version connector name ts_ms snapshot db sequence ts_us ts_ns schema table txId lsn xmin") {
		sourceFields = append(sourceFields, fmt.Sprintf(`{"type":"string","optional":true,"field":%q}`, name))
		source = append(source, fmt.Sprintf(`%q:"1767225600000"`, name))
	}
	schema := `{"type":"struct","fields":[` + row + `"before"},` + row + `"after"},{"type":"struct","fields":[` + strings.Join(sourceFields, ",") +
		`],"optional":false,"name":"io.debezium.connector.postgresql.Source","field":"source"},{"type":"string","optional":false,"field":"op"},` +
		`{"type":"int64","optional":true,"field":"ts_ms"}],"optional":false,"name":"shop.public.orders.Envelope","version":2}`
	return func(o *order) ([]byte, error) {
		cents, err := o.cents()
		if err != nil {
			return nil, err
		}
		after, err := json.Marshal(map[string]any{"id": o.ID, "customer": o.Customer, "total": cents, "placed_at": o.PlacedAt, "note": o.Note})
		return fmt.Appendf(nil, `{"schema":%s,"payload":{"before":null,"after":%s,"source":{%s},"op":"c","ts_ms":1767225600000}}`, schema, after, strings.Join(source, ",")), err
	}, nil
}
