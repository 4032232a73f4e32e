package httpapi

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// normalizer translates between the ids and times of a golden file and those of a real run. A
// value that breaks these rules is left unchanged, so that the comparison fails.
//
//   - A UUID in the file stands for one real UUID, from its first appearance in a response.
//   - A time in the file is goldenNow plus a duration. The real time must be that much after some
//     moment of the run, and have the same format.
//   - An age in seconds is 0 in the file. The real age must not exceed that of the run.
type normalizer struct {
	began     time.Time
	clusterID string
	real      map[string]string // by golden UUID
	golden    map[string]string // by real UUID
}

var (
	goldenNow   = time.Date(2026, 1, 2, 3, 4, 5, 678_000_000, time.UTC)
	uuidPattern = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)
	timePattern = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z`)
	msPattern   = regexp.MustCompile(`"timestamp":\d+`)
	agePattern  = regexp.MustCompile(`"(uptime|uptimeSeconds|timeLag|maxTimeLag|time_lag_seconds)":\d+`)
)

func newNormalizer(clusterID string) *normalizer {
	return &normalizer{began: time.Now(), clusterID: clusterID, real: map[string]string{}, golden: map[string]string{}}
}

// request replaces the known UUIDs in a request with the real ones.
func (n *normalizer) request(text string) string {
	return uuidPattern.ReplaceAllStringFunc(text, func(id string) string { return cmp.Or(n.real[id], id) })
}

// response rewrites a real response in the terms of the golden one.
func (n *normalizer) response(got, want string) string {
	got = strings.ReplaceAll(got, n.clusterID, "AAAAAAAAAAAAAAAAAAAAAA")
	got = replaceFitting(uuidPattern, got, want, func(got, want string) bool {
		if n.real[want] == "" && n.golden[got] == "" {
			n.real[want], n.golden[got] = got, want
		}
		return n.real[want] == got
	})
	got = replaceFitting(timePattern, got, want, func(got, want string) bool {
		gotTime, _ := time.Parse(time.RFC3339, got)
		wantTime, _ := time.Parse(time.RFC3339, want)
		return len(got) == len(want) && since(n.began, gotTime.Add(goldenNow.Sub(wantTime)))
	})
	got = replaceFitting(msPattern, got, want, func(got, want string) bool {
		name, value, _ := strings.Cut(got, ":")
		ms, _ := strconv.ParseInt(value, 10, 64)
		return want == name+":"+strconv.FormatInt(goldenNow.UnixMilli(), 10) && since(n.began, time.UnixMilli(ms))
	})
	return replaceFitting(agePattern, got, want, func(got, want string) bool {
		name, value, _ := strings.Cut(got, ":")
		age, _ := strconv.ParseFloat(value, 64)
		return want == name+":0" && age <= time.Since(n.began).Seconds()
	})
}

// replaceFitting replaces each match in got with the corresponding match in want, if it fits.
func replaceFitting(pattern *regexp.Regexp, got, want string, fits func(got, want string) bool) string {
	wanted := pattern.FindAllString(want, -1)
	i := -1
	return pattern.ReplaceAllStringFunc(got, func(found string) string {
		i++
		if i < len(wanted) && fits(found, wanted[i]) {
			return wanted[i]
		}
		return found
	})
}

// since reports whether at lies between began and now, allowing for rounding to milliseconds.
func since(began, at time.Time) bool {
	return !at.Before(began.Add(-time.Millisecond)) && !at.After(time.Now().Add(time.Millisecond))
}
