# Made from the table of routes in restapi/routes.go by its tests: make references.
openapi: 3.1.0
info:
  license:
    identifier: Apache-2.0
    name: Apache-2.0
  summary: The REST API of a peer.
  title: Holdfast
  version: 0.1.0
servers:
  - url: http://127.0.0.1:9094
security:
  - basic: []
  - bearer: []
  - {}
paths:
  /add:
    post:
      operationId: postAdd
      parameters:
        - description: '`unixfs` for files, `car` for a CAR with one root; default: `unixfs`'
          in: query
          name: format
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
        - description: 'default: true with CID version 1'
          in: query
          name: raw-leaves
          schema:
            type: boolean
        - description: '`0` or `1`; default: 0, with another hash than the default 1'
          in: query
          name: cid-version
          schema:
            type: integer
        - description: 'name of the hash function; default: `sha2-256`'
          in: query
          name: hash
          schema:
            type: string
        - description: put a folder around all
          in: query
          name: wrap-with-directory
          schema:
            type: boolean
        - description: write to one holder alone, the asked peer if it can be one; the others fetch
          in: query
          name: local
          schema:
            type: boolean
        - description: tell of bytes as they are read
          in: query
          name: progress
          schema:
            type: boolean
        - description: 'false: answer with one array at the end'
          in: query
          name: stream-channels
          schema:
            type: boolean
        - description: write the blocks and pin nothing
          in: query
          name: no-pin
          schema:
            type: boolean
        - description: tell the CIDs and write nothing
          in: query
          name: only-hash
          schema:
            type: boolean
        - description: kept for clients of IPFS Cluster, without effect
          in: query
          name: recursive
          schema:
            type: boolean
        - description: likewise
          in: query
          name: hidden
          schema:
            type: boolean
        - description: refused when true
          in: query
          name: shard
          schema:
            type: boolean
        - description: refused when true
          in: query
          name: nocopy
          schema:
            type: boolean
        - $ref: '#/components/parameters/options-name'
        - $ref: '#/components/parameters/options-mode'
        - $ref: '#/components/parameters/options-max-depth'
        - $ref: '#/components/parameters/options-replication-min'
        - $ref: '#/components/parameters/options-replication-max'
        - $ref: '#/components/parameters/options-replication'
        - $ref: '#/components/parameters/options-shard-size'
        - $ref: '#/components/parameters/options-user-allocations'
        - $ref: '#/components/parameters/options-expire-in'
        - $ref: '#/components/parameters/options-expire-at'
        - $ref: '#/components/parameters/options-meta-KEY'
        - $ref: '#/components/parameters/options-pin-update'
        - $ref: '#/components/parameters/options-origins'
        - $ref: '#/components/parameters/options-priority'
        - $ref: '#/components/parameters/options-protect'
        - $ref: '#/components/parameters/options-require'
        - $ref: '#/components/parameters/options-avoid'
        - $ref: '#/components/parameters/options-spread-by'
        - $ref: '#/components/parameters/options-max-size'
      requestBody:
        content:
          multipart/form-data:
            schema:
              type: object
        description: a part for each file and folder, with its path as the file name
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
          description: any number of JSON documents, each in a line; the schema is that of one
        "204":
          description: done, with nothing to say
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
          description: an error
      summary: Adds files and pins them. Each file and folder is answered when it is done, the root last.
  /allocations:
    get:
      operationId: getAllocations
      parameters:
        - description: the same as `type`
          in: query
          name: filter
          schema:
            type: string
        - description: 'tell of each pin how much it is, as `blocks` and `bytes`: its holders are asked, which takes longer'
          in: query
          name: size
          schema:
            type: boolean
        - $ref: '#/components/parameters/selection-name'
        - $ref: '#/components/parameters/selection-name-prefix'
        - $ref: '#/components/parameters/selection-meta-KEY'
        - $ref: '#/components/parameters/selection-peer'
        - $ref: '#/components/parameters/selection-type'
        - $ref: '#/components/parameters/selection-created-after'
        - $ref: '#/components/parameters/selection-created-before'
        - $ref: '#/components/parameters/pages-after'
        - $ref: '#/components/parameters/pages-limit'
        - $ref: '#/components/parameters/pages-count'
        - $ref: '#/components/parameters/point-consistent'
        - $ref: '#/components/parameters/point-wait-index'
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
          description: any number of JSON documents, each in a line; the schema is that of one
        "204":
          description: done, with nothing to say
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
          description: an error
      summary: Lists the pinset, in the order of the CIDs' bytes.
  /allocations/{cid}:
    get:
      operationId: getAllocationsCid
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/point-consistent'
        - $ref: '#/components/parameters/point-wait-index'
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
          description: done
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
          description: an error
      summary: Shows a pin as it stands in the pinset.
  /capabilities:
    get:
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
                    path: /pins/recover
                  - method: POST
                    parameters:
                      - local
                    path: /pins/sync
                  - method: POST
                    parameters:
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
                    path: /pins/{cid}
                  - method: POST
                    parameters:
                      - line
                      - dry-run
                    path: /pins
                  - method: POST
                    parameters:
                      - format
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
                      - recursive
                      - hidden
                      - shard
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
                    path: /add
                  - method: POST
                    parameters:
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
                    path: /pins/ipfs/{path...}
                  - method: POST
                    parameters:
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
                    path: /pins/ipns/{path...}
                  - method: POST
                    parameters:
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
                    path: /pins/ipld/{path...}
                  - method: POST
                    parameters:
                      - local
                    path: /pins/{cid}/recover
                  - method: POST
                    parameters:
                      - local
                    path: /pins/{cid}/sync
                  - method: DELETE
                    parameters:
                      - force
                      - confirm
                      - dry-run
                    path: /pins/{cid}
                  - method: DELETE
                    parameters:
                      - force
                      - confirm
                      - dry-run
                    path: /pins/ipfs/{path...}
                  - method: DELETE
                    parameters:
                      - force
                      - confirm
                      - dry-run
                    path: /pins/ipns/{path...}
                  - method: DELETE
                    parameters:
                      - force
                      - confirm
                      - dry-run
                    path: /pins/ipld/{path...}
                  - method: POST
                    parameters: []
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
                      - wait-index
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
                      - wait-index
                    path: /pinlist
                  - method: GET
                    parameters:
                      - consistent
                      - wait-index
                    path: /allocations/{cid}
                  - method: GET
                    parameters:
                      - filter
                      - cids
                      - local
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
                      - wait-index
                    path: /pins
                  - method: GET
                    parameters:
                      - local
                      - consistent
                      - wait-index
                    path: /pins/{cid}
                  - method: GET
                    parameters:
                      - consistent
                      - wait-index
                    path: /pins/{cid}/explain
                  - method: GET
                    parameters:
                      - since
                      - follow
                      - consistent
                      - wait-index
                    path: /changes
                  - method: GET
                    parameters:
                      - consistent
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
              schema:
                $ref: '#/components/schemas/Capabilities'
          description: done
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: an error
      summary: Lists the routes of the asked peer and the query parameters that each reads. A peer ignores other parameters, so check here before you rely on a new one.
  /changes:
    get:
      operationId: getChanges
      parameters:
        - description: 'the log index; 0: all pins. It is required'
          in: query
          name: since
          schema:
            minimum: 0
            type: integer
        - description: go on with what changes from now on
          in: query
          name: follow
          schema:
            type: boolean
        - $ref: '#/components/parameters/point-consistent'
        - $ref: '#/components/parameters/point-wait-index'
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
          description: any number of JSON documents, each in a line; the schema is that of one
        "204":
          description: done, with nothing to say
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
          description: an error
      summary: Tells which pins changed after a log index, as they are now. See [following the pinset](bulk.md).
  /health:
    get:
      operationId: getHealth
      responses:
        "204":
          description: done, with nothing to say
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: an error
      summary: Says that the process serves. It wants no credentials.
  /health/alerts:
    get:
      operationId: getHealthAlerts
      parameters:
        - description: 'also those that are over, with their end: the last thousand that the asked peer has seen'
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
                  message: the peer is down; look after it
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
          description: done
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: an error
      summary: Lists what an operator should look at now, newest first.
  /health/bandwidth:
    get:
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
          description: done
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: an error
      summary: Tells what the asked peer has moved in the cluster swarm since it started, by protocol.
  /health/graph:
    get:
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
          description: done
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: an error
      summary: Tells which peers, and which of their IPFS nodes, are connected. Every peer is asked; one that does not answer has no links.
  /health/ready:
    get:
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
          description: done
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
          description: an error
      summary: 'Says whether the peer can take writes: 200, or 503 with the reasons. Without credentials it only names them.'
  /id:
    get:
      operationId: getId
      parameters:
        - $ref: '#/components/parameters/point-consistent'
        - $ref: '#/components/parameters/point-wait-index'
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
          description: done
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
          description: an error
      summary: Tells who the asked peer is.
  /ipfs/gc:
    post:
      operationId: postIpfsGc
      parameters:
        - description: of the asked peer alone
          in: query
          name: local
          schema:
            type: boolean
        - description: 'answer with lines, as long as it takes: who waits, and each second how far the peer at work is'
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
          description: done
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: an error
      summary: Collects garbage on the IPFS nodes, one after the other. When the client goes away the peer at work stops, and those after it do not begin.
  /ipfs/pins:
    get:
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
          description: any number of JSON documents, each in a line; the schema is that of one
        "204":
          description: done, with nothing to say
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: an error
      summary: Lists the pins of the asked peer's IPFS node that the cluster did not make, such as those of a repository that was taken over from Kubo.
  /ipfs/pins/{cid}:
    delete:
      operationId: deleteIpfsPinsCid
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
      responses:
        "204":
          description: done, with nothing to say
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
          description: an error
      summary: Removes such a pin from the asked peer's IPFS node. What the cluster keeps stays.
  /ipfs/pins/handover:
    post:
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
          description: done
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
          description: an error
      summary: 'Removes those of such pins that the cluster keeps: on the asked peer, or whole on as many others as must have them.'
  /maintenance:
    delete:
      operationId: deleteMaintenance
      parameters:
        - description: 'of this peer; default: of all'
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
          description: done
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
          description: an error
      summary: Ends a maintenance.
    get:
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
          description: done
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
          description: an error
      summary: Lists the maintenance that there is, and what ended by itself within the last day.
    post:
      operationId: postMaintenance
      parameters:
        - description: 'of this peer; default: of all'
          in: query
          name: peer
          schema:
            type: string
        - description: 'how long, such as `2h`, at most a week; default: `1h`'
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
          description: done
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
          description: an error
      summary: 'Begins a maintenance, or gives it another end: nothing is moved away from a peer, or from any, until then. New pins are made all the same; and while it is of all peers, so are copies that pins need to have their minimum.'
  /metrics:
    get:
      operationId: getMetrics
      responses:
        "200":
          content:
            text/plain:
              schema:
                type: string
          description: done
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: an error
      summary: Shows the peer's metrics for Prometheus.
  /monitor/metrics:
    get:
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
          description: done
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: an error
      summary: 'Lists the names of what the peers report: `freespace`, `reposize`, `pinqueue`, `numpin`, `ping`, and `tag:KEY` for each tag.'
  /monitor/metrics/{name}:
    get:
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
          description: done
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: an error
      summary: Shows what the peers reported last under a name, without those that are down.
  /peers:
    get:
      operationId: getPeers
      parameters:
        - $ref: '#/components/parameters/point-consistent'
        - $ref: '#/components/parameters/point-wait-index'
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
          description: any number of JSON documents, each in a line; the schema is that of one
        "204":
          description: done, with nothing to say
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
          description: an error
      summary: Tells who the peers are. One that does not answer has an `error`.
    post:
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
          description: an error
      summary: 'Always fails, and says how peers join: with a token.'
  /peers/{peer}:
    delete:
      operationId: deletePeersPeer
      parameters:
        - in: path
          name: peer
          required: true
          schema:
            type: string
        - description: also if pins are lost with it, or no majority of the voters is left
          in: query
          name: force
          schema:
            type: boolean
      responses:
        "204":
          description: done, with nothing to say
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
          description: an error
      summary: Removes a peer from the cluster. Its pins are given to others.
  /peers/{peer}/auto:
    post:
      operationId: postPeersPeerAuto
      parameters:
        - in: path
          name: peer
          required: true
          schema:
            type: string
      responses:
        "204":
          description: done, with nothing to say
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
          description: an error
      summary: Leaves it to the leader whether a peer votes.
  /peers/{peer}/demote:
    post:
      operationId: postPeersPeerDemote
      parameters:
        - in: path
          name: peer
          required: true
          schema:
            type: string
      responses:
        "204":
          description: done, with nothing to say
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
          description: an error
      summary: Wishes that a peer never votes.
  /peers/{peer}/drain:
    delete:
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
          description: done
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
          description: an error
      summary: Ends the drain of a peer, which keeps what it still has.
    get:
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
          description: done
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
          description: an error
      summary: 'Tells how far the drain of a peer is: its pins go to others, so that it can be removed.'
    post:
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
          description: done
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
          description: an error
      summary: Begins to drain a peer, and answers how far that is.
  /peers/{peer}/lead:
    post:
      operationId: postPeersPeerLead
      parameters:
        - in: path
          name: peer
          required: true
          schema:
            type: string
      responses:
        "204":
          description: done, with nothing to say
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
          description: an error
      summary: Makes a voter the leader.
  /peers/{peer}/promote:
    post:
      operationId: postPeersPeerPromote
      parameters:
        - in: path
          name: peer
          required: true
          schema:
            type: string
      responses:
        "204":
          description: done, with nothing to say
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
          description: an error
      summary: Wishes that a peer votes.
  /pinlist:
    get:
      operationId: getPinlist
      parameters:
        - description: the same as `type`
          in: query
          name: filter
          schema:
            type: string
        - description: 'tell of each pin how much it is, as `blocks` and `bytes`: its holders are asked, which takes longer'
          in: query
          name: size
          schema:
            type: boolean
        - $ref: '#/components/parameters/selection-name'
        - $ref: '#/components/parameters/selection-name-prefix'
        - $ref: '#/components/parameters/selection-meta-KEY'
        - $ref: '#/components/parameters/selection-peer'
        - $ref: '#/components/parameters/selection-type'
        - $ref: '#/components/parameters/selection-created-after'
        - $ref: '#/components/parameters/selection-created-before'
        - $ref: '#/components/parameters/pages-after'
        - $ref: '#/components/parameters/pages-limit'
        - $ref: '#/components/parameters/pages-count'
        - $ref: '#/components/parameters/point-consistent'
        - $ref: '#/components/parameters/point-wait-index'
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
          description: any number of JSON documents, each in a line; the schema is that of one
        "204":
          description: done, with nothing to say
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
          description: an error
      summary: Does what `/allocations` does, under the name that it once had in IPFS Cluster.
  /pins:
    get:
      operationId: getPins
      parameters:
        - description: 'statuses that a peer of it has: cluster_error, pin_error, unpin_error, error, pinned, pinning, unpinning, unpinned, remote, pin_queued, unpin_queued, queued, sharded, unexpectedly_unpinned, stuck'
          in: query
          name: filter
          schema:
            type: string
        - description: these alone
          in: query
          name: cids
          schema:
            type: string
        - description: of the asked peer alone
          in: query
          name: local
          schema:
            type: boolean
        - $ref: '#/components/parameters/selection-name'
        - $ref: '#/components/parameters/selection-name-prefix'
        - $ref: '#/components/parameters/selection-meta-KEY'
        - $ref: '#/components/parameters/selection-peer'
        - $ref: '#/components/parameters/selection-type'
        - $ref: '#/components/parameters/selection-created-after'
        - $ref: '#/components/parameters/selection-created-before'
        - $ref: '#/components/parameters/pages-after'
        - $ref: '#/components/parameters/pages-limit'
        - $ref: '#/components/parameters/pages-count'
        - $ref: '#/components/parameters/point-consistent'
        - $ref: '#/components/parameters/point-wait-index'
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
          description: any number of JSON documents, each in a line; the schema is that of one
        "204":
          description: done, with nothing to say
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
          description: an error
      summary: Lists how far the peers got with the pins, in the order of the CIDs' bytes.
    post:
      operationId: postPins
      parameters:
        - description: 'number of the first line, for an input that is sent in parts; default: 1'
          in: query
          name: line
          schema:
            minimum: 0
            type: integer
        - description: 'change nothing, and answer with what would go: whether it is protected, and whether no other pin keeps its content'
          in: query
          name: dry-run
          schema:
            type: boolean
      requestBody:
        content:
          application/x-ndjson:
            schema:
              $ref: '#/components/schemas/BulkLine'
        description: a pin or an unpin in each line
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
          description: any number of JSON documents, each in a line; the schema is that of one
        "204":
          description: done, with nothing to say
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: an error
      summary: Pins and unpins what the lines of the body say, and answers each in its place with its pin or error. See [bulk writes](bulk.md).
  /pins/{cid}:
    delete:
      operationId: deletePinsCid
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - description: also if the pin is protected
          in: query
          name: force
          schema:
            type: boolean
        - description: 'the token of a 428: so many pins went that further unpins are refused, and this one is meant'
          in: query
          name: confirm
          schema:
            type: string
        - description: 'change nothing, and answer with what would go: whether it is protected, and whether no other pin keeps its content'
          in: query
          name: dry-run
          schema:
            type: boolean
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
          description: done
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
          description: an error
      summary: Unpins a CID, and answers with the pin as it was.
    get:
      operationId: getPinsCid
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - description: of the asked peer alone
          in: query
          name: local
          schema:
            type: boolean
        - $ref: '#/components/parameters/point-consistent'
        - $ref: '#/components/parameters/point-wait-index'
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
          description: done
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
          description: an error
      summary: Tells how far the peers got with a pin. A CID that is not pinned is `unpinned`.
    post:
      operationId: postPinsCid
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - description: take the protection off a pin that has one, unless `protect` is there, too, and let it end earlier or keep less
          in: query
          name: force
          schema:
            type: boolean
        - $ref: '#/components/parameters/options-name'
        - $ref: '#/components/parameters/options-mode'
        - $ref: '#/components/parameters/options-max-depth'
        - $ref: '#/components/parameters/options-replication-min'
        - $ref: '#/components/parameters/options-replication-max'
        - $ref: '#/components/parameters/options-replication'
        - $ref: '#/components/parameters/options-shard-size'
        - $ref: '#/components/parameters/options-user-allocations'
        - $ref: '#/components/parameters/options-expire-in'
        - $ref: '#/components/parameters/options-expire-at'
        - $ref: '#/components/parameters/options-meta-KEY'
        - $ref: '#/components/parameters/options-pin-update'
        - $ref: '#/components/parameters/options-origins'
        - $ref: '#/components/parameters/options-priority'
        - $ref: '#/components/parameters/options-protect'
        - $ref: '#/components/parameters/options-require'
        - $ref: '#/components/parameters/options-avoid'
        - $ref: '#/components/parameters/options-spread-by'
        - $ref: '#/components/parameters/options-max-size'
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
          description: done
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
          description: an error
      summary: Pins a CID, or changes its pin. The answer means that a majority of the voters has it on disk; blocks are fetched afterwards.
  /pins/{cid}/explain:
    get:
      operationId: getPinsCidExplain
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/point-consistent'
        - $ref: '#/components/parameters/point-wait-index'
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
          description: done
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
          description: an error
      summary: Says where a pin should be and why, what each peer does about it, what went wrong last, and when it is tried again.
  /pins/{cid}/proof:
    get:
      operationId: getPinsCidProof
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - description: 'a text of 8 to 256 bytes that nobody can guess, and that chooses the blocks; default: one is made'
          in: query
          name: nonce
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
                  - error: it is down
                    peer: 12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy
                    peername: b
              schema:
                $ref: '#/components/schemas/Proof'
          description: done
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
          description: unavailable
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: an error
      summary: 'Has the holders of a pin show that they have it, and answers with what they signed and the blocks that it is about. Anybody can check that without the cluster: `cluster-ctl proof verify`.'
  /pins/{cid}/recover:
    post:
      operationId: postPinsCidRecover
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - description: of the asked peer alone
          in: query
          name: local
          schema:
            type: boolean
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
          description: done
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: an error
      summary: Makes the peers try a pin again now.
  /pins/{cid}/sync:
    post:
      operationId: postPinsCidSync
      parameters:
        - in: path
          name: cid
          required: true
          schema:
            type: string
        - description: of the asked peer alone
          in: query
          name: local
          schema:
            type: boolean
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
          description: done
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: an error
      summary: Likewise, for one pin.
  /pins/{space}/{path}:
    delete:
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
        - description: also if the pin is protected
          in: query
          name: force
          schema:
            type: boolean
        - description: 'the token of a 428: so many pins went that further unpins are refused, and this one is meant'
          in: query
          name: confirm
          schema:
            type: string
        - description: 'change nothing, and answer with what would go: whether it is protected, and whether no other pin keeps its content'
          in: query
          name: dry-run
          schema:
            type: boolean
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
          description: done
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
          description: an error
      summary: Unpins what a path leads to now.
    post:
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
        - description: take the protection off a pin that has one, unless `protect` is there, too, and let it end earlier or keep less
          in: query
          name: force
          schema:
            type: boolean
        - $ref: '#/components/parameters/options-name'
        - $ref: '#/components/parameters/options-mode'
        - $ref: '#/components/parameters/options-max-depth'
        - $ref: '#/components/parameters/options-replication-min'
        - $ref: '#/components/parameters/options-replication-max'
        - $ref: '#/components/parameters/options-replication'
        - $ref: '#/components/parameters/options-shard-size'
        - $ref: '#/components/parameters/options-user-allocations'
        - $ref: '#/components/parameters/options-expire-in'
        - $ref: '#/components/parameters/options-expire-at'
        - $ref: '#/components/parameters/options-meta-KEY'
        - $ref: '#/components/parameters/options-pin-update'
        - $ref: '#/components/parameters/options-origins'
        - $ref: '#/components/parameters/options-priority'
        - $ref: '#/components/parameters/options-protect'
        - $ref: '#/components/parameters/options-require'
        - $ref: '#/components/parameters/options-avoid'
        - $ref: '#/components/parameters/options-spread-by'
        - $ref: '#/components/parameters/options-max-size'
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
          description: done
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
          description: an error
      summary: Pins what a path leads to now.
  /pins/recover:
    post:
      operationId: postPinsRecover
      parameters:
        - description: of the asked peer alone
          in: query
          name: local
          schema:
            type: boolean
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
          description: any number of JSON documents, each in a line; the schema is that of one
        "204":
          description: done, with nothing to say
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: an error
      summary: Makes the peers try all failed pins again now, and answers with these.
  /pins/sync:
    post:
      operationId: postPinsSync
      parameters:
        - description: of the asked peer alone
          in: query
          name: local
          schema:
            type: boolean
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
          description: any number of JSON documents, each in a line; the schema is that of one
        "204":
          description: done, with nothing to say
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: an error
      summary: Does what `recover` does, under the name that it once had in IPFS Cluster.
  /policy:
    delete:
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
          description: done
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
          description: an error
      summary: Ends that. What has changed stays as it is.
    get:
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
          description: done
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
          description: an error
      summary: Tells which defaults new pins get (replication factors and tags), and how far it is to have the others follow them.
    post:
      operationId: postPolicy
      parameters:
        - description: 'with `from-max`: pins with just these replication factors follow, too, whoever chose them; default: those alone of which nobody did'
          in: query
          name: from-min
          schema:
            type: integer
        - description: see `from-min`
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
          description: done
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
          description: an error
      summary: Begins to have them follow, within the budget of repair. Pins that name other options keep them.
  /policy/diff:
    get:
      operationId: getPolicyDiff
      parameters:
        - description: 'with `from-max`: pins with just these replication factors follow, too, whoever chose them; default: those alone of which nobody did'
          in: query
          name: from-min
          schema:
            type: integer
        - description: see `from-min`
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
          description: done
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
          description: an error
      summary: Tells what would change if the pins that there are followed the defaults. Nothing is changed.
  /rebalance:
    delete:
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
          description: done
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
          description: an error
      summary: Ends that. What has moved stays where it is.
    get:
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
          description: done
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
          description: an error
      summary: Tells how full the peers are, and how far it is to make them equally full.
    post:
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
          description: done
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
          description: an error
      summary: Begins to move pins from fuller peers to emptier ones, within the budget of repair. A peer keeps its copy until the new one is whole.
  /rebalance/plan:
    get:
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
          description: done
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
          description: an error
      summary: Tells what would move to make the peers equally full, and how full each would be. Nothing is changed.
  /repair:
    get:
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
                      - 'b is down: its pins that still have their minimum wait for another 9m0s, for it may return'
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
          description: done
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
          description: an error
      summary: 'Tells what the leader does to have each pin on as many peers as it should be, and on the right ones: what waits, what was moved, how fast, and what holds it up.'
  /scrub:
    get:
      operationId: getScrub
      parameters:
        - description: 'of this peer alone; default: of all'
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
          description: done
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
          description: an error
      summary: 'Tells how far the peers are with a scrub: reading every block that their pins need, and comparing it with its hash. What is damaged or missing is fetched again from other peers.'
    post:
      operationId: postScrub
      parameters:
        - description: 'of this peer alone; default: of all'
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
          description: done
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
          description: an error
      summary: Has peers begin a scrub now, as fast as `scrub.bytes_per_second` allows. One that is paused goes on instead.
  /scrub/pause:
    post:
      operationId: postScrubPause
      parameters:
        - description: 'of this peer alone; default: of all'
          in: query
          name: peer
          schema:
            type: string
        - description: 'how long, such as `2h`, at most `720h`; default: `24h`'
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
          description: done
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
          description: an error
      summary: Pauses the scrubs of peers, which go on by themselves afterwards.
  /token:
    post:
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
          description: done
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
          description: an error
      summary: Gives a bearer token for the user and password of the request. Every peer of the cluster with that user takes it, for a day.
  /unpins/{token}:
    post:
      operationId: postUnpinsToken
      parameters:
        - in: path
          name: token
          required: true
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
          description: done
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
          description: an error
      summary: Says that unpins are meant which were refused with a token. All of that user's then go on for a while, also those of clients that cannot repeat them with it.
  /usage:
    get:
      operationId: getUsage
      parameters:
        - $ref: '#/components/parameters/selection-name'
        - $ref: '#/components/parameters/selection-name-prefix'
        - $ref: '#/components/parameters/selection-meta-KEY'
        - $ref: '#/components/parameters/selection-peer'
        - $ref: '#/components/parameters/selection-type'
        - $ref: '#/components/parameters/selection-created-after'
        - $ref: '#/components/parameters/selection-created-before'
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
                note: a block that several pins need counts for each of them, and a raw leaf for each link to it (links in a row as one); a repository has it once, and what is not pinned on top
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
          description: done
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: an error
      summary: Tells how much the cluster keeps, in all and on each peer. Without a selection it costs nothing, and is some seconds old; with one, the peers are asked about each pin.
  /version:
    get:
      operationId: getVersion
      responses:
        "200":
          content:
            application/json:
              example:
                version: 0.1.0
              schema:
                $ref: '#/components/schemas/Version'
          description: done
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Error'
          description: an error
      summary: Tells the version of the asked peer.
