package dn

import (
	"encoding/hex"
	"testing"
)

// The names are the output of X500Principal.getName in Java 25, and the former names that of
// release 0.2.0. If a Go release changes a former name, deny ACLs would stop matching.
func TestNamesAreThoseOfJava(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ der, name, former string }{
		{
			"305431133011060a0992268993f22c6401191603636f6d31173015060a0992268993f22c64011916076578616d706c65310f300d060355040b0c0650656f706c6531133011060a0992268993f22c6401010c03616e6e",
			"UID=ann,OU=People,DC=example,DC=com",
			"0.9.2342.19200300.100.1.1=#1303616e6e,OU=People,0.9.2342.19200300.100.1.25=#13076578616d706c65,0.9.2342.19200300.100.1.25=#1303636f6d",
		},
		{
			"3075310b3009060355040613024445310b300906035504080c0242593111300f06035504070c084dc3bc6e6368656e310e300c06035504090c055765672031310e300c06035504110c053830333331310c300a060355040a0c034f7267310b3009060355040513023432310b3009060355040c0c024472",
			"2.5.4.12=#0c024472,2.5.4.5=#13023432,O=Org,2.5.4.17=#0c053830333331,STREET=Weg 1,L=München,ST=BY,C=DE",
			"2.5.4.12=#13024472,SERIALNUMBER=42,O=Org,POSTALCODE=80331,STREET=Weg 1,L=München,ST=BY,C=DE",
		},
		{
			"302e310c300a06035504030c03616e6e311e301c06092a864886f70d010901160f616e6e406578616d706c652e636f6d",
			"1.2.840.113549.1.9.1=#160f616e6e406578616d706c652e636f6d,CN=ann",
			"1.2.840.113549.1.9.1=#0c0f616e6e406578616d706c652e636f6d,CN=ann",
		},
		{
			"302e310c300a06035504030c03616e6e311e301c06092a864886f70d0109010c0f616e6e406578616d706c652e636f6d",
			"1.2.840.113549.1.9.1=#0c0f616e6e406578616d706c652e636f6d,CN=ann",
			"",
		},
		{
			"3039310c300a060355040a0c034f726731293008060355040b0c0178300a06035504030c03416e6e3011060a0992268993f22c6401010c03616e6e",
			"OU=x+CN=Ann+UID=ann,O=Org",
			"OU=x+CN=Ann+0.9.2342.19200300.100.1.1=#1303616e6e,O=Org",
		},
		{"3020311e301c06035504030c15612c622b6322645c653c663e673b683d69236a2f6b", `CN=a\,b\+c\"d\\e\<f\>g\;h\=i\#j/k`, `CN=a\,b\+c\"d\\e\<f\>g\;h=i#j/k`},
		{"300d310b300906035504030c022361", `CN=\#a`, ""},
		{"30133111300f06035504030c082020612020622020", `CN=\ \ a  b\ \ `, `CN=\  a  b \ `},
		{"300e310c300a06035504030c03202020", `CN=\ \ \ `, `CN=\  \ `},
		{"300b3109300706035504030c00", "CN=", ""},
		{"300e310c300a06035504030c03610a62", "CN=a\nb", ""},
		{"300e310c300a06035504030c030d610d", "CN=\\\ra\\\r", "CN=\ra\r"},
		{"30153113301106035504030c0ae697a5e69cacf09f9880", "CN=日本😀", ""},
		{"301f311d301b06035504031e14004a00fc007200670065006e002c002065e5672c", `CN=Jürgen\, 日本`, ""},
		{"3011310f300d060355040314064afc7267656e", "CN=Jürgen", ""},
		{"30123110300e060355040314074ac3bc7267656e", "CN=JÃ¼rgen", ""},
		{"300e310c300a06035504031403615f62", "CN=a_b", ""},
		{"300e310c300a06035504031203313233", "CN=#1203313233", "CN=123"},
		{"30", "", ""},
	} {
		der, err := hex.DecodeString(c.der)
		if name := Name(der); err != nil || name != c.name || FormerName(name) != c.former {
			t.Errorf("got %q and %q (%v), want %q and %q", name, FormerName(name), err, c.name, c.former)
		}
	}
}

func TestOtherNamesHaveNoFormerSpelling(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"ann", "12", "a=b", "=", "UID", "UID=ann,", "UID=#zz", "UID=#0c", `UID\`, "spiffe://example.org/a"} {
		if former := FormerName(name); former != "" {
			t.Errorf("%q: got %q", name, former)
		}
	}
}
