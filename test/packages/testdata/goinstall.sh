# The programs that "go install" built, which have no other files beside them.
mv cluster-ctl cluster-service /usr/local/bin
check_version "$VERSION"
cluster-service init --private
CLUSTER_DISK_RESERVE=0 cluster-service daemon >/tmp/peer.log 2>&1 &
wait_until_ready env
add_file
