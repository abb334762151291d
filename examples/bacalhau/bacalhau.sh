#!/bin/sh
# Usage: bacalhau.sh DIRECTORY COMMAND...
# Runs the program $BACALHAU with config.yaml and its state in DIRECTORY. By default Bacalhau probes the
# cloud metadata address, sends analytics, checks for updates, listens on all interfaces and uses Docker.
set -eu

interfaces=$(sed -n 's/^ *\([^ :]*\):.*/\1/p' /proc/net/dev | xargs)
if [ "$interfaces" != lo ]; then
	echo "refusing to run Bacalhau with the network interfaces '$interfaces': use a namespace that has only a loopback" >&2
	exit 1
fi

config=$(realpath "$(dirname "$0")/config.yaml")
program=$(realpath "$(command -v "${BACALHAU:-bacalhau}")")
# Bacalhau reads .env in its working directory, and the environment overrides config.yaml.
cd "$1"
shift
# A network namespace does not hide Docker's Unix socket, so DOCKER_HOST names one that does not exist.
exec env -i HOME="$PWD" TMPDIR="$PWD" DOCKER_HOST="unix://$PWD/no-docker.sock" AWS_EC2_METADATA_DISABLED=true \
	BACALHAU_DISABLEANALYTICS=true BACALHAU_UPDATECONFIG_INTERVAL=0 \
	BACALHAU_API_HOST=127.0.0.1 BACALHAU_ORCHESTRATOR_HOST=127.0.0.1 \
	"$program" --config "$config" "$@"
