package main

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/allocator/forecast"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
)

func allocationsCommand(p *program) *cli.Command {
	return group("allocations", "see which peers would hold what", &cli.Command{
		Name:  "simulate",
		Usage: "place pins on peers that need not exist, and show how full each gets and what moves when one comes or goes",
		Description: "Decides as a cluster does. A line of --peers is NAME CAPACITY [USED] [TAG=VALUE]..., such as\n" +
			"'a1 8TB zone=a rack=2'; a line of a file of --pins is CID [SIZE]. Pins are made up if --pins is a number:\n" +
			"few of them hold most of the bytes, as usual.\n" +
			"Nothing moves by itself when a peer comes: it gets up to twice its share of new pins until it is as full as the others.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "peers", Usage: "the peers, in a `FILE`; -: standard input"},
			&cli.BoolFlag{Name: "from-cluster", Usage: "the peers of the running cluster with what they hold; those of --peers come on top"},
			&cli.StringFlag{Name: "pins", Value: "100000", Usage: "how many new pins, or a `FILE` of them"},
			&cli.StringFlag{Name: "size", Usage: "mean `BYTES` of pins whose size is not given", DefaultText: "what fills the peers to 60 %"},
			&cli.IntFlag{Name: "replication", Aliases: []string{"r"}, Value: 3, Usage: "the number of replicas"},
			&cli.StringFlag{Name: "spread-by", Value: "zone,rack,host", Usage: "`TAGS` whose values get one replica each, as far as there are enough, joined by commas; the largest first"},
			&cli.StringSliceFlag{Name: "lose", Usage: "`NAME` of a peer that is lost; may be repeated, each is lost alone", DefaultText: "the largest"},
			&cli.StringSliceFlag{Name: "add", Usage: "a `PEER` that comes, as a line of --peers; may be repeated, each comes alone", DefaultText: "another like the largest"},
			&cli.Uint64Flag{Name: "seed", Value: 1, Usage: "what the made-up pins follow from"},
		},
		Action: p.simulate,
	})
}

func (p *program) simulate(c *cli.Context) error {
	if err := noArgs(c); err != nil {
		return err
	}
	cfg := forecast.Config{Replicas: c.Int("replication"), SpreadBy: syntax.List(c.String("spread-by"))}
	if err := api.ValidateSpreadBy(cfg.SpreadBy); err != nil {
		return usagef("--spread-by: %v", err)
	}
	var err error
	if cfg.Peers, err = p.simulatedPeers(c); err != nil {
		return err
	}
	if cfg.Pins, err = simulatedPins(c, cfg); err != nil {
		return err
	}
	cluster, err := forecast.Play(cfg)
	if err != nil {
		return err
	}
	result := cluster.Result()
	if result.Moves, err = moves(c, cfg.Peers, cluster); err != nil {
		return err
	}
	return show.One(&p.Screen, result, textForecast)
}

