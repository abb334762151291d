package denyrules

import (
	"net/http"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records/recordtest"
	"github.com/holdfast-ipfs/holdfast/state"
)

func TestRuleForADomainCoversOnlyItsSpellings(t *testing.T) {
	log := recordtest.NewLog(t)
	rule, err := NewStore(log.Table()).AddName(t.Context(), "/ipns/my-shop.example", "phishing", time.Unix(1e9, 0))
	ok(t, err)
	lists := (*denylist.Lists)(nil).With(NewChecker(log.Pinset))
	for name, want := range map[string]bool{"My-Shop.example./a": true, "my--shop-example": true, "www.my-shop.example": false, "my.shop.example": false} {
		if err := lists.Path("/ipns/" + name); (statusOf(err) == http.StatusGone) != want {
			t.Errorf("%s: %v", name, err)
		}
	}
	if rule.Name = "/ipns/other.example"; check(records.Entry[api.DenyRule]{Name: rule.ID, Value: rule}) == nil {
		t.Error("an import accepts a rule that shows another name than it denies")
	}
}

func TestSitesAreOfflineForOneSuspension(t *testing.T) {
	log, at := recordtest.NewLog(t), time.Unix(1e9, 0)
	sites := NewSites(log.Pinset)
	ok(t, log.Apply(state.PutNamespaceCommand{Name: "shop", Mode: state.PutCreate, At: at}.Encode()))
	suspend := func(reason string, offline bool) {
		t.Helper()
		ok(t, sites.Forget(t.Context(), log.Table(), "shop"))
		ok(t, log.Apply(state.SuspendNamespaceCommand{Name: "shop", Suspension: api.Suspension{Since: at, Reason: reason}, At: at}.Encode()))
		if (sites.InUse() && sites.Offline("shop")) != offline {
			t.Errorf("with the reason %q, want offline: %t", reason, offline)
		}
	}
	suspend("unpaid", false)
	ok(t, sites.TakeOffline(t.Context(), log.Table(), "shop"))
	suspend("phishing", true)
	suspend("", false) // the mark remains, as after a crash
	if !sites.InUse() {
		t.Error("gateways ignore the mark")
	}
	suspend("unpaid", false)
	if sites.InUse() {
		t.Error("gateways still check each site")
	}
}

func TestRuleForADirectoryOfANameCoversThePathsBelowIt(t *testing.T) {
	const keyAsPeerID = "QmNnooDu7bfjPFoTZYxMNLWUQJyrVwtbZg5gBMjTezGAJN"
	log := recordtest.NewLog(t)
	name, err := api.ParseIPNSName(keyAsPeerID)
	ok(t, err)
	for _, dir := range []string{"/ipns/my-shop.example/a/sign in", name + "/signin"} {
		_, err := NewStore(log.Table()).AddName(t.Context(), dir, "phishing", time.Unix(1e9, 0))
		ok(t, err)
	}
	lists := (*denylist.Lists)(nil).With(NewChecker(log.Pinset))
	for path, want := range map[string]bool{
		"My-Shop.example./a/sign in": true, "my--shop-example/a/sign in/": true, "my-shop.example//a/./sign in/b/c.css": true,
		"my-shop.example/a": false, "my-shop.example/a/sign in2": false, "my-shop.example/b/a/sign in": false, "other.example/a/sign in": false,
		keyAsPeerID + "/signin/": true, name[len("/ipns/"):] + "/signin/a.css": true, keyAsPeerID: false,
	} {
		if err := lists.Path("/ipns/" + path); (statusOf(err) == http.StatusGone) != want {
			t.Errorf("%s: %v", path, err)
		}
	}
}
