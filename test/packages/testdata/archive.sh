# The archive as a service. INSTALL and START are commands of docs/install.md.
boot_systemd
eval "$INSTALL"
rm -r holdfast
check_version "$VERSION"
test -s /usr/local/share/man/man8/cluster-service.8 -a -s /usr/local/share/bash-completion/completions/cluster-ctl
eval "$START"
wait_until_ready sudo -u holdfast
add_file
