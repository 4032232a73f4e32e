// Package dn writes the distinguished name of a certificate as a user name. [Name] is the name that
// Kafka gives it, and [FormerName] the spelling of release 0.2.0, which ACLs may still use.
package dn

import (
	"encoding/asn1"
	"encoding/hex"
	"slices"
	"strings"
)

// keywords lists the attributes that RFC 2253 names. Java prints all others, including the
// e-mail address, as an object identifier with the encoded value in hex.
var keywords = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O", "2.5.4.11": "OU",
	"0.9.2342.19200300.100.1.1": "UID", "0.9.2342.19200300.100.1.25": "DC",
}

var textTags = []int{asn1.TagUTF8String, asn1.TagPrintableString, asn1.TagT61String, asn1.TagIA5String, asn1.TagBMPString}

type attribute struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// attributeSET is a relative distinguished name. The suffix makes encoding/asn1 read a SET.
type attributeSET []attribute

// Name returns what Java's X500Principal.getName returns for a subject in DER, or "" if the
// subject is malformed.
func Name(der []byte) string {
	var sets []attributeSET
	if _, err := asn1.Unmarshal(der, &sets); err != nil {
		return ""
	}
	var parts []string
	for _, set := range slices.Backward(sets) {
		attributes := make([]string, len(set))
		for i, a := range set {
			attributes[i] = a.format()
		}
		parts = append(parts, strings.Join(attributes, "+"))
	}
	return strings.Join(parts, ",")
}

func (a attribute) format() string {
	name := a.Type.String()
	if keyword, ok := keywords[name]; ok {
		name = keyword
		var text string
		if _, err := asn1.Unmarshal(a.Value.FullBytes, &text); err == nil && slices.Contains(textTags, a.Value.Tag) {
			return name + "=" + escape(text)
		}
	}
	return name + "=#" + hex.EncodeToString(a.Value.FullBytes)
}

func escape(text string) string {
	const blank = " \r" // escaped at either end
	start, end := len(text)-len(strings.TrimLeft(text, blank)), len(strings.TrimRight(text, blank))
	var out strings.Builder
	for i, c := range text {
		switch {
		case c == 0:
			out.WriteString(`\00`)
		case i < start || i >= end || strings.ContainsRune(`,=+<>#;"\`, c):
			out.WriteString(`\` + string(c))
		default:
			out.WriteRune(c)
		}
	}
	return out.String()
}
