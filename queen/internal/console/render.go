package console

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"html/template"
	"io/fs"
	"maps"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync"
	"time"

	"queenmq/queen/internal/proxy"
)

// fields is the data of one page. A template that names a missing field fails.
type fields map[string]any

// pageTemplate parses a page on first use. Each page has a copy of the shared templates. All copies together
// would be two thirds of the objects that a broker's garbage collections scan.
type pageTemplate func() (*template.Template, error)

// parseTemplates returns each page by name, combined with the shared templates.
func parseTemplates(files fs.FS, prefix proxy.Prefix) (map[string]pageTemplate, error) {
	links := template.FuncMap{
		"link":     func(page string, pairs ...any) string { return prefix.Add(link(page, pairs...)) },
		"prefixed": prefix.Add, // for a link that a handler made
	}
	shared, err := template.New("").Funcs(templateFuncs).Funcs(links).ParseFS(files, "templates/shared/*.html")
	if err != nil {
		return nil, err
	}
	names, err := fs.Glob(files, "templates/*.html")
	if err != nil {
		return nil, err
	}
	pages := make(map[string]pageTemplate)
	for _, name := range names {
		pages[strings.TrimSuffix(path.Base(name), ".html")] = sync.OnceValues(func() (*template.Template, error) {
			return template.Must(shared.Clone()).Option("missingkey=error").ParseFS(files, name)
		})
	}
	return pages, nil
}

// render makes a page the response.
func (r *request) render(name string, page fields) error {
	// A background refresh in another tab must not use up the notice.
	if notice := r.cookie(noticeCookie); notice != "" && !r.isRefresh() {
		r.Notice = notice
		r.deleteCookie(noticeCookie)
	}
	r.Page = page
	parsed, err := r.console.templates[name]()
	if err != nil {
		return err
	}
	var b bytes.Buffer
	if err := parsed.ExecuteTemplate(&b, "layout.html", r); err != nil {
		return err
	}
	r.w.Header().Set("Content-Type", "text/html; charset=utf-8")
	r.body = escapeInvisibleInPage(b.Bytes())
	return nil
}

// isRefresh reports whether the script has sent the request, to use a part of the page.
func (r *request) isRefresh() bool { return r.http.Header.Get("X-Refresh") != "" }

// redirect sends the browser to a result of link.
func (r *request) redirect(to string) error {
	r.w.Header().Set("Location", r.console.prefix.Add(to))
	r.status = http.StatusSeeOther
	return nil
}

// done ends an action by redirecting to a page, which shows a notice once.
func (r *request) done(to, format string, args ...any) error {
	r.outcome = &outcome{Location: to, Notice: fmt.Sprintf("%.300s", fmt.Sprintf(format, args...))}
	r.setCookie(noticeCookie, r.outcome.Notice, time.Minute)
	return r.redirect(to)
}

// confirmation is the question asked before a destructive action.
type confirmation struct {
	Title, Text string
	Details     []string
	Advice      []advice
	Button      string
	Decline     string // default: Change nothing
	Back        string // where declining leads, unless there is input to return to
	Typed       string // if set, the user must type this text
}

func (r *request) agreed(q confirmation) bool {
	typed := r.Get("confirm")
	return r.Has("confirm") && (q.Typed == "" || typed == q.Typed || typed == escapeInvisible(q.Typed))
}

// confirmed reports whether the user has agreed. If not, it renders the question with a
// form that repeats the request, and the handler must return.
func (r *request) confirmed(q confirmation) (bool, error) {
	if r.agreed(q) {
		return true, nil
	}
	if r.Has("confirm") {
		r.fail(badInput("the name does not match"))
	}
	form := maps.Clone(r.Values)
	form.Del("confirm")
	form.Del("csrf") // the answer gets a nonce of its own
	return false, r.render("confirm", fields{"Question": q, "Form": form})
}

// link returns the URL of a page, without the proxy's prefix. pairs are parameter names and
// values; empty values are left out.
func link(page string, pairs ...any) string { return linkWith(page, url.Values{}, pairs) }

// Here returns the browser's URL of the current page with some parameters replaced.
func (r *request) Here(pairs ...any) string { return r.console.prefix.Add(r.here(pairs...)) }

// here is Here without the proxy's prefix.
func (r *request) here(pairs ...any) string { return linkWith(r.Path, r.http.URL.Query(), pairs) }

func linkWith(page string, query url.Values, pairs []any) string {
	for i := 0; i < len(pairs); i += 2 {
		query.Set(fmt.Sprint(pairs[i]), fmt.Sprint(pairs[i+1]))
	}
	maps.DeleteFunc(query, func(_ string, v []string) bool { return v[0] == "" })
	return (&url.URL{Path: root + page, RawQuery: query.Encode()}).String()
}

// In reports whether the page's path starts with prefix.
func (r *request) In(prefix string) bool { return strings.HasPrefix(r.Path, prefix) }

// Version returns the broker's release.
func (r *request) Version() string { return r.console.cfg.Version }

// Asset returns the URL of a static file. It changes with the content, so browsers can
// cache the file.
func (r *request) Asset(name string) string {
	return r.console.prefix.Add(link("/static/"+name, "v", r.console.assets["/static/"+name].hash))
}

// asset is a static file.
type asset struct {
	content []byte
	hash    string
}

func readAssets(files fs.FS) (map[string]asset, error) {
	names, err := fs.Glob(files, "static/*")
	if err != nil {
		return nil, err
	}
	assets := make(map[string]asset)
	for _, name := range names {
		content, err := fs.ReadFile(files, name)
		if err != nil {
			return nil, err
		}
		assets["/"+name] = asset{content, fmt.Sprintf("%.6x", sha256.Sum256(content))}
	}
	return assets, nil
}

func (a asset) serve(w http.ResponseWriter, req *http.Request) {
	if req.URL.Query().Get("v") == a.hash {
		w.Header().Set("Cache-Control", "max-age=31536000, immutable")
	}
	http.ServeContent(w, req, req.URL.Path, time.Time{}, bytes.NewReader(a.content))
}
