package main

func init() {
	add := func(name, from, to string) {
		register(mutant{
			name: "bundle: " + name, pkg: "./store", test: "TestAppendKeepsTheSegmentsOfABundleApart", changes: []change{{appendSQL, from, to}},
		})
	}
	add("a segment gets the data of an earlier one", "v_data := NULL;", "")
	add("a refused part is stored", "COALESCE(r.cut_data,", "COALESCE(NULL,")
}
