//go:build release

package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"queenmq/queen/internal/registry"
	"queenmq/queen/internal/registry/format"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestBrowserShowsSchemas(t *testing.T) {
	s := newSite(t, storetest.Isolated(t))
	b := newBrowser(t)
	capture := func(name string) {
		for _, size := range [][2]int64{{390, 1500}, {1280, 800}} {
			b.do(chromedp.EmulateViewport(size[0], size[1]))
			b.await(`[...document.querySelectorAll('.card')].every((card) => card.scrollWidth <= card.clientWidth)`)
			b.capture(fmt.Sprint("schemas ", size[0], " ", name))
		}
	}
	b.open(s.url + link("/topics"))
	b.press(`nav [href$="/schemas"]`, s.url+"/registry")
	capture("empty")

	s.fillSchemas()
	b.click("[name=deleted]")
	b.see("refunds-value deleted")
	capture("list")
	b.enter("q", fmt.Sprint(s.register("orders1", intRecord("Money", "cents")).ID))
	b.see("Versions with the schema id")
	capture("id")
	b.replace("q", "proto")
	b.await(`document.querySelectorAll('#list td a').length === 1`)
	b.press("#list td a", "message Parcel")
	capture("protobuf")

	b.open(s.url + link("/topic", "topic", "orders"))
	b.press("#messages summary", `"cents": 21`)
	capture("message")
	b.press(".message dd a", "Details of version 3")
	capture("subject")
	b.replace("from", "1")
	b.press("#submit", "Changes from version 1 to 3")
	b.await(`document.querySelector('.diff del').textContent.includes('quantity')`)
	capture("diff")
	b.press("#topic", "Send message")
	b.press(`.tabs [href*="/schemas"]`, "orders-value")
	capture("topic")
	b.press("td a", "References")
	b.press("#references a", `"cents"`)
}

// fillSchemas adds subjects of each kind, and a message that names its schema in a header.
func (s *site) fillSchemas() {
	s.register("shop.Money", intRecord("Money", "cents"))
	s.register("refunds-value", intRecord("Refund", "order"))
	s.register("shop/"+strings.Repeat("<b>long", 12)+".proto", registry.Schema{
		Type: registry.Protobuf, Text: `syntax = "proto3"; package shop; message Parcel { string code = 1; enum Size { SMALL = 0; LARGE = 1; } Size size = 2; }`,
	})
	s.register("orders-value", intRecord("Order", "id", "customer", "shop", "item", "quantity"))
	schema := intRecord("Order", "id", "customer", "shop", "item")
	s.register("orders-value", schema)
	schema.Text = strings.TrimSuffix(schema.Text, "]}") + `,{"name":"total","type":["null","Money"],"doc":"The price of all items, with tax and shipping.","default":null}]}`
	schema.References = []registry.Reference{{Name: "Money", Subject: "shop.Money", Version: 1}}
	schema.Metadata = &registry.Metadata{Properties: map[string]string{"owner": "checkout"}}
	latest := s.register("orders-value", schema)
	must(s.schemas().Delete(s.t.Context(), "refunds-value", 0, false))
	must(s.schemas().Delete(s.t.Context(), "orders-value", 1, false))
	s.push(queentype.Message{
		Queue: "orders", Key: withID(999, "key"), Value: []byte{2, 4, 6, 8, 2, 42},
		Headers: []queentype.Header{{Key: format.ValueHeader, Value: withGUID(latest.GUID, "")}},
	})
}
