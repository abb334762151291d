# Usage: root.sh EMPTY-DIRECTORY INPUT-DIRECTORY SCRIPT, in new mount, network and PID namespaces.
# Runs SCRIPT in a scratch root that has the host's packages, but no Go and no checkout. All
# writes go to a tmpfs. INPUT-DIRECTORY is copied to /root, the working directory.
set -eu
umask 022
mount --make-rprivate /
mount -t tmpfs -o mode=755 tmpfs "$1"
cd "$1"
for dir in /bin /sbin /lib /lib64 /usr /etc /var/lib/dpkg; do
    if [ -L $dir ]; then
        cp -P $dir .
    elif [ -d $dir ]; then
        mkdir -p .$dir .upper$dir .work$dir
        mount -t overlay -o "lowerdir=$dir,upperdir=$PWD/.upper$dir,workdir=$PWD/.work$dir" overlay .$dir
    fi
done
mkdir dev proc root run var/log
mkdir -m 1777 tmp
mount -t tmpfs -o mode=755 tmpfs usr/local
mkdir usr/local/bin
mount -t proc proc proc
for device in null zero urandom; do
    touch dev/$device
    mount --bind /dev/$device dev/$device
done
ln -s /proc/self/fd dev/fd
# Container images use these to leave out documents and to forbid stopping services.
rm -f etc/dpkg/dpkg.cfg.d/* usr/sbin/policy-rc.d
cp -RL "$2"/. root
ip link set lo up
exec chroot . env -i -C /root HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin bash -euxo pipefail -c "$3"
