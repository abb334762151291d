package adder

import (
	"cmp"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dagbuild"
)

// plan is a validated AddParams.
type plan struct {
	params api.AddParams
	car    bool
	format dagbuild.Format // unless car is set
	wall   func() time.Time

	byDefault bool // params.Erasure is that of the namespace, so the pin does not ask for it
}

// newPlan validates params. All errors have api.CodeInvalid.
func newPlan(params api.AddParams, wall func() time.Time) (plan, error) {
	p := plan{params: params, wall: wall}
	if err := cmp.Or(params.Validate(), checkShardedAdd(&params)); err != nil {
		return plan{}, err
	}
	if params.MaxSize > 0 { // rejected, because the limit could only take effect after all blocks were stored
		return plan{}, api.Errorf(api.CodeInvalid, "max-size cannot be used when adding files; it applies only when pinning an existing CID")
	}
	switch params.Format {
	case "", "unixfs":
	case "car":
		p.car = true
		if params.Wrap {
			return plan{}, api.Errorf(api.CodeInvalid, "wrap-with-directory cannot be used with format car")
		}
		return p, nil
	default:
		return plan{}, api.Errorf(api.CodeInvalid, "unknown format %q; use unixfs or car", params.Format)
	}
	var err error
	p.format, err = dagbuild.NewFormat(params)
	return p, err
}

// options returns the pin options, with ExpireIn counted from now, since the upload may have taken long.
func (p *plan) options() api.PinOptions {
	options := p.params.PinOptions
	if p.byDefault {
		options.Erasure = ""
	}
	if p.params.ExpireIn > 0 {
		options.ExpireAt = p.wall().Add(p.params.ExpireIn)
	}
	return options
}
