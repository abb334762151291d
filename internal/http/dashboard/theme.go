package dashboard

import (
	"net/http"

	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/forwarded"
)

const (
	themeCookie = "holdfast_theme"
	themeMaxAge = 365 * 24 * 60 * 60 // seconds
)

// theme returns "light", "dark" or "system".
func (v *request) theme() string {
	if cookie, err := v.r.Cookie(themeCookie); err == nil {
		return validTheme(cookie.Value)
	}
	return validTheme("")
}

func validTheme(name string) string {
	if name == "light" || name == "dark" {
		return name
	}
	return "system"
}

func (v *request) setTheme() error {
	http.SetCookie(v.w, &http.Cookie{Name: themeCookie, Value: validTheme(v.field("theme")), Path: forwarded.CookiePath(v.r, Path),
		MaxAge: themeMaxAge, HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: v.r.TLS != nil})
	return v.redirect(localURL(v.field("next")), "")
}
