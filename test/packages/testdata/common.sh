# Functions for the scripts that run in a scratch root.

sudo() {
    if [ "$1" = -u ]; then runuser -u "$2" -- "${@:3}"; else "$@"; fi
}

# "! command" would not end a script under set -e.
not() {
    if "$@"; then return 1; fi
}

wait_until_ready() {
    for _ in $(seq 600); do
        if "$@" cluster-service health ready >/dev/null 2>&1; then return; fi
        sleep 0.1
    done
    cat /tmp/peer.log
    return 1
}

add_file() {
    seq 300000 >/tmp/file
    cid=$(cluster-ctl add -Q --wait /tmp/file)
    read_file
}

read_file() {
    [[ $(cluster-ctl status "$cid") == *PINNED* ]]
    cluster-ctl cat "$cid" | cmp - /tmp/file
}

check_version() {
    [[ $(cluster-service --version) == *" $1" ]]
    [[ $(cluster-ctl --version) == *" $1" ]]
}

# Stands in for a running systemd: it starts the installed unit's command as the unit's user, and
# logs each call. TestSystemdRecipe covers the unit's sandbox.
boot_systemd() {
    mkdir -p /run/systemd/system
    cat >/usr/local/bin/systemctl <<'END'
#!/bin/bash -eu
echo "$*" >>/tmp/systemctl.log
directive() { cat /usr/{local/,}lib/systemd/system/holdfast.service 2>/dev/null | sed -n "s/^$1=//p"; }
running() { pid=$(cat /run/peer.pid 2>/dev/null) && grep -qs '^State:.[^Z]' "/proc/$pid/status"; }
stop() { if running; then kill "$pid"; fi; while running; do sleep 0.1; done; }
start() {
    setpriv --reuid "$(directive User)" --regid "$(directive Group)" --init-groups \
        env $(directive Environment) CLUSTER_IPFS_PUBLIC=false CLUSTER_DISK_RESERVE=0 $(directive ExecStart) >>/tmp/peer.log 2>&1 &
    echo $! >/run/peer.pid
}
case " $* " in
*" enable --now "*) /bin/systemctl --root=/ enable holdfast; start ;;
*" is-enabled "*) /bin/systemctl --root=/ is-enabled holdfast ;;
*" is-active "*) running ;;
*" restart "*) stop; start ;;
*" stop "*) stop ;;
*" daemon-reload "*) ;;
*) echo "unexpected: systemctl $*" >&2; exit 64 ;;
esac
END
    chmod +x /usr/local/bin/systemctl
}

journalctl() { :; }
