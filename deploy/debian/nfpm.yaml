# The Debian package. This is a Go template: internal/version/release fills it, and tools/deb reads the result.
name: holdfast
version: "{{.Version}}"
version_schema: none
arch: "{{.Arch}}"
mtime: {{.Time.Format "2006-01-02T15:04:05Z"}}
section: net
maintainer: {{.Maintainer}}
homepage: https://github.com/holdfast-ipfs/holdfast
description: |-
  pinning cluster for IPFS
  Holdfast keeps IPFS content on several machines. It places the copies,
  fetches them, and repairs them when a machine fails.

  This package contains the peer (cluster-service) and its command-line client
  (cluster-ctl). The service stays off until it is configured and enabled.
depends:
  - systemd | systemd-standalone-sysusers | systemd-sysusers
  - systemd | systemd-standalone-tmpfiles | systemd-tmpfiles
{{- with .Libc}}
  - libc6 (>= {{.}})
{{- end}}
recommends:
  - ca-certificates
suggests:
  - fuse3
deb:
  compression: gzip:6
scripts:
  postinstall: {{source "deploy/debian/postinst" | printf "%q"}}
  preremove: {{source "deploy/debian/prerm" | printf "%q"}}
  postremove: {{source "deploy/debian/postrm" | printf "%q"}}
disable_globbing: true
contents:
{{- range .Files}}
  - src: {{printf "%q" .Source}}
    dst: /usr/{{.Name}}
    file_info: {mode: {{printf "%#o" .Mode}}}
{{- end}}
