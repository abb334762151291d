# The checks that take turns in .ci/run, because together they would double its time. A commit gets one turn, and
# each should take at most seven minutes on two cores. A turn NAME is the function turn_NAME. If prepare_NAME exists,
# it runs earlier, at idle priority, and builds what the turn needs.
turns=(containers packages race race_long servers networks sizes plans seeds manual)

# The process tests that belong to a turn. All others run for every commit.
server_tests='S3Target|S3TargetMistakes|BackupToProviders|KillsDamageNoSnapshot|ScheduledBackupOutlivesItsLeader'
server_tests+='|RestoreLostCluster|DomainsWithAutomaticTLS'
network_tests='PinFromTheInternetAndServeIt|PinFromAnHTTPProvider|StatusSaysWhatALookupFound|ReachabilityBehindNAT'
network_tests+='|HealthSaysWhoIsReachable|WithoutKuboDefaults|ManyMembersShareAnAddress|MembersBehindDifferentNATs'
network_tests+='|LostRelayIsReplaced|JoinThroughMemberBehindNAT|FixtureFaults|ThreeRegions|ManyClientsAtADistance'
network_tests+='|LargeFileAtADistanceWithAMemoryLimit'
size_tests='ContentLargerThanAPeer|ErasureLargerThanAPeer|ErasureOfSmallFiles|CostlyRequestsStayWithinMemory|RepairTime'
size_tests+='|ManyPeers|LargeClusterFindsRootsThroughTheLeader|RealTree'
tests_in_turns="^Test($server_tests|$network_tests|$size_tests|ExternalModule|Tutorial|BenchmarksOfPage)\$"

# Without a test to run, the package only builds Compose and the base image, if they are missing.
prepare_containers() {
    step 'Compose and the base image' go test -tags e2e -count 1 -timeout 0 -run - ./test/compose
}

# The step skips with a message if no Docker engine is running.
turn_containers() {
    step 'docker compose' process_tests ./test/compose
}

turn_packages() {
    step 'a program in another module' real_processes -run '^TestExternalModule$'
    step 'archives, the Debian package and go install' process_tests ./test/packages
}

turn_race() {
    step 'race detector, a quarter of the quick packages' race_detector quick_share
}

turn_race_long() {
    step 'race detector, two packages that take long' race_detector costly_share
}

prepare_servers() {
    step 'the S3 and ACME servers, and Caddy' build_tools versitygw caddy pebble
}

turn_servers() {
    step 'real processes with S3 and ACME' real_processes -run "^Test($server_tests)\$"
}

turn_networks() {
    step 'real processes behind NAT, in regions and on the small internet' real_processes -run "^Test($network_tests)\$"
}

prepare_sizes() {
    step 'other platforms' go test -tags platforms -count 1 -timeout 0 ./test/platforms
}

turn_sizes() {
    step 'real processes with large inputs' real_processes -run "^Test($size_tests)\$"
}

turn_manual() {
    step 'benchmarks of the manual' process_tests -run '^TestBenchmarksOfPage$' ./test/docs
    step 'the tutorial' process_tests -run '^TestTutorial$' ./test/docs
}

turn_plans() {
    step 'simulation, the plans of fixed faults' env SLOW=1 go test -count 1 -timeout 45m -run '^TestPlans$' ./internal/testing/sim
}

# The seeds follow those of "go test ./...". From 100 on, the combined test requires that it reaches every step and fault.
turn_seeds() {
    step 'simulation, combined test' simulate TestCombined 100
    step 'simulation, same results in every form' simulate TestSameInEveryForm 20
    step 'simulation, isolation of namespaces' simulate TestIsolated 20
}

# "simulate TEST N" runs a random simulation on N seeds.
simulate() {
    export SLOW=1 SIM_SEED=$((SIM_SEED + common_seeds)) SIM_RUNS=$2
    echo "to repeat: SLOW=1 SIM_SEED=$SIM_SEED SIM_RUNS=$2 go test -run '^$1$' ./internal/testing/sim"
    go test -count 1 -timeout 45m -run "^$1$" ./internal/testing/sim
}

# Prints a line for each package with tests: its directory, then the packages that its tests link.
test_programs() {
    go list -test -f '{{.ImportPath}} {{.Dir}} {{join .Deps " "}} ' ./... | sed -n "s,^[^ ]*\.test $(pwd -P),.,p"
}

# Prints every Nth line of its input. The commit chooses the first, independently of its turn.
one_in() {
    awk -v n="$1" -v seed="$((SIM_SEED / ${#turns[@]}))" '(NR + seed) % n == 0'
}

# These take long with the race detector.
costly_packages=$(printf './%s\n' cluster cluster-ctl pintracker state consensus restapi internal/content/dag \
    pintracker/internal/store internal/http/httpserver internal/observe/webhook internal/replica/watch cluster/proving \
    internal/pinset/backup pintracker/internal/scrub internal/apps/follow cluster-ctl/source restapi/pinsvc internal/archive)

# "make race" has all packages, also those that link Kubo.
without_kubo() { test_programs | grep -Fv ' github.com/ipfs/kubo/' | cut -d ' ' -f 1; }
costly_share() { one_in 9 <<<"$costly_packages"; }
quick_share() { without_kubo | grep -Fxv -e "$costly_packages" -e ./internal/testing/lint | one_in 4; }

# Without inlining and debug information the dependencies compile a third faster. The busiest code keeps its inlining.
with_race=(-race '-gcflags=all=-l -dwarf=false' -gcflags={std,github.com/cockroachdb/...,./...}=-dwarf=false)

# "race_detector COMMAND" tests the packages that COMMAND prints.
race_detector() {
    # shellcheck disable=SC2046
    SLOW=1 CGO_ENABLED=1 go test "${with_race[@]}" -timeout 15m $("$1")
}
