# Sourced by the scripts that keep builds between runs and checkouts. The directory can be deleted at any time.
cache=${XDG_CACHE_HOME:-$HOME/.cache}/holdfast-test

# "cached DIRECTORY COMMAND..." creates DIRECTORY unless it exists. COMMAND fills a temporary directory, its last
# argument, which is then renamed. So an interrupted or concurrent build leaves no incomplete entry.
cached() (
    entry=$1
    shift
    [ ! -d "$entry" ] || exit 0
    mkdir -p "$(dirname "$entry")"
    work=$(mktemp -d "$entry.incomplete.XXXXXX")
    trap 'rm -rf "$work"' EXIT
    "$@" "$work"
    chmod 755 "$work"
    sync -f "$work"
    mv -T "$work" "$entry" 2>/dev/null || [ -d "$entry" ]
)
