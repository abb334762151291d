package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/content/filetree"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// How long a file that has just been written must rest. A sync waits longer, because it retires a version.
const (
	addSettle  = 100 * time.Millisecond
	syncSettle = 250 * time.Millisecond
)

func addCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "add",
		Usage:     "Add files or directories to the cluster and pin them",
		ArgsUsage: "PATH|URL...",
		Description: "Produces the same CIDs as 'ipfs add'. The path \"-\" reads standard input, and a URL is downloaded by cluster-ctl. " +
			"Several paths are wrapped in one directory. Directories can be nested at most " + strconv.Itoa(api.MaxAddDepth) + " levels deep.\n\n" +
			"Examples:\n  cluster-ctl add report.pdf\n  cluster-ctl add -r --name website --replication 3 --wait ./site",
		Flags: slices.Concat(addFlags(), pinFlags("mode", "r", "max-size"), dagFlags()),
		Action: func(c *cli.Context) error {
			params, err := p.addParams(c)
			if err != nil {
				return err
			}
			if err := refuseUnencryptedPasswords(c); err != nil {
				return err
			}
			p.warnOfUnusedAddFlags(c)
			a := &addRun{program: p, coded: c.String("erasure") != "", quiet: c.Bool("quiet"), quieter: c.Bool("quieter"), array: c.Bool("no-stream"), resume: c.Bool("resume"),
				files: filetree.Form{Paths: c.Args().Slice(), Recursive: c.Bool("recursive"), Stdin: p.in,
					Follow: c.Bool("dereference-args") || params.Format == "car", Options: filetree.Options{Hidden: c.Bool("hidden"), Settle: addSettle, Writers: &filetree.Writers{}}}}
			rules, err := ignoreRules(c)
			if err != nil {
				return err
			}
			a.files.Ignore, a.files.Include = rules.Ignores, rules.Includes
			if a.files.Paths, err = rules.Select(a.files.Paths); err != nil {
				return usagef("%v", err)
			}
			setFilename(&params, a.files.Paths)
			wait := waitOptions{target: api.StatusPinned, wait: c.Bool("wait") || c.IsSet("wait-timeout"), timeout: c.Duration("wait-timeout")}
			if wait.wait && params.NoPin {
				return usagef("--wait cannot be combined with --no-pin: nothing would be pinned")
			}
			if a.resume {
				if err := checkResumable(client.Files{Paths: a.files.Paths, Follow: a.files.Follow}); err != nil {
					return err
				}
			}
			if err := a.measure(); err != nil {
				return usagef("%v", err)
			}
			if err := a.run(c.Context, params); err != nil {
				return err
			}
			for _, text := range a.warnings {
				a.warn(text)
			}
			a.warnOfRules(rules)
			if wait.wait && !a.last.Cid.Defined() {
				return errors.New("--wait has nothing to wait for, because the CAR has no root; use it with the part that has the root")
			}
			if !wait.wait {
				a.reportCopies(a.last.Copies)
				return nil
			}
			return a.waitForRoot(c.Context, wait)
		},
	}
}

func addFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "recursive", Aliases: []string{"r"}, Usage: "add directories recursively"},
		&cli.BoolFlag{Name: "quiet", Aliases: []string{"q"}, Usage: "print only CIDs"},
		&cli.BoolFlag{Name: "quieter", Aliases: []string{"Q"}, Usage: "print only the root CID"},
		&cli.BoolFlag{Name: "no-stream", Usage: "print all results at the end; with --enc json, as one array"},
		&cli.BoolFlag{Name: "local", Usage: "upload the blocks to one holder only, preferably the contacted peer; the other holders fetch them"},
		&cli.BoolFlag{Name: "no-pin", Usage: "store the blocks without pinning them; the next garbage collection can delete them"},
		&cli.BoolFlag{Name: "partial", Usage: "accept a CAR that lacks blocks or a root, as one part of a split CAR"},
		&cli.BoolFlag{Name: "complete", Hidden: true}, // the default
		&cli.BoolFlag{Name: "resume", Usage: "upload one large file so that it continues after a broken connection, or when the command is run again"},
		&cli.BoolFlag{Name: "wait", Usage: "wait until the pin is stored"},
		waitTimeoutFlag(),
		&cli.BoolFlag{Name: "nocopy", Hidden: true},
		&cli.BoolFlag{Name: "hidden", Aliases: []string{"H"}, Usage: "include files whose names start with a dot; likely secrets, such as .env and .git, also need an --ignore rule for or against them"},
		&cli.StringSliceFlag{Name: "ignore", KeepSpace: true, Usage: "leave out the paths that match `RULE`, a line as in .gitignore; one such as '!.well-known' includes a dot file; can be repeated"},
		&cli.StringSliceFlag{Name: "ignore-rules-path", KeepSpace: true, TakesFile: true, Usage: "like --ignore, for each line of `FILE`; can be repeated"},
		&cli.BoolFlag{Name: "dereference-args", Usage: "follow each PATH that is a symbolic link; links inside directories stay links"},
	}
}

