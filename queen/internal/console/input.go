package console

import (
	"maps"
	"net/http"
	"net/url"
	"strings"
)

// keptPrefix marks the fields of the login form that hold the input of an earlier form.
const keptPrefix = "kept."

// Input returns what the user has entered in a submitted form, except for a password. A page puts it into
// hidden fields, and posts it with the field edit to return to the form.
func (r *request) Input() url.Values {
	input, query := maps.Clone(r.http.PostForm), r.http.URL.Query()
	maps.DeleteFunc(input, func(name string, _ []string) bool {
		switch name {
		case "csrf", "confirm", "cursor", "edit", "password", "token":
			return true
		}
		return query.Has(name) // a confirmation repeats the parameters as fields
	})
	return input
}

// CanEdit reports whether the request has input, and the user may return to the form that it came from.
func (r *request) CanEdit() bool {
	return r.form != "" && len(r.Input()) > 0 && r.Can("GET "+r.form)
}

// showForm renders the page that holds the request's form, which fills its fields from the request.
func (r *request) showForm() error {
	action := r.Path
	r.Path = r.form
	err := r.console.routes["GET "+r.form].handle(r)
	if err != nil { // the error page posts to the action
		r.Path = action
	}
	return err
}

// askToLogIn responds to a form whose session has ended. The login form carries its input.
func (r *request) askToLogIn(rt route) error {
	const text = "Your session has ended, so this request has changed nothing."
	if rt.form == "" || r.console.readForm(r) != nil || len(r.Input()) == 0 {
		return r.done(link("/login"), text)
	}
	kept := url.Values{"next": {linkWith(rt.form, r.http.URL.Query(), nil)}}
	for name, values := range r.Input() {
		kept[keptPrefix+name] = values
	}
	r.Values = kept
	r.fail(&statusError{http.StatusForbidden, text + " Log in to return to your input."})
	return r.console.loginPage(r)
}

// Kept returns the fields that askToLogIn has added to the login form.
func (r *request) Kept() url.Values {
	kept := maps.Clone(r.Values)
	maps.DeleteFunc(kept, func(name string, _ []string) bool { return !strings.HasPrefix(name, keptPrefix) })
	return kept
}

// restoreInput turns a login into a return to the form on a page.
func (r *request) restoreInput(page string, query url.Values) error {
	input := url.Values{}
	for name, values := range r.Kept() {
		input[strings.TrimPrefix(name, keptPrefix)] = values
	}
	r.Path, r.form, r.http.URL.RawQuery, r.http.PostForm, r.Values = page, page, query.Encode(), input, maps.Clone(input)
	maps.Copy(r.Values, query)
	if err := r.authorize(r.console.routes["GET "+page]); err != nil {
		return err
	}
	r.Notice = "Your input is restored. If you had sent this form before your session ended, check its effect before you send it again."
	return r.showForm()
}
