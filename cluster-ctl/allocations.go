package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/allocator/forecast"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
)

func allocationsCommand(p *program) *cli.Command {
	return group("allocations", "Explore how pins would be placed on peers", p.withCSV(&cli.Command{
		Name:  "simulate",
		Usage: "Simulate pin placement on real or hypothetical peers",
		Description: "Runs the cluster's allocator and shows how full each peer gets and how much data moves when a peer is added or lost.\n\n" +
			"Each line of the --peers file is NAME CAPACITY [USED] [TAG=VALUE]..., such as 'a1 8TB zone=a rack=2'. Each line of a " +
			"--pins file is CID [SIZE]. If --pins is a number, pins are generated so that a few large ones hold most of the bytes.\n\n" +
			"Adding a peer moves no data: the peer gets up to twice its share of new pins until it is as full as the others.\n\n" +
			"Example:\n  cluster-ctl allocations simulate --from-cluster --add 'a9 8TB zone=a'",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "peers", Usage: "read the peers from `FILE` (-: standard input)"},
			&cli.BoolFlag{Name: "from-cluster", Usage: "start from the running cluster's peers and their current usage, in addition to --peers; its settings are not read"},
			&cli.StringFlag{Name: "pins", Value: "100000", Usage: "number of pins to generate, or a `FILE` that lists them"},
			&cli.StringFlag{Name: "size", Usage: "mean `SIZE` of pins that have no size given", DefaultText: "enough to fill the peers to 60%"},
			&cli.IntFlag{Name: "replication", Aliases: []string{"r"}, Value: 3, Usage: "`NUMBER` of replicas per pin"},
			&cli.StringFlag{Name: "spread-by", Value: "zone,rack,host",
				Usage: "comma-separated `TAGS` of the failure domains to spread replicas across, largest domain first"},
			&cli.StringSliceFlag{Name: "lose",
				Usage: "simulate losing the peer `NAME`; repeat the flag for separate scenarios", DefaultText: "the largest peer, unless --add is set"},
			&cli.StringSliceFlag{Name: "add", DefaultText: "a copy of the largest peer, unless --lose is set",
				Usage: "simulate adding `PEER`, written like a line of --peers; repeat the flag for separate scenarios"},
			&cli.Uint64Flag{Name: "seed", Value: 1, Usage: "random seed for the generated pins"},
		},
		Action: p.simulate,
	}))
}

func (p *program) simulate(c *cli.Context) error {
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
	if result.Moves, err = simulateMoves(c, cfg.Peers, cluster); err != nil {
		return err
	}
	return p.printForecast(result)
}

// simulatedPeers returns the peers of the running cluster, then those of the --peers file.
func (p *program) simulatedPeers(c *cli.Context) ([]forecast.Peer, error) {
	var out []forecast.Peer
	if c.Bool("from-cluster") {
		for id, err := range p.cluster.Peers(c.Context) {
			if err != nil {
				return nil, err
			}
			if id.FreeBytes == nil {
				fmt.Fprintf(p.Err, "skipping %s: it reports no free space figure; 'cluster-ctl peers ls' shows why\n", id.ID)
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
		err := readFields(name, p.in, func(words []string) error {
			peer, err := simulatedPeer(words)
			out = append(out, peer)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	if len(out) == 0 {
		return nil, usagef("no peers to simulate: use --from-cluster, or --peers FILE with lines such as 'a1 8TB zone=a'")
	}
	return out, nil
}

// simulatedPeer parses NAME CAPACITY [USED] [TAG=VALUE]...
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
			return peer, usagef("peer %s: unexpected %q; only TAG=VALUE may follow the capacity and the used space", peer.Name, word)
		}
		if len(words) > 1 && !endsInLetter(word) && !strings.ContainsFunc(words[1], func(r rune) bool { return !unicode.IsLetter(r) }) {
			word, words = word+" "+words[1], words[1:] // join a number and its unit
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
		return peer, usagef("peer %s: needs a capacity, such as '%s 8TB', that is at least its used space", peer.Name, peer.Name)
	}
	return peer, nil
}

// leadingSize parses a size such as "8 TB" from the first words, ignoring any words after the unit.
func leadingSize(words []string) (uint64, error) {
	if unit := slices.IndexFunc(words, endsInLetter); unit >= 0 {
		words = words[:unit+1]
	}
	return syntax.Size(strings.Join(words, " "))
}

func endsInLetter(word string) bool { return strings.TrimRightFunc(word, unicode.IsLetter) != word }

// simulatedPins reads the pins from the --pins file, or generates them.
func simulatedPins(c *cli.Context, cfg forecast.Config) (forecast.Pins, error) {
	var pins []forecast.Pin
	count, err := strconv.Atoi(c.String("pins"))
	if err != nil {
		err := readFields(c.String("pins"), nil, func(words []string) error {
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
	generated := forecast.MadeUp(count, size, c.Uint64("seed"))
	if pins == nil {
		return generated, nil
	}
	return forecast.Pins{Count: count, At: func(i int) forecast.Pin {
		pin := pins[i]
		if pin.Bytes == 0 {
			pin.Bytes = generated.At(i).Bytes
		}
		return pin
	}}, nil
}

// readFields calls read with the fields of each line of a file, skipping blank lines and comments.
// The name "-" selects in, unless in is nil.
func readFields(name string, in io.Reader, read func(words []string) error) error {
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
	for ; scanner.Scan() && scanner.Err() == nil; number++ { // after an error, the scanner yields the beginning of a line
		text, _, _ := strings.Cut(scanner.Text(), "#")
		if words := strings.Fields(text); len(words) > 0 {
			if err := read(words); err != nil {
				return usagef("%s: line %d: %v", name, number, err)
			}
		}
	}
	if err := scanner.Err(); errors.Is(err, textfile.ErrNotUTF8) {
		return usagef("%s: %v", name, err)
	} else if err != nil {
		return usagef("%s: line %d: %v", name, number, err)
	}
	return nil
}

// simulateMoves runs the scenarios of --add and --lose. Without either flag it adds a copy of the
// largest peer and loses the largest peer.
func simulateMoves(c *cli.Context, peers []forecast.Peer, cluster *forecast.Cluster) ([]forecast.Move, error) {
	largest := slices.MaxFunc(peers, func(a, b forecast.Peer) int { return int(a.Capacity>>20) - int(b.Capacity>>20) })
	lost, added := c.StringSlice("lose"), c.StringSlice("add")
	var out []forecast.Move
	if len(lost)+len(added) == 0 {
		if len(peers) > c.Int("replication") {
			lost = []string{largest.Name}
		}
		largest.Name, largest.Used = "a copy of "+largest.Name, 0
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
			return nil, usagef("--lose: no peer is named %q", name)
		}
		move, err := cluster.Lose(i)
		if err != nil {
			return nil, err
		}
		out = append(out, move)
	}
	return out, nil
}