// dagFlags returns the flags that control how files are split into blocks.
func dagFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "wrap-with-directory", Aliases: []string{"w"}, Usage: "wrap the files in a directory"},
		&cli.StringFlag{Name: "format", Value: "unixfs", Usage: "input `FORMAT`: unixfs (files) or car (a CAR archive)"},
		&cli.StringFlag{Name: "cid-profile", Usage: "produce the CIDs of `PROFILE` " + api.CidProfileV1 + " (CID version 1, chunks of 1 MiB); other flags override its values"},
		&cli.StringFlag{Name: "layout", Value: "balanced", Usage: "DAG `LAYOUT`: balanced or trickle"},
		&cli.StringFlag{Name: "chunker", Aliases: []string{"s"}, Value: "size-262144",
			Usage: "chunking `ALGORITHM`: size-N, rabin-MIN-AVG-MAX or buzhash"},
		&cli.BoolFlag{Name: "raw-leaves", Usage: "store file data in raw blocks (the default with CID version 1)"},
		&cli.IntFlag{Name: "cid-version", Usage: "CID `VERSION`, 0 or 1"},
		&cli.StringFlag{Name: "hash", Value: "sha2-256", Usage: "hash `FUNCTION`; any other than sha2-256 implies CID version 1"},
	}
}

func (p *program) addParams(c *cli.Context) (api.AddParams, error) {
	if c.NArg() == 0 {
		return api.AddParams{}, usagef("%s needs the path of a file or directory, or - for standard input", c.Command.HelpName)
	}
	if c.Bool("nocopy") {
		return api.AddParams{}, usagef("--nocopy is not supported: peers must store their own copy of the files; remove the flag")
	}
	params, err := p.dagParams(c)
	params.Local, params.NoPin, params.StreamChannels = c.Bool("local"), c.Bool("no-pin"), !c.Bool("no-stream")
	params.Partial = params.Format == "car" && c.Bool("partial")
	switch {
	case err != nil:
	case params.InShards() && (params.Local || params.NoPin):
		err = usagef("--shard and --erasure pin the content on several peers; remove them, or --local and --no-pin")
	case params.Partial && (params.InShards() || c.Bool("resume") || c.Bool("complete")):
		err = usagef("--shard, --erasure, --resume and --complete need a complete CAR; remove them, or --partial")
	case params.Format == "car" && (c.IsSet("ignore") || c.IsSet("ignore-rules-path")):
		err = usagef("ignore rules cannot leave files out of a CAR, whose blocks are stored as they are; remove the rules, or add the directory instead")
	}
	return params, err
}

// dagParams parses the flags of pinFlags and dagFlags.
func (p *program) dagParams(c *cli.Context) (api.AddParams, error) {
	return p.dagParamsFor(c, c.String("format"))
}

func (p *program) dagParamsFor(c *cli.Context, format string) (params api.AddParams, err error) {
	params = api.NewAddParams()
	if params.PinOptions, err = p.pinOptions(c); err != nil {
		return params, err
	}
	params.ExpireIn = c.Duration("expire-in")
	params.Format, params.Layout, params.Chunker, params.HashFun = format, c.String("layout"), c.String("chunker"), c.String("hash")
	params.CidVersion, params.RawLeaves = c.Int("cid-version"), c.Bool("raw-leaves")
	params.Wrap = c.Bool("wrap-with-directory") || c.NArg() > 1
	if params.HashFun != "sha2-256" && !c.IsSet("cid-version") {
		params.CidVersion = 1
	}
	if params.CidVersion > 0 && !c.IsSet("raw-leaves") {
		params.RawLeaves = true
	}
	if err := applyCidProfile(c, &params); err != nil {
		return params, err
	}
	switch {
	case params.Format != "unixfs" && params.Format != "car":
		return params, usagef("unknown format %q; use unixfs or car", params.Format)
	case params.Layout != "balanced" && params.Layout != "trickle":
		return params, usagef("unknown layout %q; use balanced or trickle", params.Layout)
	case params.CidVersion != 0 && params.CidVersion != 1:
		return params, usagef("invalid --cid-version %d; use 0 or 1", params.CidVersion)
	case params.CidVersion == 0 && params.HashFun != "sha2-256":
		return params, usagef("CID version 0 supports only sha2-256; remove --cid-version 0 or --hash %s", params.HashFun)
	case params.Format == "car" && params.Wrap:
		return params, usagef("a CAR archive has its own root: add one archive at a time, without --wrap-with-directory")
	}
	return params, nil
}

// addRun is one run of the add command.
type addRun struct {
	*program
	files          filetree.Form
	total          int64 // bytes to send; -1: unknown
	quiet, quieter bool
	array, resume  bool
	coded          bool

	outputs  []api.AddedOutput // buffered results, if array is set
	last     api.AddedOutput
	warnings []string // about the local files
}