components:
  parameters:
    options-avoid:
      description: 'tags that none of its holders shall have, such as `zone=attic`; default: the peer''s setting'
      in: query
      name: avoid
      schema:
        type: string
    options-expire-at:
      description: 'when it is dropped by itself; default: never'
      in: query
      name: expire-at
      schema:
        type: string
    options-expire-in:
      description: the same, from now on; at least `1s`
      in: query
      name: expire-in
      schema:
        type: string
    options-max-depth:
      description: 'the mode as a number: how many levels of blocks below the root are kept, at most 64; 0 is `direct`, -1 `recursive`'
      in: query
      name: max-depth
      schema:
        type: integer
    options-max-size:
      description: 'how many bytes the pin may have, such as `10GiB`: a larger one is not held, and has the reason `too_large`; default: any number. An add has none'
      in: query
      name: max-size
      schema:
        type: string
    options-meta-KEY:
      description: 'metadata: the value of KEY'
      in: query
      name: meta-KEY
      schema:
        type: string
    options-mode:
      description: '`recursive` keeps the whole DAG, `direct` the one block, `recursive-N` also N levels below it; default: `recursive`'
      in: query
      name: mode
      schema:
        type: string
    options-name:
      description: a name for people, of at most 1,024 bytes
      in: query
      name: name
      schema:
        type: string
    options-origins:
      description: who surely has the blocks; each ends in `/p2p/ID`
      in: query
      name: origins
      schema:
        type: string
    options-pin-update:
      description: a pin to take options and replicas from
      in: query
      name: pin-update
      schema:
        type: string
    options-priority:
      description: '`low`, `normal` or `high`: what waits on a peer is fetched in this order; default: `normal`'
      in: query
      name: priority
      schema:
        type: string
    options-protect:
      description: refuse to unpin it unless that is forced; pinning it again keeps that, unless that is forced, too
      in: query
      name: protect
      schema:
        type: boolean
    options-replication:
      description: both of them
      in: query
      name: replication
      schema:
        type: integer
    options-replication-max:
      description: replicas that it should have
      in: query
      name: replication-max
      schema:
        type: integer
    options-replication-min:
      description: 'replicas that it must have; -1: every peer; default: the peer''s setting'
      in: query
      name: replication-min
      schema:
        type: integer
    options-require:
      description: 'tags that its holders must have, such as `region=eu,disk=ssd`; of several values for one tag each will do; default: the peer''s setting'
      in: query
      name: require
      schema:
        type: string
    options-shard-size:
      description: kept for clients of IPFS Cluster, without effect
      in: query
      name: shard-size
      schema:
        minimum: 0
        type: integer
    options-spread-by:
      description: 'names of tags over whose values its replicas are spread, the largest domain first, such as `region,zone`; default: the peer''s setting'
      in: query
      name: spread-by
      schema:
        type: string
    options-user-allocations:
      description: peers to prefer
      in: query
      name: user-allocations
      schema:
        type: string
    pages-after:
      description: the last CID of the page before
      in: query
      name: after
      schema:
        type: string
    pages-count:
      description: answer only with how many there are
      in: query
      name: count
      schema:
        type: boolean
    pages-limit:
      description: 'the most to answer with; default: all'
      in: query
      name: limit
      schema:
        minimum: 0
        type: integer
    point-consistent:
      description: show every write that was answered before
      in: query
      name: consistent
      schema:
        type: boolean
    point-wait-index:
      description: show everything up to this log index, the `X-Cluster-Index` of a write
      in: query
      name: wait-index
      schema:
        minimum: 0
        type: integer
    selection-created-after:
      description: asked for after that time, also in Unix seconds
      in: query
      name: created-after
      schema:
        type: string
    selection-created-before:
      description: asked for before it
      in: query
      name: created-before
      schema:
        type: string
    selection-meta-KEY:
      description: 'metadata: the value of KEY'
      in: query
      name: meta-KEY
      schema:
        type: string
    selection-name:
      description: the whole name
      in: query
      name: name
      schema:
        type: string
    selection-name-prefix:
      description: how the name begins
      in: query
      name: name-prefix
      schema:
        type: string
    selection-peer:
      description: a peer that holds it
      in: query
      name: peer
      schema:
        type: string
    selection-type:
      description: '`pin`, or another type of IPFS Cluster''s'
      in: query
      name: type
      schema:
        type: string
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
          description: 'of a root: how many peers were known to have all of it when the add was answered'
          type: integer
        name:
          type: string
        size:
          description: cumulative size of the DAG
          minimum: 0
          type: integer
      required:
        - name
        - cid
      type: object
    Alert:
      properties:
        expire:
          description: when it began, in Unix nanoseconds
          type: integer
        last_good:
          description: 'of backups; absent: there was none'
          format: date-time
          type: string
        message:
          description: what is wrong, and what to do
          type: string
        name:
          description: 'what kind of alert: ping and the others'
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
          description: 'when the peer last reported, in Unix nanoseconds; 0: never'
          type: integer
        subject:
          description: 'what it is about, where a peer can have several of one name: a CID, a file'
          type: string
        triggered_at:
          description: when it began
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
        ended_at:
          description: 'null: it is not over'
          format: date-time
          type:
            - string
            - "null"
        expire:
          description: when it began, in Unix nanoseconds
          type: integer
        last_good:
          description: 'of backups; absent: there was none'
          format: date-time
          type: string
        message:
          description: what is wrong, and what to do
          type: string
        name:
          description: 'what kind of alert: ping and the others'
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
          description: 'when the peer last reported, in Unix nanoseconds; 0: never'
          type: integer
        subject:
          description: 'what it is about, where a peer can have several of one name: a CID, a file'
          type: string
        triggered_at:
          description: when it began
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
    Bandwidth:
      properties:
        rate_in:
          description: bytes per second, now
          type: number
        rate_out:
          description: bytes per second, now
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
    BulkLine:
      properties:
        avoid:
          description: TAG=VALUE that no holder shall have
          items:
            type: string
          type: array
        cid:
          description: to pin
          type: string
        expire_at:
          description: 'zero: never'
          format: date-time
          type: string
        max_size:
          description: 'a pin that has more is not held; 0: any size'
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
          description: who surely has the blocks; each ends in /p2p/<id>
          items:
            type: string
          type:
            - array
            - "null"
        path:
          description: to pin what it leads to
          type: string
        pin_update:
          description: take options and replicas from this pin, at the moment of the request
          type:
            - string
            - "null"
        priority:
          type: string
        protect:
          description: unpinning it has to be forced
          type: boolean
        replication_factor_max:
          description: replicas that it should have
          type: integer
        replication_factor_min:
          description: 'replicas that it must have; 0: the cluster''s default, -1 (both): every peer'
          type: integer
        require:
          description: TAG=VALUE that the holders must have
          items:
            type: string
          type: array
        shard_size:
          minimum: 0
          type: integer
        spread_by:
          description: tags over whose values the replicas are spread
          items:
            type: string
          type: array
        unpin:
          description: a CID or path to unpin
          type: string
        user_allocations:
          description: peers to prefer; a wish of one request, never stored
          items:
            type: string
          type:
            - array
            - "null"
      type: object
    Capabilities:
      properties:
        routes:
          description: a request is served by the first that matches
          items:
            $ref: '#/components/schemas/RouteCapability'
          type: array
      required:
        - routes
      type: object
    ConnectGraph:
      properties:
        cluster_id:
          description: of the peer that was asked
          type: string
        cluster_links:
          additionalProperties:
            items:
              type: string
            type: array
          description: 'by peer: the peers that it is connected with'
          type: object
        cluster_to_ipfs:
          additionalProperties:
            type: string
          description: 'by peer: its IPFS node'
          type: object
        cluster_trust_links:
          additionalProperties:
            type: boolean
          description: 'by peer: always true, for strangers are no peers'
          type: object
        id_to_peername:
          additionalProperties:
            type: string
          description: by peer
          type: object
        ipfs_links:
          additionalProperties:
            items:
              type: string
            type: array
          description: 'by IPFS node of a peer: the nodes that it is connected with'
          type: object
      required:
        - cluster_id
        - id_to_peername
        - ipfs_links
        - cluster_links
        - cluster_trust_links
        - cluster_to_ipfs
      type: object
    Count:
      properties:
        count:
          minimum: 0
          type: integer
      required:
        - count
      type: object
    Drain:
      properties:
        done:
          description: 'Done says that other peers have all that this one holds: it can be removed without a loss'
          type: boolean
        draining:
          type: boolean
        peer:
          type: string
        pins_left:
          description: those of which other peers do not have enough copies yet, and which the peer holds so long. Those for every peer are not counted
          minimum: 0
          type: integer
        problems:
          description: 'some of the pins that are left, and why: others are still fetching them, or they could not be moved at the last try. They are tried again'
          items:
            $ref: '#/components/schemas/DrainProblem'
          type: array
        warnings:
          description: 'Warnings name what a drain does not move, and what leaves with the peer: pins of its IPFS node that the cluster does not keep, and IPNS keys. Only a request that begins a drain gets them'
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
          description: 'absent: it is about the peer'
          type: string
        error:
          description: why, and what to do
          type: string
        name:
          description: of the pin
          type: string
      required:
        - error
      type: object
    Error:
      properties:
        code:
          description: the HTTP status
          type: integer
        confirm:
          description: 'with code 428: repeat the request with this as the parameter confirm, if it is meant'
          type: string
        message:
          description: what is wrong, and what to do
          type: string
        reason:
          description: the code
          type: string
      required:
        - code
        - message
        - reason
      type: object
    Explanation:
      properties:
        former:
          description: peers that gave the pin up, at most 4, the latest first, as far as the peer that was asked has seen it since it started
          items:
            $ref: '#/components/schemas/FormerHolder'
          type: array
        peers:
          description: its holders, then the others, those first that would be the next
          items:
            $ref: '#/components/schemas/PeerReason'
          type: array
        pin:
          $ref: '#/components/schemas/Pin'
        summary:
          description: how it is as a whole
          type: string
      required:
        - pin
        - summary
        - peers
      type: object
    FormerHolder:
      properties:
        peer:
          type: string
        peername:
          type: string
        reason:
          description: 'why it gave the pin up, as in Repair. Absent: another took its place because it was away or did not comply, it was one too many, or somebody wished it so'
          type: string
        until:
          format: date-time
          type: string
      required:
        - peer
        - until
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
        origins:
          items:
            type: string
          type: array
        peer_map:
          additionalProperties:
            $ref: '#/components/schemas/PinInfoShort'
          type: object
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
          description: 'still the node''s: the cluster does not keep as much, or not yet'
          minimum: 0
          type: integer
        more:
          description: 'there are others, which were not looked at yet: ask again'
          type: boolean
        taken:
          description: the cluster alone keeps them now
          minimum: 0
          type: integer
      required:
        - taken
        - left
      type: object
    ID:
      properties:
        addresses:
          description: each ends in /p2p/<id>
          items:
            type: string
          type: array
        alerts:
          description: the names of what is wrong with it, in their order
          items:
            type: string
          type: array
        clock_skew_seconds:
          description: 'by how much its clock is ahead of the leader''s; absent: not known'
          type: number
        cluster_peers:
          items:
            type: string
          type: array
        cluster_peers_addresses:
          items:
            type: string
          type: array
        commit:
          type: string
        drain_pins_left:
          description: 'how many pins a peer still holds that is being drained; absent: it is not'
          minimum: 0
          type: integer
        error:
          description: why the peer could not be asked
          type: string
        free_bytes:
          description: 'what new replicas may take; absent: not known'
          minimum: 0
          type: integer
        heard_seconds_ago:
          description: 'how long ago the leader heard of a peer whose state is unknown, as far as the peer that is asked knows. absent: its state is known'
          type: number
        id:
          type: string
        ipfs:
          $ref: '#/components/schemas/IPFSID'
        lag:
          $ref: '#/components/schemas/Lag'
          description: 'absent: not known'
        latency_seconds:
          description: 'how long the peer that was asked waited for its answer; absent: it did not ask another one'
          type: number
        leader_changes:
          minimum: 0
          type: integer
        maintenance_until:
          description: 'when the maintenance of a peer ends by itself; absent: it is in none'
          format: date-time
          type: string
        peername:
          type: string
        pin_queue:
          description: 'how many pins wait for it or are under way, as it last told the leader; absent: not known'
          minimum: 0
          type: integer
        raft_term:
          description: 'that of the agreement, as the peer knows it: every election ends one. LeaderChanges is how often the peer came to know a leader since it started; one that loses sight of its leader and finds it again counts, too'
          minimum: 0
          type: integer
        reachable_peers:
          description: 'those of ClusterPeers that the peer is in touch with now, itself left out. absent: not told'
          items:
            type: string
          type: array
        repo_bytes:
          description: 'what its IPFS repository takes, as it last told the leader; absent: not known'
          minimum: 0
          type: integer
        role:
          description: leader, voter or learner
          type: string
        role_wish:
          description: 'what an operator wants its role to be; "": auto'
          type: string
        rpc_protocol_version:
          type: string
        state:
          description: as the leader sees it
          type: string
        tags:
          additionalProperties:
            type: string
          description: those of its settings
          type: object
        uptime_seconds:
          description: 'how long ago its process started; absent: it did not say'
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
          description: of the log, that its pinset does not contain yet
          minimum: 0
          type: integer
        silent_seconds:
          description: how long ago the leader heard from it
          type: number
      required:
        - entries
        - silent_seconds
      type: object
    LineError:
      properties:
        cid:
          description: 'null: the line names none'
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
          description: what may have been forgotten
          type: string
        "on":
          description: 'false: it ended by itself'
          type: boolean
        peer:
          description: 'absent: all peers'
          type: string
        peername:
          type: string
        since:
          format: date-time
          type: string
        until:
          description: when it ends or ended by itself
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
          description: until when it counts, in Unix nanoseconds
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
          description: 'always true: others are left out'
          type: boolean
        value:
          description: a number, a text, or JSON as text
          type: string
        weight:
          description: larger is better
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
    PeerLevel:
      properties:
        capacity_bytes:
          description: used and free
          minimum: 0
          type: integer
        peer:
          type: string
        peername:
          type: string
        planned_bytes:
          description: 'what it holds afterwards; absent: that was not asked'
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
    PeerProof:
      properties:
        error:
          description: why there is none, or why it is not true
          type: string
        peer:
          type: string
        peername:
          type: string
        statement:
          description: 'signed with the key of the peer, an envelope of libp2p: that it has read the blocks, by a hash over them, the nonce and its ID'
          format: byte
          type: string
      required:
        - peer
        - peername
      type: object
    PeerReason:
      properties:
        allocated:
          description: it shall hold the pin, as the pinset says
          type: boolean
        chosen:
          description: it would, if that were decided now
          type: boolean
        does:
          description: about the pin now, and when it tries again
          type: string
        peer:
          type: string
        peername:
          type: string
        score:
          description: 'what its free space, how full it is, and the content come to: 100 for the highest. Of peers that share equally little with the other holders the highest gets the pin. 0: it can be given nothing'
          type: integer
        status:
          $ref: '#/components/schemas/PinInfoShort'
        tags:
          additionalProperties:
            type: string
          type: object
        why:
          description: it is chosen, or not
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
    PeerUsage:
      properties:
        copies:
          $ref: '#/components/schemas/Amount'
        error:
          description: why it is not counted
          type: string
        peer:
          type: string
        peername:
          type: string
        repo_bytes:
          description: 'what its IPFS repository takes on the disk; absent: not known'
          minimum: 0
          type: integer
      required:
        - peer
        - peername
        - copies
      type: object
    Pin:
      properties:
        allocations:
          description: 'the peers that hold a replica; empty: every peer'
          items:
            type: string
          type: array
        avoid:
          description: TAG=VALUE that no holder shall have
          items:
            type: string
          type: array
        cid:
          type: string
        expire_at:
          description: 'zero: never'
          format: date-time
          type: string
        max_depth:
          description: 'the mode as a number: how many levels below the root are kept; -1: all'
          type: integer
        max_size:
          description: 'a pin that has more is not held; 0: any size'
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
          description: who surely has the blocks; each ends in /p2p/<id>
          items:
            type: string
          type:
            - array
            - "null"
        pin_update:
          description: take options and replicas from this pin, at the moment of the request
          type:
            - string
            - "null"
        priority:
          type: string
        protect:
          description: unpinning it has to be forced
          type: boolean
        reference:
          description: always null; kept for the incumbent's clients
          type:
            - string
            - "null"
        replication_factor_max:
          description: replicas that it should have
          type: integer
        replication_factor_min:
          description: 'replicas that it must have; 0: the cluster''s default, -1 (both): every peer'
          type: integer
        require:
          description: TAG=VALUE that the holders must have
          items:
            type: string
          type: array
        revision:
          description: 'log index of the last change; 0: never stored'
          minimum: 0
          type: integer
        shard_size:
          minimum: 0
          type: integer
        spread_by:
          description: tags over whose values the replicas are spread
          items:
            type: string
          type: array
        timestamp:
          description: when the pin was last asked for, to the microsecond; a whole second where no more is known
          format: date-time
          type: string
        type:
          type: string
        user_allocations:
          description: peers to prefer; a wish of one request, never stored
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
          description: 'null: the CID is not pinned any more'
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
          description: blocks in the local store so far
          minimum: 0
          type: integer
        bytes:
          description: their bytes
          minimum: 0
          type: integer
        error:
          type: string
        error_code:
          description: 'What the incumbent does not tell: what kind of error, how far, and when again'
          type: string
        ipfs_peer_addresses:
          items:
            type: string
          type: array
        ipfs_peer_id:
          type: string
        last_block_at:
          description: when the last block came
          format: date-time
          type: string
        next_attempt:
          description: when a failed pin is tried again
          format: date-time
          type: string
        peername:
          type: string
        priority_pin:
          type: boolean
        reason:
          description: why it is not pinned, in a word; see docs/deployment.md; none if nothing went wrong, or the peer is of an earlier version
          type: string
        status:
          type: string
        timestamp:
          description: when the status was reached
          format: date-time
          type: string
        unproven_since:
          description: 'since when the peer could not show the leader that it has the pin, though it says so: another copy is made. Absent: nothing speaks against it'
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
    Policy:
      properties:
        avoid:
          description: TAG=VALUE that no holder shall have
          items:
            type: string
          type: array
        replication_factor_max:
          type: integer
        replication_factor_min:
          type: integer
        require:
          description: TAG=VALUE that the holders must have
          items:
            type: string
          type: array
        spread_by:
          description: tags over whose values the replicas are spread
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
          description: 'Asked counts the pins that keep other replication factors, by these: somebody asked for them, or it is not known that nobody did'
          items:
            $ref: '#/components/schemas/PolicyAsked'
          type: array
        changed:
          description: how many pins were changed by the peer that leads, of a comparison how many would be
          minimum: 0
          type: integer
        checked:
          description: 'how many pins of how many were looked at: in this round, or for the comparison'
          minimum: 0
          type: integer
        ended:
          description: when all pins followed, or it was cancelled
          format: date-time
          type: string
        estimated:
          description: Estimated says that there was no time to look at all pins. The numbers are for all, reckoned from those that were looked at
          type: boolean
        note:
          description: what it waits for, or what to do
          type: string
        peers:
          description: those that would get or lose copies, the most first
          items:
            $ref: '#/components/schemas/PolicyPeer'
          type: array
        pins:
          minimum: 0
          type: integer
        policy:
          $ref: '#/components/schemas/Policy'
        running:
          type: boolean
        since:
          description: 'when it was applied last; absent: never'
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
          minimum: 0
          type: integer
        gets:
          description: copies
          minimum: 0
          type: integer
        loses:
          description: copies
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
          description: that it chose, in order
          items:
            $ref: '#/components/schemas/ProofBlock'
          type: array
        cid:
          type: string
        mode:
          type: string
        nonce:
          description: the text that chose the blocks. Nobody knew it before, unless it is that of somebody who wants to be sure of it
          type: string
        peers:
          description: the holders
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
    Readiness:
      properties:
        ready:
          type: boolean
        reasons:
          description: why it is not ready; empty when it is
          items:
            $ref: '#/components/schemas/Reason'
          type: array
        stage:
          description: what the peer's start is at; "" once it has started
          type: string
      required:
        - ready
        - reasons
      type: object
    Reason:
      properties:
        message:
          description: what is wrong, and what to do
          type: string
        name:
          description: of the alert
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
          minimum: 0
          type: integer
        ended:
          description: when it ended or was cancelled
          format: date-time
          type: string
        note:
          description: what it waits for, or why nothing moves
          type: string
        partly:
          description: 'Partly says that the plan was not thought through to the end for want of time: more will move'
          type: boolean
        peers:
          description: the fullest first; those that can be given nothing are left out
          items:
            $ref: '#/components/schemas/PeerLevel'
          type: array
        pins_to_move:
          description: 'PinsToMove and BytesToMove are what is left, or, of a plan, all. absent: the leader has just changed and has not looked yet'
          minimum: 0
          type: integer
        running:
          type: boolean
        since:
          description: 'when it began last; absent: never'
          format: date-time
          type: string
      required:
        - running
        - peers
      type: object
    Repair:
      properties:
        bytes_per_second:
          minimum: 0
          type: integer
        leader:
          type: string
        leader_name:
          type: string
        pins_per_second:
          description: 'The budget: what moves in a second at most. BytesPerSecond 0: no limit'
          minimum: 0
          type: integer
        queued_pins:
          description: how many replicas the peers were given and did not fetch yet
          minimum: 0
          type: integer
        sources:
          description: the reasons for which copies move, in a fixed order. All share one budget, and of all their pins the one with the fewest live copies is the next
          items:
            $ref: '#/components/schemas/RepairSource'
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
        blocked:
          description: Blocked says why pins wait though there is a budget, and what to do
          items:
            type: string
          type: array
        bytes_left:
          minimum: 0
          type: integer
        bytes_moved:
          minimum: 0
          type: integer
        bytes_per_second:
          type: number
        failed:
          minimum: 0
          type: integer
        pins_left:
          description: 'how many pins wait, and BytesLeft what they take by the mean size of a pin. absent: to know it the whole pinset would have to be read'
          minimum: 0
          type: integer
        pins_moved:
          description: PinsMoved were given other holders, and BytesMoved is what these had to fetch, as far as it is known. Failed are attempts
          minimum: 0
          type: integer
        pins_per_second:
          description: The rates are those of the last minute
          type: number
        reason:
          type: string
        seconds_left:
          description: 'how long the rest takes at that rate; absent: nothing is left, or nothing moves, and then nobody knows'
          type: number
        under_way:
          description: pins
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
    RepoGC:
      properties:
        error:
          type: string
        keys:
          items:
            $ref: '#/components/schemas/RepoGCKey'
          type: array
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
          description: that it has removed so far
          minimum: 0
          type: integer
        bytes:
          description: of these; 0 with a peer of an earlier version
          minimum: 0
          type: integer
        error:
          description: of a peer that failed
          type: string
        keys:
          description: what it has removed, or could not, since the step before
          items:
            $ref: '#/components/schemas/RepoGCKey'
          type: array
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
    RouteCapability:
      properties:
        method:
          type: string
        parameters:
          description: one that ends in -KEY matches every name with that prefix
          items:
            type: string
          type: array
        path:
          description: '{name} matches one segment, {name...} all that remain'
          type: string
      required:
        - method
        - path
        - parameters
      type: object
    Scrub:
      properties:
        began:
          description: 'when the present one did, or the last one; absent: there was none yet'
          format: date-time
          type: string
        error:
          description: why the peer could not be asked
          type: string
        held:
          $ref: '#/components/schemas/Amount'
        last:
          $ref: '#/components/schemas/ScrubResult'
          description: 'the last one that read everything; absent: none did yet'
        next:
          description: 'when it goes on by itself, or the next one begins; absent: it runs, or somebody has to start it'
          format: date-time
          type: string
        peer:
          type: string
        peername:
          type: string
        pins_lost:
          description: how many pins it found not to be whole. What is missing is fetched again from other peers
          minimum: 0
          type: integer
        pins_unmended:
          description: how many pins of the peer have lost blocks, by whatever way that was found, that no other peer has given again so far
          minimum: 0
          type: integer
        read:
          $ref: '#/components/schemas/Amount'
          description: what it has read of Held, and that is what the peer's pins need, as far as they are pinned or were until something was lost
        seconds_left:
          description: 'how long it takes at the speed since it last went on; absent: not known yet'
          type: number
        state:
          description: '"": the peer could not be asked'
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
    SizedPin:
      properties:
        allocations:
          description: 'the peers that hold a replica; empty: every peer'
          items:
            type: string
          type: array
        avoid:
          description: TAG=VALUE that no holder shall have
          items:
            type: string
          type: array
        blocks:
          description: 'absent: no holder has pinned it yet, or none of those that did can be asked'
          minimum: 0
          type: integer
        bytes:
          description: 'absent: likewise'
          minimum: 0
          type: integer
        cid:
          type: string
        expire_at:
          description: 'zero: never'
          format: date-time
          type: string
        max_depth:
          description: 'the mode as a number: how many levels below the root are kept; -1: all'
          type: integer
        max_size:
          description: 'a pin that has more is not held; 0: any size'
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
          description: who surely has the blocks; each ends in /p2p/<id>
          items:
            type: string
          type:
            - array
            - "null"
        pin_update:
          description: take options and replicas from this pin, at the moment of the request
          type:
            - string
            - "null"
        priority:
          type: string
        protect:
          description: unpinning it has to be forced
          type: boolean
        reference:
          description: always null; kept for the incumbent's clients
          type:
            - string
            - "null"
        replication_factor_max:
          description: replicas that it should have
          type: integer
        replication_factor_min:
          description: 'replicas that it must have; 0: the cluster''s default, -1 (both): every peer'
          type: integer
        require:
          description: TAG=VALUE that the holders must have
          items:
            type: string
          type: array
        revision:
          description: 'log index of the last change; 0: never stored'
          minimum: 0
          type: integer
        shard_size:
          minimum: 0
          type: integer
        spread_by:
          description: tags over whose values the replicas are spread
          items:
            type: string
          type: array
        timestamp:
          description: when the pin was last asked for, to the microsecond; a whole second where no more is known
          format: date-time
          type: string
        type:
          type: string
        user_allocations:
          description: peers to prefer; a wish of one request, never stored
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
    UnpinPreview:
      properties:
        kept_by:
          description: another pin that the content is below, and that keeps it
          type: string
        last_copy:
          description: 'whether no other pin keeps the content: it is gone for good once the peers have collected their garbage. null: that would have taken too long to find out'
          type:
            - boolean
            - "null"
        pin:
          $ref: '#/components/schemas/Pin'
          description: that would go, as it stands
        protected:
          description: it goes only when that is forced
          type: boolean
      required:
        - pin
        - protected
        - last_copy
      type: object
    UnpinsConfirmed:
      properties:
        from:
          description: address of the client that was refused last
          type: string
        until:
          format: date-time
          type: string
        user:
          description: '"": all clients without credentials'
          type: string
      required:
        - user
        - from
        - until
      type: object
    Usage:
      properties:
        content:
          $ref: '#/components/schemas/Amount'
          description: 'each pin once, whatever its replicas: as one of its holders has it'
        copies:
          $ref: '#/components/schemas/Amount'
          description: the replicas of all peers together
        note:
          description: UsageNote
          type: string
        peers:
          items:
            $ref: '#/components/schemas/PeerUsage'
          type: array
        pins_left_out:
          description: 'the pins that are not in Content: no holder that answers has pinned them yet, or there were too many to ask about'
          minimum: 0
          type: integer
      required:
        - content
        - pins_left_out
        - copies
        - peers
        - note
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
  securitySchemes:
    basic:
      scheme: basic
      type: http
    bearer:
      scheme: bearer
      type: http
