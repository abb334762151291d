//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// Seven peers store content that is three times as large as each at 4+2. SHARDED_PEER_MIB=512 is the full size.
func TestErasureLargerThanAPeer(t *testing.T) {
	limit := envNumber(t, "SHARDED_PEER_MIB", 32) << 20
	storeCoded(t, limit, 3*limit, 1.55, false, `cat >content`)
}

// The same for files of 4 KiB. ERASURE_FILES_MIB=1536 is the full size. Small blocks pass through the write-ahead log
// of the block database, which keeps three used files of 16 MiB for reuse. The limit applies after a restart, which frees those.
func TestErasureOfSmallFiles(t *testing.T) {
	storeCoded(t, 512<<20, envNumber(t, "ERASURE_FILES_MIB", 16)<<20, 1.7, true,
		`split -b 4M --filter 'mkdir -p content/$FILE && split -a 3 -b 4K - content/$FILE/'`)
}

// storeCoded adds what the command write makes of size bytes, and checks the space that this takes. A Kubo then
// reads it from one holder of the root, before and after the loss of two other peers.
func storeCoded(t *testing.T, limit, size uint64, maxRatio float64, restart bool, write string) {
	d := deploy(t, fmt.Sprint("CLUSTER_IPFS_STORAGE_MAX=", limit))
	peers, sh := growTo(d, 7), shardFunctions+"cd "+t.TempDir()+"\n"
	before := spaceOf(t, peers)
	root := longShell(t, d.Alice.Machine, sh+fmt.Sprintf("noise %d 00000003 | %s; cluster-ctl add -r -Q --erasure 4+2 content", size, write))
	sh += "root=" + root + `
		indexed() { test $(cluster-ctl --enc json status $root | jq '[.peer_map[] | select(.status == "pinned")] | length') = 3; }
		`
	longShell(t, d.Alice.Machine, sh+`soon shards '.state == "sharded" and .erasure == "4+2" and .survives == 2'
		soon indexed; count 1 pin ls`)
	after := spaceOf(t, peers)
	if restart {
		growth(t, before, after, size)
		for _, p := range peers {
			p.Stop()
			p.Start()
		}
		longShell(t, d.Alice.Machine, sh+`soon shards '.survives == 2'; soon indexed`)
		after = spaceOf(t, peers)
	}
	if ratio := growth(t, before, after, size); ratio < 1.5 || ratio > maxRatio {
		t.Errorf("the data directories grew by %.3f times the content, want 1.5 to %.2f", ratio, maxRatio)
	}

	d.Admin.Shell(`cluster-ctl ipfs gc >/dev/null`)
	holder := firstHolder(t, d.Alice, root, peers)
	stored := holder.Shell(localIPFS + " refs local | wc -l")
	read := func(reader *fixture.Kubo) {
		defer reader.Kill()
		pinFromHolder(t, reader, holder, root)
		longShell(t, reader.Machine, sh+`ipfs get -o copy $root; diff -r copy content; rm -r copy
			test $(ipfs swarm peers | sed 's|.*/||' | sort -u | wc -l) = 1`)
	}
	reader := kuboBeside(d, holder, "reader")
	longShell(t, reader.Machine, sh+`test $(ipfs add -r -Q --only-hash content) = $root`)
	read(reader)
	holder.Shell("test $(" + localIPFS + " refs local | wc -l) = " + stored)

	// Kubo 0.43 can keep a received block in its list of sent wants, and then does not ask for it after a GC.
	reader = kuboBeside(d, holder, "second-reader")
	// Five peers cannot hold all six shards of a stripe, so repair does not end the decoding.
	lost := slices.DeleteFunc(slices.Clone(peers), func(p *fixture.Peer) bool { return p == holder })[:2]
	for _, p := range lost {
		p.Kill()
	}
	read(reader)
	for _, p := range lost {
		p.Start()
	}
	d.Alice.Shell(sh + `soon shards '.survives == 2'; soon cluster-ctl pin rm --no-status $root`)
	checkEmptied(d, peers)
}

// droppedLastPeer matches what Kubo logs when a bitswap session loses its only peer.
var droppedLastPeer = regexp.MustCompile(`newly available: \[\], newlyUnavailable: \[\w+\]`)

// pinFromHolder makes a Kubo pin root. Kubo 0.43 drops a peer from its session after 17 late replies, and asks for
// nothing more if all of them have arrived by then. Only that is a reason to repeat the command: any other pause fails.
func pinFromHolder(t *testing.T, reader *fixture.Kubo, holder *fixture.Peer, root string) {
	t.Helper()
	const interval, longestPause = 3 * time.Second, 30 * time.Second
	reader.Run("ipfs", "log", "level", "bitswap/session", "info")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	logged, done := len(reader.Log()), make(chan error, 1)
	go func() {
		out, err := reader.Command(ctx, "ipfs", "pin", "add", root).CombinedOutput()
		if err != nil {
			err = fmt.Errorf("ipfs pin add: %w\n%s", err, out)
		}
		done <- err
	}()
	for received, pause := "", time.Duration(0); ; pause += interval {
		select {
		case err := <-done:
			if err != nil {
				t.Fatal(err)
			}
			return
		case <-time.After(interval):
		}
		unanswered, log := holder.Shell(localIPFS+" bitswap wantlist --peer "+reader.ID), reader.Log()[logged:]
		lastChange := log[max(0, strings.LastIndex(log, "newly available")):]
		switch now := reader.Shell(`ipfs bitswap stat | grep 'blocks received'`); {
		case now != received:
			received, pause = now, 0
		case unanswered == "" && droppedLastPeer.MatchString(lastChange):
			t.Log("Kubo has stopped asking;", now)
			cancel()
			<-done
			pinFromHolder(t, reader, holder, root)
			return
		case pause >= longestPause:
			t.Fatalf("Kubo has received no block for %s, and the holder has not sent %q", pause, strings.Fields(unanswered))
		}
	}
}

