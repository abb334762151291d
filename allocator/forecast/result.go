package forecast

import "math"

// Result summarizes a simulation.
type Result struct {
	Peers    []Filled `json:"peers"`
	Pins     int      `json:"pins"`
	Replicas int      `json:"replicas"`       // per pin
	Bytes    uint64   `json:"replicas_bytes"` // total size of all replicas
	Unplaced int      `json:"unplaced_pins"`  // pins for which too few peers had space
	Mean     float64  `json:"mean_fill"`      // fraction of the total capacity in use, from 0 to 1
	Lowest   float64  `json:"lowest_fill"`
	Highest  float64  `json:"highest_fill"`
	// Apart is the largest deviation of a peer's fill from the mean, relative to the mean.
	Apart float64 `json:"apart"`
	// For each SpreadBy tag, Domains counts its failure domains and Together the pins with two replicas
	// in one domain.
	Domains  map[string]int `json:"domains,omitempty"`
	Together map[string]int `json:"together,omitempty"`
	Moves    []Move         `json:"moves,omitempty"`
}

// Filled is a peer with its simulated usage.
type Filled struct {
	Peer
	Pins uint64  `json:"pins"`
	Fill float64 `json:"fill"`
}

func fill(used, capacity uint64) float64 { return float64(used) / float64(max(capacity, 1)) }

// Result returns the summary of the simulation.
func (c *Cluster) Result() Result {
	out := Result{Pins: c.cfg.Pins.Count, Replicas: c.cfg.Replicas, Bytes: c.bytes, Lowest: 1,
		Domains: map[string]int{}, Together: map[string]int{}}
	var used, capacity float64
	for i, p := range c.cfg.Peers {
		f := fill(c.used[i], p.Capacity)
		used, capacity = used+float64(c.used[i]), capacity+float64(p.Capacity)
		out.Lowest, out.Highest = min(out.Lowest, f), max(out.Highest, f)
		p.Used = c.used[i]
		out.Peers = append(out.Peers, Filled{Peer: p, Pins: c.pins[i], Fill: f})
	}
	out.Mean = used / max(capacity, 1)
	if out.Mean > 0 {
		out.Apart = math.Max(out.Highest-out.Mean, out.Mean-out.Lowest) / out.Mean
	}
	for n := range c.cfg.Pins.Count {
		if c.holders[n*c.cfg.Replicas] == unplaced {
			out.Unplaced++
		}
	}
	for level := range c.cfg.SpreadBy {
		c.countTogether(&out, c.cfg.SpreadBy[:level+1])
	}
	return out
}

// countTogether fills in Domains and Together for the last of tags, nested within the others. A tag
// that no peer has is omitted.
func (c *Cluster) countTogether(out *Result, tags []string) {
	tag := tags[len(tags)-1]
	numbers, of, tagged := map[string]int{}, make([]int, len(c.cfg.Peers)), false
	for i, p := range c.cfg.Peers {
		path := ""
		for _, t := range tags {
			path += p.Tags[t] + "\x00"
		}
		number, known := numbers[path]
		if !known {
			number = len(numbers)
			numbers[path] = number
		}
		of[i], tagged = number, tagged || p.Tags[tag] != ""
	}
	if !tagged {
		return
	}
	out.Domains[tag] = len(numbers)
	last := make([]int, len(numbers)) // per domain, the last pin seen there, counted from 1
	for n := range c.cfg.Pins.Count {
		for _, i := range c.holders[n*c.cfg.Replicas : (n+1)*c.cfg.Replicas] {
			if i == unplaced {
				break
			}
			if last[of[i]] == n+1 {
				out.Together[tag]++
				break
			}
			last[of[i]] = n + 1
		}
	}
}
