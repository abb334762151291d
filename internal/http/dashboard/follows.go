package dashboard

import (
	"cmp"

	"github.com/holdfast-ipfs/holdfast/api"
)

type followsData struct {
	Rows   []api.Follow
	Pager  pager
	Filter namespaceChoice
}

// Badge returns the badge of a follow's state.
func (followsData) Badge(state api.FollowState) badge {
	tones := map[api.FollowState]tone{api.FollowCurrent: toneGood, api.FollowFetching: toneInfo, api.FollowFailing: toneBad}
	return badge{cmp.Or(tones[state], toneNeutral), string(state)}
}

func (v *request) follows() error {
	ctx, cancel := v.context()
	defer cancel()
	rows, links, err := numberedPage(v, v.client.In(v.namespaceOrAll()).Follows(ctx))
	if err != nil {
		return err
	}
	data := followsData{Rows: rows, Pager: links, Filter: v.chooseNamespace(ctx, v.namespaceOrAll(), true)}
	return render(v, view{Template: "follows", Title: "Follows", Section: "follows", Address: "/ui/follows"}, data)
}