// measure checks the paths, and sums their sizes unless one is a stream.
func (a *addRun) measure() (err error) {
	unknown := slices.ContainsFunc(a.files.Paths, func(path string) bool { return isStream(path) || strings.Contains(path, "://") })
	if unknown {
		a.total = -1
		return a.files.Check()
	}
	a.total, err = a.files.Size()
	return err
}

// isStream reports whether an argument names standard input or a pipe.
func isStream(path string) bool {
	info, err := os.Stat(path)
	return path == "-" || err == nil && info.Mode().Type() == os.ModeNamedPipe
}

// run uploads the files and prints the results.
func (a *addRun) run(ctx context.Context, params api.AddParams) error {
	bar := &show.Progress{}
	if !a.quiet && !a.quieter {
		bar = a.Bytes("sent", a.total)
	}
	defer bar.Close()
	waiting := &silence{notify: func() { _ = bar.Aside(func() error { a.Notef(silenceNotice); return nil }) }}
	a.files.Progress = func(sent int64) {
		if bar.Set(sent); a.total > 0 && !a.JSON { // a pipe may be silent itself
			waiting.restart()
		}
	}
	a.files.Again = func() {
		a.outputs = nil
		_ = bar.Aside(func() error { a.Notef("a file changed while it was read, so the upload begins again"); return nil })
	}
	err := a.send(ctx, params, func(out api.AddedOutput) error {
		return bar.Aside(func() error { return a.output(out) })
	})
	waiting.stop()
	if err != nil {
		return err
	}
	if params.Format == "car" && !a.last.Cid.Defined() { // it has no root
		return nil
	}
	return a.finish()
}

func (a *addRun) send(ctx context.Context, params api.AddParams, emit func(api.AddedOutput) error) error {
	if !a.resume {
		if a.total >= api.MinShardSize { // no namespace codes less
			params.ExpectedSize = uint64(a.total)
		}
		var err error
		a.warnings, err = a.files.Send(ctx, func(body io.Reader, contentType string) error {
			return a.cluster.Add(ctx, body, contentType, params, emit)
		})
		return err
	}
	root, err := a.addResumable(ctx, params)
	if err != nil {
		return err
	}
	return emit(root)
}

// reportCopies prints the number of complete copies of the root to stderr. JSON output has the
// number in the root's object. Peers of earlier releases do not report it.
func (a *addRun) reportCopies(copies int) {
	switch {
	case a.quiet || a.quieter || a.JSON || copies == 0 || a.last.Copies == 0 && a.last.Missing == nil:
	case a.coded && copies > 1:
		fmt.Fprintf(a.Err, "at least as safe as %d complete copies\n", copies)
	case copies == 1:
		fmt.Fprintln(a.Err, "1 complete copy")
	default:
		fmt.Fprintf(a.Err, "%d complete copies\n", copies)
	}
}

// output prints or buffers one result.
func (a *addRun) output(out api.AddedOutput) error {
	if !a.JSON || !out.Cid.Defined() { // otherwise the result shows it
		a.warn(out.Warning)
	}
	if !out.Cid.Defined() { // a progress update, or a CAR without a root
		return nil
	}
	a.last = out
	if a.quieter {
		return nil
	}
	if a.array {
		a.outputs = append(a.outputs, out)
		return nil
	}
	return show.One(&a.Screen, out, a.text)
}

func (a *addRun) finish() error {
	switch {
	case !a.last.Cid.Defined():
		return errors.New("the add finished, but the peer returned no CID")
	case a.quieter:
		return show.One(&a.Screen, a.last, func(w io.Writer, out api.AddedOutput) { fmt.Fprintln(w, out.Cid) })
	case a.array:
		return show.One(&a.Screen, a.outputs, func(w io.Writer, outputs []api.AddedOutput) {
			for _, out := range outputs {
				a.text(w, out)
			}
		})
	}
	return nil
}

func (a *addRun) text(w io.Writer, out api.AddedOutput) {
	if a.quiet {
		fmt.Fprintln(w, out.Cid)
		return
	}
	fmt.Fprintf(w, "added %s %s\n", out.Cid, show.Name(cmp.Or(out.Name, out.Cid.String())))
}

// waitForRoot waits until the root, which is the last CID, has its minimum number of replicas.
func (a *addRun) waitForRoot(ctx context.Context, w waitOptions) error {
	pin, err := a.cluster.Allocation(ctx, a.last.Cid)
	if err != nil {
		return err
	}
	info, err := a.waitFor(ctx, pin, w)
	if err != nil {
		if info.Cid.Defined() && !a.JSON {
			_ = show.OneStatus(&show.Screen{Out: a.Err, Columns: a.ErrColumns}, info) // the wait's error matters more
		}
		return err
	}
	a.reportCopies(max(a.last.Copies, copies.In(info).Complete))
	if info.Sharding != nil && !a.quiet && !a.quieter && !a.JSON {
		fmt.Fprintln(a.Err, show.Sentence(copies.DescribeShards(*info.Sharding)))
	}
	return nil
}
