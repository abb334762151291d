# The life of the Debian package. INSTALL and START are commands of docs/install.md.
boot_systemd
apt() { dpkg --no-triggers --install "$2"; }

# Installing starts nothing and creates no peer.
eval "$INSTALL"
check_version "$VERSION"
[ -z "$(dpkg --verify holdfast)" ]
not systemctl is-active holdfast
not systemctl is-enabled holdfast
[ -z "$(ss -Hlntu)" ]
[ -z "$(ls -A /var/lib/holdfast)" ]
[ "$(stat -c %a:%U:%G /var/lib/holdfast /etc/holdfast /etc/holdfast/peer.env | xargs)" = "700:holdfast:holdfast 750:root:holdfast 600:root:root" ]
[[ $(zcat /usr/share/man/man1/cluster-ctl.1.gz) == *".TH cluster-ctl 1"* ]]
[[ $(zcat /usr/share/man/man8/cluster-service.8.gz) == *".TH cluster-service 8"* ]]
[[ $(zcat /usr/share/doc/holdfast/THIRD-PARTY-LICENSES.gz) == *"github.com/hashicorp/raft v"*"Mozilla Public License"* ]]
pages=$(grep -aohE 'docs/(guides|operations)/[a-z-]+\.md' /usr/bin/cluster-service /usr/bin/cluster-ctl)
for page in $pages; do test -s "/usr/share/doc/holdfast/$page"; done
for program in cluster-ctl cluster-service; do
    bash -ec ". /usr/share/bash-completion/completions/$program; complete -p $program"
    test -s /usr/share/zsh/vendor-completions/_$program -a -s /usr/share/fish/vendor_completions.d/$program.fish
done

eval "$START"
wait_until_ready sudo -u holdfast
add_file
[ -z "$(ss -Hlnt '( sport >= :9094 and sport <= :9097 )' | grep -v ' 127\.0\.0\.1:')" ]

# An upgrade keeps the settings and leaves the peer running.
echo CLUSTER_LOG_LEVEL=info >>/etc/holdfast/peer.env
dpkg-deb --raw-extract holdfast_*.deb /tmp/next
sed -i 's/^Version: .*/&+next/' /tmp/next/DEBIAN/control
dpkg-deb -Znone --build /tmp/next /tmp/next.deb
: >/tmp/systemctl.log
[[ $(dpkg --no-triggers --install /tmp/next.deb) == *"systemctl restart holdfast"* ]]
grep -q daemon-reload /tmp/systemctl.log
not grep -E 'stop|start' /tmp/systemctl.log
grep -q CLUSTER_LOG_LEVEL /etc/holdfast/peer.env
systemctl is-enabled holdfast
read_file

# Removing stops the peer and keeps the settings.
dpkg --no-triggers --remove holdfast
not systemctl is-active holdfast
not test -e /usr/bin/cluster-service
grep -q CLUSTER_LOG_LEVEL /etc/holdfast/peer.env

# Purging keeps the data, the settings that may restrict access to it, and the operator's files.
touch /etc/holdfast/key.pem
[[ $(dpkg --no-triggers --purge holdfast) == *"/etc/holdfast/peer.env are kept"* ]]
[ "$(ls -A /etc/holdfast | xargs)" = "key.pem peer.env" ]
[ -z "$(find /etc/systemd /usr/lib/systemd /usr/share/doc -name 'holdfast*')" ]

dpkg --no-triggers --install /tmp/next.deb
grep -q CLUSTER_LOG_LEVEL /etc/holdfast/peer.env
not systemctl is-enabled holdfast
systemctl enable --now holdfast
wait_until_ready sudo -u holdfast
read_file

# Image builders run the scripts outside the target root, where they must leave this system alone.
: >/tmp/systemctl.log
mkdir -p /image/etc /image/var/lib/dpkg
echo root:x:0:0::/root:/bin/sh >/image/etc/passwd
echo root:x:0: >/image/etc/group
in_image() { dpkg --root=/image --force-script-chrootless --force-depends "$@"; }
in_image --install /tmp/next.deb
grep -q ^holdfast: /image/etc/passwd
test -f /image/etc/holdfast/peer.env
in_image --purge holdfast
not test -e /image/etc/holdfast
test -d /image/var/lib/holdfast -a -f /etc/holdfast/peer.env -a ! -s /tmp/systemctl.log
