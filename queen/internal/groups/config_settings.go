package groups

import "queenmq/queen/queentype"

// settingsOf applies stored values to the defaults. It skips names and values that it does
// not understand, which a newer broker may have stored.
func settingsOf(values map[string]string) queentype.GroupSettings {
	var s queentype.GroupSettings
	for _, k := range configKeys {
		if v, ok := values[k.Name]; ok && k.parse(&s, v) {
			continue
		}
		if !k.listenerDefault {
			k.parse(&s, k.Default)
		}
	}
	return s
}
