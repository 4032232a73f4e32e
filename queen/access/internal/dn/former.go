package dn

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/hex"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// FormerName converts a result of Name to the spelling of crypto/x509/pkix. It returns "" if
// that is the same, or if name is not a subject.
func FormerName(name string) string {
	var sets pkix.RDNSequence
	for _, part := range slices.Backward(split(name, ',')) {
		var set pkix.RelativeDistinguishedNameSET
		for _, text := range split(part, '+') {
			a, ok := parseAttribute(text)
			if !ok {
				return ""
			}
			set = append(set, a)
		}
		sets = append(sets, set)
	}
	if former := sets.String(); former != name {
		return former
	}
	return ""
}

// split cuts text at each separator that is not escaped.
func split(text string, separator byte) (parts []string) {
	start := 0
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case separator:
			parts, start = append(parts, text[start:i]), i+1
		}
	}
	return append(parts, text[start:])
}

var escaped = regexp.MustCompile(`\\(.)`)

func parseAttribute(text string) (a pkix.AttributeTypeAndValue, ok bool) {
	name, value, found := strings.Cut(text, "=")
	for identifier, keyword := range keywords {
		if name == keyword {
			name = identifier
		}
	}
	for digits := range strings.SplitSeq(name, ".") {
		n, err := strconv.Atoi(digits)
		if err != nil || !found {
			return a, false
		}
		a.Type = append(a.Type, n)
	}
	if digits, encoded := strings.CutPrefix(value, "#"); encoded {
		der, err := hex.DecodeString(digits)
		if err == nil {
			_, err = asn1.Unmarshal(der, &a.Value)
		}
		return a, err == nil
	}
	a.Value = escaped.ReplaceAllString(value, "$1")
	return a, true
}
