package enginetest

import (
	"slices"
	"strconv"
	"strings"

	"pgregory.net/rapid"

	"queenmq/queen/queentype"
)

// KVModel is an in-memory reference model of the key-value store, with its own clock.
type KVModel struct {
	Keys map[string]KVModelRow
	Now  int64 // seconds
}

// KVModelRow is the state of one key.
type KVModelRow struct {
	Value   string
	Version int64 // assigned by the engine
	Expires int64 // 0: never
}

// Live returns a key's row, and whether it exists and has not expired.
func (m *KVModel) Live(key string) (KVModelRow, bool) {
	r, there := m.Keys[key]
	return r, there && (r.Expires == 0 || r.Expires > m.Now)
}

// Apply runs an operation on the model and returns the expected result. The engine chooses
// a write's version, which must exceed all earlier ones.
func (m *KVModel) Apply(o queentype.KVOp) (applied bool, reason string) {
	row, live := m.Live(o.Key)
	refuse := func(why string) (bool, string) { return false, why }
	expect := o.Expect
	if o.Op == queentype.KVPutIfAbsent {
		expect = new(int64)
	}
	switch {
	case expect != nil && *expect == 0 && live:
		return refuse("exists")
	case expect != nil && *expect > 0 && !live:
		return refuse("absent")
	case expect != nil && *expect > 0 && *expect != row.Version:
		return refuse("version")
	case (o.Op == queentype.KVGet || o.Op == queentype.KVDelete) && !live:
		return refuse("absent")
	}
	switch o.Op {
	case queentype.KVDelete:
		delete(m.Keys, o.Key)
	case queentype.KVPut, queentype.KVPutIfAbsent:
		m.Keys[o.Key] = KVModelRow{Value: string(o.Value), Expires: m.ends(o)}
	case queentype.KVIncr:
		old := int64(0)
		if live {
			var err error
			old, err = strconv.ParseInt(row.Value, 10, 64)
			if err != nil {
				return refuse("type")
			}
		} else {
			row = KVModelRow{Expires: m.ends(o)}
		}
		d, _ := strconv.ParseInt(o.Delta, 10, 64)
		if least, err := strconv.ParseInt(o.Min, 10, 64); err == nil && old+d < least {
			return refuse("limit")
		}
		if most, err := strconv.ParseInt(o.Max, 10, 64); err == nil && old+d > most {
			return refuse("limit")
		}
		row.Value, row.Version = strconv.FormatInt(old+d, 10), 0 // the engine has yet to report the version
		m.Keys[o.Key] = row
	}
	return true, ""
}

func (m *KVModel) ends(o queentype.KVOp) int64 {
	if o.Forever {
		return 0
	}
	return m.Now + o.TTLSeconds
}

// DrawOp draws an operation, with conditions that often hold.
func DrawOp(t *rapid.T, ns string, m *KVModel) queentype.KVOp {
	o := queentype.KVOp{NS: ns, Key: rapid.SampledFrom([]string{"a", "b", "a/b", "é"}).Draw(t, "key")}
	o.Op = rapid.SampledFrom([]queentype.KVKind{queentype.KVGet, queentype.KVPut, queentype.KVPutIfAbsent, queentype.KVDelete, queentype.KVIncr, queentype.KVIncr, queentype.KVCheck}).Draw(t, "op")
	if o.Op != queentype.KVGet {
		o.Required = rapid.IntRange(0, 5).Draw(t, "required") == 0
	}
	switch o.Op {
	case queentype.KVPut, queentype.KVPutIfAbsent, queentype.KVIncr:
		o.Forever = rapid.Bool().Draw(t, "forever")
		if !o.Forever {
			o.TTLSeconds = rapid.SampledFrom([]int64{1800, 5400}).Draw(t, "ttl")
		}
	}
	switch o.Op {
	case queentype.KVPut, queentype.KVPutIfAbsent:
		o.Value = []byte(rapid.SampledFrom([]string{"null", "7", `"x\u0000"`, ` {"a": 1, "a": 2} `, "1e400", "-3"}).Draw(t, "value"))
	case queentype.KVIncr:
		o.Delta = strconv.Itoa(rapid.IntRange(-5, 5).Draw(t, "delta"))
		if rapid.Bool().Draw(t, "bounded") {
			o.Min, o.Max = "-4", "9"
		}
	}
	if o.Op == queentype.KVCheck || (o.Op == queentype.KVPut || o.Op == queentype.KVDelete) && rapid.Bool().Draw(t, "conditional") {
		v := int64(0)
		row, live := m.Live(o.Key)
		if live && rapid.IntRange(0, 3).Draw(t, "right version") > 0 {
			v = row.Version
		}
		if v < 0 || rapid.IntRange(0, 5).Draw(t, "wrong version") == 0 {
			v = wrongVersion(row)
		}
		o.Expect = &v
	}
	return o
}

// wrongVersion returns a version that the key does not have, and that no write can give it.
// The model does not know which version an earlier write of the same call will get.
func wrongVersion(row KVModelRow) int64 {
	if row.Version > 1 {
		return row.Version - 1 // a key's versions only rise
	}
	return 1 << 53 // the engine's versions stay below this
}

// CheckKeys compares the engine with the model through get, getMany and paged listing.
func CheckKeys(t *rapid.T, e *Broker, ns string, m *KVModel) {
	t.Helper()
	all := []string{"a", "a/b", "b", "é"} // ascending by bytes
	ops := []queentype.KVOp{{Op: queentype.KVGetMany, NS: ns, Keys: all}}
	for _, k := range all {
		ops = append(ops, queentype.KVOp{Op: queentype.KVGet, NS: ns, Key: k})
	}
	ops = append(ops, queentype.KVOp{Op: queentype.KVGetPrefix, NS: ns, Prefix: "a", Limit: 1})
	got, err := e.KV(t.Context(), ops)
	if err != nil {
		t.Fatal(err)
	}
	var live, missing, found []string
	for i, k := range all {
		row, there := m.Live(k)
		r := got.Results[1+i]
		if r.Applied != there || there && (string(r.Value) != row.Value || r.Version != row.Version) {
			t.Fatalf("get %q: %+v, want %+v %v", k, r, row, there)
		}
		if there {
			live = append(live, k)
		} else {
			missing = append(missing, k)
		}
	}
	for _, r := range got.Results[0].Rows {
		found = append(found, r.Key)
	}
	if !slices.Equal(found, live) || !slices.Equal(got.Results[0].Missing, missing) {
		t.Fatalf("getMany: %v and not %v, want %v and not %v", found, got.Results[0].Missing, live, missing)
	}
	var walked []string
	page := got.Results[len(ops)-1]
	for {
		for _, r := range page.Rows {
			walked = append(walked, r.Key)
		}
		if !page.Truncated {
			break
		}
		next, err := e.KV(t.Context(), []queentype.KVOp{{Op: queentype.KVGetPrefix, NS: ns, Prefix: "a", Limit: 1, After: page.NextAfter}})
		if err != nil {
			t.Fatal(err)
		}
		page = next.Results[0]
	}
	want := slices.DeleteFunc(slices.Clone(live), func(k string) bool { return !strings.HasPrefix(k, "a") })
	if !slices.Equal(walked, want) {
		t.Fatalf("pages hold %v, want %v", walked, want)
	}
}
