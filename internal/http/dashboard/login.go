package dashboard

import (
	"cmp"
	"net/http"
	"net/url"
	"path"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

type loginData struct {
	Password, Anonymous bool   // as in Sessions.Methods
	Next                string // page to open afterwards
}

func (v *request) loginPage() error {
	data := v.loginData(cmp.Or(v.field("next"), v.query.Get("next")))
	return render(v, view{Template: "login", Title: "Log in", Address: withParams("/ui/login", "next", data.Next)}, data)
}

func (v *request) loginData(next string) loginData {
	password, anonymous := v.Sessions.Methods()
	return loginData{password, anonymous, localURL(next)}
}

// requireLogin shows the login page in place of the requested one, with the reason if a session has ended.
func (v *request) requireLogin(reason *api.Error) error {
	next := ""
	if v.r.Method == http.MethodGet {
		next = v.here()
	}
	v.admitted, v.problem = false, nil
	if v.Sessions.Present(v.r) {
		v.problem = reason
	}
	return renderWithStatus(v, http.StatusUnauthorized, view{Template: "login", Title: "Log in"}, v.loginData(next))
}

func (v *request) login() error {
	user, secret := v.field("user"), v.r.PostForm.Get("password")
	if v.r.PostForm.Has("token") {
		user, secret = "", v.field("token")
	}
	err := v.Sessions.Login(v.w, v.r, user, secret)
	switch {
	case err == nil:
		return v.redirect(localURL(v.field("next")), "")
	case err.Code == api.CodeUnauthorized && !v.r.PostForm.Has("token"):
		return api.Errorf(api.CodeUnauthorized, "the user name or password is wrong")
	}
	return err
}

func (v *request) logout() error {
	v.Sessions.Logout(v.w, v.r)
	if _, anonymous := v.Sessions.Methods(); anonymous && v.query.Has("continue") {
		return v.redirect(Path+"/", "")
	}
	return v.redirect("/ui/login", "logout")
}

// localURL returns link if it is a page of the dashboard, and otherwise the overview.
func localURL(link string) string {
	u, err := url.Parse(link)
	if err != nil || !strings.HasPrefix(link, Path+"/") || path.Clean(u.Path) != u.Path || strings.Contains(u.Path, `\`) {
		return Path + "/"
	}
	return u.RequestURI()
}
