package datadir

import "github.com/holdfast-ipfs/holdfast/api"

// Seed is a member as stored in cluster.json or a join token.
type Seed struct {
	ID        string   `json:"id"`
	Name      string   `json:"name"`
	Addresses []string `json:"addresses"`
}

// NewSeed returns the Seed of a member.
func NewSeed(m api.Member) Seed {
	out := Seed{ID: m.ID.String(), Name: m.Name}
	for _, addr := range m.Addresses {
		out.Addresses = append(out.Addresses, addr.String())
	}
	return out
}

// Member parses the Seed.
func (m Seed) Member() (api.Member, error) {
	id, err := api.DecodePeer(m.ID)
	if err != nil {
		return api.Member{}, err
	}
	out := api.Member{ID: id, Name: m.Name}
	for _, text := range m.Addresses {
		addrs, err := api.ParseOrigins([]string{text})
		if err != nil {
			return api.Member{}, err
		}
		out.Addresses = append(out.Addresses, addrs...)
	}
	return out, nil
}