// longShell is Shell with enough time for the full sizes.
func longShell(t *testing.T, m *fixture.Machine, script string) string {
	t.Helper()
	began := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	defer cancel()
	var problems strings.Builder
	cmd := m.Command(ctx, "bash", "-euo", "pipefail", "-c", script)
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", script, err, out, &problems)
	}
	t.Log("took", time.Since(began).Round(time.Millisecond))
	return strings.TrimSpace(string(out))
}

// space is the length of some files, and the disk space allocated to them.
type space struct{ length, allocated int64 }

// databaseLogs is the entry of spaceOf for the write-ahead logs of all databases.
const databaseLogs = "write-ahead-logs"

// spaceOf sums all files in the peers' data directories by their first two directories. The length of a log
// leaves out the zeros at its end, which are in preallocated space.
func spaceOf(t *testing.T, peers []*fixture.Peer) map[string]space {
	parts := map[string]space{}
	for _, p := range peers {
		for line := range strings.Lines(p.Shell(`cd "$CLUSTER_DIR"; find . -ignore_readdir_race -type f \
			\( -name '[0-9]*.log' -exec perl -0777 -e '$_ = reverse scalar <>; s/^\0+//; print length' {} \; \
			-printf ' %b ` + databaseLogs + `\n' -o -printf '%s %b %h\n' \) | cut -d/ -f1-3`)) {
			var length, sectors int64
			var dir string
			if _, err := fmt.Sscan(line, &length, &sectors, &dir); err != nil {
				t.Fatal(line, err)
			}
			parts[dir] = space{parts[dir].length + length, parts[dir].allocated + 512*sectors}
		}
	}
	return parts
}

// growth logs what has grown, and returns the growth in length as a multiple of size.
func growth(t *testing.T, before, after map[string]space, size uint64) (total float64) {
	totalAllocated := 0.0
	for _, dir := range slices.Sorted(maps.Keys(after)) {
		length := float64(after[dir].length-before[dir].length) / float64(size)
		allocated := float64(after[dir].allocated-before[dir].allocated) / float64(size)
		if total, totalAllocated = total+length, totalAllocated+allocated; length != 0 || allocated != 0 {
			t.Logf("%-24s %.4f (allocated %.4f)", dir, length, allocated)
		}
	}
	t.Logf("%-24s %.4f (allocated %.4f) times %d MiB", "all", total, totalAllocated, size>>20)
	return total
}

// INV-FORM: a customer stores outside content with parity through the load balancer, shares it with another, and
// converts it among all forms. Each form alone must have every byte after a GC.
func TestErasureThroughBalancer(t *testing.T) {
	t.Parallel()
	d := deploy(t)
	sh := shardFunctions + `content() { noise ` + fmt.Sprint(sized(3, 10)) + `M 00000004; }
		intact() { cluster-ctl cat $root | cmp - <(content); }
		`
	root := d.Outside.Shell(sh + `content | ipfs add -Q`)
	sh += "root=" + root + "\n"
	d.Alice.Shell(sh + `says 'not a possible erasure code' cluster-ctl pin add --erasure 4+0 $root
		says '6 peers' cluster-ctl pin add --erasure 4+2 $root
		says '6 peers' cluster-ctl add --erasure 4+2 - <<<refused; count 0 pin ls
		cluster-ctl pin add --wait --erasure 2+1 --origins ` + d.Outside.Addr + ` $root
		soon shards '.erasure == "2+1" and .shards == 3 and .survives == 1'; count 1 pin ls`)
	d.Outside.Kill()
	d.Bob.Shell(sh + `count 0 pin ls; says 'not pinned' cluster-ctl pin convert --to whole $root
		cluster-ctl pin add --wait $root; soon shards '. == null'`) // three peers could not repair the code
	d.Alice.Shell(sh + `cluster-ctl pin rm --no-status $root`)
	for _, form := range []struct {
		to     string
		shards int
	}{{"shards", 1}, {"erasure --erasure 2+1", 3}, {"whole", 0}, {"erasure --erasure 2+1", 3}} {
		d.Bob.Shell(sh + `thrice intact; cluster-ctl pin convert --wait --to ` + form.to + ` $root`)
		d.Admin.Shell(sh + fmt.Sprintf(`soon count %d pin ls --filter shard-pin; soon cluster-ctl ipfs gc >/dev/null`, form.shards))
	}
	firstHolder(t, d.Bob, root, d.Peers).Kill()
	d.Bob.Shell(sh + `soon shards '.survives == 0'; thrice intact`)
}
