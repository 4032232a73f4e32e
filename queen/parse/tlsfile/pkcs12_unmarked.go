package tlsfile

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/binary"
	"encoding/pem"
	"unicode/utf16"

	"software.sslmate.com/src/go-pkcs12"
)

// The outer structures of RFC 7292.
type (
	pfx struct {
		Version  int
		AuthSafe dataContent
		MAC      macData `asn1:"optional"`
	}
	dataContent struct {
		Type asn1.ObjectIdentifier
		Data []byte `asn1:"explicit,tag:0"`
	}
	macData struct {
		Digest struct {
			Algorithm pkix.AlgorithmIdentifier
			Value     []byte
		}
		Salt []byte
	}
)

var oidSHA256 = asn1.ObjectIdentifier{2, 16, 840, 1, 101, 3, 4, 2, 1}

// decodeUnmarked reads the output of openssl pkcs12 -export -nokeys, whose MAC the caller has
// verified. Its certificates lack the mark of Java that pkcs12.DecodeTrustStore requires.
// pkcs12.ToPEM needs no mark but exactly two safes, so it gets a copy with an empty second safe.
func decodeUnmarked(data []byte, password string) ([]*pem.Block, error) {
	var file pfx
	var safes []asn1.RawValue
	if _, err := asn1.Unmarshal(data, &file); err != nil {
		return nil, err
	}
	if _, err := asn1.Unmarshal(file.AuthSafe.Data, &safes); err != nil {
		return nil, err
	}
	// These structures always encode.
	if len(safes) == 1 {
		empty, _ := asn1.Marshal(dataContent{file.AuthSafe.Type, []byte{0x30, 0}})
		file.AuthSafe.Data, _ = asn1.Marshal(append(safes, asn1.RawValue{FullBytes: empty}))
		file.MAC = newMAC(file.AuthSafe.Data, password)
		data, _ = asn1.Marshal(file)
	}
	return pkcs12.ToPEM(data, password) //nolint:staticcheck // deprecated for how it labels keys, and there are none
}

// newMAC follows appendix B of RFC 7292, with one iteration and no salt.
func newMAC(content []byte, password string) (mac macData) {
	const macKeyID, block = 3, sha256.BlockSize
	text, _ := binary.Append(nil, binary.BigEndian, utf16.Encode([]rune(password+"\x00")))
	filled := bytes.Repeat(text, block)[:(len(text)+block-1)/block*block]
	key := sha256.Sum256(append(bytes.Repeat([]byte{macKeyID}, block), filled...))
	digest := hmac.New(sha256.New, key[:])
	digest.Write(content)
	mac.Digest.Algorithm.Algorithm, mac.Digest.Value = oidSHA256, digest.Sum(nil)
	return mac
}
