package listenaddr

import (
	"fmt"
	"net"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		protocol Protocol
		list     string
		insecure bool
		want     string // {{TLS Login Anonymous} Name Address Advertised Loopback}, or part of the error
	}{
		{Kafka, "127.0.0.1:1", false, "[{{false false false} PLAINTEXT 127.0.0.1:1  true}]"},
		{Kafka, ":1", false, "[{{true true false} SASL_SSL :1  false}]"},
		{Kafka, "kafka://h:1", true, "[{{false false false} PLAINTEXT h:1  false}]"},
		{Kafka, "SASL_PLAINTEXT://[::1]:1=h:2", true, "[{{false true false} SASL_PLAINTEXT [::1]:1 h:2 true}]"},
		{Kafka, "ssl://:1, ssl://:2,", false, "[{{true false false} SSL :1  false} {{true false false} SSL2 :2  false}]"},
		{HTTP, "h:1,http://localhost:2/", false, "[{{true true false} HTTPS h:1  false} {{false true false} HTTP localhost:2  true}]"},
		{HTTP, "anonymous_ssl://:1", false, "[{{true false true} ANONYMOUS_SSL :1  false}]"},
		{Kafka, "plaintext://:1", false, "--insecure"},
		{Kafka, "https://h:1", false, "sasl_plaintext, sasl_ssl"},
		{Kafka, "h", false, "HOST:PORT"},
		{Kafka, "h:1=", false, "no advertised host"},
		{HTTP, "https://h:1/api", false, "HOST:PORT"},
		{HTTP, "h:1=x", false, "cannot have an advertised"},
		{HTTP, " , ", false, "no address"},
	} {
		if got := fmt.Sprint(Parse(c.protocol, c.list, c.insecure)); !strings.Contains(got, c.want) {
			t.Errorf("%q: got %s, want %s", c.list, got, c.want)
		}
	}
}

func TestDefaultAdvertisedAddress(t *testing.T) {
	t.Parallel()
	for _, c := range [][3]string{
		{"localhost:1", "h:9", `["h:9"] <nil>`},
		{"localhost:1,:2,:3=own,:4", "h", `["" "h" "own" "h"] <nil>`},
		{":1,:2", "h:9", "one port for 2"},
		{":1=own", "h", "no effect"},
	} {
		listeners, err := Parse(Kafka, c[0], false)
		if err == nil {
			err = SetDefaultAdvertised(listeners, c[1])
		}
		var advertised []string
		for _, l := range listeners {
			advertised = append(advertised, l.Advertised)
		}
		if got := fmt.Sprintf("%q %v", advertised, err); !strings.Contains(got, c[2]) {
			t.Errorf("%q: got %s", c, got)
		}
	}
}

func FuzzOnlyLoopbackIsOpen(f *testing.F) {
	f.Add("127.0.0.1:1,sasl_ssl://[::]:2=h:3,plaintext://localhost:4")
	f.Fuzz(func(t *testing.T, list string) {
		listeners, _ := Parse(Kafka, list, false)
		names := map[string]bool{}
		for _, l := range listeners {
			if host, _, err := net.SplitHostPort(l.Address); err != nil || l.Open() && !Loopback(host) || names[l.Name] {
				t.Fatalf("accepted %+v", l)
			}
			names[l.Name] = true
		}
	})
}
