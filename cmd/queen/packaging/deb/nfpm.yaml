# dist.sh sets the variables. Paths are relative to the repository root.
name: queen
arch: ${DEB_ARCH}
version: ${DEB_VERSION}
version_schema: none
section: net
priority: optional
maintainer: Queen maintainers
license: Apache-2.0
description: |-
  Kafka-protocol broker and HTTP queue on PostgreSQL
  Queen serves the Kafka protocol and an HTTP queue with exact deduplication
  from one log in PostgreSQL.
depends: [passwd]
# An external database needs no local PostgreSQL.
recommends: [postgresql (>= 14), ca-certificates]
contents:
  - {src: "${STAGE}/bin/queen", dst: /usr/bin/queen, expand: true}
  - {src: "${STAGE}/share/bash-completion", dst: /usr/share/bash-completion, type: tree, expand: true}
  - {src: "${STAGE}/share/zsh/site-functions/_queen", dst: /usr/share/zsh/vendor-completions/_queen, expand: true}
  - {src: "${STAGE}/share/fish", dst: /usr/share/fish, type: tree, expand: true}
  - {src: "${STAGE}/share/doc/queen", dst: /usr/share/doc/queen, type: tree, expand: true}
  - {src: "${STAGE}/share/queen", dst: /usr/share/queen, type: tree, expand: true}
  - {src: LICENSE, dst: /usr/share/doc/queen/copyright, file_info: {mode: 0644}}
  - {src: cmd/queen/packaging/deb/queen.service, dst: /usr/lib/systemd/system/queen.service, file_info: {mode: 0644}}
  # Do not change this file, not even a comment: dpkg would stop the upgrade with a question wherever it was edited.
  - {src: cmd/queen/packaging/deb/queen.yaml, dst: /etc/queen/queen.yaml, type: config|noreplace, file_info: {mode: 0644}}
scripts:
  postinstall: cmd/queen/packaging/deb/postinst
  preremove: cmd/queen/packaging/deb/prerm
  postremove: cmd/queen/packaging/deb/postrm