// simulatedPeers are those of the cluster, then those of the file.
func (p *program) simulatedPeers(c *cli.Context) ([]forecast.Peer, error) {
	var out []forecast.Peer
	if c.Bool("from-cluster") {
		for id, err := range p.cluster.Peers(c.Context) {
			if err != nil {
				return nil, err
			}
			if id.FreeBytes == nil {
				fmt.Fprintf(p.Err, "%s is left out: it does not say how much room it has; 'cluster-ctl peers ls' shows why\n", id.ID)
				continue
			}
			peer := forecast.Peer{Name: id.PeerName, Capacity: *id.FreeBytes, Tags: id.Tags}
			if id.RepoBytes != nil {
				peer.Used = *id.RepoBytes
				peer.Capacity += peer.Used
			}
			if peer.Name == "" || slices.ContainsFunc(out, func(o forecast.Peer) bool { return o.Name == peer.Name }) {
				peer.Name = id.ID.String()
			}
			out = append(out, peer)
		}
	}
	if name := c.String("peers"); name != "" {
		err := lines(name, p.in, func(words []string) error {
			peer, err := simulatedPeer(words)
			out = append(out, peer)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	if len(out) == 0 {
		return nil, usagef("no peers: give --peers FILE, whose lines are such as 'a1 8TB zone=a', or --from-cluster")
	}
	return out, nil
}

// simulatedPeer reads NAME CAPACITY [USED] [TAG=VALUE]...
func simulatedPeer(words []string) (forecast.Peer, error) {
	peer := forecast.Peer{Name: words[0]}
	sizes := []*uint64{&peer.Capacity, &peer.Used}
	var tags []string
	for words = words[1:]; len(words) > 0; words = words[1:] {
		word := words[0]
		if strings.ContainsAny(word, "=:") || len(tags) > 0 && strings.HasSuffix(tags[len(tags)-1], ":") {
			tags = append(tags, word)
			continue
		}
		if len(sizes) == 0 {
			return peer, usagef("peer %s: %q is neither TAG=VALUE nor a third size", peer.Name, word)
		}
		if len(words) > 1 && !endsInLetter(word) && !strings.ContainsFunc(words[1], func(r rune) bool { return !unicode.IsLetter(r) }) {
			word, words = word+" "+words[1], words[1:] // the unit
		}
		size, err := syntax.Size(word)
		if err != nil {
			return peer, usagef("peer %s: %v", peer.Name, err)
		}
		*sizes[0], sizes = size, sizes[1:]
	}
	if len(tags) > 0 {
		var err error
		if peer.Tags, err = syntax.Tags(strings.ReplaceAll(strings.Join(tags, ","), ":,", ":")); err != nil {
			return peer, usagef("peer %s: %v", peer.Name, err)
		}
	}
	if peer.Capacity == 0 || peer.Used > peer.Capacity {
		return peer, usagef("peer %s: give its capacity, such as '%s 8TB', and not more that is used of it", peer.Name, peer.Name)
	}
	return peer, nil
}

// leadingSize parses the words up to the first that ends in a unit. A remark may follow it.
func leadingSize(words []string) (uint64, error) {
	if unit := slices.IndexFunc(words, endsInLetter); unit >= 0 {
		words = words[:unit+1]
	}
	return syntax.Size(strings.Join(words, " "))
}

func endsInLetter(word string) bool { return strings.TrimRightFunc(word, unicode.IsLetter) != word }

// simulatedPins are those of a file, or made up.
func simulatedPins(c *cli.Context, cfg forecast.Config) (forecast.Pins, error) {
	var pins []forecast.Pin
	count, err := strconv.Atoi(c.String("pins"))
	if err != nil {
		err := lines(c.String("pins"), nil, func(words []string) error {
			id, err := parseCid(words[0])
			pin := forecast.Pin{Cid: id.Cid}
			if err == nil && len(words) > 1 {
				pin.Bytes, err = leadingSize(words[1:])
			}
			pins = append(pins, pin)
			return err
		})
		if err != nil {
			return forecast.Pins{}, err
		}
		count = len(pins)
	}
	if count < 1 || cfg.Replicas < 1 {
		return forecast.Pins{}, usagef("--pins and --replication must be at least 1")
	}
	size := cfg.SizeToFill(0.6, count)
	if text := c.String("size"); text != "" {
		if size, err = syntax.Size(text); err != nil {
			return forecast.Pins{}, usagef("--size: %v", err)
		}
	}
	madeUp := forecast.MadeUp(count, size, c.Uint64("seed"))
	if pins == nil {
		return madeUp, nil
	}
	return forecast.Pins{Count: count, At: func(i int) forecast.Pin {
		pin := pins[i]
		if pin.Bytes == 0 {
			pin.Bytes = madeUp.At(i).Bytes
		}
		return pin
	}}, nil
}

// lines reads the words of each line of a file but for empty ones and comments.
func lines(name string, in io.Reader, read func(words []string) error) error {
	if name != "-" || in == nil {
		file, err := cliutil.Open(name)
		if err != nil {
			return usagef("%v", err)
		}
		defer file.Close() //nolint:errcheck // it was only read
		in = file
	}
	scanner := bufio.NewScanner(textfile.NewReader(in))
	number := 1
	for ; scanner.Scan(); number++ {
		text, _, _ := strings.Cut(scanner.Text(), "#")
		if !utf8.ValidString(text) {
			return usagef("%s: line %d: the text is not UTF-8, perhaps Windows-1252; save the file as UTF-8", name, number)
		}
		if words := strings.Fields(text); len(words) > 0 {
			if err := read(words); err != nil {
				return usagef("%s: line %d: %v", name, number, err)
			}
		}
	}
	if err := scanner.Err(); err != nil {
		return usagef("%s: line %d: %v", name, number, err)
	}
	return nil
}

// moves tells what moves when peers come or go: those of the flags, or one like the largest.
func moves(c *cli.Context, peers []forecast.Peer, cluster *forecast.Cluster) ([]forecast.Move, error) {
	largest := slices.MaxFunc(peers, func(a, b forecast.Peer) int { return int(a.Capacity>>20) - int(b.Capacity>>20) })
	lost, added := c.StringSlice("lose"), c.StringSlice("add")
	var out []forecast.Move
	if len(lost)+len(added) == 0 {
		if len(peers) > c.Int("replication") {
			lost = []string{largest.Name}
		}
		largest.Name, largest.Used = "another like "+largest.Name, 0
		move, err := cluster.Add(largest)
		if err != nil {
			return nil, err
		}
		out = append(out, move)
	}
	for _, line := range added {
		words := strings.Fields(line)
		if len(words) == 0 {
			return nil, usagef("--add is empty; give a peer such as 'a9 8TB zone=a'")
		}
		peer, err := simulatedPeer(words)
		if err != nil {
			return nil, err
		}
		move, err := cluster.Add(peer)
		if err != nil {
			return nil, err
		}
		out = append(out, move)
	}
	for _, name := range lost {
		i := slices.IndexFunc(peers, func(p forecast.Peer) bool { return p.Name == name })
		if i < 0 {
			return nil, usagef("--lose: no peer is called %q", name)
		}
		move, err := cluster.Lose(i)
		if err != nil {
			return nil, err
		}
		out = append(out, move)
	}
	return out, nil
}
