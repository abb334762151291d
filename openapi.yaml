# Generated from the route table in restapi/routes.go. Do not edit; run: make references
openapi: 3.1.0
info:
  license:
    identifier: Apache-2.0
    name: Apache-2.0
  summary: The REST API of a peer.
  title: Holdfast
  version: 0.7.0
servers:
  - url: http://127.0.0.1:9094
security:
  - basic: []
  - bearer: []
  - {}
paths:
  /add:
    post:
      description: 'Scope: `add`.'
      operationId: postAdd
      parameters:
        - description: 'accept a CAR that lacks blocks or a root, as one part of a split CAR; default: true, unless the request has `shard`, `erasure` or the header `X-Stream-End`'
          in: query
          name: partial
          schema:
            type: boolean
        - description: '`unixfs` for files, `car` for a CAR with one root, or in `POST /add` also one part of a split CAR; default: `unixfs`. `unixfs-v1-2025` is `unixfs` with that `cid-profile`, and is refused by peers that would ignore the profile'
          in: query
          name: format
          schema:
            type: string
        - description: '`unixfs-v1-2025` for the CIDs of that [profile](../reference/cid-profile.md); it changes the defaults of `chunker`, `raw-leaves` and `cid-version`'
          in: query
          name: cid-profile
          schema:
            type: string
        - description: '`balanced` or `trickle`; default: `balanced`'
          in: query
          name: layout
          schema:
            type: string
        - description: '`size-N`, `rabin-MIN-AVG-MAX` or `buzhash`; default: `size-262144`'
          in: query
          name: chunker
          schema:
            type: string
        - description: 'store leaves as raw blocks; default: true with CID version 1'
          in: query
          name: raw-leaves
          schema:
            type: boolean
        - description: '`0` or `1`; default: 0, or 1 if the hash is not `sha2-256`'
          in: query
          name: cid-version
          schema:
            type: integer
        - description: 'name of the hash function; default: `sha2-256`'
          in: query
          name: hash
          schema:
            type: string
        - description: wrap the files in a directory
          in: query
          name: wrap-with-directory
          schema:
            type: boolean
        - description: write to one holder only, preferably this peer; the other holders fetch from it
          in: query
          name: local
          schema:
            type: boolean
        - description: also stream the number of bytes read
          in: query
          name: progress
          schema:
            type: boolean
        - description: 'if false, return one JSON array at the end; default: true'
          in: query
          name: stream-channels
          schema:
            type: boolean
        - description: write the blocks without pinning them
          in: query
          name: no-pin
          schema:
            type: boolean
        - description: compute the CIDs without writing anything
          in: query
          name: only-hash
          schema:
            type: boolean
        - description: the approximate size of an upload with one root, which can then be written directly in the [erasure code of its namespace](namespaces.md#erasure-code-for-large-pins)
          in: query
          name: expected-size
          schema:
            type: string
        - description: accepted for compatibility with IPFS Cluster; has no effect
          in: query
          name: recursive
          schema:
            type: boolean
        - description: accepted for compatibility with IPFS Cluster; has no effect
          in: query
          name: hidden
          schema:
            type: boolean
        - description: not supported; must be false
          in: query
          name: nocopy
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/pin-name'
        - $ref: '#/components/parameters/pin-mode'
        - $ref: '#/components/parameters/pin-max-depth'
        - $ref: '#/components/parameters/pin-replication-min'
        - $ref: '#/components/parameters/pin-replication-max'
        - $ref: '#/components/parameters/pin-replication'
        - $ref: '#/components/parameters/pin-shard-size'
        - $ref: '#/components/parameters/pin-user-allocations'
        - $ref: '#/components/parameters/pin-expire-in'
        - $ref: '#/components/parameters/pin-expire-at'
        - $ref: '#/components/parameters/pin-meta-KEY'
        - $ref: '#/components/parameters/pin-pin-update'
        - $ref: '#/components/parameters/pin-origins'
        - $ref: '#/components/parameters/pin-priority'
        - $ref: '#/components/parameters/pin-protect'
        - $ref: '#/components/parameters/pin-require'
        - $ref: '#/components/parameters/pin-avoid'
        - $ref: '#/components/parameters/pin-spread-by'
        - $ref: '#/components/parameters/pin-max-size'
        - $ref: '#/components/parameters/pin-shard'
        - $ref: '#/components/parameters/pin-erasure'
        - $ref: '#/components/parameters/pin-prefer'
      requestBody:
        content:
          multipart/form-data:
            schema:
              type: object
        description: one part per file and directory, with its path as the file name
        required: true
      responses:
        "200":
          content:
            application/json:
              example:
                allocations:
                  - 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                cid: QmWATWQ7fVPP2EFGu71UkfnqhYXDYH566qy47CnJDgvs8u
                name: hello.txt
                size: 13
              schema:
                anyOf:
                  - $ref: '#/components/schemas/AddedOutput'
                  - items:
                      $ref: '#/components/schemas/AddedOutput'
                    type: array
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "409":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_enough_peers
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "413":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: too_large
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        "507":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_space
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Adds files and pins them. Each file and directory is reported when it is complete, the root last.
  /allocations:
    get:
      description: 'Scope: `read`.'
      operationId: getAllocations
      parameters:
        - description: synonym of `type`
          in: query
          name: filter
          schema:
            type: string
        - description: add each pin's size as `blocks` and `bytes`; slower, because the holders are queried
          in: query
          name: size
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/filter-name'
        - $ref: '#/components/parameters/filter-name-prefix'
        - $ref: '#/components/parameters/filter-meta-KEY'
        - $ref: '#/components/parameters/filter-peer'
        - $ref: '#/components/parameters/filter-type'
        - $ref: '#/components/parameters/filter-created-after'
        - $ref: '#/components/parameters/filter-created-before'
        - $ref: '#/components/parameters/pagination-after'
        - $ref: '#/components/parameters/pagination-limit'
        - $ref: '#/components/parameters/pagination-count'
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                allocations:
                  - 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  - 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                expire_at: "0001-01-01T00:00:00Z"
                max_depth: -1
                metadata:
                  project: a
                mode: recursive
                name: docs
                origins: null
                pin_update: null
                reference: null
                replication_factor_max: 2
                replication_factor_min: 2
                revision: 12
                shard_size: 0
                timestamp: "2026-11-20T23:35:21Z"
                type: pin
                user_allocations: null
              schema:
                anyOf:
                  - $ref: '#/components/schemas/Pin'
                  - $ref: '#/components/schemas/SizedPin'
                  - $ref: '#/components/schemas/Count'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the pinset in CID byte order.
  /allocations/{cid}:
    get:
      description: 'Scope: `read`.'
      operationId: getAllocationsCid
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                allocations:
                  - 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  - 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                expire_at: "0001-01-01T00:00:00Z"
                max_depth: -1
                metadata:
                  project: a
                mode: recursive
                name: docs
                origins: null
                pin_update: null
                reference: null
                replication_factor_max: 2
                replication_factor_min: 2
                revision: 12
                shard_size: 0
                timestamp: "2026-11-20T23:35:21Z"
                type: pin
                user_allocations: null
              schema:
                $ref: '#/components/schemas/Pin'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Returns the pinset entry of a CID.
  /audit:
    get:
      description: 'Scope: `read`.'
      operationId: getAudit
      parameters:
        - description: only records about this CID
          in: query
          name: cid
          schema:
            type: string
        - description: 'only records of this namespace, which may have been removed; default: all'
          in: query
          name: namespace
          schema:
            type: string
        - description: only changes made with the token of this ID
          in: query
          name: token
          schema:
            type: string
        - description: only records from this time on
          in: query
          name: since
          schema:
            type: string
        - description: start after this log index, the `index` of the last record of the previous page
          in: query
          name: after
          schema:
            minimum: 0
            type: integer
        - description: 'stop after this many records and any others with the same `index`; default: no limit'
          in: query
          name: limit
          schema:
            minimum: 0
            type: integer
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                action: pin
                cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                from: 192.0.2.1
                index: 12
                namespace: acme
                time: "2026-11-20T23:35:21Z"
                token: 3f9a1c0b7d2e4856
              schema:
                $ref: '#/components/schemas/AuditRecord'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists who changed what and when, oldest first. Without the scope `admin`, a token gets the records of its own namespace.
  /backup/blocks:
    post:
      description: 'Scope: `admin`.'
      operationId: postBackupBlocks
      requestBody:
        content:
          application/octet-stream:
            schema:
              type: object
        description: Up to 512 lines, each with the CID of a block, a space, and the CID of a pin that contains it.
        required: true
      responses:
        "200":
          content:
            application/octet-stream:
              schema:
                format: binary
                type: string
          description: success
        "413":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: too_large
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Downloads blocks from the members, never from the IPFS network. Each answer, in any order, is a line with the number of the request's line, from 0, and either the size of the block, which follows, or `not_found` or `unavailable`.
  /backup/pinset:
    post:
      description: 'Scope: `admin`.'
      operationId: postBackupPinset
      responses:
        "200":
          content:
            application/octet-stream:
              schema:
                format: binary
                type: string
          description: success
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: 'Downloads the pinset for a [content backup](../operations/backup.md): a line of JSON with the fields `cluster`, `index`, `stale` and `secrets`, and then a gzipped export. It needs no leader.'
  /backup/schedule:
    delete:
      description: 'Scope: `admin`.'
      operationId: deleteBackupSchedule
      responses:
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Removes the schedule with its credentials, and stops its backup. The snapshots stay.
    post:
      description: 'Scope: `admin`.'
      operationId: postBackupSchedule
      parameters:
        - description: 'the options to reset: archive, keep, keep-daily, keep-last, keep-monthly, keep-weekly, keep-within, limit-rate, recipient, s3-cacert, s3-region, skip-secrets'
          in: query
          name: clear
          schema:
            type: string
        - description: reset every option that the body does not give
          in: query
          name: replace-options
          schema:
            type: boolean
      requestBody:
        content:
          application/octet-stream:
            schema:
              type: object
        description: 'A JSON object with the fields of `schedule` in the response and, for a bucket, `credentials`: an object with `access_key`, `secret_key` and optionally `session_token`.'
        required: true
      responses:
        "200":
          content:
            application/json:
              example:
                next: "2026-01-02T03:04:05Z"
                overdue: false
                pending: false
                schedule:
                  archive: 5f0c3a9e7b1d4c628e90a1b2c3d4e5f6
                  every_seconds: 86400
                  keep:
                    daily: 7
                  target: /mnt/backup
              schema:
                $ref: '#/components/schemas/BackupStatus'
          description: success
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "413":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: too_large
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Sets or changes the schedule of content backups, if the leader can write to the archive. The archive must exist. A field that is absent, empty or 0 keeps its value. A cluster with IPNS keys or webhooks needs `recipients` or `skip_secrets`. A scheduled backup in progress starts again with the new settings.
  /backup/schedule/run:
    post:
      description: 'Scope: `admin`.'
      operationId: postBackupScheduleRun
      responses:
        "200":
          content:
            application/json:
              example:
                next: "2026-01-02T03:04:05Z"
                overdue: false
                pending: false
                schedule:
                  archive: 5f0c3a9e7b1d4c628e90a1b2c3d4e5f6
                  every_seconds: 86400
                  keep:
                    daily: 7
                  target: /mnt/backup
              schema:
                $ref: '#/components/schemas/BackupStatus'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Makes the leader start a scheduled backup now, or after the one in progress. It does not wait for it.
  /backup/secrets:
    post:
      description: 'Scope: `admin`.'
      operationId: postBackupSecrets
      requestBody:
        content:
          application/octet-stream:
            schema:
              type: object
        description: The public keys that can decrypt the response, one per line.
        required: true
      responses:
        "200":
          content:
            application/octet-stream:
              schema:
                format: binary
                type: string
          description: success
        "413":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: too_large
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Downloads the webhooks and the keys of all namespaces, encrypted with age.
  /backup/status:
    get:
      description: 'Scope: `admin`.'
      operationId: getBackupStatus
      responses:
        "200":
          content:
            application/json:
              example:
                next: "2026-01-02T03:04:05Z"
                overdue: false
                pending: false
                schedule:
                  archive: 5f0c3a9e7b1d4c628e90a1b2c3d4e5f6
                  every_seconds: 86400
                  keep:
                    daily: 7
                  target: /mnt/backup
              schema:
                $ref: '#/components/schemas/BackupStatus'
          description: success
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Returns the schedule of content backups, its last outcome and its progress.
  /capabilities:
    get:
      description: 'Scope: any.'
      operationId: getCapabilities
      responses:
        "200":
          content:
            application/json:
              example:
                routes:
                  - method: POST
                    parameters:
                      - local
                      - namespace
                    path: /pins/recover
                  - method: POST
                    parameters:
                      - local
                      - namespace
                    path: /pins/sync
                  - method: POST
                    parameters:
                      - clear
                      - replace-options
                      - force
                      - name
                      - mode
                      - max-depth
                      - replication-min
                      - replication-max
                      - replication
                      - shard-size
                      - user-allocations
                      - expire-in
                      - expire-at
                      - meta-KEY
                      - pin-update
                      - origins
                      - priority
                      - protect
                      - require
                      - avoid
                      - spread-by
                      - max-size
                      - shard
                      - erasure
                      - prefer
                      - namespace
                    path: /pins/{cid}
                  - method: POST
                    parameters:
                      - line
                      - dry-run
                      - namespace
                    path: /pins
                  - method: POST
                    parameters:
                      - partial
                      - format
                      - cid-profile
                      - layout
                      - chunker
                      - raw-leaves
                      - cid-version
                      - hash
                      - wrap-with-directory
                      - local
                      - progress
                      - stream-channels
                      - no-pin
                      - only-hash
                      - expected-size
                      - recursive
                      - hidden
                      - nocopy
                      - name
                      - mode
                      - max-depth
                      - replication-min
                      - replication-max
                      - replication
                      - shard-size
                      - user-allocations
                      - expire-in
                      - expire-at
                      - meta-KEY
                      - pin-update
                      - origins
                      - priority
                      - protect
                      - require
                      - avoid
                      - spread-by
                      - max-size
                      - shard
                      - erasure
                      - prefer
                      - namespace
                    path: /add
                  - method: POST
                    parameters:
                      - clear
                      - replace-options
                      - force
                      - name
                      - mode
                      - max-depth
                      - replication-min
                      - replication-max
                      - replication
                      - shard-size
                      - user-allocations
                      - expire-in
                      - expire-at
                      - meta-KEY
                      - pin-update
                      - origins
                      - priority
                      - protect
                      - require
                      - avoid
                      - spread-by
                      - max-size
                      - shard
                      - erasure
                      - prefer
                      - namespace
                    path: /pins/ipfs/{path...}
                  - method: POST
                    parameters:
                      - clear
                      - replace-options
                      - force
                      - name
                      - mode
                      - max-depth
                      - replication-min
                      - replication-max
                      - replication
                      - shard-size
                      - user-allocations
                      - expire-in
                      - expire-at
                      - meta-KEY
                      - pin-update
                      - origins
                      - priority
                      - protect
                      - require
                      - avoid
                      - spread-by
                      - max-size
                      - shard
                      - erasure
                      - prefer
                      - namespace
                    path: /pins/ipns/{path...}
                  - method: POST
                    parameters:
                      - clear
                      - replace-options
                      - force
                      - name
                      - mode
                      - max-depth
                      - replication-min
                      - replication-max
                      - replication
                      - shard-size
                      - user-allocations
                      - expire-in
                      - expire-at
                      - meta-KEY
                      - pin-update
                      - origins
                      - priority
                      - protect
                      - require
                      - avoid
                      - spread-by
                      - max-size
                      - shard
                      - erasure
                      - prefer
                      - namespace
                    path: /pins/ipld/{path...}
                  - method: POST
                    parameters:
                      - local
                      - namespace
                    path: /pins/{cid}/recover
                  - method: POST
                    parameters:
                      - local
                      - namespace
                    path: /pins/{cid}/sync
                  - method: DELETE
                    parameters:
                      - force
                      - confirm
                      - name
                      - dry-run
                      - namespace
                    path: /pins/{cid}
                  - method: DELETE
                    parameters:
                      - force
                      - confirm
                      - name
                      - dry-run
                      - namespace
                    path: /pins/ipfs/{path...}
                  - method: DELETE
                    parameters:
                      - force
                      - confirm
                      - name
                      - dry-run
                      - namespace
                    path: /pins/ipns/{path...}
                  - method: DELETE
                    parameters:
                      - force
                      - confirm
                      - name
                      - dry-run
                      - namespace
                    path: /pins/ipld/{path...}
                  - method: POST
                    parameters:
                      - namespace
                    path: /unpins/{token}
                  - method: GET
                    parameters:
                      - filter
                      - size
                      - name
                      - name-prefix
                      - meta-KEY
                      - peer
                      - type
                      - created-after
                      - created-before
                      - after
                      - limit
                      - count
                      - consistent
                      - local-read
                      - wait-index
                      - namespace
                    path: /allocations
                  - method: GET
                    parameters:
                      - filter
                      - size
                      - name
                      - name-prefix
                      - meta-KEY
                      - peer
                      - type
                      - created-after
                      - created-before
                      - after
                      - limit
                      - count
                      - consistent
                      - local-read
                      - wait-index
                      - namespace
                    path: /pinlist
                  - method: GET
                    parameters:
                      - consistent
                      - local-read
                      - wait-index
                      - namespace
                    path: /allocations/{cid}
                  - method: GET
                    parameters:
                      - filter
                      - cids
                      - local
                      - omit-remote
                      - name
                      - name-prefix
                      - meta-KEY
                      - peer
                      - type
                      - created-after
                      - created-before
                      - after
                      - limit
                      - count
                      - consistent
                      - local-read
                      - wait-index
                      - namespace
                    path: /pins
                  - method: GET
                    parameters:
                      - local
                      - omit-remote
                      - consistent
                      - local-read
                      - wait-index
                      - namespace
                    path: /pins/{cid}
                  - method: GET
                    parameters:
                      - consistent
                      - local-read
                      - wait-index
                      - namespace
                    path: /pins/{cid}/explain
                  - method: GET
                    parameters:
                      - since
                      - follow
                      - consistent
                      - local-read
                      - wait-index
                      - namespace
                    path: /changes
                  - method: GET
                    parameters:
                      - consistent
                      - local-read
                      - wait-index
                    path: /id
                  - method: GET
                    parameters: []
                    path: /version
                  - method: GET
                    parameters: []
                    path: /capabilities
                  - method: GET
                    parameters:
                      - consistent
                      - local-read
                      - wait-index
                    path: /peers
                  - method: POST
                    parameters: []
                    path: /peers
                  - method: DELETE
                    parameters:
                      - force
                    path: /peers/{peer}
                  - method: POST
                    parameters: []
                    path: /peers/{peer}/promote
                  - method: POST
                    parameters: []
                    path: /peers/{peer}/demote
                  - method: POST
                    parameters: []
                    path: /peers/{peer}/auto
                  - method: POST
                    parameters: []
                    path: /peers/{peer}/lead
                  - method: GET
                    parameters: []
                    path: /peers/{peer}/drain
                  - method: POST
                    parameters: []
                    path: /peers/{peer}/drain
                  - method: DELETE
                    parameters: []
                    path: /peers/{peer}/drain
                  - method: POST
                    parameters:
                      - local
                      - progress
                    path: /ipfs/gc
                  - method: GET
                    parameters: []
                    path: /ipfs/pins
                  - method: DELETE
                    parameters: []
                    path: /ipfs/pins/{cid}
                  - method: POST
                    parameters: []
                    path: /ipfs/pins/handover
                  - method: GET
                    parameters: []
                    path: /repair
                  - method: GET
                    parameters: []
                    path: /maintenance
                  - method: POST
                    parameters:
                      - peer
                      - for
                    path: /maintenance
                  - method: DELETE
                    parameters:
                      - peer
                    path: /maintenance
                  - method: GET
                    parameters: []
                    path: /rebalance
                  - method: GET
                    parameters: []
                    path: /rebalance/plan
                  - method: POST
                    parameters: []
                    path: /rebalance
                  - method: DELETE
                    parameters: []
                    path: /rebalance
                  - method: GET
                    parameters:
                      - peer
                    path: /scrub
                  - method: POST
                    parameters:
                      - peer
                    path: /scrub
                  - method: POST
                    parameters:
                      - peer
                      - for
                    path: /scrub/pause
                  - method: GET
                    parameters:
                      - nonce
                      - namespace
                    path: /pins/{cid}/proof
                  - method: GET
                    parameters:
                      - name
                      - name-prefix
                      - meta-KEY
                      - peer
                      - type
                      - created-after
                      - created-before
                      - consistent
                      - local-read
                      - wait-index
                      - namespace
                    path: /usage
                  - method: GET
                    parameters: []
                    path: /policy
                  - method: GET
                    parameters:
                      - from-min
                      - from-max
                    path: /policy/diff
                  - method: POST
                    parameters:
                      - from-min
                      - from-max
                    path: /policy
                  - method: DELETE
                    parameters: []
                    path: /policy
                  - method: GET
                    parameters: []
                    path: /health
                  - method: GET
                    parameters: []
                    path: /health/ready
                  - method: GET
                    parameters:
                      - history
                    path: /health/alerts
                  - method: POST
                    parameters: []
                    path: /token
                  - method: GET
                    parameters: []
                    path: /metrics
                  - method: GET
                    parameters: []
                    path: /health/graph
                  - method: GET
                    parameters: []
                    path: /health/bandwidth
                  - method: GET
                    parameters: []
                    path: /monitor/metrics
                  - method: GET
                    parameters: []
                    path: /monitor/metrics/{name}
                  - method: POST
                    parameters:
                      - head
                      - access-head
                      - replication-min
                      - replication-max
                      - replication
                      - origins
                      - priority
                      - protect
                      - require
                      - avoid
                      - spread-by
                      - namespace
                    path: /orbitdb/{manifest}
                  - method: GET
                    parameters:
                      - consistent
                      - local-read
                      - wait-index
                      - namespace
                    path: /orbitdb
                  - method: GET
                    parameters:
                      - consistent
                      - local-read
                      - wait-index
                      - namespace
                    path: /orbitdb/{manifest}
                  - method: DELETE
                    parameters:
                      - force
                      - confirm
                      - namespace
                    path: /orbitdb/{manifest}
                  - method: GET
                    parameters:
                      - type
                      - cid
                      - after
                      - oldest
                      - follow
                      - consistent
                      - local-read
                      - wait-index
                      - namespace
                    path: /events
                  - method: GET
                    parameters:
                      - always-ok
                    path: /health/check
                  - method: GET
                    parameters:
                      - history
                    path: /overview
                  - method: GET
                    parameters:
                      - key
                    path: /download/{name}
                  - method: GET
                    parameters:
                      - namespace
                    path: /content/stat/ipfs/{path...}
                  - method: GET
                    parameters:
                      - namespace
                    path: /content/stat/ipns/{path...}
                  - method: GET
                    parameters:
                      - offset
                      - limit
                      - namespace
                    path: /content/ls/ipfs/{path...}
                  - method: GET
                    parameters:
                      - offset
                      - limit
                      - namespace
                    path: /content/ls/ipns/{path...}
                  - method: GET
                    parameters:
                      - filename
                      - namespace
                    path: /content/file/ipfs/{path...}
                  - method: GET
                    parameters:
                      - filename
                      - namespace
                    path: /content/file/ipns/{path...}
                  - method: GET
                    parameters:
                      - filename
                      - namespace
                    path: /content/tar/ipfs/{path...}
                  - method: GET
                    parameters:
                      - filename
                      - namespace
                    path: /content/tar/ipns/{path...}
                  - method: GET
                    parameters:
                      - filename
                      - namespace
                    path: /content/car/ipfs/{path...}
                  - method: GET
                    parameters:
                      - filename
                      - namespace
                    path: /content/car/ipns/{path...}
                  - method: POST
                    parameters:
                      - namespace
                    path: /publications
                  - method: GET
                    parameters:
                      - consistent
                      - local-read
                      - wait-index
                      - namespace
                    path: /publications
                  - method: DELETE
                    parameters:
                      - namespace
                    path: /publications
                  - method: GET
                    parameters: []
                    path: /names/{key}
                  - method: POST
                    parameters:
                      - cid
                      - previous
                      - name
                    path: /names/{key}
                  - method: POST
                    parameters:
                      - url
                      - type
                      - name
                      - all-namespaces
                      - namespace
                    path: /webhooks
                  - method: GET
                    parameters:
                      - namespace
                      - consistent
                      - local-read
                      - wait-index
                    path: /webhooks
                  - method: GET
                    parameters:
                      - consistent
                      - local-read
                      - wait-index
                    path: /webhooks/{webhook}
                  - method: GET
                    parameters:
                      - consistent
                      - local-read
                      - wait-index
                    path: /webhooks/{webhook}/failures
                  - method: POST
                    parameters: []
                    path: /webhooks/{webhook}/test
                  - method: POST
                    parameters: []
                    path: /webhooks/{webhook}/retry
                  - method: DELETE
                    parameters: []
                    path: /webhooks/{webhook}
                  - method: POST
                    parameters:
                      - keep
                      - interval
                      - pinset
                      - clear
                      - replace-options
                      - name
                      - mode
                      - max-depth
                      - replication-min
                      - replication-max
                      - replication
                      - shard-size
                      - user-allocations
                      - expire-in
                      - expire-at
                      - meta-KEY
                      - pin-update
                      - origins
                      - priority
                      - protect
                      - require
                      - avoid
                      - spread-by
                      - max-size
                      - shard
                      - erasure
                      - prefer
                      - namespace
                    path: /follows/ipns/{follow}
                  - method: GET
                    parameters:
                      - consistent
                      - local-read
                      - wait-index
                      - namespace
                    path: /follows
                  - method: GET
                    parameters:
                      - consistent
                      - local-read
                      - wait-index
                      - namespace
                    path: /follows/ipns/{follow}
                  - method: POST
                    parameters:
                      - namespace
                    path: /follows/ipns/{follow}/check
                  - method: DELETE
                    parameters:
                      - keep-pins
                      - namespace
                    path: /follows/ipns/{follow}
                  - method: GET
                    parameters:
                      - consistent
                      - local-read
                      - wait-index
                    path: /namespaces
                  - method: GET
                    parameters:
                      - consistent
                      - local-read
                      - wait-index
                    path: /namespaces/{name}
                  - method: POST
                    parameters:
                      - max-bytes
                      - max-pins
                      - max-pending
                      - max-rate
                      - max-replication
                      - unpin-guard
                      - trash
                      - erasure
                      - erasure-min-size
                      - erasure-allowed
                    path: /namespaces/{name}
                  - method: PATCH
                    parameters:
                      - max-bytes
                      - max-pins
                      - max-pending
                      - max-rate
                      - max-replication
                      - unpin-guard
                      - trash
                      - erasure
                      - erasure-min-size
                      - erasure-allowed
                    path: /namespaces/{name}
                  - method: DELETE
                    parameters:
                      - force
                    path: /namespaces/{name}
                  - method: GET
                    parameters:
                      - since
                      - format
                      - gb-months
                      - month
                      - traffic
                      - consistent
                      - local-read
                      - wait-index
                    path: /namespaces/{name}/usage
                  - method: GET
                    parameters:
                      - since
                      - format
                      - gb-months
                      - month
                      - traffic
                      - consistent
                      - local-read
                      - wait-index
                    path: /usage/namespaces
                  - method: POST
                    parameters:
                      - namespace
                      - scope
                      - name
                      - expire-in
                      - expire-at
                    path: /tokens
                  - method: GET
                    parameters:
                      - namespace
                      - consistent
                      - local-read
                      - wait-index
                    path: /tokens
                  - method: DELETE
                    parameters: []
                    path: /tokens/{id}
                  - method: GET
                    parameters:
                      - cid
                      - namespace
                      - token
                      - since
                      - after
                      - limit
                      - consistent
                      - local-read
                      - wait-index
                    path: /audit
                  - method: POST
                    parameters:
                      - expiry
                      - format
                      - cid-profile
                      - layout
                      - chunker
                      - raw-leaves
                      - cid-version
                      - hash
                      - wrap-with-directory
                      - local
                      - no-pin
                      - only-hash
                      - name
                      - mode
                      - max-depth
                      - replication-min
                      - replication-max
                      - replication
                      - shard-size
                      - user-allocations
                      - expire-in
                      - expire-at
                      - meta-KEY
                      - pin-update
                      - origins
                      - priority
                      - protect
                      - require
                      - avoid
                      - spread-by
                      - max-size
                      - shard
                      - erasure
                      - prefer
                      - namespace
                    path: /upload-urls
                  - method: POST
                    parameters:
                      - filename
                    path: /upload/{secret}
                  - method: OPTIONS
                    parameters:
                      - namespace
                    path: /uploads
                  - method: POST
                    parameters:
                      - filename
                      - format
                      - cid-profile
                      - layout
                      - chunker
                      - raw-leaves
                      - cid-version
                      - hash
                      - wrap-with-directory
                      - local
                      - no-pin
                      - only-hash
                      - name
                      - mode
                      - max-depth
                      - replication-min
                      - replication-max
                      - replication
                      - shard-size
                      - user-allocations
                      - expire-in
                      - expire-at
                      - meta-KEY
                      - pin-update
                      - origins
                      - priority
                      - protect
                      - require
                      - avoid
                      - spread-by
                      - max-size
                      - shard
                      - erasure
                      - prefer
                      - namespace
                    path: /uploads
                  - method: HEAD
                    parameters:
                      - namespace
                    path: /uploads/{id}
                  - method: PATCH
                    parameters:
                      - namespace
                    path: /uploads/{id}
                  - method: DELETE
                    parameters:
                      - namespace
                    path: /uploads/{id}
                  - method: GET
                    parameters:
                      - namespace
                    path: /uploads
                  - method: GET
                    parameters:
                      - peer
                    path: /disks
                  - method: POST
                    parameters:
                      - peer
                      - path
                      - force
                    path: /disks/retire
                  - method: POST
                    parameters:
                      - peer
                      - path
                    path: /disks/use
                  - method: GET
                    parameters: []
                    path: /peers/{peer}/removal-warnings
                  - method: GET
                    parameters:
                      - peer
                      - local
                    path: /workers
                  - method: POST
                    parameters:
                      - peers
                      - profile
                    path: /debug/bundle
                  - method: POST
                    parameters:
                      - reason
                    path: /namespaces/{name}/suspend
                  - method: POST
                    parameters: []
                    path: /namespaces/{name}/resume
                  - method: GET
                    parameters:
                      - limit
                      - cids
                      - since
                      - before
                      - consistent
                      - local-read
                      - wait-index
                      - namespace
                    path: /trash
                  - method: POST
                    parameters:
                      - all
                      - cids
                      - since
                      - before
                      - namespace
                    path: /trash/restore
                  - method: DELETE
                    parameters:
                      - all
                      - cids
                      - since
                      - before
                      - namespace
                    path: /trash
                  - method: POST
                    parameters: []
                    path: /secret/rotate
                  - method: GET
                    parameters: []
                    path: /secret
                  - method: POST
                    parameters:
                      - clear
                      - replace-options
                    path: /backup/schedule
                  - method: DELETE
                    parameters: []
                    path: /backup/schedule
                  - method: POST
                    parameters: []
                    path: /backup/schedule/run
                  - method: GET
                    parameters: []
                    path: /backup/status
                  - method: GET
                    parameters:
                      - namespace
                    path: /config
                  - method: POST
                    parameters:
                      - namespace
                    path: /config
                  - method: POST
                    parameters:
                      - to
                      - erasure
                      - shard-size
                      - namespace
                    path: /pins/{cid}/convert
                  - method: GET
                    parameters:
                      - name
                      - namespace
                    path: /sync/versions
                  - method: GET
                    parameters:
                      - name
                      - namespace
                    path: /sync/options
                  - method: POST
                    parameters:
                      - name
                      - namespace
                    path: /sync/options
                  - method: GET
                    parameters:
                      - cid
                      - size
                      - verify
                      - name
                      - mode
                      - max-depth
                      - replication-min
                      - replication-max
                      - replication
                      - shard-size
                      - user-allocations
                      - expire-in
                      - expire-at
                      - meta-KEY
                      - pin-update
                      - origins
                      - priority
                      - protect
                      - require
                      - avoid
                      - spread-by
                      - max-size
                      - shard
                      - erasure
                      - prefer
                      - namespace
                    path: /sync/check
                  - method: POST
                    parameters:
                      - namespace
                    path: /sync/links/{cid}
                  - method: POST
                    parameters:
                      - part
                      - name
                      - mode
                      - max-depth
                      - replication-min
                      - replication-max
                      - replication
                      - shard-size
                      - user-allocations
                      - expire-in
                      - expire-at
                      - meta-KEY
                      - pin-update
                      - origins
                      - priority
                      - protect
                      - require
                      - avoid
                      - spread-by
                      - max-size
                      - shard
                      - erasure
                      - prefer
                      - namespace
                    path: /sync/versions
                  - method: POST
                    parameters:
                      - name
                      - mode
                      - max-depth
                      - replication-min
                      - replication-max
                      - replication
                      - shard-size
                      - user-allocations
                      - expire-in
                      - expire-at
                      - meta-KEY
                      - pin-update
                      - origins
                      - priority
                      - protect
                      - require
                      - avoid
                      - spread-by
                      - max-size
                      - shard
                      - erasure
                      - prefer
                      - namespace
                    path: /sync/versions/{cid}
                  - method: POST
                    parameters:
                      - name
                      - keep
                      - force
                      - newest
                      - published
                      - size
                      - namespace
                    path: /sync/retire
                  - method: DELETE
                    parameters:
                      - name
                      - namespace
                    path: /sync/parts
                  - method: POST
                    parameters: []
                    path: /backup/pinset
                  - method: POST
                    parameters: []
                    path: /backup/secrets
                  - method: POST
                    parameters: []
                    path: /backup/blocks
                  - method: GET
                    parameters: []
                    path: /restore/tenants
                  - method: POST
                    parameters: []
                    path: /restore/check
                  - method: POST
                    parameters: []
                    path: /restore/blocks
                  - method: POST
                    parameters: []
                    path: /restore/records
                  - method: POST
                    parameters: []
                    path: /restore/content
                  - method: POST
                    parameters: []
                    path: /restore/secrets
                  - method: POST
                    parameters:
                      - reason
                    path: /denylist/{cid}
                  - method: GET
                    parameters:
                      - consistent
                      - local-read
                      - wait-index
                    path: /denylist
                  - method: DELETE
                    parameters: []
                    path: /denylist/{cid}
                  - method: GET
                    parameters:
                      - consistent
                      - local-read
                      - wait-index
                    path: /claims/{cid}
                  - method: DELETE
                    parameters: []
                    path: /claims/{cid}
                  - method: GET
                    parameters:
                      - address
                      - consistent
                      - local-read
                      - wait-index
                    path: /deny-target
                  - method: POST
                    parameters:
                      - name
                      - reason
                    path: /deny-name
                  - method: GET
                    parameters:
                      - after
                      - consistent
                      - local-read
                      - wait-index
                    path: /claims/{cid}/search
                  - method: POST
                    parameters:
                      - reason
                    path: /namespaces/{name}/suspend-sites
                  - method: POST
                    parameters:
                      - namespace
                    path: /publications/rekey
                  - method: POST
                    parameters:
                      - peer
                      - key
                      - namespace
                    path: /owned-names/{label}/adopt
                  - method: GET
                    parameters:
                      - consistent
                      - local-read
                      - wait-index
                      - namespace
                    path: /owned-names
                  - method: GET
                    parameters:
                      - consistent
                      - local-read
                      - wait-index
                      - namespace
                    path: /owned-names/{label}
                  - method: POST
                    parameters:
                      - namespace
                    path: /owned-names/{label}
                  - method: POST
                    parameters:
                      - path
                      - ttl
                      - lifetime
                      - pin
                      - min-sequence
                      - namespace
                    path: /owned-names/{label}/import
                  - method: POST
                    parameters:
                      - path
                      - ttl
                      - lifetime
                      - pin
                      - previous
                      - sequence
                      - namespace
                    path: /owned-names/{label}/publish
                  - method: POST
                    parameters:
                      - to
                      - namespace
                    path: /owned-names/{label}/rename
                  - method: POST
                    parameters:
                      - namespace
                    path: /owned-names/{label}/export
                  - method: DELETE
                    parameters:
                      - namespace
                    path: /owned-names/{label}
                  - method: GET
                    parameters:
                      - order
                      - status
                      - search
                      - after
                      - limit
                      - name
                      - name-prefix
                      - meta-KEY
                      - peer
                      - type
                      - created-after
                      - created-before
                      - consistent
                      - local-read
                      - wait-index
                      - namespace
                    path: /sorted-pins
                  - method: POST
                    parameters:
                      - content
                      - expiry
                      - format
                      - filename
                      - namespace
                    path: /download-links
                  - method: GET
                    parameters:
                      - consistent
                      - local-read
                      - wait-index
                      - namespace
                    path: /download-links
                  - method: DELETE
                    parameters: []
                    path: /download-links/{id}
              schema:
                $ref: '#/components/schemas/Capabilities'
          description: success
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists this peer's routes and the query parameters that each supports. Peers of release 0.6 and earlier only warn of unknown parameters, so check here before you rely on a new one.
  /changes:
    get:
      description: 'Scope: `read`.'
      operationId: getChanges
      parameters:
        - description: log index (required); 0 works until the feed is first trimmed
          in: query
          name: since
          schema:
            minimum: 0
            type: integer
        - description: keep the response open and stream new changes
          in: query
          name: follow
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                index: 12
                pin:
                  allocations:
                    - 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    - 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                  cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                  expire_at: "0001-01-01T00:00:00Z"
                  max_depth: -1
                  metadata:
                    project: a
                  mode: recursive
                  name: docs
                  origins: null
                  pin_update: null
                  reference: null
                  replication_factor_max: 2
                  replication_factor_min: 2
                  revision: 12
                  shard_size: 0
                  timestamp: "2026-11-20T23:35:21Z"
                  type: pin
                  user_allocations: null
              schema:
                $ref: '#/components/schemas/PinChange'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "410":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: gone
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the pins that changed after a log index, in their current state. See [the change feed](../guides/bulk.md).
  /claims/{cid}:
    delete:
      description: 'Scope: `admin`.'
      operationId: deleteClaimsCid
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                cid: bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq
                claims:
                  - cid: bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq
                    created: "0001-01-01T00:00:00Z"
                    name: setup.exe
                    namespace: acme
                    protected: false
                rule:
                  cid: bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq
                  created: "0001-01-01T00:00:00Z"
                  id: 8303f770736d5856a269f713c6ed79ed1217ee0bf60fd0d7547a2b8dbc0baa9a
                  reason: malware
              schema:
                $ref: '#/components/schemas/Claimants'
          description: success
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Removes all claims on a denied CID, also protected ones, and returns those that this attempt removed.
    get:
      description: 'Scope: `admin`.'
      operationId: getClaimsCid
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                cid: bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq
                claims:
                  - cid: bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq
                    created: "0001-01-01T00:00:00Z"
                    name: setup.exe
                    namespace: acme
                    protected: false
                rule:
                  cid: bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq
                  created: "0001-01-01T00:00:00Z"
                  id: 8303f770736d5856a269f713c6ed79ed1217ee0bf60fd0d7547a2b8dbc0baa9a
                  reason: malware
              schema:
                $ref: '#/components/schemas/Claimants'
          description: success
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the claims of all namespaces on a CID, in any version and with any codec. It is the preview of their removal.
  /claims/{cid}/search:
    get:
      description: 'Scope: `admin`.'
      operationId: getClaimsCidSearch
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - description: continue after this pin
          in: query
          name: after
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                claims:
                  - cid: bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq
                    contains: true
                    created: "0001-01-01T00:00:00Z"
                    name: www
                    namespace: acme
                    protected: false
                done: false
                failed: 0
                partial: 0
                searched: 120
              schema:
                $ref: '#/components/schemas/ClaimSearch'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Searches the pins of all namespaces for a block below their root. It reports its progress at least once a second.
  /config:
    get:
      description: 'Scope: `admin`.'
      operationId: getConfig
      parameters:
        - description: 'the namespace whose origins are meant; default: the settings of the cluster'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                settings:
                  - key: replication.min
                    set: false
                    value: "1"
                  - key: replication.max
                    overrides:
                      - peername: peer2
                        reason: environment CLUSTER_REPLICATION_MAX
                        value: "2"
                    set: true
                    value: "3"
              schema:
                $ref: '#/components/schemas/Settings'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Returns the [cluster-wide settings](cluster-settings.md), without passwords, and the peers that use values of their own.
    post:
      description: 'Scope: `admin`.'
      operationId: postConfig
      parameters:
        - description: 'the namespace whose origins are meant; default: the settings of the cluster'
          in: query
          name: namespace
          schema:
            type: string
      requestBody:
        content:
          application/octet-stream:
            schema:
              type: object
        description: A JSON object with `set`, an object of strings by key, and `unset`, a list of keys. The key `http.users.NAME` is the password of one user.
        required: true
      responses:
        "200":
          content:
            application/json:
              example:
                settings:
                  - key: replication.min
                    set: false
                    value: "1"
                  - key: replication.max
                    overrides:
                      - peername: peer2
                        reason: environment CLUSTER_REPLICATION_MAX
                        value: "2"
                    set: true
                    value: "3"
              schema:
                $ref: '#/components/schemas/Settings'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "413":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: too_large
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Sets and removes cluster-wide settings in one step, and waits up to 2 s for the peers to apply them.
  /content/car/{space}/{path}:
    get:
      description: 'Scope: `read`.'
      operationId: getContentCarSpacePath
      parameters:
        - in: path
          name: space
          required: true
          schema:
            enum:
              - ipfs
              - ipns
            type: string
        - in: path
          name: path
          required: true
          schema:
            type: string
        - description: 'name of the attachment; default: the last segment of the path'
          in: query
          name: filename
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/octet-stream:
              schema:
                format: binary
                type: string
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "410":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: gone
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Downloads all blocks of a DAG as a CARv1. A failure aborts the connection.
  /content/file/{space}/{path}:
    get:
      description: 'Scope: `read`.'
      operationId: getContentFileSpacePath
      parameters:
        - in: path
          name: space
          required: true
          schema:
            enum:
              - ipfs
              - ipns
            type: string
        - in: path
          name: path
          required: true
          schema:
            type: string
        - description: 'name of the attachment; default: the last segment of the path'
          in: query
          name: filename
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/octet-stream:
              schema:
                format: binary
                type: string
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "410":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: gone
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Downloads a file, or with a `Range` header one part of it (status 206). If a block turns out to be unavailable, the connection is aborted.
  /content/ls/{space}/{path}:
    get:
      description: 'Scope: `read`.'
      operationId: getContentLsSpacePath
      parameters:
        - in: path
          name: space
          required: true
          schema:
            enum:
              - ipfs
              - ipns
            type: string
        - in: path
          name: path
          required: true
          schema:
            type: string
        - description: number of entries to skip
          in: query
          name: offset
          schema:
            minimum: 0
            type: integer
        - description: 'maximum number of entries; default: all'
          in: query
          name: limit
          schema:
            minimum: 0
            type: integer
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                cid: QmWATWQ7fVPP2EFGu71UkfnqhYXDYH566qy47CnJDgvs8u
                name: b
                size: 6
                type: file
              schema:
                $ref: '#/components/schemas/Entry'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "410":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: gone
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists a directory in its stored order. Other content lists itself.
  /content/stat/{space}/{path}:
    get:
      description: 'Scope: `read`.'
      operationId: getContentStatSpacePath
      parameters:
        - in: path
          name: space
          required: true
          schema:
            enum:
              - ipfs
              - ipns
            type: string
        - in: path
          name: path
          required: true
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                cid: QmWATWQ7fVPP2EFGu71UkfnqhYXDYH566qy47CnJDgvs8u
                name: b
                size: 6
                type: file
              schema:
                $ref: '#/components/schemas/Entry'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "410":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: gone
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Describes the content at a path. The `/content` routes work through any peer. A token without the scope `admin` can use only paths that begin with a CID that its namespace pins. See [downloads](content.md).
  /content/tar/{space}/{path}:
    get:
      description: 'Scope: `read`.'
      operationId: getContentTarSpacePath
      parameters:
        - in: path
          name: space
          required: true
          schema:
            enum:
              - ipfs
              - ipns
            type: string
        - in: path
          name: path
          required: true
          schema:
            type: string
        - description: 'name of the attachment; default: the last segment of the path'
          in: query
          name: filename
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/octet-stream:
              schema:
                format: binary
                type: string
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "410":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: gone
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Downloads a directory or file as a tar archive. A failure aborts the connection.
  /debug/bundle:
    post:
      description: 'Scope: `admin`.'
      operationId: postDebugBundle
      parameters:
        - description: 'IDs of the peers to include, separated by commas; default: all peers'
          in: query
          name: peers
          schema:
            type: string
        - description: 'how long to record the CPU, mutex and block profiles, up to `1m`; `0s` omits them; default: `5s`'
          in: query
          name: profile
          schema:
            type: string
      responses:
        "200":
          content:
            application/octet-stream:
              schema:
                format: binary
                type: string
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: 'Downloads a [debug bundle](../operations/troubleshooting.md#collect-a-debug-bundle): a zip archive with the profiles, redacted settings and state of each peer. It needs no leader. Its `manifest.json` lists what is missing.'
  /deny-name:
    post:
      description: 'Scope: `admin`.'
      operationId: postDenyName
      parameters:
        - description: an IPNS key or a domain, with or without a path (required)
          in: query
          name: name
          schema:
            type: string
        - description: why; only administrators see it (required)
          in: query
          name: reason
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                cid: bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq
                created: "0001-01-01T00:00:00Z"
                id: 8303f770736d5856a269f713c6ed79ed1217ee0bf60fd0d7547a2b8dbc0baa9a
                name: /ipns/shop.example
                reason: phishing
              schema:
                $ref: '#/components/schemas/DenyRule'
          description: success
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Stops every peer from serving an IPNS name, a domain or a directory below one, whatever it points to. Remove the rule by its cid.
  /deny-target:
    get:
      description: 'Scope: `admin`.'
      operationId: getDenyTarget
      parameters:
        - description: a URL, IPNS name, domain or path (required)
          in: query
          name: address
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                cid: bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq
                owners:
                  - acme
                path: /ipns/shop.example/setup.exe
              schema:
                $ref: '#/components/schemas/DenyTarget'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Finds the content at an address from an abuse report, also if it is denied. The address is not requested.
  /denylist:
    get:
      description: 'Scope: `admin`.'
      operationId: getDenylist
      parameters:
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                cid: bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq
                created: "0001-01-01T00:00:00Z"
                id: 8303f770736d5856a269f713c6ed79ed1217ee0bf60fd0d7547a2b8dbc0baa9a
                reason: malware
              schema:
                $ref: '#/components/schemas/DenyRule'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the cluster's deny rules, newest first.
  /denylist/{cid}:
    delete:
      description: 'Scope: `admin`.'
      operationId: deleteDenylistCid
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
      responses:
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Removes the rule that denies a CID.
    post:
      description: 'Scope: `admin`.'
      operationId: postDenylistCid
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - description: why; only administrators see it (required)
          in: query
          name: reason
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                cid: bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq
                created: "0001-01-01T00:00:00Z"
                id: 8303f770736d5856a269f713c6ed79ed1217ee0bf60fd0d7547a2b8dbc0baa9a
                reason: malware
              schema:
                $ref: '#/components/schemas/DenyRule'
          description: success
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Stops every peer from serving and pinning a CID, or changes the reason of its rule. Existing pins stay.
  /disks:
    get:
      description: 'Scope: `admin`.'
      operationId: getDisks
      parameters:
        - description: 'ID of the peer, required for a change; default for a list: all peers'
          in: query
          name: peer
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                - disks:
                    - free_bytes: 2e+11
                      pack_bytes: 0
                      path: /var/lib/holdfast/ipfs/pebbleds-packs
                      repository: true
                      state: ok
                      total_bytes: 2.5e+11
                    - free_bytes: 5e+12
                      pack_bytes: 3e+12
                      path: /mnt/a/holdfast
                      repository: false
                      state: ok
                      total_bytes: 8e+12
                    - detail: it did not respond within 15s
                      free_bytes: 0
                      pack_bytes: 0
                      path: /mnt/b/holdfast
                      repository: false
                      state: failed
                      total_bytes: 0
                  peer: 12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN
                  peername: a
              schema:
                items:
                  $ref: '#/components/schemas/PeerDisks'
                type: array
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the disks of each peer, with their state and fill. It needs no leader. A peer that does not answer is listed with `error`, unless it is the only one asked for.
  /disks/retire:
    post:
      description: 'Scope: `admin`.'
      operationId: postDisksRetire
      parameters:
        - description: 'ID of the peer, required for a change; default for a list: all peers'
          in: query
          name: peer
          schema:
            type: string
        - description: directory of the disk, as `GET /disks` lists it (required)
          in: query
          name: path
          schema:
            type: string
        - description: stop using the disk at once, and fetch its blocks from other peers
          in: query
          name: force
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              example:
                - disks:
                    - free_bytes: 2e+11
                      pack_bytes: 0
                      path: /var/lib/holdfast/ipfs/pebbleds-packs
                      repository: true
                      state: ok
                      total_bytes: 2.5e+11
                    - free_bytes: 5e+12
                      pack_bytes: 3e+12
                      path: /mnt/a/holdfast
                      repository: false
                      state: ok
                      total_bytes: 8e+12
                    - detail: it did not respond within 15s
                      free_bytes: 0
                      pack_bytes: 0
                      path: /mnt/b/holdfast
                      repository: false
                      state: failed
                      total_bytes: 0
                  peer: 12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN
                  peername: a
              schema:
                items:
                  $ref: '#/components/schemas/PeerDisks'
                type: array
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unavailable
        "507":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_space
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Starts to move the blocks of a disk to the peer's other disks, and lists that peer's disks. The disk can be taken out once its state is `retired`.
  /disks/use:
    post:
      description: 'Scope: `admin`.'
      operationId: postDisksUse
      parameters:
        - description: 'ID of the peer, required for a change; default for a list: all peers'
          in: query
          name: peer
          schema:
            type: string
        - description: directory of the disk, as `GET /disks` lists it (required)
          in: query
          name: path
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                - disks:
                    - free_bytes: 2e+11
                      pack_bytes: 0
                      path: /var/lib/holdfast/ipfs/pebbleds-packs
                      repository: true
                      state: ok
                      total_bytes: 2.5e+11
                    - free_bytes: 5e+12
                      pack_bytes: 3e+12
                      path: /mnt/a/holdfast
                      repository: false
                      state: ok
                      total_bytes: 8e+12
                    - detail: it did not respond within 15s
                      free_bytes: 0
                      pack_bytes: 0
                      path: /mnt/b/holdfast
                      repository: false
                      state: failed
                      total_bytes: 0
                  peer: 12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN
                  peername: a
              schema:
                items:
                  $ref: '#/components/schemas/PeerDisks'
                type: array
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unavailable
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Takes a replaced or retired disk into use, or cancels its retirement, and lists that peer's disks.
  /download-links:
    get:
      description: 'Scope: `read`.'
      operationId: getDownloadLinks
      parameters:
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                content: /ipfs/QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWnPbdG/readme
                created: "2026-01-02T03:04:05Z"
                creator: user:admin
                expires_at: "2026-01-02T04:04:05Z"
                filename: readme
                format: file
                id: 0123456789abcdef
                namespace: acme
              schema:
                $ref: '#/components/schemas/DownloadLink'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the download links that have not expired or been revoked, without their URLs. Without the scope `admin`, a token gets those that it created.
    post:
      description: 'Scope: `read`.'
      operationId: postDownloadLinks
      parameters:
        - description: a CID that the namespace pins, or a path that begins with one (required)
          in: query
          name: content
          schema:
            type: string
        - description: 'lifetime of the link, at most `7d`; default: `1h`'
          in: query
          name: expiry
          schema:
            type: string
        - description: '`file`, `tar` or `car`; default: `file` for a file, `tar` for a directory or symlink, otherwise `car`'
          in: query
          name: format
          schema:
            type: string
        - description: 'name under which the download is saved; default: the last segment of the path, or the name of the pin'
          in: query
          name: filename
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                content: /ipfs/QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWnPbdG/readme
                created: "2026-01-02T03:04:05Z"
                creator: user:admin
                expires_at: "2026-01-02T04:04:05Z"
                filename: readme
                format: file
                id: 0123456789abcdef
                namespace: acme
                path: /download/readme?key=hf_0123456789abcdef_SECRET
                url: http://127.0.0.1:9094/download/readme?key=hf_0123456789abcdef_SECRET
              schema:
                $ref: '#/components/schemas/DownloadLink'
          description: success
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "410":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: gone
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Creates a URL that downloads one file or directory of the namespace without other credentials. Only this response has the URL. See [download links](../guides/download.md#download-links).
  /download-links/{id}:
    delete:
      description: 'Scope: `read`.'
      operationId: deleteDownloadLinksId
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
      responses:
        "204":
          description: success, no content
        "400":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: invalid
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Revokes a download link. Without the scope `admin`, a token can revoke those that it created.
  /download/{name}:
    get:
      description: 'Scope: none; the route needs no credentials.'
      operationId: getDownloadName
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: the secret of the link
          in: query
          name: key
          schema:
            type: string
      responses:
        "200":
          content:
            application/octet-stream:
              schema:
                format: binary
                type: string
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "410":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: gone
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Uses a [download link](../guides/download.md#download-links), from any origin. The response is that of `/content/file`, `tar` or `car`.
  /events:
    get:
      description: 'Scope: `read` or `metrics`.'
      operationId: getEvents
      parameters:
        - description: 'only these types or groups, such as `pin.pinned,alert`; default: all that the caller may see'
          in: query
          name: type
          schema:
            type: string
        - description: only pin events about these CIDs, at most 100
          in: query
          name: cid
          schema:
            type: string
        - description: start after the event with this ID
          in: query
          name: after
          schema:
            type: string
        - description: without an event ID, start with the oldest event that is kept
          in: query
          name: oldest
          schema:
            type: boolean
        - description: 'wait for new events instead of ending after the latest; default: `true`'
          in: query
          name: follow
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            text/event-stream:
              schema:
                type: string
          description: success
        "410":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: gone
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Streams events as server-sent events, starting with the next one. The header `Last-Event-ID` resumes a stream through any peer, and takes precedence over `after`. Pin and quota events need the scope `read`, alert events `metrics`, and peer and repair events `admin`.
  /follows:
    get:
      description: 'Scope: `read`.'
      operationId: getFollows
      parameters:
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                created: "2026-11-20T23:35:21Z"
                id: 9c41d07e5ab3f268
                interval_seconds: 300
                keep: 3
                last_check: "2026-11-21T00:35:21Z"
                name: /ipns/docs.example.org
                namespace: default
                options:
                  expire_at: "0001-01-01T00:00:00Z"
                  max_size: 1.073741824e+10
                  metadata: null
                  mode: recursive
                  name: ""
                  origins: null
                  pin_update: null
                  replication_factor_max: 0
                  replication_factor_min: 0
                  shard_size: 0
                  user_allocations: null
                state: current
                target: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                versions:
                  - bytes: 1.048576e+06
                    cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                    completed: "2026-11-20T23:36:21Z"
                    seen: "2026-11-20T23:35:21Z"
              schema:
                $ref: '#/components/schemas/Follow'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the followed names with their versions and last errors.
  /follows/ipns/{follow}:
    delete:
      description: 'Scope: `unpin`.'
      operationId: deleteFollowsIpnsFollow
      parameters:
        - in: path
          name: follow
          required: true
          schema:
            type: string
        - description: leave the versions pinned
          in: query
          name: keep-pins
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Stops following a name and unpins its versions. Other pins of the same CIDs stay.
    get:
      description: 'Scope: `read`.'
      operationId: getFollowsIpnsFollow
      parameters:
        - in: path
          name: follow
          required: true
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                created: "2026-11-20T23:35:21Z"
                id: 9c41d07e5ab3f268
                interval_seconds: 300
                keep: 3
                last_check: "2026-11-21T00:35:21Z"
                name: /ipns/docs.example.org
                namespace: default
                options:
                  expire_at: "0001-01-01T00:00:00Z"
                  max_size: 1.073741824e+10
                  metadata: null
                  mode: recursive
                  name: ""
                  origins: null
                  pin_update: null
                  replication_factor_max: 0
                  replication_factor_min: 0
                  shard_size: 0
                  user_allocations: null
                state: current
                target: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                versions:
                  - bytes: 1.048576e+06
                    cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                    completed: "2026-11-20T23:36:21Z"
                    seen: "2026-11-20T23:35:21Z"
              schema:
                $ref: '#/components/schemas/Follow'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Returns the follow of a name.
    post:
      description: 'Scope: `pin`.'
      operationId: postFollowsIpnsFollow
      parameters:
        - in: path
          name: follow
          required: true
          schema:
            type: string
        - description: 'complete versions that stay pinned, from 1 to 100; default: as before, at first 1'
          in: query
          name: keep
          schema:
            type: integer
        - description: 'time between checks, at most `24h`; default: as before, at first `5m`; below `1m` needs the scope `admin`'
          in: query
          name: interval
          schema:
            type: string
        - description: the name points to a published pinset; pin its entries, up to `max-size` in all
          in: query
          name: pinset
          schema:
            type: boolean
        - description: stored options that return to their defaults, such as `replication,metadata`; `meta-KEY` is one metadata entry
          in: query
          name: clear
          schema:
            type: string
        - description: return all stored options that the request does not set to their defaults
          in: query
          name: replace-options
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/pin-name'
        - $ref: '#/components/parameters/pin-mode'
        - $ref: '#/components/parameters/pin-max-depth'
        - $ref: '#/components/parameters/pin-replication-min'
        - $ref: '#/components/parameters/pin-replication-max'
        - $ref: '#/components/parameters/pin-replication'
        - $ref: '#/components/parameters/pin-shard-size'
        - $ref: '#/components/parameters/pin-user-allocations'
        - $ref: '#/components/parameters/pin-expire-in'
        - $ref: '#/components/parameters/pin-expire-at'
        - $ref: '#/components/parameters/pin-meta-KEY'
        - $ref: '#/components/parameters/pin-pin-update'
        - $ref: '#/components/parameters/pin-origins'
        - $ref: '#/components/parameters/pin-priority'
        - $ref: '#/components/parameters/pin-protect'
        - $ref: '#/components/parameters/pin-require'
        - $ref: '#/components/parameters/pin-avoid'
        - $ref: '#/components/parameters/pin-spread-by'
        - $ref: '#/components/parameters/pin-max-size'
        - $ref: '#/components/parameters/pin-shard'
        - $ref: '#/components/parameters/pin-erasure'
        - $ref: '#/components/parameters/pin-prefer'
      responses:
        "200":
          content:
            application/json:
              example:
                created: "2026-11-20T23:35:21Z"
                id: 9c41d07e5ab3f268
                interval_seconds: 300
                keep: 3
                last_check: "2026-11-21T00:35:21Z"
                name: /ipns/docs.example.org
                namespace: default
                options:
                  expire_at: "0001-01-01T00:00:00Z"
                  max_size: 1.073741824e+10
                  metadata: null
                  mode: recursive
                  name: ""
                  origins: null
                  pin_update: null
                  replication_factor_max: 0
                  replication_factor_min: 0
                  shard_size: 0
                  user_allocations: null
                state: current
                target: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                versions:
                  - bytes: 1.048576e+06
                    cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                    completed: "2026-11-20T23:36:21Z"
                    seen: "2026-11-20T23:35:21Z"
              schema:
                $ref: '#/components/schemas/Follow'
          description: success
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "409":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_enough_peers
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Follows an IPNS key or a DNSLink domain, or changes the given settings of its follow. The pin options apply to each version; `mode`, expiry, `protect`, `pin-update`, `shard`, `erasure` and `user-allocations` are refused. It succeeds even if the name does not resolve yet.
  /follows/ipns/{follow}/check:
    post:
      description: 'Scope: `pin`.'
      operationId: postFollowsIpnsFollowCheck
      parameters:
        - in: path
          name: follow
          required: true
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                created: "2026-11-20T23:35:21Z"
                id: 9c41d07e5ab3f268
                interval_seconds: 300
                keep: 3
                last_check: "2026-11-21T00:35:21Z"
                name: /ipns/docs.example.org
                namespace: default
                options:
                  expire_at: "0001-01-01T00:00:00Z"
                  max_size: 1.073741824e+10
                  metadata: null
                  mode: recursive
                  name: ""
                  origins: null
                  pin_update: null
                  replication_factor_max: 0
                  replication_factor_min: 0
                  shard_size: 0
                  user_allocations: null
                state: current
                target: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                versions:
                  - bytes: 1.048576e+06
                    cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                    completed: "2026-11-20T23:36:21Z"
                    seen: "2026-11-20T23:35:21Z"
              schema:
                $ref: '#/components/schemas/Follow'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "429":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: rate_limited
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Resolves a followed name now. If that fails, the response is 200 with the state `failing`. If it takes over 20 seconds, it continues, and the state is `resolving`.
  /health:
    get:
      description: 'Scope: none; the route needs no credentials.'
      operationId: getHealth
      responses:
        "204":
          description: success, no content
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: 'Liveness probe: succeeds while the process is serving. Needs no credentials.'
  /health/alerts:
    get:
      description: 'Scope: `metrics`.'
      operationId: getHealthAlerts
      parameters:
        - description: list the last 1,000 alerts that this peer has seen, including resolved ones
          in: query
          name: history
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              example:
                - expire: 1.795217721e+18
                  message: 'the peer is down: it was stopped and has not restarted; start it'
                  name: ping
                  partitionable: false
                  peer: 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                  peername: b
                  received_at: 0
                  triggered_at: "2026-11-20T23:35:21Z"
                  valid: false
                  value: ""
                  weight: 0
              schema:
                anyOf:
                  - items:
                      $ref: '#/components/schemas/Alert'
                    type: array
                  - items:
                      $ref: '#/components/schemas/AlertRecord'
                    type: array
          description: success
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the active alerts, newest first.
  /health/bandwidth:
    get:
      description: 'Scope: `metrics`.'
      operationId: getHealthBandwidth
      responses:
        "200":
          content:
            application/json:
              example:
                /holdfast/rpc/1:
                  rate_in: 12.5
                  rate_out: 25
                  total_in: 4096
                  total_out: 8192
              schema:
                additionalProperties:
                  $ref: '#/components/schemas/Bandwidth'
                type: object
          description: success
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Shows this peer's traffic in the cluster swarm since it started, by protocol.
  /health/check:
    get:
      description: 'Scope: `metrics`.'
      operationId: getHealthCheck
      parameters:
        - description: respond with 200 whatever the verdict
          in: query
          name: always-ok
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              example:
                activities:
                  - kind: fetch
                    summary: Fetching 2 replicas.
                problems: []
                status: healthy
                summary: 'The cluster is healthy: 1 peer is up, with 12 pins.'
              schema:
                $ref: '#/components/schemas/Verdict'
          description: success
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unavailable
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Contacts every peer and gives one verdict on the cluster, with reasons and remedies, within three seconds. Unless the cluster is healthy, the status is 503, and the body also has the fields of an error.
  /health/graph:
    get:
      description: 'Scope: `admin`.'
      operationId: getHealthGraph
      responses:
        "200":
          content:
            application/json:
              example:
                cluster_id: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                cluster_links:
                  12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5:
                    - 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                  12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy:
                    - 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                cluster_to_ipfs:
                  12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5: 12D3KooWPjceQrSwdWXPyLLeABRXmuqt69Rg3sBYbU1Nft9HyQ6X
                  12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy: 12D3KooWQYhTNQdmr3ArTeUHRYzFg94BKyTkoWBDWez9kSCVe2Xo
                cluster_trust_links:
                  12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5: true
                  12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy: true
                id_to_peername:
                  12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5: a
                  12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy: b
                ipfs_links:
                  12D3KooWPjceQrSwdWXPyLLeABRXmuqt69Rg3sBYbU1Nft9HyQ6X:
                    - 12D3KooWQYhTNQdmr3ArTeUHRYzFg94BKyTkoWBDWez9kSCVe2Xo
                  12D3KooWQYhTNQdmr3ArTeUHRYzFg94BKyTkoWBDWez9kSCVe2Xo:
                    - 12D3KooWPjceQrSwdWXPyLLeABRXmuqt69Rg3sBYbU1Nft9HyQ6X
              schema:
                $ref: '#/components/schemas/ConnectGraph'
          description: success
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Shows the connections between peers and between their IPFS nodes. A peer that does not respond has no links.
  /health/ready:
    get:
      description: 'Scope: none; the route needs no credentials.'
      operationId: getHealthReady
      responses:
        "200":
          content:
            application/json:
              example:
                ready: true
                reasons: []
              schema:
                $ref: '#/components/schemas/Readiness'
          description: success
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unavailable
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: 'Readiness probe: 200 if the peer can accept writes, otherwise 503 with the reasons. Callers without the `metrics` scope get only their names.'
  /id:
    get:
      description: 'Scope: any.'
      operationId: getId
      parameters:
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                addresses:
                  - /ip4/203.0.113.7/tcp/4001/p2p/12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                cluster_peers:
                  - 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  - 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                cluster_peers_addresses: []
                commit: ""
                error: ""
                id: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                ipfs:
                  addresses:
                    - /ip4/203.0.113.7/tcp/4001/p2p/12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  error: ""
                  id: 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                lag:
                  entries: 0
                  silent_seconds: 0
                peername: a
                role: leader
                rpc_protocol_version: /holdfast/rpc/1
                state: up
                version: 0.1.0
              schema:
                $ref: '#/components/schemas/ID'
          description: success
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Describes this peer. A token without the `metrics` scope gets only its identity and version.
  /ipfs/gc:
    post:
      description: 'Scope: `admin`.'
      operationId: postIpfsGc
      parameters:
        - description: only this peer
          in: query
          name: local
          schema:
            type: boolean
        - description: 'stream progress: first the waiting peers, then the current peer''s progress every second'
          in: query
          name: progress
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              example:
                peer_map:
                  12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5:
                    keys:
                      - key: QmWATWQ7fVPP2EFGu71UkfnqhYXDYH566qy47CnJDgvs8u
                    peer: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    peername: a
              schema:
                anyOf:
                  - $ref: '#/components/schemas/GlobalRepoGC'
                  - $ref: '#/components/schemas/RepoGCStep'
          description: success
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Runs garbage collection on the IPFS nodes, one at a time. If the client disconnects, the run stops.
  /ipfs/pins:
    get:
      description: 'Scope: `admin`.'
      operationId: getIpfsPins
      responses:
        "200":
          content:
            application/json:
              example:
                cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                mode: recursive
                name: docs
              schema:
                $ref: '#/components/schemas/NodePin'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: 'Lists the pre-existing pins of this peer''s IPFS node: those that the cluster did not create, such as the pins of a repository taken over from Kubo.'
  /ipfs/pins/{cid}:
    delete:
      description: 'Scope: `admin`.'
      operationId: deleteIpfsPinsCid
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
      responses:
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Removes a pre-existing pin from this peer's IPFS node. Content in the cluster's pinset is not affected.
  /ipfs/pins/handover:
    post:
      description: 'Scope: `admin`.'
      operationId: postIpfsPinsHandover
      responses:
        "200":
          content:
            application/json:
              example:
                left: 0
                taken: 12
              schema:
                $ref: '#/components/schemas/Handover'
          description: success
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Removes the pre-existing pins that the cluster now covers, either on this peer or with enough complete copies on other peers.
  /maintenance:
    delete:
      description: 'Scope: `admin`.'
      operationId: deleteMaintenance
      parameters:
        - description: 'ID of the peer; default: the entire cluster'
          in: query
          name: peer
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                - "on": true
                  peer: 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                  peername: b
                  since: "2026-11-20T23:35:21Z"
                  until: "2026-11-21T00:35:21Z"
              schema:
                items:
                  $ref: '#/components/schemas/Maintenance'
                type: array
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Ends a maintenance window.
    get:
      description: 'Scope: `admin`.'
      operationId: getMaintenance
      responses:
        "200":
          content:
            application/json:
              example:
                - "on": true
                  peer: 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                  peername: b
                  since: "2026-11-20T23:35:21Z"
                  until: "2026-11-21T00:35:21Z"
              schema:
                items:
                  $ref: '#/components/schemas/Maintenance'
                type: array
          description: success
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the active maintenance windows and those that expired within the last day.
    post:
      description: 'Scope: `admin`.'
      operationId: postMaintenance
      parameters:
        - description: 'ID of the peer; default: the entire cluster'
          in: query
          name: peer
          schema:
            type: string
        - description: 'length of the window, such as `2h`, at most a week; default: `1h`'
          in: query
          name: for
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                - "on": true
                  peer: 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                  peername: b
                  since: "2026-11-20T23:35:21Z"
                  until: "2026-11-21T00:35:21Z"
              schema:
                items:
                  $ref: '#/components/schemas/Maintenance'
                type: array
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Starts or extends a maintenance window, during which no replicas are moved off the peer (or off any peer). New pins are still allocated. Cluster-wide maintenance still repairs pins below their minimum replication.
  /metrics:
    get:
      description: 'Scope: `metrics`.'
      operationId: getMetrics
      responses:
        "200":
          content:
            text/plain:
              schema:
                type: string
          description: success
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Returns this peer's Prometheus metrics.
  /monitor/metrics:
    get:
      description: 'Scope: `metrics`.'
      operationId: getMonitorMetrics
      responses:
        "200":
          content:
            application/json:
              example:
                - freespace
                - numpin
                - ping
                - pinqueue
                - reposize
                - tag:zone
              schema:
                items:
                  type: string
                type: array
          description: success
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: 'Lists the metric names: `freespace`, `reposize`, `pinqueue`, `numpin`, `ping`, and `tag:KEY` for each tag.'
  /monitor/metrics/{name}:
    get:
      description: 'Scope: `metrics`.'
      operationId: getMonitorMetricsName
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                - expire: 1.795217729e+18
                  name: freespace
                  partitionable: false
                  peer: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  received_at: 1.795217721e+18
                  valid: true
                  value: "10000000000"
                  weight: 1e+10
              schema:
                items:
                  $ref: '#/components/schemas/Metric'
                type: array
          description: success
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Shows the latest value of a metric for each peer that is not down.
  /names/{key}:
    get:
      description: 'Scope: `node`.'
      operationId: getNamesKey
      parameters:
        - in: path
          name: key
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                key: website
                name: /ipns/k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8
                path: /ipfs/bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
              schema:
                $ref: '#/components/schemas/Name'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Returns the IPNS name of a key of this peer's IPFS node, and what the name points to. If the node lacks the key, an owned name with that label is used, which also needs the scope `name`.
    post:
      description: 'Scope: `node`.'
      operationId: postNamesKey
      parameters:
        - in: path
          name: key
          required: true
          schema:
            type: string
        - description: the new target; omit it to only create the key
          in: query
          name: cid
          schema:
            type: string
        - description: the path that the name points to now; omit it if there is none
          in: query
          name: previous
          schema:
            type: string
        - description: the `/ipns/` name that the key must have; a peer without that key changes nothing
          in: query
          name: name
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                key: website
                name: /ipns/k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8
                path: /ipfs/bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
              schema:
                $ref: '#/components/schemas/Name'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Points the IPNS name of a key of this peer's IPFS node to a CID, and does not pin the content. An owned name is used as by `GET`. If there is no key, it creates an owned name, or, for a token without the scope `name`, a key that only this peer has.
  /namespaces:
    get:
      description: 'Scope: `read`.'
      operationId: getNamespaces
      parameters:
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                created: "2026-11-20T23:35:21Z"
                name: acme
                quota:
                  max_bytes: 1.073741824e+10
                  max_pending: 100
                  max_pins: 0
                  max_rate: 0
                  max_replication: 0
                unpin_guard: false
                usage:
                  bytes: 4096
                  pending: 0
                  pins: 1
              schema:
                $ref: '#/components/schemas/Namespace'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the namespaces by name, with their quotas and usage. Without the scope `admin`, a token gets only its own.
  /namespaces/{name}:
    delete:
      description: 'Scope: `admin`.'
      operationId: deleteNamespacesName
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: first unpin everything in the namespace
          in: query
          name: force
          schema:
            type: boolean
      responses:
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Removes a namespace that has no pins, with its tokens, webhooks and usage history.
    get:
      description: 'Scope: `read`.'
      operationId: getNamespacesName
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                created: "2026-11-20T23:35:21Z"
                name: acme
                quota:
                  max_bytes: 1.073741824e+10
                  max_pending: 100
                  max_pins: 0
                  max_rate: 0
                  max_replication: 0
                unpin_guard: false
                usage:
                  bytes: 4096
                  pending: 0
                  pins: 1
              schema:
                $ref: '#/components/schemas/Namespace'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Returns a namespace with its quota and usage. Without the scope `admin`, a token can read only its own.
    patch:
      description: 'Scope: `admin`.'
      operationId: patchNamespacesName
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/namespace-max-bytes'
        - $ref: '#/components/parameters/namespace-max-pins'
        - $ref: '#/components/parameters/namespace-max-pending'
        - $ref: '#/components/parameters/namespace-max-rate'
        - $ref: '#/components/parameters/namespace-max-replication'
        - $ref: '#/components/parameters/namespace-unpin-guard'
        - $ref: '#/components/parameters/namespace-trash'
        - $ref: '#/components/parameters/namespace-erasure'
        - $ref: '#/components/parameters/namespace-erasure-min-size'
        - $ref: '#/components/parameters/namespace-erasure-allowed'
      responses:
        "200":
          content:
            application/json:
              example:
                created: "2026-11-20T23:35:21Z"
                name: acme
                quota:
                  max_bytes: 1.073741824e+10
                  max_pending: 100
                  max_pins: 0
                  max_rate: 0
                  max_replication: 0
                unpin_guard: false
                usage:
                  bytes: 4096
                  pending: 0
                  pins: 1
              schema:
                $ref: '#/components/schemas/Namespace'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "409":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_enough_peers
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Changes the given settings of a namespace. A limit below the current usage removes no pins.
    post:
      description: 'Scope: `admin`.'
      operationId: postNamespacesName
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/namespace-max-bytes'
        - $ref: '#/components/parameters/namespace-max-pins'
        - $ref: '#/components/parameters/namespace-max-pending'
        - $ref: '#/components/parameters/namespace-max-rate'
        - $ref: '#/components/parameters/namespace-max-replication'
        - $ref: '#/components/parameters/namespace-unpin-guard'
        - $ref: '#/components/parameters/namespace-trash'
        - $ref: '#/components/parameters/namespace-erasure'
        - $ref: '#/components/parameters/namespace-erasure-min-size'
        - $ref: '#/components/parameters/namespace-erasure-allowed'
      responses:
        "200":
          content:
            application/json:
              example:
                created: "2026-11-20T23:35:21Z"
                name: acme
                quota:
                  max_bytes: 1.073741824e+10
                  max_pending: 100
                  max_pins: 0
                  max_rate: 0
                  max_replication: 0
                unpin_guard: false
                usage:
                  bytes: 4096
                  pending: 0
                  pins: 1
              schema:
                $ref: '#/components/schemas/Namespace'
          description: success
        "409":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_enough_peers
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Creates a namespace, or fails if the name is taken. Without settings it has no limits and no unpin guard. See [namespaces](../guides/namespaces.md).
  /namespaces/{name}/resume:
    post:
      description: 'Scope: `admin`.'
      operationId: postNamespacesNameResume
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                name: acme
                quota:
                  max_bytes: 0
                  max_pending: 0
                  max_pins: 0
                  max_rate: 0
                  max_replication: 0
                unpin_guard: false
                usage:
                  bytes: 0
                  pending: 0
                  pins: 0
              schema:
                $ref: '#/components/schemas/Namespace'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Ends the suspension of a namespace, if it has one.
  /namespaces/{name}/suspend:
    post:
      description: 'Scope: `admin`.'
      operationId: postNamespacesNameSuspend
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: up to 255 bytes, shown to the holders of its tokens (required)
          in: query
          name: reason
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                name: acme
                quota:
                  max_bytes: 0
                  max_pending: 0
                  max_pins: 0
                  max_rate: 0
                  max_replication: 0
                suspension:
                  reason: unpaid
                  since: "2026-11-01T12:00:00Z"
                unpin_guard: false
                usage:
                  bytes: 0
                  pending: 0
                  pins: 0
              schema:
                $ref: '#/components/schemas/Namespace'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Makes every peer refuse the tokens, upload URLs and download links of a namespace. Its content is kept.
  /namespaces/{name}/suspend-sites:
    post:
      description: 'Scope: `admin`.'
      operationId: postNamespacesNameSuspendSites
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: up to 255 bytes, shown to the holders of its tokens (required)
          in: query
          name: reason
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                name: acme
                quota:
                  max_bytes: 0
                  max_pending: 0
                  max_pins: 0
                  max_rate: 0
                  max_replication: 0
                suspension:
                  reason: phishing
                  since: "2026-11-01T12:00:00Z"
                  sites_offline: true
                unpin_guard: false
                usage:
                  bytes: 0
                  pending: 0
                  pins: 0
              schema:
                $ref: '#/components/schemas/Namespace'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Suspends a namespace, and makes every gateway refuse its sites until it is resumed.
  /namespaces/{name}/usage:
    get:
      description: 'Scope: `read`.'
      operationId: getNamespacesNameUsage
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/usage-since'
        - $ref: '#/components/parameters/usage-format'
        - $ref: '#/components/parameters/usage-gb-months'
        - $ref: '#/components/parameters/usage-month'
        - $ref: '#/components/parameters/usage-traffic'
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                days:
                  - byte_hours: 98304
                    day: "2026-11-01"
                    gb_months: 1.3466301369863014e-07
                gb_months: 1.3466301369863014e-07
                namespace: acme
                quota:
                  max_bytes: 1.073741824e+10
                  max_pending: 100
                  max_pins: 0
                  max_rate: 0
                  max_replication: 0
                reserved_bytes: 1.048576e+06
                usage:
                  bytes: 4096
                  pending: 0
                  pins: 1
              schema:
                $ref: '#/components/schemas/UsageReport'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Returns the usage of a namespace, with byte-hours and bytes served per day. Without the scope `admin`, a token can read only its own.
  /orbitdb:
    get:
      description: 'Scope: `read`.'
      operationId: getOrbitdb
      parameters:
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                address: /orbitdb/zdpuAn26ookFToGNmpVHgEM71YMULiyS8mAs9UQtV1g6eEyRP
                bytes: 1733
                entries: 1
                heads:
                  - zdpuAwr2JfE9TNMoXwupvsssCzemc3g8MTKRfVTG7ZS5gH6md
                indexes:
                  - bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                name: database
                type: keyvalue
              schema:
                $ref: '#/components/schemas/OrbitDB'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the pinned OrbitDB databases.
  /orbitdb/{manifest}:
    delete:
      description: 'Scope: `unpin`.'
      operationId: deleteOrbitdbManifest
      parameters:
        - in: path
          name: manifest
          required: true
          schema:
            type: string
        - description: unpin even if the pin is protected
          in: query
          name: force
          schema:
            type: boolean
        - description: the token from a 428 response of the unpin guard, to confirm this unpin
          in: query
          name: confirm
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "423":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: protected
        "428":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unconfirmed
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Unpins an OrbitDB database.
    get:
      description: 'Scope: `read`.'
      operationId: getOrbitdbManifest
      parameters:
        - in: path
          name: manifest
          required: true
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                address: /orbitdb/zdpuAn26ookFToGNmpVHgEM71YMULiyS8mAs9UQtV1g6eEyRP
                bytes: 1733
                entries: 1
                heads:
                  - zdpuAwr2JfE9TNMoXwupvsssCzemc3g8MTKRfVTG7ZS5gH6md
                indexes:
                  - bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                name: database
                type: keyvalue
              schema:
                $ref: '#/components/schemas/OrbitDB'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Returns a pinned OrbitDB database with its heads, from which a client can restore it.
    post:
      description: 'Scope: `pin`.'
      operationId: postOrbitdbManifest
      parameters:
        - in: path
          name: manifest
          required: true
          schema:
            type: string
        - description: CIDs of the entries to keep with their ancestors; at most 200
          in: query
          name: head
          schema:
            type: string
        - description: the same for the database of an access controller of the type `orbitdb`
          in: query
          name: access-head
          schema:
            type: string
        - description: 'minimum number of replicas; -1 for every peer; default: the peer''s setting'
          in: query
          name: replication-min
          schema:
            type: integer
        - description: 'desired number of replicas; -1 for every peer; default: the peer''s setting'
          in: query
          name: replication-max
          schema:
            type: integer
        - description: sets both `replication-min` and `replication-max`
          in: query
          name: replication
          schema:
            type: integer
        - description: nodes known to have the content; each address ends in `/p2p/ID`
          in: query
          name: origins
          schema:
            type: string
        - description: '`low`, `normal` (default) or `high`; peers fetch queued pins with higher priority first'
          in: query
          name: priority
          schema:
            type: string
        - description: require `force` to unpin; `force` with `clear=protect` removes the protection
          in: query
          name: protect
          schema:
            type: boolean
        - description: 'tags that holders must have, such as `region=eu,disk=ssd`; if a tag is listed with several values, any of them matches; default: the peer''s setting'
          in: query
          name: require
          schema:
            type: string
        - description: 'tags that holders must not have, such as `zone=attic`; default: the peer''s setting'
          in: query
          name: avoid
          schema:
            type: string
        - description: 'tag names to spread replicas across, largest failure domain first, such as `region,zone`; default: the peer''s setting'
          in: query
          name: spread-by
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                added: 1
                address: /orbitdb/zdpuAn26ookFToGNmpVHgEM71YMULiyS8mAs9UQtV1g6eEyRP
                bytes: 1733
                entries: 1
                heads:
                  - zdpuAwr2JfE9TNMoXwupvsssCzemc3g8MTKRfVTG7ZS5gH6md
                indexes:
                  - bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                name: database
                type: keyvalue
              schema:
                $ref: '#/components/schemas/OrbitDB'
          description: success
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "409":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_enough_peers
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "413":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: too_large
        "429":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: rate_limited
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unavailable
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Pins the OrbitDB database whose address is this path, or adds heads to it. It verifies the new entries, and responds once they have their minimum number of replicas. Options that it omits stay as they are.
  /overview:
    get:
      description: 'Scope: `metrics`.'
      operationId: getOverview
      parameters:
        - description: '`hour` (default) for a sample every 10 seconds, `day` for one every 5 minutes, or `none`'
          in: query
          name: history
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                alerts: []
                capacity:
                  free_bytes: 1.073741824e+09
                  pinned_bytes: 4096
                  used_bytes: 8192
                health:
                  activities:
                    - kind: fetch
                      summary: Fetching 2 replicas.
                  problems: []
                  status: healthy
                  summary: 'The cluster is healthy: 1 peer is up, with 12 pins.'
                history:
                  - bytes_in: 4096
                    bytes_out: 0
                    pins: 12
                    replicas_pinned: 10
                    seconds: 10
                    time: "2026-11-20T23:35:21Z"
                    used_bytes: 8192
                peers:
                  - capacity:
                      free_bytes: 1.073741824e+09
                      pinned_bytes: 4096
                      used_bytes: 8192
                    id: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    peername: a
                    replicas:
                      allocated: 12
                      failed: 0
                      pinned: 10
                      pinning: 2
                      queued: 0
                      unavailable: 0
                    role: leader
                    state: up
                    version: 0.1.0
                pins: 12
                replicas:
                  allocated: 12
                  failed: 0
                  pinned: 10
                  pinning: 2
                  queued: 0
                  unavailable: 0
                time: "2026-11-20T23:35:21Z"
              schema:
                $ref: '#/components/schemas/Overview'
          description: success
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: 'Summarizes the cluster across all namespaces: health, peers, capacity, replicas by status, repair and recent history. It reads counters and reports, so it is fast for any pinset and while peers are down.'
  /owned-names:
    get:
      description: 'Scope: `read`.'
      operationId: getOwnedNames
      parameters:
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                created: "2026-01-02T03:04:05Z"
                label: site
                lifetime_seconds: 172800
                name: /ipns/k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8
                namespace: default
                pinned: false
                sequence: 0
                ttl_seconds: 60
              schema:
                $ref: '#/components/schemas/OwnedName'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the IPNS names that the cluster owns.
  /owned-names/{label}:
    delete:
      description: 'Scope: `name`.'
      operationId: deleteOwnedNamesLabel
      parameters:
        - in: path
          name: label
          required: true
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Deletes the key of an owned name. Its targets stay pinned until their records have expired.
    get:
      description: 'Scope: `read`.'
      operationId: getOwnedNamesLabel
      parameters:
        - in: path
          name: label
          required: true
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                created: "2026-01-02T03:04:05Z"
                label: site
                lifetime_seconds: 172800
                name: /ipns/k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8
                namespace: default
                pinned: false
                sequence: 0
                ttl_seconds: 60
              schema:
                $ref: '#/components/schemas/OwnedName'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Returns an owned name.
    post:
      description: 'Scope: `name`.'
      operationId: postOwnedNamesLabel
      parameters:
        - in: path
          name: label
          required: true
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                created: "2026-01-02T03:04:05Z"
                label: site
                lifetime_seconds: 172800
                name: /ipns/k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8
                namespace: default
                pinned: false
                sequence: 0
                ttl_seconds: 60
              schema:
                $ref: '#/components/schemas/OwnedName'
          description: success
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Creates an IPNS name with a random Ed25519 key, which every peer stores.
  /owned-names/{label}/adopt:
    post:
      description: 'Scope: `admin`.'
      operationId: postOwnedNamesLabelAdopt
      parameters:
        - in: path
          name: label
          required: true
          schema:
            type: string
        - description: ID of the peer that has the key (required)
          in: query
          name: peer
          schema:
            type: string
        - description: 'the key''s name in `ipfs key ls`; default: the label'
          in: query
          name: key
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                complete: /ipns/example.org
                created: "2026-01-02T03:04:05Z"
                expires: "2026-01-04T03:04:05Z"
                label: site
                lifetime_seconds: 172800
                name: /ipns/k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8
                namespace: default
                path: /ipns/example.org
                pinned: false
                sequence: 1.767323045e+12
                ttl_seconds: 60
                updated: "2026-01-02T03:04:05Z"
              schema:
                $ref: '#/components/schemas/OwnedName'
          description: success
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Moves an IPNS key from a peer's IPFS node to the cluster. The name keeps its target and TTL, and does not pin the target.
  /owned-names/{label}/export:
    post:
      description: 'Scope: `name`.'
      operationId: postOwnedNamesLabelExport
      parameters:
        - in: path
          name: label
          required: true
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                name: /ipns/k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8
                private_key: ZXhhbXBsZQ==
              schema:
                $ref: '#/components/schemas/NameKey'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Returns the private key of an owned name, and records that in the audit log. The caller also needs the scope `token`.
  /owned-names/{label}/import:
    post:
      description: 'Scope: `name`.'
      operationId: postOwnedNamesLabelImport
      parameters:
        - in: path
          name: label
          required: true
          schema:
            type: string
        - description: 'the target: a CID, or an `/ipfs/` or `/ipns/` path'
          in: query
          name: path
          schema:
            type: string
        - description: 'how long resolvers may cache the record, at most the lifetime; default: as before, at first `1m`'
          in: query
          name: ttl
          schema:
            type: string
        - description: 'how long each record is valid; default: as before, at first `48h`; below `5m` needs the scope `admin`'
          in: query
          name: lifetime
          schema:
            type: string
        - description: 'pin the root CID of the target, which needs the scope `pin`; default: as before, at first true'
          in: query
          name: pin
          schema:
            type: boolean
        - description: new records get a higher sequence than this
          in: query
          name: min-sequence
          schema:
            minimum: 0
            type: integer
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      requestBody:
        content:
          application/octet-stream:
            schema:
              type: object
        description: The key, in either format of `ipfs key export`.
        required: true
      responses:
        "200":
          content:
            application/json:
              example:
                created: "2026-01-02T03:04:05Z"
                label: site
                lifetime_seconds: 172800
                name: /ipns/k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8
                namespace: default
                pinned: false
                sequence: 0
                ttl_seconds: 60
              schema:
                $ref: '#/components/schemas/OwnedName'
          description: success
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "409":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_enough_peers
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "413":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: too_large
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Creates an IPNS name from a private key. Without `path`, it keeps the target of the newest record that the cluster finds. If the label has this key and a target already, nothing changes.
  /owned-names/{label}/publish:
    post:
      description: 'Scope: `name`.'
      operationId: postOwnedNamesLabelPublish
      parameters:
        - in: path
          name: label
          required: true
          schema:
            type: string
        - description: 'the target: a CID, or an `/ipfs/` or `/ipns/` path'
          in: query
          name: path
          schema:
            type: string
        - description: 'how long resolvers may cache the record, at most the lifetime; default: as before, at first `1m`'
          in: query
          name: ttl
          schema:
            type: string
        - description: 'how long each record is valid; default: as before, at first `48h`; below `5m` needs the scope `admin`'
          in: query
          name: lifetime
          schema:
            type: string
        - description: 'pin the root CID of the target, which needs the scope `pin`; default: as before, at first true'
          in: query
          name: pin
          schema:
            type: boolean
        - description: fail with `conflict` unless the name points to this path; `none` if it must have no target
          in: query
          name: previous
          schema:
            type: string
        - description: 'the record''s sequence, above all earlier ones; default: from the clock'
          in: query
          name: sequence
          schema:
            minimum: 0
            type: integer
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                complete: /ipns/example.org
                created: "2026-01-02T03:04:05Z"
                expires: "2026-01-04T03:04:05Z"
                label: site
                lifetime_seconds: 172800
                name: /ipns/k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8
                namespace: default
                path: /ipns/example.org
                pinned: false
                sequence: 1.767323045e+12
                ttl_seconds: 60
                updated: "2026-01-02T03:04:05Z"
              schema:
                $ref: '#/components/schemas/OwnedName'
          description: success
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "409":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_enough_peers
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Points an owned name to `path`, which stays pinned while a valid record may point to it. The response does not wait for the content, and waits at most 2 seconds for the DHT.
  /owned-names/{label}/rename:
    post:
      description: 'Scope: `name`.'
      operationId: postOwnedNamesLabelRename
      parameters:
        - in: path
          name: label
          required: true
          schema:
            type: string
        - description: the new label, which must be free (required)
          in: query
          name: to
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                created: "2026-01-02T03:04:05Z"
                label: site
                lifetime_seconds: 172800
                name: /ipns/k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8
                namespace: default
                pinned: false
                sequence: 0
                ttl_seconds: 60
              schema:
                $ref: '#/components/schemas/OwnedName'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Changes the label of an owned name.
  /peers:
    get:
      description: 'Scope: `admin`.'
      operationId: getPeers
      parameters:
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                addresses:
                  - /ip4/203.0.113.7/tcp/4001/p2p/12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                cluster_peers:
                  - 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  - 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                cluster_peers_addresses: []
                commit: ""
                error: ""
                id: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                ipfs:
                  addresses:
                    - /ip4/203.0.113.7/tcp/4001/p2p/12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  error: ""
                  id: 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                lag:
                  entries: 0
                  silent_seconds: 0
                peername: a
                role: leader
                rpc_protocol_version: /holdfast/rpc/1
                state: up
                version: 0.1.0
              schema:
                $ref: '#/components/schemas/ID'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the peers. A peer that does not respond has an `error`.
    post:
      description: 'Scope: `admin`.'
      operationId: postPeers
      responses:
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Always fails, with instructions for joining a peer with a token.
  /peers/{peer}:
    delete:
      description: 'Scope: `admin`.'
      operationId: deletePeersPeer
      parameters:
        - in: path
          name: peer
          required: true
          schema:
            type: string
        - description: remove it even if pins would be lost or the remaining voters are not a quorum
          in: query
          name: force
          schema:
            type: boolean
      responses:
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Removes a peer from the cluster and reallocates its pins.
  /peers/{peer}/auto:
    post:
      description: 'Scope: `admin`.'
      operationId: postPeersPeerAuto
      parameters:
        - in: path
          name: peer
          required: true
          schema:
            type: string
      responses:
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lets the leader decide whether a peer votes.
  /peers/{peer}/demote:
    post:
      description: 'Scope: `admin`.'
      operationId: postPeersPeerDemote
      parameters:
        - in: path
          name: peer
          required: true
          schema:
            type: string
      responses:
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Requests that a peer be a learner, which never votes.
  /peers/{peer}/drain:
    delete:
      description: 'Scope: `admin`.'
      operationId: deletePeersPeerDrain
      parameters:
        - in: path
          name: peer
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                done: false
                draining: true
                peer: 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                pins_left: 12
              schema:
                $ref: '#/components/schemas/Drain'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Cancels a drain. The peer keeps the pins that it still has.
    get:
      description: 'Scope: `admin`.'
      operationId: getPeersPeerDrain
      parameters:
        - in: path
          name: peer
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                done: false
                draining: true
                peer: 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                pins_left: 12
              schema:
                $ref: '#/components/schemas/Drain'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Shows the progress of a drain, which moves a peer's pins to other peers so that it can be removed.
    post:
      description: 'Scope: `admin`.'
      operationId: postPeersPeerDrain
      parameters:
        - in: path
          name: peer
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                done: false
                draining: true
                peer: 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                pins_left: 12
              schema:
                $ref: '#/components/schemas/Drain'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Starts draining a peer and returns the progress.
  /peers/{peer}/lead:
    post:
      description: 'Scope: `admin`.'
      operationId: postPeersPeerLead
      parameters:
        - in: path
          name: peer
          required: true
          schema:
            type: string
      responses:
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Transfers leadership to a voter.
  /peers/{peer}/promote:
    post:
      description: 'Scope: `admin`.'
      operationId: postPeersPeerPromote
      parameters:
        - in: path
          name: peer
          required: true
          schema:
            type: string
      responses:
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Requests that a peer be a Raft voter.
  /peers/{peer}/removal-warnings:
    get:
      description: 'Scope: `admin`.'
      operationId: getPeersPeerRemovalWarnings
      parameters:
        - in: path
          name: peer
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                - no other peer is known to make backups of the pinset; set backup.folder on another peer
              schema:
                items:
                  type: string
                type: array
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: 'Describes what would leave the cluster with a peer: its node''s IPNS keys, MFS tree and own pins, its unfinished uploads, and the only scheduled backups. If the peer cannot be asked, a warning says so. It needs no leader.'
  /pinlist:
    get:
      description: 'Scope: `read`.'
      operationId: getPinlist
      parameters:
        - description: synonym of `type`
          in: query
          name: filter
          schema:
            type: string
        - description: add each pin's size as `blocks` and `bytes`; slower, because the holders are queried
          in: query
          name: size
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/filter-name'
        - $ref: '#/components/parameters/filter-name-prefix'
        - $ref: '#/components/parameters/filter-meta-KEY'
        - $ref: '#/components/parameters/filter-peer'
        - $ref: '#/components/parameters/filter-type'
        - $ref: '#/components/parameters/filter-created-after'
        - $ref: '#/components/parameters/filter-created-before'
        - $ref: '#/components/parameters/pagination-after'
        - $ref: '#/components/parameters/pagination-limit'
        - $ref: '#/components/parameters/pagination-count'
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                allocations:
                  - 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  - 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                expire_at: "0001-01-01T00:00:00Z"
                max_depth: -1
                metadata:
                  project: a
                mode: recursive
                name: docs
                origins: null
                pin_update: null
                reference: null
                replication_factor_max: 2
                replication_factor_min: 2
                revision: 12
                shard_size: 0
                timestamp: "2026-11-20T23:35:21Z"
                type: pin
                user_allocations: null
              schema:
                anyOf:
                  - $ref: '#/components/schemas/Pin'
                  - $ref: '#/components/schemas/SizedPin'
                  - $ref: '#/components/schemas/Count'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Former IPFS Cluster name of `GET /allocations`.
  /pins:
    get:
      description: 'Scope: `read`.'
      operationId: getPins
      parameters:
        - description: 'only pins that have one of these statuses on some peer: cluster_error, pin_error, unpin_error, error, pinned, pinning, unpinning, unpinned, remote, pin_queued, unpin_queued, queued, sharded, unexpectedly_unpinned, stuck'
          in: query
          name: filter
          schema:
            type: string
        - description: only these CIDs
          in: query
          name: cids
          schema:
            type: string
        - description: only this peer
          in: query
          name: local
          schema:
            type: boolean
        - description: leave the peers with status `remote` out of `peer_map`, which may then be empty; in a listing, `filter` takes precedence
          in: query
          name: omit-remote
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/filter-name'
        - $ref: '#/components/parameters/filter-name-prefix'
        - $ref: '#/components/parameters/filter-meta-KEY'
        - $ref: '#/components/parameters/filter-peer'
        - $ref: '#/components/parameters/filter-type'
        - $ref: '#/components/parameters/filter-created-after'
        - $ref: '#/components/parameters/filter-created-before'
        - $ref: '#/components/parameters/pagination-after'
        - $ref: '#/components/parameters/pagination-limit'
        - $ref: '#/components/parameters/pagination-count'
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                allocations:
                  - 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  - 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                created: "2026-11-20T23:35:21Z"
                metadata:
                  project: a
                name: docs
                origins: []
                peer_map:
                  12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5:
                    attempt_count: 0
                    blocks: 3
                    bytes: 4096
                    error: ""
                    ipfs_peer_addresses:
                      - /ip4/203.0.113.7/tcp/4001/p2p/12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    ipfs_peer_id: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    peername: a
                    priority_pin: false
                    status: pinned
                    timestamp: "2026-11-20T23:35:21Z"
                  12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy:
                    attempt_count: 2
                    error: no node that has the content was found
                    error_code: unavailable
                    next_attempt: "2026-11-20T23:35:21Z"
                    peername: b
                    priority_pin: false
                    reason: no_providers
                    status: pin_error
                    timestamp: "2026-11-20T23:35:21Z"
              schema:
                anyOf:
                  - $ref: '#/components/schemas/GlobalPinInfo'
                  - $ref: '#/components/schemas/Count'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the status of pins on their peers, in CID byte order.
    post:
      description: 'Scope: `pin` or `unpin`.'
      operationId: postPins
      parameters:
        - description: 'number of the first line, when an input is sent in several requests; default: 1'
          in: query
          name: line
          schema:
            minimum: 0
            type: integer
        - description: change nothing; report whether the pin is protected and whether another pin covers its content
          in: query
          name: dry-run
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      requestBody:
        content:
          application/x-ndjson:
            schema:
              $ref: '#/components/schemas/BulkLine'
        description: one pin or unpin per line
        required: true
      responses:
        "200":
          content:
            application/x-ndjson:
              example:
                allocations:
                  - 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  - 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                expire_at: "0001-01-01T00:00:00Z"
                max_depth: -1
                metadata:
                  project: a
                mode: recursive
                name: docs
                origins: null
                pin_update: null
                reference: null
                replication_factor_max: 2
                replication_factor_min: 2
                revision: 12
                shard_size: 0
                timestamp: "2026-11-20T23:35:21Z"
                type: pin
                user_allocations: null
              schema:
                anyOf:
                  - $ref: '#/components/schemas/Pin'
                  - $ref: '#/components/schemas/UnpinPreview'
                  - $ref: '#/components/schemas/LineError'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Pins or unpins one CID or path per line, and returns one pin or error per line, in order. Each line needs the scope of its operation. See [bulk operations](bulk.md).
  /pins/{cid}:
    delete:
      description: 'Scope: `unpin`.'
      operationId: deletePinsCid
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - description: unpin even if the pin is protected
          in: query
          name: force
          schema:
            type: boolean
        - description: the token from a 428 response of the unpin guard, to confirm this unpin
          in: query
          name: confirm
          schema:
            type: string
        - description: remove only the pins, requests and sync versions of the CID that have this name
          in: query
          name: name
          schema:
            type: string
        - description: change nothing; report whether the pin is protected and whether another pin covers its content
          in: query
          name: dry-run
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                allocations:
                  - 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  - 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                expire_at: "0001-01-01T00:00:00Z"
                max_depth: -1
                metadata:
                  project: a
                mode: recursive
                name: docs
                origins: null
                pin_update: null
                reference: null
                replication_factor_max: 2
                replication_factor_min: 2
                revision: 12
                shard_size: 0
                timestamp: "2026-11-20T23:35:21Z"
                type: pin
                user_allocations: null
              schema:
                anyOf:
                  - $ref: '#/components/schemas/Pin'
                  - $ref: '#/components/schemas/UnpinPreview'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "423":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: protected
        "428":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unconfirmed
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Unpins a CID and returns the removed pin.
    get:
      description: 'Scope: `read`.'
      operationId: getPinsCid
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - description: only this peer
          in: query
          name: local
          schema:
            type: boolean
        - description: leave the peers with status `remote` out of `peer_map`, which may then be empty; in a listing, `filter` takes precedence
          in: query
          name: omit-remote
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                allocations:
                  - 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  - 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                created: "2026-11-20T23:35:21Z"
                metadata:
                  project: a
                name: docs
                origins: []
                peer_map:
                  12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5:
                    attempt_count: 0
                    blocks: 3
                    bytes: 4096
                    error: ""
                    ipfs_peer_addresses:
                      - /ip4/203.0.113.7/tcp/4001/p2p/12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    ipfs_peer_id: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    peername: a
                    priority_pin: false
                    status: pinned
                    timestamp: "2026-11-20T23:35:21Z"
                  12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy:
                    attempt_count: 2
                    error: no node that has the content was found
                    error_code: unavailable
                    next_attempt: "2026-11-20T23:35:21Z"
                    peername: b
                    priority_pin: false
                    reason: no_providers
                    status: pin_error
                    timestamp: "2026-11-20T23:35:21Z"
              schema:
                $ref: '#/components/schemas/GlobalPinInfo'
          description: success
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: 'Returns the status of a pin on its peers. A CID that is not in the pinset is `unpinned`. While a pin has its minimum and its second copy is still being made, the complete holder has the status `pinning` and the member `"complete": true`, so that IPFS Cluster''s `--wait` waits for both copies.'
    post:
      description: 'Scope: `pin`.'
      operationId: postPinsCid
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - description: stored options that return to their defaults, such as `replication,metadata`; `meta-KEY` is one metadata entry
          in: query
          name: clear
          schema:
            type: string
        - description: return all stored options that the request does not set to their defaults
          in: query
          name: replace-options
          schema:
            type: boolean
        - description: allow a smaller depth and, despite protection, fewer copies, an earlier expiry or `clear=protect`; alone, remove the protection. It needs the `unpin` scope too
          in: query
          name: force
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/pin-name'
        - $ref: '#/components/parameters/pin-mode'
        - $ref: '#/components/parameters/pin-max-depth'
        - $ref: '#/components/parameters/pin-replication-min'
        - $ref: '#/components/parameters/pin-replication-max'
        - $ref: '#/components/parameters/pin-replication'
        - $ref: '#/components/parameters/pin-shard-size'
        - $ref: '#/components/parameters/pin-user-allocations'
        - $ref: '#/components/parameters/pin-expire-in'
        - $ref: '#/components/parameters/pin-expire-at'
        - $ref: '#/components/parameters/pin-meta-KEY'
        - $ref: '#/components/parameters/pin-pin-update'
        - $ref: '#/components/parameters/pin-origins'
        - $ref: '#/components/parameters/pin-priority'
        - $ref: '#/components/parameters/pin-protect'
        - $ref: '#/components/parameters/pin-require'
        - $ref: '#/components/parameters/pin-avoid'
        - $ref: '#/components/parameters/pin-spread-by'
        - $ref: '#/components/parameters/pin-max-size'
        - $ref: '#/components/parameters/pin-shard'
        - $ref: '#/components/parameters/pin-erasure'
        - $ref: '#/components/parameters/pin-prefer'
      responses:
        "200":
          content:
            application/json:
              example:
                allocations:
                  - 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  - 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                expire_at: "0001-01-01T00:00:00Z"
                max_depth: -1
                metadata:
                  project: a
                mode: recursive
                name: docs
                origins: null
                pin_update: null
                reference: null
                replication_factor_max: 2
                replication_factor_min: 2
                revision: 12
                shard_size: 0
                timestamp: "2026-11-20T23:35:21Z"
                type: pin
                user_allocations: null
              schema:
                $ref: '#/components/schemas/Pin'
          description: success
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "409":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_enough_peers
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "423":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: protected
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Pins a CID, or changes the options of its pin that the request names. Success means that a quorum has stored the pin; the blocks are fetched afterwards.
  /pins/{cid}/convert:
    post:
      description: 'Scope: `pin`.'
      operationId: postPinsCidConvert
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - description: '`shards`, `erasure` or `whole` (required)'
          in: query
          name: to
          schema:
            type: string
        - description: the code for `to=erasure`, such as `4+2`
          in: query
          name: erasure
          schema:
            type: string
        - description: 'the bytes in each shard; default: `128MiB`'
          in: query
          name: shard-size
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                allocations: []
                cid: bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq
                expire_at: "0001-01-01T00:00:00Z"
                max_depth: -1
                metadata: null
                mode: recursive
                name: ""
                origins: null
                pin_update: null
                reference: null
                replication_factor_max: 2
                replication_factor_min: 1
                shard_size: 0
                sharding:
                  layout: KX3Q7TZ2MV5HNB4WJD6YRPL2CA
                  shard_size: 1.34217728e+08
                  state: splitting
                timestamp: "2026-11-02T09:30:00Z"
                type: pin
                user_allocations: null
              schema:
                $ref: '#/components/schemas/Pin'
          description: success
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "409":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_enough_peers
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Starts to [convert](../guides/sharding.md#convert-a-pin) a pin into shards, erasure-coded shards or whole copies. The old form stays until the new one is complete.
  /pins/{cid}/explain:
    get:
      description: 'Scope: `read`.'
      operationId: getPinsCidExplain
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                former:
                  - peer: 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                    peername: b
                    reason: drain
                    until: "2026-11-20T23:35:21Z"
                peers:
                  - allocated: true
                    chosen: true
                    does: has every block
                    peer: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    peername: a
                    score: 100
                    status:
                      attempt_count: 0
                      blocks: 3
                      bytes: 4096
                      error: ""
                      ipfs_peer_addresses:
                        - /ip4/203.0.113.7/tcp/4001/p2p/12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                      ipfs_peer_id: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                      peername: a
                      priority_pin: false
                      status: pinned
                      timestamp: "2026-11-20T23:35:21Z"
                    tags:
                      zone: eu-1
                    why: 'kept: it was chosen before, and is up'
                pin:
                  allocations:
                    - 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    - 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                  cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                  expire_at: "0001-01-01T00:00:00Z"
                  max_depth: -1
                  metadata:
                    project: a
                  mode: recursive
                  name: docs
                  origins: null
                  pin_update: null
                  reference: null
                  replication_factor_max: 2
                  replication_factor_min: 2
                  revision: 12
                  shard_size: 0
                  timestamp: "2026-11-20T23:35:21Z"
                  type: pin
                  user_allocations: null
                summary: 1 of its 2 holders has every block
              schema:
                $ref: '#/components/schemas/Explanation'
          description: success
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Explains a pin's placement and, for each peer, its current activity, last error and next retry.
  /pins/{cid}/proof:
    get:
      description: 'Scope: `read`.'
      operationId: getPinsCidProof
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - description: 'unpredictable string of 8 to 256 bytes that selects the blocks; default: random'
          in: query
          name: nonce
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                blocks:
                  - cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                    data: aGVsbG8=
                cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                mode: recursive
                nonce: JBSWY3DPEHPK3PXPJBSWY3DPEH
                peers:
                  - peer: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    peername: a
                    statement: c2lnbmVk
                  - error: the peer is down
                    peer: 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                    peername: b
              schema:
                $ref: '#/components/schemas/Proof'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "410":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: gone
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unavailable
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Challenges the holders of a pin and returns their signed storage proofs with the sampled blocks. Verify the result offline with `cluster-ctl proof verify`.
  /pins/{cid}/recover:
    post:
      description: 'Scope: `pin`.'
      operationId: postPinsCidRecover
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - description: only this peer
          in: query
          name: local
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                allocations:
                  - 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  - 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                created: "2026-11-20T23:35:21Z"
                metadata:
                  project: a
                name: docs
                origins: []
                peer_map:
                  12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5:
                    attempt_count: 0
                    blocks: 3
                    bytes: 4096
                    error: ""
                    ipfs_peer_addresses:
                      - /ip4/203.0.113.7/tcp/4001/p2p/12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    ipfs_peer_id: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    peername: a
                    priority_pin: false
                    status: pinned
                    timestamp: "2026-11-20T23:35:21Z"
                  12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy:
                    attempt_count: 2
                    error: no node that has the content was found
                    error_code: unavailable
                    next_attempt: "2026-11-20T23:35:21Z"
                    peername: b
                    priority_pin: false
                    reason: no_providers
                    status: pin_error
                    timestamp: "2026-11-20T23:35:21Z"
              schema:
                $ref: '#/components/schemas/GlobalPinInfo'
          description: success
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Retries a pin now. Holders that have pinned it hash their blocks, and show `checking` until they have finished.
  /pins/{cid}/sync:
    post:
      description: 'Scope: `pin`.'
      operationId: postPinsCidSync
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - description: only this peer
          in: query
          name: local
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                allocations:
                  - 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  - 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                created: "2026-11-20T23:35:21Z"
                metadata:
                  project: a
                name: docs
                origins: []
                peer_map:
                  12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5:
                    attempt_count: 0
                    blocks: 3
                    bytes: 4096
                    error: ""
                    ipfs_peer_addresses:
                      - /ip4/203.0.113.7/tcp/4001/p2p/12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    ipfs_peer_id: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    peername: a
                    priority_pin: false
                    status: pinned
                    timestamp: "2026-11-20T23:35:21Z"
                  12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy:
                    attempt_count: 2
                    error: no node that has the content was found
                    error_code: unavailable
                    next_attempt: "2026-11-20T23:35:21Z"
                    peername: b
                    priority_pin: false
                    reason: no_providers
                    status: pin_error
                    timestamp: "2026-11-20T23:35:21Z"
              schema:
                $ref: '#/components/schemas/GlobalPinInfo'
          description: success
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Former IPFS Cluster name of `POST /pins/{cid}/recover`.
  /pins/{space}/{path}:
    delete:
      description: 'Scope: `unpin`.'
      operationId: deletePinsSpacePath
      parameters:
        - in: path
          name: space
          required: true
          schema:
            enum:
              - ipfs
              - ipns
              - ipld
            type: string
        - in: path
          name: path
          required: true
          schema:
            type: string
        - description: unpin even if the pin is protected
          in: query
          name: force
          schema:
            type: boolean
        - description: the token from a 428 response of the unpin guard, to confirm this unpin
          in: query
          name: confirm
          schema:
            type: string
        - description: remove only the pins, requests and sync versions of the CID that have this name
          in: query
          name: name
          schema:
            type: string
        - description: change nothing; report whether the pin is protected and whether another pin covers its content
          in: query
          name: dry-run
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                allocations:
                  - 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  - 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                expire_at: "0001-01-01T00:00:00Z"
                max_depth: -1
                metadata:
                  project: a
                mode: recursive
                name: docs
                origins: null
                pin_update: null
                reference: null
                replication_factor_max: 2
                replication_factor_min: 2
                revision: 12
                shard_size: 0
                timestamp: "2026-11-20T23:35:21Z"
                type: pin
                user_allocations: null
              schema:
                anyOf:
                  - $ref: '#/components/schemas/Pin'
                  - $ref: '#/components/schemas/UnpinPreview'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "423":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: protected
        "428":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unconfirmed
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Resolves a path and unpins the resulting CID.
    post:
      description: 'Scope: `pin`.'
      operationId: postPinsSpacePath
      parameters:
        - in: path
          name: space
          required: true
          schema:
            enum:
              - ipfs
              - ipns
              - ipld
            type: string
        - in: path
          name: path
          required: true
          schema:
            type: string
        - description: stored options that return to their defaults, such as `replication,metadata`; `meta-KEY` is one metadata entry
          in: query
          name: clear
          schema:
            type: string
        - description: return all stored options that the request does not set to their defaults
          in: query
          name: replace-options
          schema:
            type: boolean
        - description: allow a smaller depth and, despite protection, fewer copies, an earlier expiry or `clear=protect`; alone, remove the protection. It needs the `unpin` scope too
          in: query
          name: force
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/pin-name'
        - $ref: '#/components/parameters/pin-mode'
        - $ref: '#/components/parameters/pin-max-depth'
        - $ref: '#/components/parameters/pin-replication-min'
        - $ref: '#/components/parameters/pin-replication-max'
        - $ref: '#/components/parameters/pin-replication'
        - $ref: '#/components/parameters/pin-shard-size'
        - $ref: '#/components/parameters/pin-user-allocations'
        - $ref: '#/components/parameters/pin-expire-in'
        - $ref: '#/components/parameters/pin-expire-at'
        - $ref: '#/components/parameters/pin-meta-KEY'
        - $ref: '#/components/parameters/pin-pin-update'
        - $ref: '#/components/parameters/pin-origins'
        - $ref: '#/components/parameters/pin-priority'
        - $ref: '#/components/parameters/pin-protect'
        - $ref: '#/components/parameters/pin-require'
        - $ref: '#/components/parameters/pin-avoid'
        - $ref: '#/components/parameters/pin-spread-by'
        - $ref: '#/components/parameters/pin-max-size'
        - $ref: '#/components/parameters/pin-shard'
        - $ref: '#/components/parameters/pin-erasure'
        - $ref: '#/components/parameters/pin-prefer'
      responses:
        "200":
          content:
            application/json:
              example:
                allocations:
                  - 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  - 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                expire_at: "0001-01-01T00:00:00Z"
                max_depth: -1
                metadata:
                  project: a
                mode: recursive
                name: docs
                origins: null
                pin_update: null
                reference: null
                replication_factor_max: 2
                replication_factor_min: 2
                revision: 12
                shard_size: 0
                timestamp: "2026-11-20T23:35:21Z"
                type: pin
                user_allocations: null
              schema:
                $ref: '#/components/schemas/Pin'
          description: success
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "409":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_enough_peers
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "423":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: protected
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Resolves a path and pins the resulting CID.
  /pins/recover:
    post:
      description: 'Scope: `pin`.'
      operationId: postPinsRecover
      parameters:
        - description: only this peer
          in: query
          name: local
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                allocations:
                  - 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  - 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                created: "2026-11-20T23:35:21Z"
                metadata:
                  project: a
                name: docs
                origins: []
                peer_map:
                  12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5:
                    attempt_count: 0
                    blocks: 3
                    bytes: 4096
                    error: ""
                    ipfs_peer_addresses:
                      - /ip4/203.0.113.7/tcp/4001/p2p/12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    ipfs_peer_id: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    peername: a
                    priority_pin: false
                    status: pinned
                    timestamp: "2026-11-20T23:35:21Z"
                  12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy:
                    attempt_count: 2
                    error: no node that has the content was found
                    error_code: unavailable
                    next_attempt: "2026-11-20T23:35:21Z"
                    peername: b
                    priority_pin: false
                    reason: no_providers
                    status: pin_error
                    timestamp: "2026-11-20T23:35:21Z"
              schema:
                $ref: '#/components/schemas/GlobalPinInfo'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Retries all failed pins now and lists them.
  /pins/sync:
    post:
      description: 'Scope: `pin`.'
      operationId: postPinsSync
      parameters:
        - description: only this peer
          in: query
          name: local
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                allocations:
                  - 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  - 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                created: "2026-11-20T23:35:21Z"
                metadata:
                  project: a
                name: docs
                origins: []
                peer_map:
                  12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5:
                    attempt_count: 0
                    blocks: 3
                    bytes: 4096
                    error: ""
                    ipfs_peer_addresses:
                      - /ip4/203.0.113.7/tcp/4001/p2p/12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    ipfs_peer_id: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    peername: a
                    priority_pin: false
                    status: pinned
                    timestamp: "2026-11-20T23:35:21Z"
                  12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy:
                    attempt_count: 2
                    error: no node that has the content was found
                    error_code: unavailable
                    next_attempt: "2026-11-20T23:35:21Z"
                    peername: b
                    priority_pin: false
                    reason: no_providers
                    status: pin_error
                    timestamp: "2026-11-20T23:35:21Z"
              schema:
                $ref: '#/components/schemas/GlobalPinInfo'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Former IPFS Cluster name of `POST /pins/recover`.
  /policy:
    delete:
      description: 'Scope: `admin`.'
      operationId: deletePolicy
      responses:
        "200":
          content:
            application/json:
              example:
                changed: 900
                checked: 1000
                pins: 1000
                policy:
                  replication_factor_max: 3
                  replication_factor_min: 2
                  spread_by:
                    - zone
                running: true
                since: "2026-11-20T23:35:21Z"
              schema:
                $ref: '#/components/schemas/PolicyChange'
          description: success
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Stops applying the defaults. Pins that have changed stay as they are.
    get:
      description: 'Scope: `admin`.'
      operationId: getPolicy
      responses:
        "200":
          content:
            application/json:
              example:
                changed: 900
                checked: 1000
                pins: 1000
                policy:
                  replication_factor_max: 3
                  replication_factor_min: 2
                  spread_by:
                    - zone
                running: true
                since: "2026-11-20T23:35:21Z"
              schema:
                $ref: '#/components/schemas/PolicyChange'
          description: success
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Shows the default replication factors and placement constraints, and the progress of applying them to existing pins.
    post:
      description: 'Scope: `admin`.'
      operationId: postPolicy
      parameters:
        - description: 'with `from-max`, also change pins that have exactly these replication factors, even if they were set explicitly; default: only pins that inherited theirs'
          in: query
          name: from-min
          schema:
            type: integer
        - description: maximum replication factor to match; requires `from-min`
          in: query
          name: from-max
          schema:
            type: integer
      responses:
        "200":
          content:
            application/json:
              example:
                changed: 900
                checked: 1000
                pins: 1000
                policy:
                  replication_factor_max: 3
                  replication_factor_min: 2
                  spread_by:
                    - zone
                running: true
                since: "2026-11-20T23:35:21Z"
              schema:
                $ref: '#/components/schemas/PolicyChange'
          description: success
        "409":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_enough_peers
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Starts applying the defaults to existing pins, within the repair rate limit. Explicitly set options are kept.
  /policy/diff:
    get:
      description: 'Scope: `admin`.'
      operationId: getPolicyDiff
      parameters:
        - description: 'with `from-max`, also change pins that have exactly these replication factors, even if they were set explicitly; default: only pins that inherited theirs'
          in: query
          name: from-min
          schema:
            type: integer
        - description: maximum replication factor to match; requires `from-min`
          in: query
          name: from-max
          schema:
            type: integer
      responses:
        "200":
          content:
            application/json:
              example:
                asked:
                  - pins: 100
                    replication_factor_max: 1
                    replication_factor_min: 1
                changed: 900
                checked: 1000
                peers:
                  - get_bytes: 4096
                    gets: 900
                    loses: 0
                    peer: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    peername: a
                pins: 1000
                policy:
                  replication_factor_max: 3
                  replication_factor_min: 2
                  spread_by:
                    - zone
                running: false
              schema:
                $ref: '#/components/schemas/PolicyChange'
          description: success
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Shows what applying the defaults to existing pins would change, without changing anything.
  /publications:
    delete:
      description: 'Scope: `admin`.'
      operationId: deletePublications
      parameters:
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Stops publishing the namespace's pinset. Followers keep the last version.
    get:
      description: 'Scope: `read`.'
      operationId: getPublications
      parameters:
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                bytes: 5.36870912e+09
                created: "2030-01-02T03:04:05Z"
                name: /ipns/k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8
                namespace: default
                pins: 1200
                root: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                sequence: 1.893553445e+12
                updated: "2030-01-02T03:04:05Z"
              schema:
                $ref: '#/components/schemas/Publication'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the published pinsets, of which a namespace has at most one.
    post:
      description: 'Scope: `admin`.'
      operationId: postPublications
      parameters:
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                bytes: 5.36870912e+09
                created: "2030-01-02T03:04:05Z"
                name: /ipns/k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8
                namespace: default
                pins: 1200
                root: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                sequence: 1.893553445e+12
                updated: "2030-01-02T03:04:05Z"
              schema:
                $ref: '#/components/schemas/Publication'
          description: success
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Publishes the namespace's pinset under an IPNS name and keeps it current. The CIDs, names, sizes and modes of its pins become public; their metadata does not. If it is published already, nothing changes. The parameter `namespace` is required, also for `default`.
  /publications/rekey:
    post:
      description: 'Scope: `admin`.'
      operationId: postPublicationsRekey
      parameters:
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                bytes: 0
                created: "2026-01-02T03:04:05Z"
                name: /ipns/k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8
                namespace: default
                pins: 0
                random_key: true
                sequence: 0
              schema:
                $ref: '#/components/schemas/Publication'
          description: success
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Moves the namespace's published pinset to a new IPNS name with a random key, and deletes the old key. Followers of the old name keep the last version.
  /rebalance:
    delete:
      description: 'Scope: `admin`.'
      operationId: deleteRebalance
      responses:
        "200":
          content:
            application/json:
              example:
                bytes_to_move: 120
                peers:
                  - capacity_bytes: 1000
                    peer: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    peername: a
                    used_bytes: 800
                pins_to_move: 120
                running: true
                since: "2026-11-20T23:35:21Z"
              schema:
                $ref: '#/components/schemas/Rebalance'
          description: success
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Cancels the rebalance. Pins that have moved stay where they are.
    get:
      description: 'Scope: `admin`.'
      operationId: getRebalance
      responses:
        "200":
          content:
            application/json:
              example:
                bytes_to_move: 120
                peers:
                  - capacity_bytes: 1000
                    peer: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    peername: a
                    used_bytes: 800
                pins_to_move: 120
                running: true
                since: "2026-11-20T23:35:21Z"
              schema:
                $ref: '#/components/schemas/Rebalance'
          description: success
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Shows the utilization of the peers and the progress of a rebalance.
    post:
      description: 'Scope: `admin`.'
      operationId: postRebalance
      responses:
        "200":
          content:
            application/json:
              example:
                bytes_to_move: 120
                peers:
                  - capacity_bytes: 1000
                    peer: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    peername: a
                    used_bytes: 800
                pins_to_move: 120
                running: true
                since: "2026-11-20T23:35:21Z"
              schema:
                $ref: '#/components/schemas/Rebalance'
          description: success
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Starts moving pins from fuller peers to emptier ones, within the repair rate limit. A peer keeps its copy until the new one is complete.
  /rebalance/plan:
    get:
      description: 'Scope: `admin`.'
      operationId: getRebalancePlan
      responses:
        "200":
          content:
            application/json:
              example:
                bytes_to_move: 120
                peers:
                  - capacity_bytes: 1000
                    peer: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    peername: a
                    planned_bytes: 680
                    used_bytes: 800
                pins_to_move: 120
                running: false
              schema:
                $ref: '#/components/schemas/Rebalance'
          description: success
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Shows what a rebalance would move and the resulting utilization, without changing anything.
  /repair:
    get:
      description: 'Scope: `admin`.'
      operationId: getRepair
      responses:
        "200":
          content:
            application/json:
              example:
                bytes_per_second: 0
                leader: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                leader_name: a
                pins_per_second: 1000
                queued_pins: 7
                sources:
                  - blocked:
                      - 'b is down: pins that still have their minimum replicas wait another 9m0s in case it returns'
                    bytes_left: 120
                    bytes_moved: 4096
                    bytes_per_second: 0
                    failed: 0
                    pins_left: 120
                    pins_moved: 30
                    pins_per_second: 12
                    reason: lost
                    seconds_left: 10
                    under_way: 1
              schema:
                $ref: '#/components/schemas/Repair'
          description: success
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: 'Shows repair progress: the pins waiting to move, how many have moved, the rate, and what is blocking moves.'
  /restore/blocks:
    post:
      description: 'Scope: `admin`.'
      operationId: postRestoreBlocks
      requestBody:
        content:
          application/octet-stream:
            schema:
              type: object
        description: Up to 4,096 CIDs, one per line.
        required: true
      responses:
        "200":
          content:
            application/json:
              example: []
              schema:
                items:
                  type: string
                type: array
          description: success
        "413":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: too_large
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: A step of [`cluster-ctl backup restore`](../operations/restore.md). Returns those CIDs whose blocks some peer has, pinned or not.
  /restore/check:
    post:
      description: 'Scope: `admin`.'
      operationId: postRestoreCheck
      requestBody:
        content:
          application/octet-stream:
            schema:
              type: object
        description: Up to 10,000 CIDs, one per line.
        required: true
      responses:
        "200":
          content:
            application/json:
              example: []
              schema:
                items:
                  $ref: '#/components/schemas/RestoreState'
                type: array
          description: success
        "413":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: too_large
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: A step of [`cluster-ctl backup restore`](../operations/restore.md). Returns the state of those CIDs that are pinned or denied.
  /restore/content:
    post:
      description: 'Scope: `admin`.'
      operationId: postRestoreContent
      requestBody:
        content:
          application/octet-stream:
            schema:
              type: object
        description: The placement, the pins and their blocks, each preceded by its length.
        required: true
      responses:
        "200":
          content:
            application/json:
              example:
                changed: 2
                unchanged: 0
              schema:
                $ref: '#/components/schemas/RestoreResult'
          description: success
        "409":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_enough_peers
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "413":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: too_large
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: A step of [`cluster-ctl backup restore`](../operations/restore.md). Chooses holders for a batch of pins, sends them the blocks, and then stores the pins.
  /restore/records:
    post:
      description: 'Scope: `admin`.'
      operationId: postRestoreRecords
      requestBody:
        content:
          application/octet-stream:
            schema:
              type: object
        description: A batch of the importer, one item per line.
        required: true
      responses:
        "200":
          content:
            application/json:
              example:
                changed: 2
                unchanged: 0
              schema:
                $ref: '#/components/schemas/RestoreResult'
          description: success
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "413":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: too_large
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: A step of [`cluster-ctl backup restore`](../operations/restore.md). Stores namespaces, tokens, records, or pins without their content.
  /restore/secrets:
    post:
      description: 'Scope: `admin`.'
      operationId: postRestoreSecrets
      requestBody:
        content:
          application/octet-stream:
            schema:
              type: object
        description: The decrypted secrets of a snapshot.
        required: true
      responses:
        "200":
          content:
            application/json:
              example:
                changed: 2
                unchanged: 0
              schema:
                $ref: '#/components/schemas/RestoreResult'
          description: success
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "413":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: too_large
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: A step of [`cluster-ctl backup restore`](../operations/restore.md). Stores the IPNS names and webhooks that the cluster lacks.
  /restore/tenants:
    get:
      description: 'Scope: `admin`.'
      operationId: getRestoreTenants
      responses:
        "200":
          content:
            application/octet-stream:
              schema:
                format: binary
                type: string
          description: success
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: A step of [`cluster-ctl backup restore`](../operations/restore.md). Downloads the namespaces and the hashes of the API tokens.
  /scrub:
    get:
      description: 'Scope: `admin`.'
      operationId: getScrub
      parameters:
        - description: 'ID of the only peer to apply this to; default: all peers'
          in: query
          name: peer
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                - began: "2026-11-20T23:35:21Z"
                  held:
                    blocks: 4000
                    bytes: 1.073741824e+09
                    pins: 120
                  last:
                    began: "2026-10-21T23:35:21Z"
                    ended: "2026-11-16T19:35:21Z"
                    pins_lost: 0
                    read:
                      blocks: 4000
                      bytes: 1.073741824e+09
                      pins: 120
                  peer: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  peername: a
                  pins_lost: 1
                  pins_unmended: 0
                  read:
                    blocks: 1000
                    bytes: 2.68435456e+08
                    pins: 30
                  seconds_left: 10
                  state: running
              schema:
                items:
                  $ref: '#/components/schemas/Scrub'
                type: array
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Shows scrub progress. A scrub verifies every pinned block and refetches corrupt or missing ones from other peers.
    post:
      description: 'Scope: `admin`.'
      operationId: postScrub
      parameters:
        - description: 'ID of the only peer to apply this to; default: all peers'
          in: query
          name: peer
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                - began: "2026-11-20T23:35:21Z"
                  held:
                    blocks: 4000
                    bytes: 1.073741824e+09
                    pins: 120
                  last:
                    began: "2026-10-21T23:35:21Z"
                    ended: "2026-11-16T19:35:21Z"
                    pins_lost: 0
                    read:
                      blocks: 4000
                      bytes: 1.073741824e+09
                      pins: 120
                  peer: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  peername: a
                  pins_lost: 1
                  pins_unmended: 0
                  read:
                    blocks: 1000
                    bytes: 2.68435456e+08
                    pins: 30
                  seconds_left: 10
                  state: running
              schema:
                items:
                  $ref: '#/components/schemas/Scrub'
                type: array
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Starts a scrub now, limited by `scrub.bytes_per_second`, or resumes a paused one.
  /scrub/pause:
    post:
      description: 'Scope: `admin`.'
      operationId: postScrubPause
      parameters:
        - description: 'ID of the only peer to apply this to; default: all peers'
          in: query
          name: peer
          schema:
            type: string
        - description: 'length of the pause, such as `2h`, at most `720h`; default: `24h`'
          in: query
          name: for
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                - began: "2026-11-20T23:35:21Z"
                  held:
                    blocks: 4000
                    bytes: 1.073741824e+09
                    pins: 120
                  last:
                    began: "2026-10-21T23:35:21Z"
                    ended: "2026-11-16T19:35:21Z"
                    pins_lost: 0
                    read:
                      blocks: 4000
                      bytes: 1.073741824e+09
                      pins: 120
                  peer: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                  peername: a
                  pins_lost: 1
                  pins_unmended: 0
                  read:
                    blocks: 1000
                    bytes: 2.68435456e+08
                    pins: 30
                  seconds_left: 10
                  state: running
              schema:
                items:
                  $ref: '#/components/schemas/Scrub'
                type: array
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Pauses scrubbing. It resumes automatically when the pause ends.
  /secret:
    get:
      description: 'Scope: `admin`.'
      operationId: getSecret
      responses:
        "200":
          content:
            application/json:
              example:
                peers:
                  - current: true
                    name: peer0
                    up: true
                rotated: "2026-01-02T03:04:05Z"
                rotations: 1
              schema:
                $ref: '#/components/schemas/SecretStatus'
          description: success
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Returns when the cluster secret was replaced, which peers have the current one, and the fingerprints of their IPFS swarm keys.
  /secret/rotate:
    post:
      description: 'Scope: `admin`.'
      operationId: postSecretRotate
      requestBody:
        content:
          application/octet-stream:
            schema:
              type: object
        description: The new value of `CLUSTER_SECRET`, 64 hexadecimal digits, if peers join with that. Otherwise empty, for a random secret.
        required: true
      responses:
        "200":
          content:
            application/json:
              example:
                peers:
                  - current: true
                    name: peer0
                    up: true
                rotated: "2026-01-02T03:04:05Z"
                rotations: 1
              schema:
                $ref: '#/components/schemas/SecretStatus'
          description: success
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "413":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: too_large
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Replaces the cluster secret, which ends all join tokens, access tokens and dashboard sessions. It does not wait until every peer has the new one.
  /sorted-pins:
    get:
      description: 'Scope: `read`.'
      operationId: getSortedPins
      parameters:
        - description: '`newest`, `oldest`, `largest` or `smallest` first (required); pins of unknown size come last'
          in: query
          name: order
          schema:
            type: string
        - description: only pins that have one of these statuses on some peer
          in: query
          name: status
          schema:
            type: string
        - description: only pins whose name, or else file name, contains this text, ignoring case; in an order by time, a page that has skipped 50,000 pins ends with an item that has only `incomplete` and the `cursor` to continue from
          in: query
          name: search
          schema:
            type: string
        - description: the `cursor` of the last pin of the previous page
          in: query
          name: after
          schema:
            type: string
        - description: 'maximum number of results, at most 10,000; default: 100'
          in: query
          name: limit
          schema:
            minimum: 0
            type: integer
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/filter-name'
        - $ref: '#/components/parameters/filter-name-prefix'
        - $ref: '#/components/parameters/filter-meta-KEY'
        - $ref: '#/components/parameters/filter-peer'
        - $ref: '#/components/parameters/filter-type'
        - $ref: '#/components/parameters/filter-created-after'
        - $ref: '#/components/parameters/filter-created-before'
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                bytes: 4096
                cursor: largest.4096.QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWnPbdG
                pin:
                  allocations: []
                  cid: QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWnPbdG
                  expire_at: "0001-01-01T00:00:00Z"
                  max_depth: -1
                  metadata: null
                  mode: recursive
                  name: manual
                  origins: null
                  pin_update: null
                  reference: null
                  replication_factor_max: -1
                  replication_factor_min: -1
                  shard_size: 0
                  timestamp: "2026-01-02T03:04:05Z"
                  type: pin
                  user_allocations: null
              schema:
                $ref: '#/components/schemas/SortedPin'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists one page of the pinset by time or by size. An order by time uses an index. An order by size, or `status`, reads all matching pins for each page.
  /sync/check:
    get:
      description: 'Scope: `add`.'
      operationId: getSyncCheck
      parameters:
        - description: fail if quota or placement would refuse this version now
          in: query
          name: cid
          schema:
            type: string
        - description: bytes of the distinct blocks of `cid`
          in: query
          name: size
          schema:
            type: string
        - description: instead, have the holders of the caller's pin `cid` hash their copies
          in: query
          name: verify
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/pin-name'
        - $ref: '#/components/parameters/pin-mode'
        - $ref: '#/components/parameters/pin-max-depth'
        - $ref: '#/components/parameters/pin-replication-min'
        - $ref: '#/components/parameters/pin-replication-max'
        - $ref: '#/components/parameters/pin-replication'
        - $ref: '#/components/parameters/pin-shard-size'
        - $ref: '#/components/parameters/pin-user-allocations'
        - $ref: '#/components/parameters/pin-expire-in'
        - $ref: '#/components/parameters/pin-expire-at'
        - $ref: '#/components/parameters/pin-meta-KEY'
        - $ref: '#/components/parameters/pin-pin-update'
        - $ref: '#/components/parameters/pin-origins'
        - $ref: '#/components/parameters/pin-priority'
        - $ref: '#/components/parameters/pin-protect'
        - $ref: '#/components/parameters/pin-require'
        - $ref: '#/components/parameters/pin-avoid'
        - $ref: '#/components/parameters/pin-spread-by'
        - $ref: '#/components/parameters/pin-max-size'
        - $ref: '#/components/parameters/pin-shard'
        - $ref: '#/components/parameters/pin-erasure'
        - $ref: '#/components/parameters/pin-prefer'
      responses:
        "200":
          content:
            application/json:
              example:
                same_options: false
                scopes: read,add
              schema:
                $ref: '#/components/schemas/SyncCheck'
          description: success
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "409":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_enough_peers
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "507":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_space
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: A step of [`cluster-ctl sync`](../guides/sync.md). Returns the caller's scopes, and whether the newest version of `name` has these options.
  /sync/links/{cid}:
    post:
      description: 'Scope: `read`.'
      operationId: postSyncLinksCid
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      requestBody:
        content:
          application/octet-stream:
            schema:
              type: object
        description: Up to 64 KiB of positions, one per line. `/` is the root, and `/3/0` the first link of its fourth link.
        required: true
      responses:
        "200":
          content:
            application/json:
              example:
                position: /
              schema:
                $ref: '#/components/schemas/BlockLinks'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "410":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: gone
        "413":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: too_large
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: A step of [`cluster-ctl sync`](../guides/sync.md). Lists the links of UnixFS blocks below a CID that the caller may download. Denied blocks are left out.
  /sync/options:
    get:
      description: 'Scope: `read`.'
      operationId: getSyncOptions
      parameters:
        - description: name of the versions; required
          in: query
          name: name
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                keep: 3
                pin:
                  expire_at: "0001-01-01T00:00:00Z"
                  metadata: null
                  mode: recursive
                  name: site
                  origins: null
                  pin_update: null
                  replication_factor_max: 0
                  replication_factor_min: 0
                  shard_size: 0
                  user_allocations: null
                revision: 42
              schema:
                $ref: '#/components/schemas/SyncOptions'
          description: success
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: A step of [`cluster-ctl sync`](../guides/sync.md). Returns the options that stay with a name. If none were saved, there is no `revision`, and they are those that its versions show.
    post:
      description: 'Scope: `add`.'
      operationId: postSyncOptions
      parameters:
        - description: name of the versions; required
          in: query
          name: name
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      requestBody:
        content:
          application/octet-stream:
            schema:
              type: object
        description: The options, as `GET /sync/options` returns them.
        required: true
      responses:
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "413":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: too_large
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: A step of [`cluster-ctl sync`](../guides/sync.md). Replaces the options of a name that has a version. It fails with `conflict` if they have changed since `revision`. Keeping fewer versions or copies needs the scope `unpin`.
  /sync/parts:
    delete:
      description: 'Scope: `add`.'
      operationId: deleteSyncParts
      parameters:
        - description: name of the versions; required
          in: query
          name: name
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "204":
          description: success, no content
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: A step of [`cluster-ctl sync`](../guides/sync.md). Unpins the parts of the unfinished uploads of a name.
  /sync/retire:
    post:
      description: 'Scope: `unpin`.'
      operationId: postSyncRetire
      parameters:
        - description: name of the versions; required
          in: query
          name: name
          schema:
            type: string
        - description: number of versions that stay, at least 1; required
          in: query
          name: keep
          schema:
            minimum: 0
            type: integer
        - description: retire protected versions too
          in: query
          name: force
          schema:
            type: boolean
        - description: fail with `conflict` if another version is the newest
          in: query
          name: newest
          schema:
            type: string
        - description: the target of an owned name or a version, which stays; `keep` then counts a version that is yet to come, and others go only if that makes room for it in the quota
          in: query
          name: published
          schema:
            type: string
        - description: with `published`, the bytes of the next version
          in: query
          name: size
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example: []
              schema:
                items:
                  $ref: '#/components/schemas/SyncVersion'
                type: array
          description: success
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: A step of [`cluster-ctl sync`](../guides/sync.md). Has the older versions of a name unpinned once the newest has enough copies, and lists them. One that is not `retired` stays.
  /sync/versions:
    get:
      description: 'Scope: `read`.'
      operationId: getSyncVersions
      parameters:
        - description: name of the versions; required
          in: query
          name: name
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example: []
              schema:
                items:
                  $ref: '#/components/schemas/SyncVersion'
                type: array
          description: success
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: A step of [`cluster-ctl sync`](../guides/sync.md). Lists the versions of a name, newest first, and then the parts of unfinished uploads.
    post:
      description: 'Scope: `add`.'
      operationId: postSyncVersions
      parameters:
        - description: pin the CAR for three days, as a part of an unfinished upload
          in: query
          name: part
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/pin-name'
        - $ref: '#/components/parameters/pin-mode'
        - $ref: '#/components/parameters/pin-max-depth'
        - $ref: '#/components/parameters/pin-replication-min'
        - $ref: '#/components/parameters/pin-replication-max'
        - $ref: '#/components/parameters/pin-replication'
        - $ref: '#/components/parameters/pin-shard-size'
        - $ref: '#/components/parameters/pin-user-allocations'
        - $ref: '#/components/parameters/pin-expire-in'
        - $ref: '#/components/parameters/pin-expire-at'
        - $ref: '#/components/parameters/pin-meta-KEY'
        - $ref: '#/components/parameters/pin-pin-update'
        - $ref: '#/components/parameters/pin-origins'
        - $ref: '#/components/parameters/pin-priority'
        - $ref: '#/components/parameters/pin-protect'
        - $ref: '#/components/parameters/pin-require'
        - $ref: '#/components/parameters/pin-avoid'
        - $ref: '#/components/parameters/pin-spread-by'
        - $ref: '#/components/parameters/pin-max-size'
        - $ref: '#/components/parameters/pin-shard'
        - $ref: '#/components/parameters/pin-erasure'
        - $ref: '#/components/parameters/pin-prefer'
      requestBody:
        content:
          application/octet-stream:
            schema:
              type: object
        description: A CAR with one root.
        required: true
      responses:
        "200":
          content:
            application/json:
              example:
                cid: null
                copies: 2
                name: ""
              schema:
                $ref: '#/components/schemas/AddedOutput'
          description: success
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "409":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_enough_peers
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "413":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: too_large
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: A step of [`cluster-ctl sync`](../guides/sync.md). Adds a CAR as the newest version of `name`. `pin-update` selects the holders, and passes on no options. If a block is neither in the CAR nor in the cluster, the error is `conflict`.
  /sync/versions/{cid}:
    post:
      description: 'Scope: `add`.'
      operationId: postSyncVersionsCid
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/pin-name'
        - $ref: '#/components/parameters/pin-mode'
        - $ref: '#/components/parameters/pin-max-depth'
        - $ref: '#/components/parameters/pin-replication-min'
        - $ref: '#/components/parameters/pin-replication-max'
        - $ref: '#/components/parameters/pin-replication'
        - $ref: '#/components/parameters/pin-shard-size'
        - $ref: '#/components/parameters/pin-user-allocations'
        - $ref: '#/components/parameters/pin-expire-in'
        - $ref: '#/components/parameters/pin-expire-at'
        - $ref: '#/components/parameters/pin-meta-KEY'
        - $ref: '#/components/parameters/pin-pin-update'
        - $ref: '#/components/parameters/pin-origins'
        - $ref: '#/components/parameters/pin-priority'
        - $ref: '#/components/parameters/pin-protect'
        - $ref: '#/components/parameters/pin-require'
        - $ref: '#/components/parameters/pin-avoid'
        - $ref: '#/components/parameters/pin-spread-by'
        - $ref: '#/components/parameters/pin-max-size'
        - $ref: '#/components/parameters/pin-shard'
        - $ref: '#/components/parameters/pin-erasure'
        - $ref: '#/components/parameters/pin-prefer'
      responses:
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "409":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_enough_peers
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: A step of [`cluster-ctl sync`](../guides/sync.md). Makes an existing version of `name` the newest, with these options, and waits for its copies as an add does.
  /token:
    post:
      description: 'Scope: `admin`.'
      operationId: postToken
      responses:
        "200":
          content:
            application/json:
              example:
                expires_at: "2033-05-18T03:33:20Z"
                token: YW5u.2000000000.wXZN0GdOkb9BdFuBdutBr6Esw1N83ZmYHr9Al0-_crQ
              schema:
                $ref: '#/components/schemas/AccessToken'
          description: success
        "401":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unauthorized
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Issues a bearer token for the request's user name and password. It is valid for a day on every peer that has this user. An API token cannot be exchanged for one.
  /tokens:
    get:
      description: 'Scope: `token`.'
      operationId: getTokens
      parameters:
        - description: 'only tokens of this namespace; default: all'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                created: "2026-11-20T23:35:21Z"
                creator: user:ann
                id: 3f9a1c0b7d2e4856
                name: ci
                namespace: acme
                scopes: read,add
              schema:
                $ref: '#/components/schemas/Token'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the API tokens, without their secrets. Without the scope `admin`, a token gets those of its namespace.
    post:
      description: 'Scope: `token`.'
      operationId: postTokens
      parameters:
        - description: the namespace that the token acts in (required)
          in: query
          name: namespace
          schema:
            type: string
        - description: '`read`, `pin`, `unpin`, `add`, `webhook`, `name`, `token`; in the namespace `default` also `metrics`, `node`, `admin` (required)'
          in: query
          name: scope
          schema:
            type: string
        - description: a label for the token
          in: query
          name: name
          schema:
            type: string
        - description: 'lifetime of the token, such as `30d`; default: unlimited'
          in: query
          name: expire-in
          schema:
            type: string
        - description: when the token expires; an alternative to `expire-in`
          in: query
          name: expire-at
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                created: "2026-11-20T23:35:21Z"
                creator: user:ann
                id: 3f9a1c0b7d2e4856
                name: ci
                namespace: acme
                scopes: read,add
                secret: hf_3f9a1c0b7d2e4856_SECRET
              schema:
                $ref: '#/components/schemas/Token'
          description: success
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Creates an API token. Only this response has its `secret`. Each request creates another token, even with the same `Idempotency-Key`; after `unknown_outcome`, look for the token by name and revoke it. Without the scope `admin`, it can have [no more rights](namespaces.md#tokens-that-customers-create) than the caller.
  /tokens/{id}:
    delete:
      description: 'Scope: `token`.'
      operationId: deleteTokensId
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
      responses:
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Revokes an API token on all peers, with its upload URLs and the tokens that have it as `parent`. Without the scope `admin`, the caller must have all its rights.
  /trash:
    delete:
      description: 'Scope: `purge`.'
      operationId: deleteTrash
      parameters:
        - description: select every entry; required without a filter
          in: query
          name: all
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/trash-cids'
        - $ref: '#/components/parameters/trash-since'
        - $ref: '#/components/parameters/trash-before'
      responses:
        "200":
          content:
            application/json:
              example:
                bytes: 5
                failed: 0
                pins: 1
              schema:
                $ref: '#/components/schemas/TrashResult'
          description: success
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Removes entries of the trash for good. The next GC deletes the blocks that nothing else keeps.
    get:
      description: 'Scope: `read`.'
      operationId: getTrash
      parameters:
        - description: 'at most this many entries; 0: all'
          in: query
          name: limit
          schema:
            minimum: 0
            type: integer
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/trash-cids'
        - $ref: '#/components/parameters/trash-since'
        - $ref: '#/components/parameters/trash-before'
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                bytes: 5
                cid: bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq
                created: "2026-10-02T09:30:00Z"
                options:
                  expire_at: "0001-01-01T00:00:00Z"
                  metadata: null
                  mode: recursive
                  name: report.pdf
                  origins: null
                  pin_update: null
                  replication_factor_max: 3
                  replication_factor_min: 2
                  shard_size: 0
                  user_allocations: null
                trashed: "2026-11-02T09:30:00Z"
                until: "2026-11-09T09:30:00Z"
              schema:
                $ref: '#/components/schemas/TrashEntry'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the [trash](../guides/trash.md) of a namespace, the last unpin first. For the next page, set `before` to the `trashed` of the last entry.
  /trash/restore:
    post:
      description: 'Scope: `pin`.'
      operationId: postTrashRestore
      parameters:
        - description: select every entry; required without a filter
          in: query
          name: all
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/trash-cids'
        - $ref: '#/components/parameters/trash-since'
        - $ref: '#/components/parameters/trash-before'
      responses:
        "200":
          content:
            application/json:
              example:
                bytes: 5
                failed: 0
                pins: 1
              schema:
                $ref: '#/components/schemas/TrashResult'
          description: success
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Pins entries of the trash again, with their options, request IDs and creation times. An entry that is refused stays, and is counted in `failed`.
  /unpins/{token}:
    post:
      description: 'Scope: `unpin`.'
      operationId: postUnpinsToken
      parameters:
        - in: path
          name: token
          required: true
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                from: 10.0.0.7
                until: "2026-11-20T23:35:21Z"
                user: backup
              schema:
                $ref: '#/components/schemas/UnpinsConfirmed'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Confirms unpins that the unpin guard refused with this token. All unpins of that user are then allowed for `unpins.window`, which helps clients that cannot send the token.
  /upload-urls:
    post:
      description: 'Scope: `add`.'
      operationId: postUploadUrls
      parameters:
        - description: 'time within which the upload must begin, at most `7d`; default: `15m`'
          in: query
          name: expiry
          schema:
            type: string
        - description: '`unixfs` for files, `car` for a CAR with one root, or in `POST /add` also one part of a split CAR; default: `unixfs`. `unixfs-v1-2025` is `unixfs` with that `cid-profile`, and is refused by peers that would ignore the profile'
          in: query
          name: format
          schema:
            type: string
        - description: '`unixfs-v1-2025` for the CIDs of that [profile](../reference/cid-profile.md); it changes the defaults of `chunker`, `raw-leaves` and `cid-version`'
          in: query
          name: cid-profile
          schema:
            type: string
        - description: '`balanced` or `trickle`; default: `balanced`'
          in: query
          name: layout
          schema:
            type: string
        - description: '`size-N`, `rabin-MIN-AVG-MAX` or `buzhash`; default: `size-262144`'
          in: query
          name: chunker
          schema:
            type: string
        - description: 'store leaves as raw blocks; default: true with CID version 1'
          in: query
          name: raw-leaves
          schema:
            type: boolean
        - description: '`0` or `1`; default: 0, or 1 if the hash is not `sha2-256`'
          in: query
          name: cid-version
          schema:
            type: integer
        - description: 'name of the hash function; default: `sha2-256`'
          in: query
          name: hash
          schema:
            type: string
        - description: wrap the files in a directory
          in: query
          name: wrap-with-directory
          schema:
            type: boolean
        - description: write to one holder only, preferably this peer; the other holders fetch from it
          in: query
          name: local
          schema:
            type: boolean
        - description: write the blocks without pinning them
          in: query
          name: no-pin
          schema:
            type: boolean
        - description: compute the CIDs without writing anything
          in: query
          name: only-hash
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/pin-name'
        - $ref: '#/components/parameters/pin-mode'
        - $ref: '#/components/parameters/pin-max-depth'
        - $ref: '#/components/parameters/pin-replication-min'
        - $ref: '#/components/parameters/pin-replication-max'
        - $ref: '#/components/parameters/pin-replication'
        - $ref: '#/components/parameters/pin-shard-size'
        - $ref: '#/components/parameters/pin-user-allocations'
        - $ref: '#/components/parameters/pin-expire-in'
        - $ref: '#/components/parameters/pin-expire-at'
        - $ref: '#/components/parameters/pin-meta-KEY'
        - $ref: '#/components/parameters/pin-pin-update'
        - $ref: '#/components/parameters/pin-origins'
        - $ref: '#/components/parameters/pin-priority'
        - $ref: '#/components/parameters/pin-protect'
        - $ref: '#/components/parameters/pin-require'
        - $ref: '#/components/parameters/pin-avoid'
        - $ref: '#/components/parameters/pin-spread-by'
        - $ref: '#/components/parameters/pin-max-size'
        - $ref: '#/components/parameters/pin-shard'
        - $ref: '#/components/parameters/pin-erasure'
        - $ref: '#/components/parameters/pin-prefer'
      responses:
        "200":
          content:
            application/json:
              example:
                expires_at: "2030-01-31T12:15:00Z"
                id: example
                max_size: 1.048576e+07
                path: /upload/hf_example_secret
                url: http://127.0.0.1:9094/upload/hf_example_secret
              schema:
                $ref: '#/components/schemas/UploadURL'
          description: success
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Creates a URL that adds content once, with the options given here and without other credentials. `max-size` limits the bytes of file content. See [uploads](../guides/uploads.md).
  /upload/{secret}:
    post:
      description: 'Scope: none; the route needs no credentials.'
      operationId: postUploadSecret
      parameters:
        - in: path
          name: secret
          required: true
          schema:
            type: string
        - description: 'name of the file; default: its CID'
          in: query
          name: filename
          schema:
            type: string
      requestBody:
        content:
          multipart/form-data:
            schema:
              type: object
        description: one file, or several if the URL has `wrap-with-directory`
        required: true
      responses:
        "200":
          content:
            application/json:
              example:
                cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                copies: 2
                name: hello.txt
                size: 13
              schema:
                $ref: '#/components/schemas/AddedOutput'
          description: success
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "409":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_enough_peers
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "413":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: too_large
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        "507":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_space
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Uses an upload URL, from any origin, and returns the root that was added. A body of any other media type is the content of one file.
  /uploads:
    get:
      description: 'Scope: `read`.'
      operationId: getUploads
      parameters:
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                expires_at: "2030-01-31T12:00:00Z"
                filename: video.mp4
                id: example
                namespace: acme
                offset: 1024
                peer: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                size: 1.048576e+06
              schema:
                $ref: '#/components/schemas/Upload'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the unfinished resumable uploads in order of expiry. Those on a peer that does not respond are omitted with a warning, and reserve no quota.
    options:
      description: 'Scope: `add`.'
      operationId: optionsUploads
      parameters:
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "204":
          description: success, no content
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the supported version and extensions of the [tus protocol](https://tus.io/protocols/resumable-upload) in headers.
    post:
      description: 'Scope: `add`.'
      operationId: postUploads
      parameters:
        - description: 'name of the file; default: its CID'
          in: query
          name: filename
          schema:
            type: string
        - description: '`unixfs` for files, `car` for a CAR with one root, or in `POST /add` also one part of a split CAR; default: `unixfs`. `unixfs-v1-2025` is `unixfs` with that `cid-profile`, and is refused by peers that would ignore the profile'
          in: query
          name: format
          schema:
            type: string
        - description: '`unixfs-v1-2025` for the CIDs of that [profile](../reference/cid-profile.md); it changes the defaults of `chunker`, `raw-leaves` and `cid-version`'
          in: query
          name: cid-profile
          schema:
            type: string
        - description: '`balanced` or `trickle`; default: `balanced`'
          in: query
          name: layout
          schema:
            type: string
        - description: '`size-N`, `rabin-MIN-AVG-MAX` or `buzhash`; default: `size-262144`'
          in: query
          name: chunker
          schema:
            type: string
        - description: 'store leaves as raw blocks; default: true with CID version 1'
          in: query
          name: raw-leaves
          schema:
            type: boolean
        - description: '`0` or `1`; default: 0, or 1 if the hash is not `sha2-256`'
          in: query
          name: cid-version
          schema:
            type: integer
        - description: 'name of the hash function; default: `sha2-256`'
          in: query
          name: hash
          schema:
            type: string
        - description: wrap the files in a directory
          in: query
          name: wrap-with-directory
          schema:
            type: boolean
        - description: write to one holder only, preferably this peer; the other holders fetch from it
          in: query
          name: local
          schema:
            type: boolean
        - description: write the blocks without pinning them
          in: query
          name: no-pin
          schema:
            type: boolean
        - description: compute the CIDs without writing anything
          in: query
          name: only-hash
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/pin-name'
        - $ref: '#/components/parameters/pin-mode'
        - $ref: '#/components/parameters/pin-max-depth'
        - $ref: '#/components/parameters/pin-replication-min'
        - $ref: '#/components/parameters/pin-replication-max'
        - $ref: '#/components/parameters/pin-replication'
        - $ref: '#/components/parameters/pin-shard-size'
        - $ref: '#/components/parameters/pin-user-allocations'
        - $ref: '#/components/parameters/pin-expire-in'
        - $ref: '#/components/parameters/pin-expire-at'
        - $ref: '#/components/parameters/pin-meta-KEY'
        - $ref: '#/components/parameters/pin-pin-update'
        - $ref: '#/components/parameters/pin-origins'
        - $ref: '#/components/parameters/pin-priority'
        - $ref: '#/components/parameters/pin-protect'
        - $ref: '#/components/parameters/pin-require'
        - $ref: '#/components/parameters/pin-avoid'
        - $ref: '#/components/parameters/pin-spread-by'
        - $ref: '#/components/parameters/pin-max-size'
        - $ref: '#/components/parameters/pin-shard'
        - $ref: '#/components/parameters/pin-erasure'
        - $ref: '#/components/parameters/pin-prefer'
      responses:
        "201":
          description: success, no content
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "507":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_space
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Creates a resumable (tus) upload of `Upload-Length` bytes, and returns in `Location` its path, which every peer serves. The parameters may also be keys of `Upload-Metadata`. See [uploads](../guides/uploads.md).
  /uploads/{id}:
    delete:
      description: 'Scope: `add`.'
      operationId: deleteUploadsId
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Discards a resumable upload. If it was added, its pin stays.
    head:
      description: 'Scope: `add`.'
      operationId: headUploadsId
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Returns the `Upload-Offset` of a resumable upload and, once it is added, `X-Cluster-Cid`. While the peer that stores an upload cannot be reached, requests about it get status 423 with the reason `unavailable`.
    patch:
      description: 'Scope: `add`.'
      operationId: patchUploadsId
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "204":
          description: success, no content
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "409":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_enough_peers
        "412":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: conflict
        "413":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: too_large
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        "507":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_space
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Appends to a resumable upload at `Upload-Offset`. The last byte is acknowledged, with `X-Cluster-Cid`, when the file is added; if the add fails, send that byte again.
  /usage:
    get:
      description: 'Scope: `read`.'
      operationId: getUsage
      parameters:
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`; `*` selects the pins of all namespaces'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/filter-name'
        - $ref: '#/components/parameters/filter-name-prefix'
        - $ref: '#/components/parameters/filter-meta-KEY'
        - $ref: '#/components/parameters/filter-peer'
        - $ref: '#/components/parameters/filter-type'
        - $ref: '#/components/parameters/filter-created-after'
        - $ref: '#/components/parameters/filter-created-before'
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                content:
                  blocks: 4000
                  bytes: 1.073741824e+09
                  pins: 120
                copies:
                  blocks: 8000
                  bytes: 2.147483648e+09
                  pins: 240
                note: a shared block is counted once per pin; a repository stores each block once, and also holds unpinned blocks
                peers:
                  - copies:
                      blocks: 4000
                      bytes: 1.073741824e+09
                      pins: 120
                    peer: 12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5
                    peername: a
                    repo_bytes: 680
                  - copies:
                      blocks: 4000
                      bytes: 1.073741824e+09
                      pins: 120
                    peer: 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                    peername: b
                pins_left_out: 0
              schema:
                $ref: '#/components/schemas/Usage'
          description: success
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Shows the size of the pinned content, in total and per peer. Without a filter the result is cheap and a few seconds old; with one, the peers are queried for each pin.
  /usage/namespaces:
    get:
      description: 'Scope: `read`.'
      operationId: getUsageNamespaces
      parameters:
        - $ref: '#/components/parameters/usage-since'
        - $ref: '#/components/parameters/usage-format'
        - $ref: '#/components/parameters/usage-gb-months'
        - $ref: '#/components/parameters/usage-month'
        - $ref: '#/components/parameters/usage-traffic'
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                days:
                  - byte_hours: 98304
                    day: "2026-11-01"
                    gb_months: 1.3466301369863014e-07
                gb_months: 1.3466301369863014e-07
                namespace: acme
                quota:
                  max_bytes: 1.073741824e+10
                  max_pending: 100
                  max_pins: 0
                  max_rate: 0
                  max_replication: 0
                reserved_bytes: 1.048576e+06
                usage:
                  bytes: 4096
                  pending: 0
                  pins: 1
              schema:
                $ref: '#/components/schemas/UsageReport'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the usage of every namespace but `default`, for a billing run. Without the scope `admin`, a token gets only its own.
  /version:
    get:
      description: 'Scope: any.'
      operationId: getVersion
      responses:
        "200":
          content:
            application/json:
              example:
                version: 0.1.0
              schema:
                $ref: '#/components/schemas/Version'
          description: success
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Returns this peer's version.
  /webhooks:
    get:
      description: 'Scope: `webhook`.'
      operationId: getWebhooks
      parameters:
        - description: 'only webhooks of this namespace; default: all that the caller may see'
          in: query
          name: namespace
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                created: "2026-11-20T23:35:21Z"
                creator: user:ann
                id: 5d1e8a7c90b3f246
                namespace: acme
                status:
                  abandoned: 0
                  cursor: 7be2a914000000000000000c00000000
                  delivered: 41
                  gaps: 0
                  last_success: "2026-11-20T23:35:21Z"
                  retrying: 0
                  state: active
                types:
                  - pin.pinned
                  - pin.failed
                url: https://app.example/hooks
              schema:
                $ref: '#/components/schemas/Webhook'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the webhooks whose events the caller may read, with their status and without their secrets.
    post:
      description: 'Scope: `webhook`.'
      operationId: postWebhooks
      parameters:
        - description: the `http` or `https` URL to which events are posted (required)
          in: query
          name: url
          schema:
            type: string
        - description: 'event types or groups, such as `pin.pinned,quota`; default: `pin,quota`'
          in: query
          name: type
          schema:
            type: string
        - description: a label for the webhook
          in: query
          name: name
          schema:
            type: string
        - description: send the events of every namespace; needs the scope `admin`
          in: query
          name: all-namespaces
          schema:
            type: boolean
        - description: 'the namespace to act in, for administrators; default: that of the token, or `default`'
          in: query
          name: namespace
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                created: "2026-11-20T23:35:21Z"
                creator: user:ann
                id: 5d1e8a7c90b3f246
                namespace: acme
                secret: whsec_SECRET
                status:
                  abandoned: 0
                  cursor: 7be2a914000000000000000c00000000
                  delivered: 0
                  gaps: 0
                  retrying: 0
                  state: active
                types:
                  - pin.pinned
                  - pin.failed
                url: https://app.example/hooks
              schema:
                $ref: '#/components/schemas/Webhook'
          description: success
        "403":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: over_quota
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Creates a webhook, which receives events from now on. The caller also needs the scopes of those events. Only this response has its `secret`. Each request creates another webhook, even with the same `Idempotency-Key`.
  /webhooks/{webhook}:
    delete:
      description: 'Scope: `webhook`.'
      operationId: deleteWebhooksWebhook
      parameters:
        - in: path
          name: webhook
          required: true
          schema:
            type: string
      responses:
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Removes a webhook with its failed deliveries.
    get:
      description: 'Scope: `webhook`.'
      operationId: getWebhooksWebhook
      parameters:
        - in: path
          name: webhook
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                created: "2026-11-20T23:35:21Z"
                creator: user:ann
                id: 5d1e8a7c90b3f246
                namespace: acme
                status:
                  abandoned: 0
                  cursor: 7be2a914000000000000000c00000000
                  delivered: 41
                  gaps: 0
                  last_success: "2026-11-20T23:35:21Z"
                  retrying: 0
                  state: active
                types:
                  - pin.pinned
                  - pin.failed
                url: https://app.example/hooks
              schema:
                $ref: '#/components/schemas/Webhook'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Returns a webhook with its status.
  /webhooks/{webhook}/failures:
    get:
      description: 'Scope: `webhook`.'
      operationId: getWebhooksWebhookFailures
      parameters:
        - in: path
          name: webhook
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/consistency-consistent'
        - $ref: '#/components/parameters/consistency-local-read'
        - $ref: '#/components/parameters/consistency-wait-index'
      responses:
        "200":
          content:
            application/json:
              example:
                attempts: 2
                cid: bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy
                error: the endpoint responded with 502 Bad Gateway
                event: 7be2a914000000000000000c00000000
                id: msg_7be2a914000000000000000c00000000
                last_attempt: "2026-11-20T23:35:21Z"
                next_attempt: "2026-11-20T23:35:51Z"
                type: pin.pinned
              schema:
                $ref: '#/components/schemas/WebhookFailure'
          description: one JSON value per line; the schema describes one line
        "204":
          description: success, no content
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the messages that wait for a retry and the last 100 that were abandoned, in the order of their events.
  /webhooks/{webhook}/retry:
    post:
      description: 'Scope: `webhook`.'
      operationId: postWebhooksWebhookRetry
      parameters:
        - in: path
          name: webhook
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                created: "2026-11-20T23:35:21Z"
                creator: user:ann
                id: 5d1e8a7c90b3f246
                namespace: acme
                status:
                  abandoned: 0
                  cursor: 7be2a914000000000000000c00000000
                  delivered: 41
                  gaps: 0
                  last_success: "2026-11-20T23:35:21Z"
                  retrying: 0
                  state: active
                types:
                  - pin.pinned
                  - pin.failed
                url: https://app.example/hooks
              schema:
                $ref: '#/components/schemas/Webhook'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: no_leader
        "504":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unknown_outcome
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Schedules the failed deliveries of a webhook for now, and enables it if it is disabled.
  /webhooks/{webhook}/test:
    post:
      description: 'Scope: `webhook`.'
      operationId: postWebhooksWebhookTest
      parameters:
        - in: path
          name: webhook
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              example:
                delivered: true
                id: msg_test_example
                milliseconds: 48
                status: 204
              schema:
                $ref: '#/components/schemas/WebhookAttempt'
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "429":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: rate_limited
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Sends a `webhook.test` message from this peer, once. The response is 200 even if the endpoint does not accept it.
  /workers:
    get:
      description: 'Scope: `admin`.'
      operationId: getWorkers
      parameters:
        - description: 'ID of the only peer to list; default: all peers'
          in: query
          name: peer
          schema:
            type: string
        - description: list only the peer that receives the request
          in: query
          name: local
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              example:
                - peer: 12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN
                  peername: a
                  time: "2026-01-02T03:04:05Z"
                  workers:
                    - failures: 1
                      last_error: 'mkdir /backups: permission denied'
                      last_failure: "2026-01-02T03:04:05Z"
                      last_success: "2026-01-02T02:04:05Z"
                      leader_only: false
                      name: backups
                      state: failing
                      successes: 6
                    - failures: 0
                      last_success: "2026-01-02T03:04:05Z"
                      leader_only: true
                      name: expiry
                      state: running
                      successes: 4320
              schema:
                items:
                  $ref: '#/components/schemas/PeerWorkers'
                type: array
          description: success
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: not_found
        "501":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: unsupported
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: error
      summary: Lists the background workers of each peer, with their last success and last error. It needs no leader. A peer that does not answer is listed with `error`, unless it is the only one asked for.
components:
  parameters:
    consistency-consistent:
      description: include every write that was acknowledged before this request, or fail; by default a peer without a leader still reports a single pin that it has
      in: query
      name: consistent
      schema:
        type: boolean
    consistency-local-read:
      description: answer from this peer's own pinset, which may lack recent writes; needs no leader
      in: query
      name: local-read
      schema:
        type: boolean
    consistency-wait-index:
      description: wait until this log index, the `X-Cluster-Index` of a write, is applied, instead of asking the leader
      in: query
      name: wait-index
      schema:
        minimum: 0
        type: integer
    filter-created-after:
      description: only pins last requested after this time; Unix seconds are also accepted
      in: query
      name: created-after
      schema:
        type: string
    filter-created-before:
      description: only pins last requested before this time; Unix seconds are also accepted
      in: query
      name: created-before
      schema:
        type: string
    filter-meta-KEY:
      description: value of the metadata entry KEY
      in: query
      name: meta-KEY
      schema:
        type: string
    filter-name:
      description: exact name
      in: query
      name: name
      schema:
        type: string
    filter-name-prefix:
      description: name prefix
      in: query
      name: name-prefix
      schema:
        type: string
    filter-peer:
      description: only pins allocated to this peer
      in: query
      name: peer
      schema:
        type: string
    filter-type:
      description: '`pin`, or another IPFS Cluster pin type'
      in: query
      name: type
      schema:
        type: string
    namespace-erasure:
      description: erasure code for large new pins, such as `4+2`, or `off`. `default` has only the erasure settings and `trash`
      in: query
      name: erasure
      schema:
        type: string
    namespace-erasure-allowed:
      description: other codes that tokens without the scope `admin` may ask for, such as `4+2,8+3`, or `none` or `any`
      in: query
      name: erasure-allowed
      schema:
        type: string
    namespace-erasure-min-size:
      description: 'size from which `erasure` applies; 0: `64MiB`'
      in: query
      name: erasure-min-size
      schema:
        type: string
    namespace-max-bytes:
      description: 'limit on the size of all pins, such as `10GiB`, not counting replicas; 0: none'
      in: query
      name: max-bytes
      schema:
        type: string
    namespace-max-pending:
      description: 'limit on the pins whose content is not complete yet; 0: none'
      in: query
      name: max-pending
      schema:
        minimum: 0
        type: integer
    namespace-max-pins:
      description: 'limit on the number of pins; 0: none'
      in: query
      name: max-pins
      schema:
        minimum: 0
        type: integer
    namespace-max-rate:
      description: 'limit on the requests per second on each peer; 0: none'
      in: query
      name: max-rate
      schema:
        minimum: 0
        type: integer
    namespace-max-replication:
      description: 'limit on the replication factor of a pin; 0: none'
      in: query
      name: max-replication
      schema:
        minimum: 0
        type: integer
    namespace-trash:
      description: 'keep unpinned pins in the [trash](../guides/trash.md) for this long, such as `7d`; 0: no trash'
      in: query
      name: trash
      schema:
        type: string
    namespace-unpin-guard:
      description: require confirmation of mass unpins
      in: query
      name: unpin-guard
      schema:
        type: boolean
    pagination-after:
      description: start after this CID, the last one of the previous page
      in: query
      name: after
      schema:
        type: string
    pagination-count:
      description: return only the number of results
      in: query
      name: count
      schema:
        type: boolean
    pagination-limit:
      description: 'maximum number of results; default: no limit'
      in: query
      name: limit
      schema:
        minimum: 0
        type: integer
    pin-avoid:
      description: 'tags that holders must not have, such as `zone=attic`; default: the peer''s setting'
      in: query
      name: avoid
      schema:
        type: string
    pin-erasure:
      description: '`K+M`: store stripes of K data and M parity shards on different peers, which survive M failures; implies `shard`'
      in: query
      name: erasure
      schema:
        type: string
    pin-expire-at:
      description: 'unpin automatically at this time; overrides `expire-in`; default: never'
      in: query
      name: expire-at
      schema:
        type: string
    pin-expire-in:
      description: unpin automatically after this duration, at least `1s`
      in: query
      name: expire-in
      schema:
        type: string
    pin-max-depth:
      description: the mode as a number of levels pinned below the root, at most 64; 0 is `direct`, -1 is `recursive`
      in: query
      name: max-depth
      schema:
        type: integer
    pin-max-size:
      description: 'size limit, such as `10GiB`; a larger pin fails with reason `too_large`; default: no limit. Not available when adding files'
      in: query
      name: max-size
      schema:
        type: string
    pin-meta-KEY:
      description: sets the metadata entry KEY
      in: query
      name: meta-KEY
      schema:
        type: string
    pin-mode:
      description: '`recursive` (default) pins the entire DAG, `direct` only the root block, `recursive-N` the root and N levels below it'
      in: query
      name: mode
      schema:
        type: string
    pin-name:
      description: human-readable name, at most 1,024 bytes
      in: query
      name: name
      schema:
        type: string
    pin-origins:
      description: nodes known to have the content; each address ends in `/p2p/ID`
      in: query
      name: origins
      schema:
        type: string
    pin-pin-update:
      description: existing pin whose options and allocations are copied
      in: query
      name: pin-update
      schema:
        type: string
    pin-prefer:
      description: peers that have the content, to prefer as the first holders; the copies may move later
      in: query
      name: prefer
      schema:
        type: string
    pin-priority:
      description: '`low`, `normal` (default) or `high`; peers fetch queued pins with higher priority first'
      in: query
      name: priority
      schema:
        type: string
    pin-protect:
      description: require `force` to unpin; `force` with `clear=protect` removes the protection
      in: query
      name: protect
      schema:
        type: boolean
    pin-replication:
      description: sets both `replication-min` and `replication-max`
      in: query
      name: replication
      schema:
        type: integer
    pin-replication-max:
      description: 'desired number of replicas; -1 for every peer; default: the peer''s setting'
      in: query
      name: replication-max
      schema:
        type: integer
    pin-replication-min:
      description: 'minimum number of replicas; -1 for every peer; default: the peer''s setting'
      in: query
      name: replication-min
      schema:
        type: integer
    pin-require:
      description: 'tags that holders must have, such as `region=eu,disk=ssd`; if a tag is listed with several values, any of them matches; default: the peer''s setting'
      in: query
      name: require
      schema:
        type: string
    pin-shard:
      description: divide the blocks into shards, each with its own replicas, so that the content need not fit on one peer; `false` changes nothing
      in: query
      name: shard
      schema:
        type: boolean
    pin-shard-size:
      description: 'with `shard` or `erasure`, the bytes in each shard, also with a unit; default: `128MiB`'
      in: query
      name: shard-size
      schema:
        minimum: 0
        type: integer
    pin-spread-by:
      description: 'tag names to spread replicas across, largest failure domain first, such as `region,zone`; default: the peer''s setting'
      in: query
      name: spread-by
      schema:
        type: string
    pin-user-allocations:
      description: peers to hold the pin; spreading and rebalancing leave their copies alone
      in: query
      name: user-allocations
      schema:
        type: string
    trash-before:
      description: only what was unpinned before this time
      in: query
      name: before
      schema:
        type: string
    trash-cids:
      description: only the entries of these CIDs, or of these `requestid`s of the Pinning Service API
      in: query
      name: cids
      schema:
        type: string
    trash-since:
      description: only what was unpinned at or after this time
      in: query
      name: since
      schema:
        type: string
    usage-format:
      description: '`json`, or `csv` with the columns `namespace`, `day` and `byte_hours`; default: `json`'
      in: query
      name: format
      schema:
        type: string
    usage-gb-months:
      description: add the column `gb_months` to CSV; JSON always has it
      in: query
      name: gb-months
      schema:
        type: boolean
    usage-month:
      description: only this calendar month (UTC), such as `2030-01`; not with `since`
      in: query
      name: month
      schema:
        type: string
    usage-since:
      description: 'start with the day (UTC) of this time; default: the first recorded day'
      in: query
      name: since
      schema:
        type: string
    usage-traffic:
      description: add `gb_months` and the [bytes served](usage.md#traffic) to CSV; JSON always has them. An administrator's list then ends with the traffic of `default` and `(unattributed)`
      in: query
      name: traffic
      schema:
        type: boolean
  schemas:
    AccessToken:
      properties:
        expires_at:
          format: date-time
          type: string
        token:
          type: string
      required:
        - token
        - expires_at
      type: object
    Activity:
      properties:
        kind:
          description: repair, drain, rebalance, policy, fetch or maintenance
          type: string
        summary:
          description: one sentence, with the progress
          type: string
        waiting:
          description: explains what delays the work. Only administrators get it, because it can name pins
          items:
            type: string
          type: array
      required:
        - kind
        - summary
      type: object
    AddedOutput:
      properties:
        allocations:
          items:
            type: string
          type: array
        bytes:
          minimum: 0
          type: integer
        cid:
          type:
            - string
            - "null"
        copies:
          description: for a root, the number of peers known to have a complete copy when the add returned
          type: integer
        missing:
          description: for the root of a CAR, a block below it that was found neither in the CAR nor in the cluster; the content is incomplete
          type: string
        name:
          type: string
        size:
          description: cumulative size of the DAG
          minimum: 0
          type: integer
        warning:
          description: names, for a root that was already pinned, the requested options that are not in effect. For one part of a split CAR, it says what is missing
          type: string
      required:
        - name
        - cid
      type: object
    Alert:
      properties:
        cause:
          description: which of several causes applies, in the alerts ping and ipfs
          type: string
        cids:
          description: the CIDs concerned, or the first few
          items:
            type: string
          type: array
        count:
          description: how many pins, blocks or other things are affected, if they are counted
          minimum: 0
          type: integer
        detail:
          description: the message without the remedy
          type: string
        expire:
          description: when the alert began, in Unix nanoseconds
          type: integer
        last_good:
          description: time of the last successful backup, in backup alerts; absent if there was none
          format: date-time
          type: string
        message:
          description: description of the problem and how to fix it
          type: string
        name:
          description: kind of alert, such as ping or disk_low
          type: string
        partitionable:
          description: always false
          type: boolean
        peer:
          type: string
        peername:
          description: name of the peer
          type: string
        received_at:
          description: when the peer last reported, in Unix nanoseconds; 0 if never
          type: integer
        remedy:
          description: what the operator should do
          type: string
        subject:
          description: CID or file concerned, if a peer can have several alerts of this kind
          type: string
        tenant:
          description: marks an alert that only namespaces other than the default one cause. The cluster stays healthy
          type: boolean
        triggered_at:
          description: when the alert began
          format: date-time
          type: string
        valid:
          description: always false
          type: boolean
        value:
          description: always empty
          type: string
        weight:
          description: always 0
          type: integer
      required:
        - name
        - peer
        - value
        - expire
        - valid
        - weight
        - partitionable
        - received_at
        - triggered_at
        - message
      type: object
    AlertRecord:
      properties:
        cause:
          description: which of several causes applies, in the alerts ping and ipfs
          type: string
        cids:
          description: the CIDs concerned, or the first few
          items:
            type: string
          type: array
        count:
          description: how many pins, blocks or other things are affected, if they are counted
          minimum: 0
          type: integer
        detail:
          description: the message without the remedy
          type: string
        ended_at:
          description: when the alert ended; null while it is active
          format: date-time
          type:
            - string
            - "null"
        expire:
          description: when the alert began, in Unix nanoseconds
          type: integer
        last_good:
          description: time of the last successful backup, in backup alerts; absent if there was none
          format: date-time
          type: string
        message:
          description: description of the problem and how to fix it
          type: string
        name:
          description: kind of alert, such as ping or disk_low
          type: string
        partitionable:
          description: always false
          type: boolean
        peer:
          type: string
        peername:
          description: name of the peer
          type: string
        received_at:
          description: when the peer last reported, in Unix nanoseconds; 0 if never
          type: integer
        remedy:
          description: what the operator should do
          type: string
        subject:
          description: CID or file concerned, if a peer can have several alerts of this kind
          type: string
        tenant:
          description: marks an alert that only namespaces other than the default one cause. The cluster stays healthy
          type: boolean
        triggered_at:
          description: when the alert began
          format: date-time
          type: string
        valid:
          description: always false
          type: boolean
        value:
          description: always empty
          type: string
        weight:
          description: always 0
          type: integer
      required:
        - name
        - peer
        - value
        - expire
        - valid
        - weight
        - partitionable
        - received_at
        - triggered_at
        - message
        - ended_at
      type: object
    Amount:
      properties:
        blocks:
          minimum: 0
          type: integer
        bytes:
          minimum: 0
          type: integer
        pins:
          minimum: 0
          type: integer
      required:
        - pins
        - blocks
        - bytes
      type: object
    Announcements:
      properties:
        current:
          description: estimates how many of them are announced and not overdue. It is 0 while the peer cannot announce
          minimum: 0
          type: integer
        total:
          description: CIDs that ipfs.provide selects
          minimum: 0
          type: integer
      required:
        - total
        - current
      type: object
    AuditRecord:
      properties:
        action:
          description: such as pin, unpin, expire, token_create or namespace_update
          type: string
        cid:
          type: string
        detail:
          description: the token, claim or request that the action concerns
          type: string
        from:
          description: the caller's address
          type: string
        index:
          description: log index of the change
          minimum: 0
          type: integer
        namespace:
          type: string
        time:
          format: date-time
          type: string
        token:
          description: ID of the caller's token
          type: string
        user:
          description: authenticated user; absent for tokens and anonymous callers
          type: string
      required:
        - index
        - time
        - action
        - namespace
      type: object
    BackupFiles:
      properties:
        incomplete:
          type: string
        pinset:
          type: string
        secrets:
          type: string
      required:
        - pinset
      type: object
    BackupRetention:
      properties:
        daily:
          description: the newest of each of this many days
          type: integer
        last:
          description: this many of the newest
          type: integer
        monthly:
          description: the newest of each of this many months
          type: integer
        weekly:
          description: the newest of each of this many weeks
          type: integer
        within:
          description: those made this long before the newest, in nanoseconds
          type: integer
      type: object
    BackupRun:
      properties:
        bytes:
          description: content that it has copied
          minimum: 0
          type: integer
        peer:
          description: the leader
          type: string
        peername:
          description: its name
          type: string
        pins:
          description: pins that a backup has begun
          minimum: 0
          type: integer
        pruning:
          description: it is a prune
          type: boolean
        started:
          description: when this attempt began
          format: date-time
          type: string
      required:
        - peer
        - started
        - pins
        - bytes
      type: object
    BackupSchedule:
      properties:
        archive:
          description: the ID in the target's holdfast-backup.json; the leader writes to no other
          type: string
        bytes_per_second:
          description: bandwidth limit; 0 means none
          minimum: 0
          type: integer
        ca_cert:
          description: further trusted certificates, as PEM
          type: string
        every_seconds:
          description: time from the start of one backup to that of the next
          minimum: 0
          type: integer
        keep:
          $ref: '#/components/schemas/BackupRetention'
          description: without it nothing is pruned
        recipients:
          description: public keys to which the secrets are encrypted
          items:
            type: string
          type: array
        region:
          description: of the bucket
          type: string
        skip_secrets:
          description: omit the secrets; a cluster that has any needs this or a recipient
          type: boolean
        target:
          description: an absolute path on the leader, or s3:https://HOST[:PORT]/BUCKET[/PREFIX]
          type: string
      required:
        - target
        - archive
        - every_seconds
      type: object
    BackupSnapshot:
      properties:
        blocks:
          description: distinct blocks of the pins
          minimum: 0
          type: integer
        bytes:
          description: their size
          minimum: 0
          type: integer
        cluster:
          description: ID of the cluster
          type: string
        files:
          $ref: '#/components/schemas/BackupFiles'
        finished:
          description: when the content had been copied
          format: date-time
          type: string
        id:
          type: string
        incomplete:
          description: pins with a block that the cluster did not supply
          minimum: 0
          type: integer
        index:
          description: log index of the pinset
          minimum: 0
          type: integer
        new_blocks:
          description: blocks that this run copied
          minimum: 0
          type: integer
        new_bytes:
          description: their size
          minimum: 0
          type: integer
        pins:
          description: in all namespaces
          minimum: 0
          type: integer
        recipients:
          description: the public keys to which the secrets are encrypted
          items:
            type: string
          type: array
        secrets:
          description: counts the cluster's keys and webhooks. The snapshot has them only if it has Recipients
          type: integer
        stale:
          description: the peer had no leader, so its pinset may have been behind
          type: boolean
        time:
          description: when the pinset was read
          format: date-time
          type: string
        unreachable:
          description: counts the missing blocks that a peer which did not answer may have
          minimum: 0
          type: integer
      required:
        - time
        - finished
        - cluster
        - index
        - pins
        - incomplete
        - unreachable
        - blocks
        - bytes
        - new_blocks
        - new_bytes
        - secrets
        - files
      type: object
    BackupStatus:
      properties:
        error:
          description: why the last backup failed or missed content
          type: string
        last:
          $ref: '#/components/schemas/BackupSnapshot'
          description: the schedule's newest snapshot
        last_success:
          description: when the last backup ended that missed no content because of unreachable peers
          format: date-time
          type: string
        next:
          description: when the next attempt is due; absent during a backup
          format: date-time
          type: string
        overdue:
          description: no backup has succeeded for one and a half intervals
          type: boolean
        pending:
          description: a backup was requested or has begun, and has no outcome yet
          type: boolean
        prune_error:
          description: why the last prune failed
          type: string
        running:
          $ref: '#/components/schemas/BackupRun'
          description: the backup or prune in progress
        schedule:
          anyOf:
            - $ref: '#/components/schemas/BackupSchedule'
            - type: "null"
          description: null if there is none
      required:
        - schedule
        - pending
        - overdue
      type: object
    Bandwidth:
      properties:
        rate_in:
          description: current rate in bytes per second
          type: number
        rate_out:
          description: current rate in bytes per second
          type: number
        total_in:
          description: bytes
          type: integer
        total_out:
          description: bytes
          type: integer
      required:
        - total_in
        - total_out
        - rate_in
        - rate_out
      type: object
    BlockLink:
      properties:
        cid:
          type: string
        leaf:
          description: its codec or size shows that the linked block has no links
          type: boolean
        name:
          description: of a directory entry, without the prefix that it has in a sharded directory
          type: string
        size:
          description: cumulative size, as the link states it
          minimum: 0
          type: integer
      required:
        - cid
        - size
      type: object
    BlockLinks:
      properties:
        links:
          items:
            $ref: '#/components/schemas/BlockLink'
          type: array
        position:
          description: the number of each link that leads to it from the root, such as /3/0; / is the root
          type: string
      required:
        - position
      type: object
    BulkLine:
      properties:
        avoid:
          description: TAG=VALUE pairs that holders must not have
          items:
            type: string
          type: array
        cid:
          description: CID to pin
          type: string
        erasure:
          description: like shard, but with parity instead of replicas, such as 4+2
          type: string
        expire_at:
          description: when the pin expires; the zero time means never
          format: date-time
          type: string
        max_size:
          description: size limit in bytes, above which the pin fails; 0 means no limit
          minimum: 0
          type: integer
        metadata:
          additionalProperties:
            type: string
          type:
            - object
            - "null"
        mode:
          type: string
        name:
          type: string
        origins:
          description: nodes known to have the content; each address ends in /p2p/<id>
          items:
            type: string
          type:
            - array
            - "null"
        path:
          description: path to resolve and pin
          type: string
        pin_update:
          description: existing pin whose options and allocations are copied at the time of the request
          type:
            - string
            - "null"
        prefer:
          description: peers to prefer as the first holders; applies to one request
          items:
            type: string
          type: array
        priority:
          type: string
        protect:
          description: whether unpinning requires force
          type: boolean
        replication_factor_max:
          description: desired number of replicas
          type: integer
        replication_factor_min:
          description: minimum number of replicas; 0 for the cluster default, -1 (in both factors) for every peer
          type: integer
        require:
          description: TAG=VALUE pairs that holders must have
          items:
            type: string
          type: array
        shard:
          description: divide the blocks among the peers; applies to one request, and the pin then has sharding
          type: boolean
        shard_size:
          minimum: 0
          type: integer
        spread_by:
          description: tags across whose values the replicas are spread
          items:
            type: string
          type: array
        unpin:
          description: CID or path to unpin
          type: string
        user_allocations:
          description: the holders that the caller named; they stay while they are well
          items:
            type: string
          type:
            - array
            - "null"
      type: object
    Capabilities:
      properties:
        routes:
          description: 'in matching order: the first match serves a request'
          items:
            $ref: '#/components/schemas/RouteCapability'
          type: array
        time:
          description: the time on which the peers agree; absent from older versions
          format: date-time
          type: string
      required:
        - routes
      type: object
    Capacity:
      properties:
        free_bytes:
          description: space for new replicas; peers that share a disk each count it
          minimum: 0
          type: integer
        pinned_bytes:
          description: the size of the complete replicas. A block counts once for each replica that has it
          minimum: 0
          type: integer
        used_bytes:
          description: size of the IPFS repositories, including unpinned blocks
          minimum: 0
          type: integer
      required:
        - used_bytes
        - free_bytes
        - pinned_bytes
      type: object
    ClaimSearch:
      properties:
        after:
          description: a search that starts after this pin continues this one, and retries the failed pins
          type: string
        claims:
          description: found since the previous report
          items:
            $ref: '#/components/schemas/Claimant'
          type: array
        done:
          description: set in the last report
          type: boolean
        failed:
          description: counts the pins that may contain the block but could not be read, as while their holders are down
          minimum: 0
          type: integer
        partial:
          description: counts the pins that lack blocks which no peer has, as during a fetch. Their other blocks were searched
          minimum: 0
          type: integer
        problem:
          description: names a pin that has failed since the previous report, and the cause
          type: string
        searched:
          description: number of pins
          minimum: 0
          type: integer
      required:
        - searched
        - partial
        - failed
        - done
      type: object
    Claimant:
      properties:
        cid:
          description: in the form in which it is pinned
          type: string
        contains:
          description: set if the requested block is inside the pin, and is not its root
          type: boolean
        created:
          format: date-time
          type: string
        creator:
          description: the user or token that pinned it, if known
          type: string
        in_trash:
          description: it was unpinned and can be restored
          type: boolean
        key:
          description: distinguishes the namespace's claims, such as Pinning Service API requests
          type: string
        name:
          type: string
        namespace:
          type: string
        protected:
          type: boolean
      required:
        - namespace
        - cid
        - protected
        - created
      type: object
    Claimants:
      properties:
        cid:
          description: the requested CID
          type: string
        claims:
          items:
            $ref: '#/components/schemas/Claimant'
          type: array
        rule:
          $ref: '#/components/schemas/DenyRule'
          description: absent unless the CID is denied
      required:
        - cid
        - claims
      type: object
    ConnectGraph:
      properties:
        cluster_id:
          description: ID of the queried peer
          type: string
        cluster_links:
          additionalProperties:
            items:
              type: string
            type: array
          description: for each peer, the peers it is connected to
          type: object
        cluster_to_ipfs:
          additionalProperties:
            type: string
          description: ID of each peer's IPFS node
          type: object
        cluster_trust_links:
          additionalProperties:
            type: boolean
          description: true for every peer, since all members are trusted
          type: object
        id_to_peername:
          additionalProperties:
            type: string
          description: name of each peer
          type: object
        ipfs_links:
          additionalProperties:
            items:
              type: string
            type: array
          description: for each peer's IPFS node, the nodes it is connected to
          type: object
      required:
        - cluster_id
        - id_to_peername
        - ipfs_links
        - cluster_links
        - cluster_trust_links
        - cluster_to_ipfs
      type: object
    ContentProof:
      properties:
        blocks:
          description: the sampled blocks, in order
          items:
            $ref: '#/components/schemas/HeldBlock'
          type: array
        mode:
          type: string
      required:
        - mode
        - blocks
      type: object
    Count:
      properties:
        count:
          minimum: 0
          type: integer
      required:
        - count
      type: object
    DailyUsage:
      properties:
        byte_hours:
          description: logical bytes multiplied by the hours for which they were stored
          minimum: 0
          type: integer
        day:
          description: date in UTC, such as 2030-01-31
          type: string
        gb_months:
          description: the same amount in GB-months; absent if it is 0, and in exports
          type: number
        served:
          $ref: '#/components/schemas/Traffic'
          description: the traffic of the day; absent if there was none, and in exports
      required:
        - day
        - byte_hours
      type: object
    DenyRule:
      properties:
        cid:
          type: string
        created:
          format: date-time
          type: string
        creator:
          description: the user or token that added the rule
          type: string
        id:
          description: SHA-256 of the CID's multihash; the audit log has it instead of the CID
          type: string
        name:
          description: /ipns/KEY or /ipns/DOMAIN if the rule denies a name. Cid then only identifies the rule
          type: string
        reason:
          description: shown only to administrators
          type: string
      required:
        - id
        - cid
        - reason
        - created
      type: object
    DenyTarget:
      properties:
        cid:
          description: the file or directory that is served there now
          type: string
        name:
          description: /ipns/KEY or /ipns/DOMAIN if the address is that of an entire site
          type: string
        owners:
          description: the namespaces that own the download link, or an IPNS name that leads to the content
          items:
            type: string
          type: array
        parents:
          description: the recursive claims on the directories of the path
          items:
            $ref: '#/components/schemas/Claimant'
          type: array
        path:
          description: the address as an /ipfs or /ipns path
          type: string
        warning:
          description: says why the address may mean other content, if it may
          type: string
      required:
        - path
        - cid
      type: object
    Disk:
      properties:
        detail:
          description: the cause of the state
          type: string
        free_bytes:
          description: of its file system
          minimum: 0
          type: integer
        pack_bytes:
          description: size of the peer's pack files in it
          minimum: 0
          type: integer
        path:
          type: string
        repository:
          description: the IPFS repository's own directory, beside the block database
          type: boolean
        retire_bytes:
          description: pack_bytes when its retirement began
          minimum: 0
          type: integer
        state:
          type: string
        total_bytes:
          description: of its file system
          minimum: 0
          type: integer
      required:
        - path
        - repository
        - state
        - pack_bytes
        - free_bytes
        - total_bytes
      type: object
    DownloadLink:
      properties:
        content:
          description: the /ipfs path that the link opens
          type: string
        created:
          format: date-time
          type: string
        creator:
          type: string
        expires_at:
          format: date-time
          type: string
        filename:
          description: name under which the download is saved
          type: string
        format:
          description: file, tar or car
          type: string
        id:
          description: public identifier, shown in logs and used to revoke the link
          type: string
        namespace:
          type: string
        path:
          description: the path and query of the URL, which every peer accepts. It contains the secret, and is returned only when the link is created
          type: string
        url:
          description: the path on the host to which the request was sent
          type: string
      required:
        - id
        - namespace
        - content
        - format
        - filename
        - created
        - expires_at
      type: object
    Drain:
      properties:
        done:
          description: true when other peers have all of this peer's pins, so it can be removed safely
          type: boolean
        draining:
          type: boolean
        peer:
          type: string
        pins_left:
          description: the number of pins that the peer still holds because other peers do not have enough copies yet. Pins allocated to every peer are not counted
          minimum: 0
          type: integer
        problems:
          description: 'a sample of the remaining pins, each with its reason: other peers are still fetching it, or the last attempt to move it failed and will be retried'
          items:
            $ref: '#/components/schemas/DrainProblem'
          type: array
        warnings:
          description: 'data that a drain does not move and that leaves with the peer: IPNS keys, and pins of its IPFS node that are not in the pinset. It is set only in the response that begins a drain'
          items:
            type: string
          type: array
      required:
        - draining
        - done
        - pins_left
      type: object
    DrainProblem:
      properties:
        cid:
          description: absent if the problem concerns the peer rather than a pin
          type: string
        error:
          description: description of the problem and how to fix it
          type: string
        name:
          description: name of the pin
          type: string
      required:
        - error
      type: object
    Entry:
      properties:
        cid:
          type: string
        name:
          description: the name in the directory, or else the last segment of the path. It is untrusted input and can be any text, including ".."
          type: string
        size:
          description: the length of a file in bytes. For a directory it is the size of all blocks below it, as the directory states it
          minimum: 0
          type: integer
        target:
          description: target of a symlink
          type: string
        type:
          description: file, directory, symlink, other (not UnixFS) or unknown (missing or denied)
          type: string
      required:
        - name
        - cid
        - type
        - size
      type: object
    Error:
      properties:
        code:
          description: HTTP status
          type: integer
        confirm:
          description: with status 428, the token to pass as the confirm parameter when retrying
          type: string
        message:
          description: description of the problem and how to fix it
          type: string
        reason:
          description: error code
          type: string
      required:
        - code
        - message
        - reason
      type: object
    Explanation:
      properties:
        former:
          description: up to 4 former holders, most recent first. It covers only changes that the queried peer has seen since it started
          items:
            $ref: '#/components/schemas/FormerHolder'
          type: array
        other_namespaces:
          description: the other namespaces that pin the CID. Only administrators get it
          items:
            type: string
          type: array
        peers:
          description: the holders, then the other peers in the order they would be chosen
          items:
            $ref: '#/components/schemas/PeerReason'
          type: array
        pin:
          $ref: '#/components/schemas/Pin'
        summary:
          description: overall state of the pin
          type: string
      required:
        - pin
        - summary
        - peers
      type: object
    Follow:
      properties:
        created:
          format: date-time
          type: string
        creator:
          type: string
        entries:
          $ref: '#/components/schemas/FollowEntries'
        failing_since:
          description: absent unless the follow is failing
          format: date-time
          type: string
        id:
          description: random; a name that is removed and added again gets another
          type: string
        interval_seconds:
          description: the time between checks. 0 means DefaultFollowInterval
          type: integer
        keep:
          description: the number of complete versions that stay pinned, including the current one. 0 means 1
          type: integer
        last_check:
          description: absent until the current leader has checked the name
          format: date-time
          type: string
        last_error:
          description: why it is failing
          type: string
        name:
          description: /ipns/KEY or /ipns/DOMAIN
          type: string
        namespace:
          type: string
        options:
          $ref: '#/components/schemas/PinOptions'
          description: the pin options of each version
        pinset:
          description: set if the name points to a published pinset, whose entries are pinned. Options.MaxSize then limits their total size
          type: boolean
        record:
          $ref: '#/components/schemas/NameRecord'
          description: the first IPNS record on the way to the target; absent for a plain DNSLink
        refetching:
          description: means that the target was complete, but no peer has it now, as after a restore
          type: boolean
        served:
          description: the version that gateways serve for the name. It is absent if they resolve the name themselves
          type: string
        state:
          description: resolving, fetching, current, failing or removing
          type: string
        target:
          description: what the name last resolved to
          type: string
        versions:
          description: the pinned versions, newest first
          items:
            $ref: '#/components/schemas/FollowVersion'
          type: array
        waiting:
          $ref: '#/components/schemas/FollowWait'
          description: absent unless a new version has too few copies, and for a published pinset
      required:
        - name
        - keep
        - interval_seconds
        - options
        - id
        - namespace
        - created
        - state
        - versions
      type: object
    FollowEntries:
      properties:
        kept:
          description: entries that this cluster pins
          minimum: 0
          type: integer
        kept_bytes:
          description: their total size
          minimum: 0
          type: integer
        published:
          description: entries in the pinset
          minimum: 0
          type: integer
      required:
        - published
        - kept
        - kept_bytes
      type: object
    FollowVersion:
      properties:
        bytes:
          description: size of a complete version
          minimum: 0
          type: integer
        cid:
          type: string
        completed:
          description: when it had its minimum of replicas; absent while it is being fetched
          format: date-time
          type: string
        seen:
          description: when the cluster found that the name points to it
          format: date-time
          type: string
      required:
        - cid
        - seen
      type: object
    FollowWait:
      properties:
        cid:
          type: string
        copies:
          description: complete copies that can be relied on
          type: integer
        needed:
          description: the number of copies that ends the wait
          type: integer
        replaces:
          description: the old version that is unpinned then; absent while the new one is incomplete
          type: string
      required:
        - cid
        - copies
        - needed
      type: object
    FormerHolder:
      properties:
        peer:
          type: string
        peername:
          type: string
        reason:
          description: why the pin was moved off the peer, as in Repair. It is absent if the peer was down or violated a placement constraint, if the pin was over-replicated, or if a user requested the change
          type: string
        until:
          format: date-time
          type: string
      required:
        - peer
        - until
      type: object
    GCKept:
      properties:
        blocks:
          minimum: 0
          type: integer
        bytes:
          minimum: 0
          type: integer
        for:
          description: what needs them, as text
          type: string
        reason:
          description: '"upload" or "unfinished"'
          type: string
      required:
        - reason
        - for
        - blocks
        - bytes
      type: object
    GCOutcome:
      properties:
        freed:
          description: bytes by which the repository shrank during the run
          minimum: 0
          type: integer
        kept:
          description: the largest first
          items:
            $ref: '#/components/schemas/GCKept'
          type: array
      required:
        - freed
      type: object
    GlobalPinInfo:
      properties:
        allocations:
          items:
            type: string
          type: array
        cid:
          type: string
        created:
          format: date-time
          type: string
        metadata:
          additionalProperties:
            type: string
          type:
            - object
            - "null"
        name:
          type: string
        namespace:
          description: the namespace that the pin belongs to; absent for the default namespace
          type: string
        origins:
          items:
            type: string
          type: array
        other_namespaces:
          description: the other namespaces that pin the CID. Only administrators get it
          items:
            type: string
          type: array
        peer_map:
          additionalProperties:
            $ref: '#/components/schemas/PinInfoShort'
          type: object
        sharding:
          $ref: '#/components/schemas/ShardStatus'
          description: the state of the pin's shards; absent if it has none
      required:
        - cid
        - name
        - allocations
        - origins
        - created
        - metadata
        - peer_map
      type: object
    GlobalRepoGC:
      properties:
        peer_map:
          additionalProperties:
            $ref: '#/components/schemas/RepoGC'
          type: object
      required:
        - peer_map
      type: object
    Handover:
      properties:
        left:
          description: pins still owned by the node, because the cluster does not keep their content yet
          minimum: 0
          type: integer
        more:
          description: whether pins remain to be examined; if so, repeat the request
          type: boolean
        taken:
          description: pins removed from the node because the cluster now keeps their content
          minimum: 0
          type: integer
      required:
        - taken
        - left
      type: object
    HealthProblem:
      properties:
        message:
          description: the details
          type: string
        name:
          description: the name of an alert, or one of unresponsive, unreported, no_quorum, pin_errors, removed_holders, no_public_access and webhooks
          type: string
        peer:
          description: absent if the problem concerns the cluster
          type: string
        peername:
          description: name of that peer
          type: string
        remedy:
          description: what the operator should do
          type: string
        since:
          description: when it began; absent if unknown
          format: date-time
          type: string
        status:
          description: unknown, degraded or critical
          type: string
        summary:
          description: a short clause, such as "peer2 is down"
          type: string
      required:
        - name
        - status
        - summary
        - message
        - remedy
      type: object
    HeldBlock:
      properties:
        cid:
          type: string
        data:
          format: byte
          type: string
        peers:
          description: has one entry per holder of the block's shard, whose statement is for the raw CID of the block. It is absent for a block that is inlined in its CID
          items:
            $ref: '#/components/schemas/PeerProof'
          type: array
      required:
        - cid
        - data
      type: object
    ID:
      properties:
        addresses:
          description: cluster addresses, each ending in /p2p/<id>
          items:
            type: string
          type: array
        alerts:
          description: the names of the peer's active alerts
          items:
            type: string
          type: array
        clock_skew_seconds:
          description: how far the peer's clock is ahead of the leader's; absent if unknown
          type: number
        cluster_peers:
          items:
            type: string
          type: array
        cluster_peers_addresses:
          items:
            type: string
          type: array
        cluster_version:
          description: the cluster's command version, as far as the peer has applied the log; absent from older releases
          type: integer
        commit:
          type: string
        drain_pins_left:
          description: the number of pins still on a draining peer; absent if the peer is not draining
          minimum: 0
          type: integer
        error:
          description: why the peer could not be queried
          type: string
        free_bytes:
          description: the space available for new replicas; absent if unknown
          minimum: 0
          type: integer
        heard_seconds_ago:
          description: the time since the leader last heard from the peer, as far as the queried peer knows; absent unless the state is unknown
          type: number
        id:
          type: string
        ipfs:
          $ref: '#/components/schemas/IPFSID'
        lag:
          $ref: '#/components/schemas/Lag'
          description: how far the peer is behind the leader; absent if unknown
        latency_seconds:
          description: the round-trip time from the queried peer to this peer; absent for the queried peer itself
          type: number
        leader_changes:
          description: counts the times the peer has found a leader since it started, including the same leader after a loss of contact
          minimum: 0
          type: integer
        maintenance_until:
          description: when the peer's maintenance window expires; absent if it is not in maintenance
          format: date-time
          type: string
        peername:
          type: string
        pin_queue:
          description: 'the number of pins queued or in progress: now if the peer answers, or else as last reported; absent if unknown'
          minimum: 0
          type: integer
        raft_term:
          description: the peer's current Raft term, which every election increases
          minimum: 0
          type: integer
        reachable_peers:
          description: the other members that the peer is currently in contact with; absent if not reported
          items:
            type: string
          type: array
        repo_bytes:
          description: the size of the IPFS repository, as last reported to the leader; absent if unknown
          minimum: 0
          type: integer
        role:
          description: leader, voter or learner
          type: string
        role_wish:
          description: the role requested by an operator; absent means auto
          type: string
        rpc_protocol_version:
          type: string
        sick:
          $ref: '#/components/schemas/Sickness'
          description: says why the peer is avoided although it is running; absent unless it is sick
        state:
          description: 'health as seen by the leader: up, suspect, down, node_down or unknown'
          type: string
        tags:
          additionalProperties:
            type: string
          description: the tags from the peer's settings
          type: object
        uptime_seconds:
          description: the time since the peer's process started; absent if not reported
          type: number
        version:
          type: string
      required:
        - addresses
        - cluster_peers
        - cluster_peers_addresses
        - version
        - commit
        - rpc_protocol_version
        - error
        - ipfs
        - peername
      type: object
    IPFSID:
      properties:
        addresses:
          items:
            type: string
          type: array
        error:
          type: string
        id:
          type: string
      required:
        - addresses
        - error
      type: object
    Lag:
      properties:
        entries:
          description: log entries not yet applied to the peer's pinset
          minimum: 0
          type: integer
        silent_seconds:
          description: the time since the leader last heard from the peer
          type: number
      required:
        - entries
        - silent_seconds
      type: object
    LineError:
      properties:
        cid:
          description: null if the line has no CID
          type:
            - string
            - "null"
        error:
          $ref: '#/components/schemas/Error'
        line:
          type: integer
      required:
        - error
        - line
        - cid
      type: object
    Maintenance:
      properties:
        note:
          description: warning that the window may have been forgotten
          type: string
        "on":
          description: false if the window has expired
          type: boolean
        peer:
          description: absent if the window covers the entire cluster
          type: string
        peername:
          type: string
        since:
          format: date-time
          type: string
        until:
          description: when the window expires or expired
          format: date-time
          type: string
      required:
        - "on"
        - since
        - until
      type: object
    Metric:
      properties:
        expire:
          description: when the metric expires, in Unix nanoseconds
          type: integer
        name:
          type: string
        partitionable:
          description: true for tags
          type: boolean
        peer:
          type: string
        received_at:
          description: when the peer reported it, in Unix nanoseconds
          type: integer
        valid:
          description: always true; invalid metrics are omitted
          type: boolean
        value:
          description: a number, a string or JSON, encoded as a string
          type: string
        weight:
          description: how good the value is for placing pins; larger is better
          type: integer
      required:
        - name
        - peer
        - value
        - expire
        - valid
        - weight
        - partitionable
        - received_at
      type: object
    Name:
      properties:
        key:
          description: name of the key, as 'ipfs key list' shows it
          type: string
        name:
          description: the IPNS name, as /ipns/…
          type: string
        path:
          description: what the name points to; absent if the peer has no valid record
          type: string
      required:
        - key
        - name
      type: object
    NameKey:
      properties:
        name:
          description: /ipns/KEY
          type: string
        private_key:
          description: in Kubo's format libp2p-protobuf-cleartext
          format: byte
          type: string
      required:
        - name
        - private_key
      type: object
    NameRecord:
      properties:
        expires:
          description: only the owner of the key can extend this
          format: date-time
          type: string
        name:
          description: /ipns/KEY
          type: string
        sequence:
          minimum: 0
          type: integer
        value:
          description: what the name points to
          type: string
      required:
        - name
        - value
        - sequence
        - expires
      type: object
    Namespace:
      properties:
        created:
          description: absent for the default namespace
          format: date-time
          type: string
        erasure:
          description: the code in which new pins of at least ErasureMinSize bytes are stored, unless they ask for a form, replication or holders; absent if there is none
          type: string
        erasure_allowed:
          description: has the other codes that tokens without the scope admin may ask for, such as "4+2,8+3", or is "none"; absent if they may ask for any
          type: string
        erasure_min_size:
          description: absent for the default of 64 MiB
          minimum: 0
          type: integer
        name:
          type: string
        quota:
          $ref: '#/components/schemas/Quota'
        suspension:
          $ref: '#/components/schemas/Suspension'
          description: absent unless the namespace is suspended
        trash:
          $ref: '#/components/schemas/Trash'
          description: absent if it is off and empty
        unpin_guard:
          description: whether mass unpins need confirmation
          type: boolean
        usage:
          $ref: '#/components/schemas/NamespaceUsage'
      required:
        - name
        - quota
        - unpin_guard
        - usage
      type: object
    NamespaceUsage:
      properties:
        bytes:
          description: 'logical bytes: the sum of the claims'' sizes, with the trash, not counting replicas'
          minimum: 0
          type: integer
        pending:
          description: claims whose content is not complete yet
          minimum: 0
          type: integer
        pins:
          description: number of claims
          minimum: 0
          type: integer
      required:
        - pins
        - pending
        - bytes
      type: object
    NextLayout:
      properties:
        erasure:
          type: string
        layout:
          type: string
        problem:
          description: why the last attempt failed
          type: string
        shard_size:
          minimum: 0
          type: integer
        shards:
          description: 0 until all exist
          minimum: 0
          type: integer
        verified:
          description: its stored parity has been test-decoded
          type: boolean
      required:
        - layout
        - shard_size
      type: object
    NodePin:
      properties:
        cid:
          type: string
        mode:
          type: string
        name:
          type: string
      required:
        - cid
        - mode
        - name
      type: object
    OrbitDB:
      properties:
        access:
          $ref: '#/components/schemas/OrbitDBLog'
          description: the database that holds the permissions, if the access controller has the type orbitdb
        added:
          description: in the response to a pin request, the number of entries that it verified and added
          minimum: 0
          type: integer
        address:
          description: /orbitdb/ followed by the CID of the manifest
          type: string
        bytes:
          description: size of the largest index with all that it links
          minimum: 0
          type: integer
        entries:
          description: number of entries in the largest index
          minimum: 0
          type: integer
        error:
          description: in a listing, why the index cannot be read; only the address and the indexes are then set
          type: string
        heads:
          description: the entries that no other entry follows, sorted
          items:
            type: string
          type: array
        incomplete:
          description: the pinned indexes of which no reachable peer has a complete copy, as during an update or after a restore
          items:
            type: string
          type: array
        indexes:
          description: the pins that keep the database. There are several only while an update is unfinished
          items:
            type: string
          type: array
        name:
          description: from the manifest, cut to 256 bytes
          type: string
        type:
          description: from the manifest, such as events, keyvalue or documents
          type: string
      required:
        - address
        - heads
        - entries
        - name
        - type
        - bytes
        - indexes
      type: object
    OrbitDBLog:
      properties:
        address:
          description: /orbitdb/ followed by the CID of the manifest
          type: string
        entries:
          description: number of entries in the largest index
          minimum: 0
          type: integer
        heads:
          description: the entries that no other entry follows, sorted
          items:
            type: string
          type: array
      required:
        - address
        - heads
        - entries
      type: object
    Overview:
      properties:
        alerts:
          description: newest first
          items:
            $ref: '#/components/schemas/Alert'
          type: array
        capacity:
          $ref: '#/components/schemas/Capacity'
          description: sum over the peers that report
        health:
          $ref: '#/components/schemas/Verdict'
          description: from the reports alone; GET /health/check also contacts the peers
        history:
          description: oldest first; the leader's record, or without a leader this peer's
          items:
            $ref: '#/components/schemas/Sample'
          type: array
        peers:
          description: ordered by name
          items:
            $ref: '#/components/schemas/PeerOverview'
          type: array
        pins:
          description: the number of CIDs in the pinset, without shards and the trash. Each counts once, whatever its replicas and namespaces
          minimum: 0
          type: integer
        repair:
          $ref: '#/components/schemas/Repair'
          description: the leader's progress with repairs, drains and rebalancing; absent if the leader has not answered recently. Only administrators get the `blocked` texts, which can name pins
        replicas:
          $ref: '#/components/schemas/ReplicaCounts'
          description: sum over the peers, plus the replicas of removed peers
        time:
          description: the peer's clock
          format: date-time
          type: string
      required:
        - time
        - health
        - alerts
        - pins
        - replicas
        - capacity
        - peers
        - history
      type: object
    OwnedName:
      properties:
        complete:
          description: the newest target of which a peer has had a complete copy. A target that the name does not pin counts at once
          type: string
        created:
          format: date-time
          type: string
        expires:
          description: when the record ends unless it is renewed
          format: date-time
          type: string
        label:
          description: identifies the name in its namespace
          type: string
        last_error:
          description: why the record cannot be distributed or its target pinned
          type: string
        lifetime_seconds:
          description: how long each record is valid
          type: integer
        manager:
          description: the feature that alone may change the name, such as pinset
          type: string
        name:
          description: /ipns/KEY
          type: string
        namespace:
          type: string
        path:
          description: what the name points to; absent until it is published
          type: string
        pinned:
          description: whether the name pins its target
          type: boolean
        sequence:
          description: of the IPNS record
          minimum: 0
          type: integer
        ttl_seconds:
          description: how long resolvers may cache the record
          type: integer
        updated:
          description: when the name was last published
          format: date-time
          type: string
      required:
        - namespace
        - label
        - name
        - created
        - pinned
        - sequence
        - ttl_seconds
        - lifetime_seconds
      type: object
    PeerDisks:
      properties:
        disks:
          description: empty for an external IPFS node
          items:
            $ref: '#/components/schemas/Disk'
          type: array
        error:
          type: string
        peer:
          type: string
        peername:
          type: string
      required:
        - peer
        - peername
        - disks
      type: object
    PeerLevel:
      properties:
        capacity_bytes:
          description: used plus free bytes
          minimum: 0
          type: integer
        peer:
          type: string
        peername:
          type: string
        planned_bytes:
          description: the peer's usage after the rebalance; absent unless a plan was requested
          minimum: 0
          type: integer
        used_bytes:
          minimum: 0
          type: integer
      required:
        - peername
        - used_bytes
        - capacity_bytes
      type: object
    PeerOverview:
      properties:
        capacity:
          $ref: '#/components/schemas/Capacity'
          description: absent without a current report of a working node
        drain_pins_left:
          description: the number of pins still on a draining peer; absent if the peer is not draining
          minimum: 0
          type: integer
        id:
          type: string
        maintenance_until:
          description: when the maintenance of the peer or the cluster ends; absent if there is none
          format: date-time
          type: string
        peername:
          type: string
        replicas:
          $ref: '#/components/schemas/ReplicaCounts'
          description: the peer's replicas
        role:
          description: leader, voter or learner
          type: string
        sick:
          $ref: '#/components/schemas/Sickness'
          description: says why the peer is avoided although it is running; absent unless it is sick
        since:
          description: when that state began; absent if unknown
          format: date-time
          type: string
        state:
          description: up, suspect, down, node_down or unknown
          type: string
        tags:
          additionalProperties:
            type: string
          description: the peer's tags, such as zone
          type: object
        version:
          description: empty if the peer has not reported
          type: string
      required:
        - id
        - peername
        - state
        - role
        - version
        - replicas
      type: object
    PeerProof:
      properties:
        error:
          description: why the statement is missing or invalid
          type: string
        peer:
          type: string
        peername:
          type: string
        statement:
          description: a libp2p envelope, signed with the peer's key, that contains a hash of the sampled blocks, the nonce and the peer ID
          format: byte
          type: string
      required:
        - peer
        - peername
      type: object
    PeerReason:
      properties:
        allocated:
          description: whether the pin is allocated to the peer
          type: boolean
        chosen:
          description: whether the peer would be chosen if the pin were allocated now
          type: boolean
        does:
          description: what the peer is doing about the pin, and when it will retry
          type: string
        peer:
          type: string
        peername:
          type: string
        score:
          description: ranks the peer by its free space, its utilization and the CID; the best peer has 100. Among peers that spread the replicas equally well, the highest score wins. A peer with 0 can take no pins
          type: integer
        status:
          $ref: '#/components/schemas/PinInfoShort'
        tags:
          additionalProperties:
            type: string
          type: object
        why:
          description: why the peer would or would not be chosen
          type: string
      required:
        - peer
        - peername
        - allocated
        - chosen
        - why
        - score
        - does
        - status
      type: object
    PeerSecret:
      properties:
        current:
          description: it has stored the current secret
          type: boolean
        name:
          description: its name
          type: string
        peer:
          description: its ID
          type: string
        swarm_key:
          description: fingerprint of the swarm.key that its embedded IPFS node uses, if any
          type: string
        up:
          description: it is reporting to the leader
          type: boolean
      required:
        - name
        - up
        - current
      type: object
    PeerUsage:
      properties:
        copies:
          $ref: '#/components/schemas/Amount'
        error:
          description: why the peer is not included in the totals
          type: string
        peer:
          type: string
        peername:
          type: string
        repo_bytes:
          description: the disk usage of the peer's IPFS repository; absent if unknown
          minimum: 0
          type: integer
      required:
        - peer
        - peername
        - copies
      type: object
    PeerWorkers:
      properties:
        error:
          type: string
        peer:
          type: string
        peername:
          type: string
        time:
          description: of the reply, by the clock that dates the workers' rounds
          format: date-time
          type: string
        workers:
          items:
            $ref: '#/components/schemas/Worker'
          type: array
      required:
        - peer
        - peername
        - workers
      type: object
    Pin:
      properties:
        allocations:
          description: peers allocated to hold a replica; empty means every peer
          items:
            type: string
          type: array
        avoid:
          description: TAG=VALUE pairs that holders must not have
          items:
            type: string
          type: array
        cid:
          type: string
        erasure:
          description: like shard, but with parity instead of replicas, such as 4+2
          type: string
        expire_at:
          description: when the pin expires; the zero time means never
          format: date-time
          type: string
        max_depth:
          description: the mode as a number of levels kept below the root; -1 for the entire DAG
          type: integer
        max_size:
          description: size limit in bytes, above which the pin fails; 0 means no limit
          minimum: 0
          type: integer
        metadata:
          additionalProperties:
            type: string
          type:
            - object
            - "null"
        mode:
          type: string
        name:
          type: string
        namespace:
          description: the namespace that the pin belongs to; absent for the default namespace. In a listing of all namespaces it is that of the oldest claim, unless the default namespace has one
          type: string
        origins:
          description: nodes known to have the content; each address ends in /p2p/<id>
          items:
            type: string
          type:
            - array
            - "null"
        pin_update:
          description: existing pin whose options and allocations are copied at the time of the request
          type:
            - string
            - "null"
        prefer:
          description: peers to prefer as the first holders; applies to one request
          items:
            type: string
          type: array
        priority:
          type: string
        protect:
          description: whether unpinning requires force
          type: boolean
        reference:
          description: always null; present for IPFS Cluster clients
          type:
            - string
            - "null"
        replication_factor_max:
          description: desired number of replicas
          type: integer
        replication_factor_min:
          description: minimum number of replicas; 0 for the cluster default, -1 (in both factors) for every peer
          type: integer
        require:
          description: TAG=VALUE pairs that holders must have
          items:
            type: string
          type: array
        revision:
          description: log index of the last change; 0 if the pin was never stored
          minimum: 0
          type: integer
        shard:
          description: divide the blocks among the peers; applies to one request, and the pin then has sharding
          type: boolean
        shard_of:
          description: the layout to which a pin of type shard-pin belongs; absent for other pins
          type: string
        shard_size:
          minimum: 0
          type: integer
        sharding:
          $ref: '#/components/schemas/Sharding'
          description: absent unless the content is in shards, or is being moved into or out of them
        spread_by:
          description: tags across whose values the replicas are spread
          items:
            type: string
          type: array
        stripe:
          $ref: '#/components/schemas/Stripe'
          description: absent unless the pin is a shard of an erasure-coded layout
        timestamp:
          description: when the pin was last requested, in microsecond precision (seconds for some imported pins)
          format: date-time
          type: string
        type:
          type: string
        user_allocations:
          description: the holders that the caller named; they stay while they are well
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - replication_factor_min
        - replication_factor_max
        - name
        - mode
        - shard_size
        - user_allocations
        - expire_at
        - metadata
        - pin_update
        - origins
        - cid
        - type
        - allocations
        - max_depth
        - reference
        - timestamp
      type: object
    PinChange:
      properties:
        cid:
          type: string
        index:
          minimum: 0
          type: integer
        pin:
          anyOf:
            - $ref: '#/components/schemas/Pin'
            - type: "null"
          description: the current pin; null if the CID is no longer pinned
        removed:
          type: boolean
      required:
        - index
        - cid
        - pin
      type: object
    PinInfoShort:
      properties:
        attempt_count:
          type: integer
        blocks:
          description: blocks stored so far
          minimum: 0
          type: integer
        bytes:
          description: bytes stored so far
          minimum: 0
          type: integer
        checking:
          description: means that the peer is still hashing its copy or its shards, after a request to recover the pin or after a repair
          type: boolean
        error:
          type: string
        error_code:
          description: the code of the error. This and the following fields are not in IPFS Cluster
          type: string
        ipfs_peer_addresses:
          items:
            type: string
          type: array
        ipfs_peer_id:
          type: string
        last_block_at:
          description: when the last block was received
          format: date-time
          type: string
        next_attempt:
          description: when a failed pin will be retried
          format: date-time
          type: string
        peername:
          type: string
        priority_pin:
          type: boolean
        reason:
          description: machine-readable failure reason (see docs/operations/troubleshooting.md); absent if nothing failed, and from older versions
          type: string
        shards:
          description: the number of the pin's shards that are allocated to the peer. A peer that has shards but not the root has the status remote
          minimum: 0
          type: integer
        status:
          type: string
        timestamp:
          description: when the status was reached
          format: date-time
          type: string
        unproven_since:
          description: when the peer first failed a storage proof for a pin that it reports as pinned, which makes the leader create another replica; absent if no proof is failing
          format: date-time
          type: string
      required:
        - peername
        - status
        - timestamp
        - error
        - attempt_count
        - priority_pin
      type: object
    PinOptions:
      properties:
        avoid:
          description: TAG=VALUE pairs that holders must not have
          items:
            type: string
          type: array
        erasure:
          description: like shard, but with parity instead of replicas, such as 4+2
          type: string
        expire_at:
          description: when the pin expires; the zero time means never
          format: date-time
          type: string
        max_size:
          description: size limit in bytes, above which the pin fails; 0 means no limit
          minimum: 0
          type: integer
        metadata:
          additionalProperties:
            type: string
          type:
            - object
            - "null"
        mode:
          type: string
        name:
          type: string
        origins:
          description: nodes known to have the content; each address ends in /p2p/<id>
          items:
            type: string
          type:
            - array
            - "null"
        pin_update:
          description: existing pin whose options and allocations are copied at the time of the request
          type:
            - string
            - "null"
        prefer:
          description: peers to prefer as the first holders; applies to one request
          items:
            type: string
          type: array
        priority:
          type: string
        protect:
          description: whether unpinning requires force
          type: boolean
        replication_factor_max:
          description: desired number of replicas
          type: integer
        replication_factor_min:
          description: minimum number of replicas; 0 for the cluster default, -1 (in both factors) for every peer
          type: integer
        require:
          description: TAG=VALUE pairs that holders must have
          items:
            type: string
          type: array
        shard:
          description: divide the blocks among the peers; applies to one request, and the pin then has sharding
          type: boolean
        shard_size:
          minimum: 0
          type: integer
        spread_by:
          description: tags across whose values the replicas are spread
          items:
            type: string
          type: array
        user_allocations:
          description: the holders that the caller named; they stay while they are well
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - replication_factor_min
        - replication_factor_max
        - name
        - mode
        - shard_size
        - user_allocations
        - expire_at
        - metadata
        - pin_update
        - origins
      type: object
    Policy:
      properties:
        avoid:
          description: TAG=VALUE pairs that holders must not have
          items:
            type: string
          type: array
        replication_factor_max:
          type: integer
        replication_factor_min:
          type: integer
        require:
          description: TAG=VALUE pairs that holders must have
          items:
            type: string
          type: array
        spread_by:
          description: tags across whose values the replicas are spread
          items:
            type: string
          type: array
      required:
        - replication_factor_min
        - replication_factor_max
      type: object
    PolicyAsked:
      properties:
        pins:
          minimum: 0
          type: integer
        replication_factor_max:
          type: integer
        replication_factor_min:
          type: integer
      required:
        - replication_factor_min
        - replication_factor_max
        - pins
      type: object
    PolicyChange:
      properties:
        asked:
          description: counts, by replication factors, the pins that would keep their own factors because these were set explicitly or their origin is unknown
          items:
            $ref: '#/components/schemas/PolicyAsked'
          type: array
        changed:
          description: the number of pins changed by the current leader; in a diff, the number that would change
          minimum: 0
          type: integer
        checked:
          description: the number of pins examined in the current pass or in the diff
          minimum: 0
          type: integer
        ended:
          description: when applying it finished or was cancelled
          format: date-time
          type: string
        estimated:
          description: true if the diff ran out of time and its numbers are extrapolated from the pins examined
          type: boolean
        note:
          description: what the operation is waiting for, or what to do next
          type: string
        peers:
          description: the peers that would gain or lose replicas, most affected first
          items:
            $ref: '#/components/schemas/PolicyPeer'
          type: array
        pins:
          description: total number of pins
          minimum: 0
          type: integer
        policy:
          $ref: '#/components/schemas/Policy'
        running:
          type: boolean
        since:
          description: when the policy was last applied; absent if never
          format: date-time
          type: string
      required:
        - policy
        - running
        - checked
        - pins
        - changed
      type: object
    PolicyPeer:
      properties:
        get_bytes:
          description: bytes to fetch, estimated from the mean pin size
          minimum: 0
          type: integer
        gets:
          description: replicas gained
          minimum: 0
          type: integer
        loses:
          description: replicas lost
          minimum: 0
          type: integer
        peer:
          type: string
        peername:
          type: string
      required:
        - peername
        - gets
        - loses
        - get_bytes
      type: object
    Proof:
      properties:
        blocks:
          description: the sampled blocks, in order
          items:
            $ref: '#/components/schemas/ProofBlock'
          type: array
        cid:
          type: string
        content:
          $ref: '#/components/schemas/ContentProof'
          description: present if the pin is in shards. The fields above then cover only its root block
        mode:
          type: string
        nonce:
          description: the string that selected the sampled blocks. It is random unless the caller supplied it
          type: string
        peers:
          description: one entry per holder
          items:
            $ref: '#/components/schemas/PeerProof'
          type: array
      required:
        - cid
        - mode
        - nonce
        - blocks
        - peers
      type: object
    ProofBlock:
      properties:
        cid:
          type: string
        data:
          format: byte
          type: string
      required:
        - cid
        - data
      type: object
    PublicPeer:
      properties:
        announcements:
          $ref: '#/components/schemas/Announcements'
          description: absent for the first seconds after a start
        detail:
          description: the evidence
          type: string
        peer:
          description: the cluster peer
          type: string
        peername:
          description: name of that peer
          type: string
        reachability:
          description: reachable, relayed, unreachable, unknown or disconnected
          type: string
        remedy:
          description: what the operator can do; absent if nothing is needed
          type: string
        since:
          description: when that state began, by the peer's clock
          format: date-time
          type: string
      required:
        - reachability
      type: object
    Publication:
      properties:
        bytes:
          description: their total size
          minimum: 0
          type: integer
        created:
          format: date-time
          type: string
        last_error:
          description: why the publication is out of date; absent if it is not
          type: string
        name:
          description: /ipns/KEY
          type: string
        namespace:
          type: string
        pins:
          description: pins that the index lists
          minimum: 0
          type: integer
        random_key:
          description: absent if the key is derived from the cluster secret, so that anyone who has had a join token can sign for the name
          type: boolean
        root:
          description: the current index; absent until the first is complete
          type: string
        sequence:
          description: of the IPNS record
          minimum: 0
          type: integer
        updated:
          description: when the root last changed
          format: date-time
          type: string
      required:
        - namespace
        - name
        - created
        - sequence
        - pins
        - bytes
      type: object
    Quota:
      properties:
        max_bytes:
          description: logical bytes, not counting replicas
          minimum: 0
          type: integer
        max_pending:
          description: number of claims whose content is not complete yet
          minimum: 0
          type: integer
        max_pins:
          description: number of claims
          minimum: 0
          type: integer
        max_rate:
          description: requests per second on each peer
          type: integer
        max_replication:
          description: highest replication factor of a pin
          type: integer
      required:
        - max_bytes
        - max_pins
        - max_pending
        - max_rate
        - max_replication
      type: object
    Readiness:
      properties:
        ready:
          type: boolean
        reasons:
          description: why the peer is not ready; empty if it is ready
          items:
            $ref: '#/components/schemas/Reason'
          type: array
        stage:
          description: the current startup stage, or empty once the peer has started
          type: string
      required:
        - ready
        - reasons
      type: object
    Reason:
      properties:
        cause:
          description: which of several causes applies, in the alerts ping and ipfs
          type: string
        cids:
          description: the CIDs concerned, or the first few
          items:
            type: string
          type: array
        count:
          description: how many pins, blocks or other things are affected, if they are counted
          minimum: 0
          type: integer
        detail:
          description: the message without the remedy
          type: string
        message:
          description: description of the problem and how to fix it
          type: string
        name:
          description: name of the corresponding alert
          type: string
        remedy:
          description: what the operator should do
          type: string
        since:
          format: date-time
          type: string
        subject:
          type: string
      required:
        - name
        - message
      type: object
    Rebalance:
      properties:
        bytes_to_move:
          description: total size of the pins to move
          minimum: 0
          type: integer
        ended:
          description: when it finished or was cancelled
          format: date-time
          type: string
        note:
          description: what the rebalance is waiting for, or why nothing moves
          type: string
        partly:
          description: true if planning ran out of time, so more will move than is shown
          type: boolean
        peers:
          description: fullest first; peers that cannot take replicas are omitted
          items:
            $ref: '#/components/schemas/PeerLevel'
          type: array
        pins_to_move:
          description: the number of pins left to move, or the total in a plan; absent if a new leader has not computed it yet
          minimum: 0
          type: integer
        running:
          type: boolean
        since:
          description: when the last rebalance began; absent if never
          format: date-time
          type: string
      required:
        - running
        - peers
      type: object
    Repair:
      properties:
        bytes_per_second:
          description: rate limit in bytes; 0 means no limit
          minimum: 0
          type: integer
        leader:
          type: string
        leader_name:
          type: string
        pins_per_second:
          description: the rate limit for moves, in pins
          minimum: 0
          type: integer
        queued_pins:
          description: the number of replicas allocated but not yet fetched
          minimum: 0
          type: integer
        sources:
          description: the reasons for moving replicas, in a fixed order. They share one rate limit, and the pin with the fewest live copies goes first
          items:
            $ref: '#/components/schemas/RepairSource'
          type: array
        zones:
          description: as in Verdict
          items:
            $ref: '#/components/schemas/ZoneLoss'
          type: array
      required:
        - leader_name
        - sources
        - queued_pins
        - pins_per_second
        - bytes_per_second
      type: object
    RepairSource:
      properties:
        below_minimum:
          description: the number of pins below their minimum that no peer can take. If there are any, the first entry of Blocked is about them
          minimum: 0
          type: integer
        blocked:
          description: explains why pins are waiting other than for the rate limit, and how to fix it
          items:
            type: string
          type: array
        bytes_left:
          description: size of the waiting pins, estimated from the mean pin size
          minimum: 0
          type: integer
        bytes_moved:
          description: bytes that the new holders had to fetch, where known
          minimum: 0
          type: integer
        bytes_per_second:
          description: rate over the last minute
          type: number
        failed:
          description: failed attempts
          minimum: 0
          type: integer
        pins_left:
          description: the number of pins waiting; absent if counting them would need a scan of the entire pinset
          minimum: 0
          type: integer
        pins_moved:
          description: the number of pins that were given new holders
          minimum: 0
          type: integer
        pins_per_second:
          description: the rate over the last minute
          type: number
        reason:
          type: string
        seconds_left:
          description: the estimated time remaining at the current rate; absent if nothing is left or nothing is moving
          type: number
        under_way:
          description: pins being moved now
          minimum: 0
          type: integer
      required:
        - reason
        - under_way
        - pins_moved
        - bytes_moved
        - failed
        - pins_per_second
        - bytes_per_second
      type: object
    ReplicaCounts:
      properties:
        allocated:
          description: replicas that the pinset allocates
          minimum: 0
          type: integer
        failed:
          description: the last attempt failed, and will be repeated
          minimum: 0
          type: integer
        pinned:
          description: complete
          minimum: 0
          type: integer
        pinning:
          description: being fetched
          minimum: 0
          type: integer
        queued:
          description: waiting to be fetched
          minimum: 0
          type: integer
        tenant_failed:
          description: 'the part of Failed that only tenants can fix: content that the cluster never had'
          minimum: 0
          type: integer
        unavailable:
          description: counts the replicas of peers that are down, removed or without a current report
          minimum: 0
          type: integer
      required:
        - allocated
        - pinned
        - pinning
        - queued
        - failed
        - unavailable
      type: object
    RepoGC:
      properties:
        error:
          type: string
        keys:
          items:
            $ref: '#/components/schemas/RepoGCKey'
          type: array
        outcome:
          $ref: '#/components/schemas/GCOutcome'
          description: absent if the GC did not run, and for external nodes and earlier releases
        peer:
          type: string
        peername:
          type: string
      required:
        - peername
        - keys
      type: object
    RepoGCKey:
      properties:
        error:
          type: string
        key:
          type:
            - string
            - "null"
      required:
        - key
      type: object
    RepoGCStep:
      properties:
        blocks:
          description: blocks removed so far
          minimum: 0
          type: integer
        bytes:
          description: bytes removed so far; 0 for peers running an older version
          minimum: 0
          type: integer
        error:
          description: why the peer failed
          type: string
        keys:
          description: blocks removed, or errors, since the previous step
          items:
            $ref: '#/components/schemas/RepoGCKey'
          type: array
        outcome:
          $ref: '#/components/schemas/GCOutcome'
          description: in the peer's last step; see RepoGC
        peer:
          type: string
        peername:
          type: string
        state:
          description: waiting, collecting, done or failed
          type: string
      required:
        - peername
        - state
        - blocks
        - bytes
      type: object
    RestoreFailure:
      properties:
        cid:
          description: absent unless it is a pin
          type: string
        key:
          description: of the claim
          type: string
        message:
          type: string
        namespace:
          type: string
        reason:
          type: string
      required:
        - reason
        - message
      type: object
    RestoreResult:
      properties:
        changed:
          description: items that were stored
          minimum: 0
          type: integer
        failed:
          items:
            $ref: '#/components/schemas/RestoreFailure'
          type: array
        unchanged:
          description: items that the cluster already had
          minimum: 0
          type: integer
        warning:
          description: says why a pin has another form than it asks for
          type: string
      required:
        - changed
        - unchanged
      type: object
    RestoreState:
      properties:
        cid:
          type: string
        copies:
          description: holders that have all its blocks
          type: integer
        denied:
          description: a deny rule names it
          type: boolean
        holders:
          description: the peers that it is allocated to
          items:
            type: string
          type: array
        mode:
          description: absent if it is not pinned
          type: string
        needed:
          description: copies with which it counts as pinned
          type: integer
        pending:
          description: holders that are fetching it, or have yet to start
          type: integer
      required:
        - cid
        - copies
        - needed
      type: object
    RouteCapability:
      properties:
        method:
          type: string
        parameters:
          description: supported query parameters; a name ending in -KEY matches every name with that prefix
          items:
            type: string
          type: array
        path:
          description: '{name} matches one path segment, {name...} the rest of the path'
          type: string
      required:
        - method
        - path
        - parameters
      type: object
    Sample:
      properties:
        bytes_in:
          description: request bodies that the HTTP APIs received from clients
          minimum: 0
          type: integer
        bytes_out:
          description: response bodies that the HTTP APIs and the gateway sent
          minimum: 0
          type: integer
        pins:
          description: CIDs in the pinset
          minimum: 0
          type: integer
        replicas_pinned:
          description: replicas completed
          minimum: 0
          type: integer
        seconds:
          description: length of the interval; divide the amounts by it to get rates
          type: number
        time:
          format: date-time
          type: string
        used_bytes:
          description: the size of the members' repositories. A peer that is down counts with its last report
          minimum: 0
          type: integer
      required:
        - time
        - seconds
        - pins
        - used_bytes
        - replicas_pinned
        - bytes_in
        - bytes_out
      type: object
    Scrub:
      properties:
        began:
          description: when the current or last scrub started; absent if none has run
          format: date-time
          type: string
        error:
          description: why the peer could not be queried
          type: string
        held:
          $ref: '#/components/schemas/Amount'
        last:
          $ref: '#/components/schemas/ScrubResult'
          description: the result of the last completed scrub; absent if none has completed
        next:
          description: when the scrub resumes or the next one starts; absent if it is running or must be started manually
          format: date-time
          type: string
        peer:
          type: string
        peername:
          type: string
        pins_lost:
          description: the number of pins that the scrub found incomplete. Their missing blocks are fetched again from other peers
          minimum: 0
          type: integer
        pins_unmended:
          description: the number of pins with lost blocks, however detected, that no other peer has supplied yet
          minimum: 0
          type: integer
        read:
          $ref: '#/components/schemas/Amount'
          description: the amount verified so far, and Held the total to verify. Held includes pins that have since lost blocks
        seconds_left:
          description: the estimated time remaining, at the rate since the scrub last resumed; absent if not yet known
          type: number
        state:
          description: running, waiting or paused; absent if the peer could not be queried
          type: string
      required:
        - peername
        - read
        - held
        - pins_lost
        - pins_unmended
      type: object
    ScrubResult:
      properties:
        began:
          format: date-time
          type: string
        ended:
          format: date-time
          type: string
        pins_lost:
          minimum: 0
          type: integer
        read:
          $ref: '#/components/schemas/Amount'
      required:
        - began
        - ended
        - read
        - pins_lost
      type: object
    SecretStatus:
      properties:
        derived_keys:
          description: the namespaces whose published pinset has a key that derives from the first secret. A rotation does not replace it
          items:
            type: string
          type: array
        peers:
          description: the members, by name
          items:
            $ref: '#/components/schemas/PeerSecret'
          type: array
        rotated:
          description: when it was last replaced
          format: date-time
          type: string
        rotations:
          description: how often the secret has been replaced
          type: integer
      required:
        - rotations
        - peers
      type: object
    Setting:
      properties:
        key:
          description: such as replication.min
          type: string
        overrides:
          description: the peers that use a value of their own instead
          items:
            $ref: '#/components/schemas/SettingOverride'
          type: array
        set:
          description: if false, the value is the default
          type: boolean
        value:
          description: a list is separated by commas; http.users has only the names
          type: string
      required:
        - key
        - value
        - set
      type: object
    SettingOverride:
      properties:
        peername:
          description: name of the peer
          type: string
        reason:
          description: where the peer has its own value, or why it cannot use the cluster's
          type: string
        value:
          description: in the form of the cluster's value
          type: string
      required:
        - peername
        - value
        - reason
      type: object
    Settings:
      properties:
        namespace:
          description: absent for the settings of the cluster
          type: string
        pending:
          description: names of the peers that have not confirmed the last change, such as those that are down
          items:
            type: string
          type: array
        settings:
          description: all that can be set
          items:
            $ref: '#/components/schemas/Setting'
          type: array
        warning:
          description: a problem that did not prevent a change
          type: string
      required:
        - settings
      type: object
    ShardStatus:
      properties:
        base:
          description: an earlier layout with some of the blocks, which stays until all shards exist
          type: string
        blocks:
          description: blocks of the content
          minimum: 0
          type: integer
        bytes:
          description: size of the content
          minimum: 0
          type: integer
        degraded:
          description: readable shards with fewer complete copies than their minimum, or missing but decodable
          minimum: 0
          type: integer
        erasure:
          description: the code of the stripes; absent if each shard has replicas instead
          type: string
        found:
          description: shards in the pinset
          minimum: 0
          type: integer
        layout:
          description: random ID of the set of shards
          type: string
        next:
          $ref: '#/components/schemas/NextLayout'
          description: replaces this layout when it is complete. It has another code or none, unless this one has lost shards
        next_found:
          description: shards of the next layout in the pinset
          minimum: 0
          type: integer
        peers:
          description: peers that hold shards
          type: integer
        problem:
          description: why the last attempt at splitting failed
          type: string
        shard_size:
          description: bytes at which a shard is full
          minimum: 0
          type: integer
        shards:
          description: number of shards; this and the next two are 0 until all exist
          minimum: 0
          type: integer
        state:
          type: string
        stripes:
          description: stripes in the pinset, if the pin is erasure-coded
          minimum: 0
          type: integer
        survives:
          description: how many more peers can fail, whichever they are, without making a block unreadable. It is -1 if the cluster has no complete copy of some block
          type: integer
        unavailable:
          description: shards without a complete copy on a peer that answers, which cannot be decoded either
          minimum: 0
          type: integer
        verified:
          description: a conversion has test-decoded the stored parity
          type: boolean
        worst:
          description: some of the unavailable shards, or else of the degraded ones
          items:
            type: string
          type: array
      required:
        - state
        - layout
        - shard_size
        - found
        - survives
        - degraded
        - unavailable
        - peers
      type: object
    Sharding:
      properties:
        base:
          description: an earlier layout with some of the blocks, which stays until all shards exist
          type: string
        blocks:
          description: blocks of the content
          minimum: 0
          type: integer
        bytes:
          description: size of the content
          minimum: 0
          type: integer
        erasure:
          description: the code of the stripes; absent if each shard has replicas instead
          type: string
        layout:
          description: random ID of the set of shards
          type: string
        next:
          $ref: '#/components/schemas/NextLayout'
          description: replaces this layout when it is complete. It has another code or none, unless this one has lost shards
        problem:
          description: why the last attempt at splitting failed
          type: string
        shard_size:
          description: bytes at which a shard is full
          minimum: 0
          type: integer
        shards:
          description: number of shards; this and the next two are 0 until all exist
          minimum: 0
          type: integer
        state:
          type: string
        verified:
          description: a conversion has test-decoded the stored parity
          type: boolean
      required:
        - state
        - layout
        - shard_size
      type: object
    Sickness:
      properties:
        cause:
          description: disk, slow_disk, links or lag
          type: string
        detail:
          description: what was measured; for a disk, with its path
          type: string
        since:
          description: when the peer was found sick, by the leader's clock
          format: date-time
          type: string
      required:
        - cause
        - detail
        - since
      type: object
    SizedPin:
      properties:
        allocations:
          description: peers allocated to hold a replica; empty means every peer
          items:
            type: string
          type: array
        avoid:
          description: TAG=VALUE pairs that holders must not have
          items:
            type: string
          type: array
        blocks:
          description: number of blocks; absent if no reachable holder has pinned it yet
          minimum: 0
          type: integer
        bytes:
          description: size in bytes; absent if no reachable holder has pinned it yet
          minimum: 0
          type: integer
        cid:
          type: string
        erasure:
          description: like shard, but with parity instead of replicas, such as 4+2
          type: string
        expire_at:
          description: when the pin expires; the zero time means never
          format: date-time
          type: string
        max_depth:
          description: the mode as a number of levels kept below the root; -1 for the entire DAG
          type: integer
        max_size:
          description: size limit in bytes, above which the pin fails; 0 means no limit
          minimum: 0
          type: integer
        metadata:
          additionalProperties:
            type: string
          type:
            - object
            - "null"
        mode:
          type: string
        name:
          type: string
        namespace:
          description: the namespace that the pin belongs to; absent for the default namespace. In a listing of all namespaces it is that of the oldest claim, unless the default namespace has one
          type: string
        origins:
          description: nodes known to have the content; each address ends in /p2p/<id>
          items:
            type: string
          type:
            - array
            - "null"
        pin_update:
          description: existing pin whose options and allocations are copied at the time of the request
          type:
            - string
            - "null"
        prefer:
          description: peers to prefer as the first holders; applies to one request
          items:
            type: string
          type: array
        priority:
          type: string
        protect:
          description: whether unpinning requires force
          type: boolean
        reference:
          description: always null; present for IPFS Cluster clients
          type:
            - string
            - "null"
        replication_factor_max:
          description: desired number of replicas
          type: integer
        replication_factor_min:
          description: minimum number of replicas; 0 for the cluster default, -1 (in both factors) for every peer
          type: integer
        require:
          description: TAG=VALUE pairs that holders must have
          items:
            type: string
          type: array
        revision:
          description: log index of the last change; 0 if the pin was never stored
          minimum: 0
          type: integer
        shard:
          description: divide the blocks among the peers; applies to one request, and the pin then has sharding
          type: boolean
        shard_of:
          description: the layout to which a pin of type shard-pin belongs; absent for other pins
          type: string
        shard_size:
          minimum: 0
          type: integer
        sharding:
          $ref: '#/components/schemas/Sharding'
          description: absent unless the content is in shards, or is being moved into or out of them
        spread_by:
          description: tags across whose values the replicas are spread
          items:
            type: string
          type: array
        stripe:
          $ref: '#/components/schemas/Stripe'
          description: absent unless the pin is a shard of an erasure-coded layout
        timestamp:
          description: when the pin was last requested, in microsecond precision (seconds for some imported pins)
          format: date-time
          type: string
        type:
          type: string
        user_allocations:
          description: the holders that the caller named; they stay while they are well
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - replication_factor_min
        - replication_factor_max
        - name
        - mode
        - shard_size
        - user_allocations
        - expire_at
        - metadata
        - pin_update
        - origins
        - cid
        - type
        - allocations
        - max_depth
        - reference
        - timestamp
      type: object
    SortedPin:
      properties:
        bytes:
          description: the size, in an order by size; absent if it is unknown
          minimum: 0
          type: integer
        cursor:
          description: continues the listing after this pin, on any peer
          type: string
        incomplete:
          description: 'marks a last item that has only a cursor: a search has read as many pins as one request may'
          type: boolean
        pin:
          $ref: '#/components/schemas/Pin'
      required:
        - cursor
      type: object
    Stripe:
      properties:
        erasure:
          type: string
        shards:
          description: the data shards, and then the parity shards
          items:
            type: string
          type: array
      required:
        - erasure
        - shards
      type: object
    Suspension:
      properties:
        reason:
          description: shown to the holders of the namespace's tokens
          type: string
        since:
          format: date-time
          type: string
        sites_offline:
          description: set if gateways refuse the namespace's sites
          type: boolean
      required:
        - since
        - reason
      type: object
    SyncCheck:
      properties:
        damaged:
          description: 'answers SyncPin.Verify: no holder has shown an intact copy'
          type: boolean
        same_options:
          description: the newest version already has the pin options of the request
          type: boolean
        scopes:
          description: those that the caller may use
          type: string
        warning:
          description: names the requested options that the given version would not get
          type: string
      required:
        - scopes
        - same_options
      type: object
    SyncOptions:
      properties:
        format:
          additionalProperties:
            type: string
          description: has the options that affect CIDs, such as chunker, by the names of their flags
          type: object
        hidden:
          type: boolean
        ignore:
          items:
            $ref: '#/components/schemas/SyncRules'
          type: array
        keep:
          description: versions that stay pinned; 0 means all
          type: integer
        pin:
          $ref: '#/components/schemas/PinOptions'
          description: has the pin options of each version, with the Name and without an expiry
        revision:
          description: 0 if none were saved. The options are then those that the versions show, or the defaults
          minimum: 0
          type: integer
      required:
        - keep
        - pin
      type: object
    SyncRules:
      properties:
        file:
          description: relative to the synced directory
          type: string
        seen:
          description: has the paths of the synced directory from the directories in which the rules applied
          items:
            type: string
          type: array
        text:
          description: in any encoding, as the names of files are
          format: byte
          type: string
      required:
        - text
      type: object
    SyncVersion:
      properties:
        cid:
          type: string
        created:
          description: when it was uploaded
          format: date-time
          type: string
        number:
          description: higher for a later version; concurrent ones can have the same; 0 for a part
          minimum: 0
          type: integer
        part:
          description: it keeps blocks of an unfinished upload
          type: boolean
        protected:
          description: retiring it needs force
          type: boolean
        retired:
          description: it goes once a later version has enough copies
          type: boolean
      required:
        - cid
        - number
      type: object
    Token:
      properties:
        created:
          format: date-time
          type: string
        creator:
          type: string
        expires_at:
          description: absent if the token never expires
          format: date-time
          type: string
        id:
          description: public identifier, shown in logs and used to revoke the token
          type: string
        last_used:
          description: the start of the last hour in which a peer accepted the token; absent if no use is recorded
          format: date-time
          type: string
        name:
          type: string
        namespace:
          type: string
        parent:
          description: the ID of the token that created this one with the scope token. Revoking it revokes this one too
          type: string
        scopes:
          type: string
        secret:
          description: the credential. It is returned once, when the token is created, and is never stored
          type: string
      required:
        - id
        - namespace
        - scopes
        - created
      type: object
    Traffic:
      properties:
        bytes:
          description: the sum of the other three
          minimum: 0
          type: integer
        downloads:
          description: through the REST API, the IPFS proxy and the gateway
          minimum: 0
          type: integer
        links:
          description: through download links
          minimum: 0
          type: integer
        sites:
          description: through owned IPNS names, to visitors without credentials
          minimum: 0
          type: integer
      required:
        - bytes
        - downloads
        - links
        - sites
      type: object
    Trash:
      properties:
        bytes:
          description: their logical bytes, which are part of usage.bytes
          minimum: 0
          type: integer
        pins:
          description: number of entries; they count toward max_pins, but not in usage.pins
          minimum: 0
          type: integer
        retention_seconds:
          description: how long it keeps a pin; 0 means that it is off
          minimum: 0
          type: integer
      required:
        - retention_seconds
        - pins
        - bytes
      type: object
    TrashEntry:
      properties:
        bytes:
          description: logical size; 0 if it is unknown
          minimum: 0
          type: integer
        cid:
          type: string
        created:
          description: when it was pinned
          format: date-time
          type: string
        key:
          description: set for a Pinning Service API request, whose requestid is CID.KEY
          type: string
        options:
          $ref: '#/components/schemas/PinOptions'
          description: as they are restored
        pending:
          description: the content of a customer's entry is not known to be complete
          type: boolean
        trashed:
          description: when it was unpinned
          format: date-time
          type: string
        trashed_by:
          description: the user or token; absent if anonymous, and for a pin that was replaced
          type: string
        until:
          description: when it leaves the trash for good
          format: date-time
          type: string
      required:
        - cid
        - options
        - created
        - bytes
        - trashed
        - until
      type: object
    TrashFailure:
      properties:
        cid:
          type: string
        error:
          anyOf:
            - $ref: '#/components/schemas/Error'
            - type: "null"
        key:
          type: string
      required:
        - cid
        - error
      type: object
    TrashResult:
      properties:
        bytes:
          description: their logical bytes
          minimum: 0
          type: integer
        failed:
          description: entries that were refused, and CIDs that have no entry
          minimum: 0
          type: integer
        failures:
          description: the first 100 of those
          items:
            $ref: '#/components/schemas/TrashFailure'
          type: array
        pins:
          description: entries that were restored or purged
          minimum: 0
          type: integer
        warning:
          description: says that the namespace is over its quota after a restore
          type: string
      required:
        - pins
        - bytes
        - failed
      type: object
    UnpinPreview:
      properties:
        keeper_pending:
          description: true if the outcome is unknown because another pin covers the content but is unfinished, and a size limit may stop it. Only administrators get it
          type: boolean
        kept_by:
          description: another pin whose DAG contains the content
          type: string
        last_copy:
          description: true if no other pin covers the content, so that the next GC would delete it permanently; null if that is unknown. The pins of other namespaces count only for administrators
          type:
            - boolean
            - "null"
        other_names:
          description: the names, besides that of Pin, under which the namespace pins the CID and which are removed too
          items:
            type: string
          type: array
        other_namespaces:
          description: the other namespaces that pin the CID. Only administrators get it
          items:
            type: string
          type: array
        pin:
          $ref: '#/components/schemas/Pin'
          description: the pin that would be removed
        protected:
          description: whether unpinning requires force
          type: boolean
        trash_unsure:
          description: true if the pin is pending, so that it skips the trash if its holders never completed it
          type: boolean
        trash_until:
          description: set if the pin would go to the trash, and is when it would leave it. The other fields then describe what happens after that time
          format: date-time
          type: string
      required:
        - pin
        - protected
        - last_copy
      type: object
    UnpinsConfirmed:
      properties:
        from:
          description: address of the client that was last refused
          type: string
        until:
          format: date-time
          type: string
        user:
          description: the user; empty for all unauthenticated clients
          type: string
      required:
        - user
        - from
        - until
      type: object
    Upload:
      properties:
        expires_at:
          description: a day after the last write
          format: date-time
          type: string
        filename:
          description: absent if the client gave none
          type: string
        id:
          type: string
        namespace:
          type: string
        offset:
          description: bytes received
          minimum: 0
          type: integer
        peer:
          description: the peer that stores the bytes received
          type: string
        size:
          description: length in bytes, all of which is reserved from the quota
          minimum: 0
          type: integer
      required:
        - id
        - namespace
        - peer
        - size
        - offset
        - expires_at
      type: object
    UploadURL:
      properties:
        expires_at:
          format: date-time
          type: string
        id:
          description: public identifier, shown in the audit log and used to revoke the URL like a token
          type: string
        max_size:
          description: limit on the bytes of file content; absent if there is none
          minimum: 0
          type: integer
        path:
          description: path of the URL, which every peer accepts; it contains the secret
          type: string
        url:
          description: the path on the host to which the request was sent
          type: string
      required:
        - id
        - path
        - url
        - expires_at
      type: object
    Usage:
      properties:
        content:
          $ref: '#/components/schemas/Amount'
          description: the total with each pin counted once, regardless of its replicas
        copies:
          $ref: '#/components/schemas/Amount'
          description: the total of all replicas on all peers
        note:
          description: how the amounts are counted
          type: string
        peers:
          items:
            $ref: '#/components/schemas/PeerUsage'
          type: array
        pins_left_out:
          description: the number of pins missing from the content total, because no reachable holder has pinned them yet or there were too many to query
          minimum: 0
          type: integer
      required:
        - content
        - pins_left_out
        - copies
        - peers
        - note
      type: object
    UsageReport:
      properties:
        days:
          description: oldest first; the last day may be incomplete
          items:
            $ref: '#/components/schemas/DailyUsage'
          type: array
        gb_months:
          description: the total of the days in GB-months
          type: number
        namespace:
          type: string
        quota:
          $ref: '#/components/schemas/Quota'
        reserved_bytes:
          description: the part of the quota that unfinished resumable uploads set aside; absent if there are none
          minimum: 0
          type: integer
        served:
          $ref: '#/components/schemas/Traffic'
          description: the total traffic of the days; absent if there was none
        usage:
          $ref: '#/components/schemas/NamespaceUsage'
      required:
        - namespace
        - usage
        - quota
        - days
        - gb_months
      type: object
    Verdict:
      properties:
        activities:
          description: what the cluster is doing on its own or on request. They do not affect Status
          items:
            $ref: '#/components/schemas/Activity'
          type: array
        notices:
          description: what may be a mistake or may be intended, such as settings that differ between peers. Their status is healthy
          items:
            $ref: '#/components/schemas/HealthProblem'
          type: array
        problems:
          description: worst first; empty only if the cluster is healthy
          items:
            $ref: '#/components/schemas/HealthProblem'
          type: array
        public:
          description: says of each public peer whether outside nodes can reach it, and how much it has announced. It omits peers that are down, have an external node, listen only on loopback or run an earlier release
          items:
            $ref: '#/components/schemas/PublicPeer'
          type: array
        status:
          description: 'healthy, unknown, degraded or critical: the worst status of the problems'
          type: string
        summary:
          description: one sentence
          type: string
        tenant_problems:
          description: the failures that only the owners of other namespaces than the default one can fix, such as pins over quota. Their status is healthy
          items:
            $ref: '#/components/schemas/HealthProblem'
          type: array
        zones:
          description: says what the loss of each zone would do. It is absent if all peers are in one zone, or if the leader has not answered. It does not affect Status; the alert spread does
          items:
            $ref: '#/components/schemas/ZoneLoss'
          type: array
      required:
        - status
        - summary
        - problems
        - activities
      type: object
    Version:
      properties:
        commit:
          type: string
        version:
          type: string
      required:
        - version
      type: object
    Webhook:
      properties:
        all_namespaces:
          description: it receives the events of every namespace
          type: boolean
        created:
          format: date-time
          type: string
        creator:
          type: string
        id:
          type: string
        name:
          type: string
        namespace:
          type: string
        secret:
          description: the key of the signatures. It is returned once, when the webhook is created
          type: string
        status:
          $ref: '#/components/schemas/WebhookStatus'
        types:
          description: the event types that it receives
          items:
            type: string
          type: array
        url:
          type: string
      required:
        - id
        - namespace
        - url
        - types
        - created
        - status
      type: object
    WebhookAttempt:
      properties:
        delivered:
          description: the endpoint responded with a 2xx status
          type: boolean
        error:
          description: why the message was not delivered
          type: string
        id:
          description: the webhook-id header
          type: string
        milliseconds:
          description: duration of the attempt
          type: integer
        status:
          description: HTTP status; absent if there was no response
          type: integer
      required:
        - id
        - delivered
        - milliseconds
      type: object
    WebhookFailure:
      properties:
        attempts:
          type: integer
        cid:
          type: string
        error:
          description: why the last attempt failed
          type: string
        event:
          description: ID of the event
          type: string
        id:
          description: the webhook-id header, which is the same in every attempt
          type: string
        last_attempt:
          format: date-time
          type: string
        next_attempt:
          description: absent if the message was abandoned
          format: date-time
          type: string
        type:
          type: string
      required:
        - id
        - event
        - type
        - attempts
        - last_attempt
        - error
      type: object
    WebhookStatus:
      properties:
        abandoned:
          description: messages whose last retry failed, since the webhook was created
          minimum: 0
          type: integer
        cursor:
          description: every event up to this one was delivered, failed or is in a gap
          type: string
        delivered:
          description: messages that the endpoint accepted
          minimum: 0
          type: integer
        gaps:
          description: how often events left the event log before they were sent
          minimum: 0
          type: integer
        last_error:
          description: why that attempt failed
          type: string
        last_failure:
          description: absent if no attempt has failed
          format: date-time
          type: string
        last_gap:
          description: when the last gap was noticed
          format: date-time
          type: string
        last_success:
          description: absent if no delivery has succeeded
          format: date-time
          type: string
        retrying:
          description: failed messages that will be sent again
          minimum: 0
          type: integer
        state:
          description: active, failing (the last attempt failed) or disabled (after a 410)
          type: string
      required:
        - state
        - delivered
        - retrying
        - abandoned
        - cursor
        - gaps
      type: object
    Worker:
      properties:
        failures:
          description: rounds that failed
          minimum: 0
          type: integer
        last_error:
          description: kept after later successes
          type: string
        last_failure:
          format: date-time
          type: string
        last_success:
          format: date-time
          type: string
        leader_only:
          type: boolean
        name:
          type: string
        state:
          type: string
        successes:
          description: rounds that succeeded
          minimum: 0
          type: integer
      required:
        - name
        - leader_only
        - state
        - successes
        - failures
      type: object
    ZoneLoss:
      properties:
        counted_at:
          description: when that count began; later writes may be missing from it
          format: date-time
          type: string
        expendable:
          description: reports that writes would continue and that every pin would stay readable
          type: boolean
        peers:
          description: members in it
          type: integer
        remedy:
          description: why the zone is not expendable, and what to do
          type: string
        unreadable_pins:
          description: counts the pins that are readable now and would not be, including the trash and MFS roots. It is absent until the leader has counted them with the peers that are up now
          minimum: 0
          type: integer
        voters:
          description: voters among them
          type: integer
        writes_continue:
          description: reports that the other zones have a quorum, and enough peers for the default minimum of replicas
          type: boolean
        zone:
          description: 'the domain as TAG=VALUE, after the domains that contain it: "zone=a", or "region=eu,zone=a". The value is empty for the peers that lack the tag'
          type: string
      required:
        - zone
        - peers
        - voters
        - expendable
        - writes_continue
      type: object
  securitySchemes:
    basic:
      scheme: basic
      type: http
    bearer:
      scheme: bearer
      type: http
