# The HTTP API of Martlet. It describes every endpoint except those between stores, under
# /v1/peers/, and the files of the page, under /ui/.
# House style: flat schemas, one media type each way, pairs `X` and `X_base64` for text and bytes,
# no enums in responses, parameters listed by each operation, defaults and limits in descriptions.
# A new parameter goes last, because generated clients take their arguments by position.
openapi: 3.0.3
info:
  title: Martlet
  version: 0.7.0
  description: |
    A key-value service over HTTP and JSON. Keys and values are bytes: a key has 1 to 4096, a value
    0 to 4194304.

    There are two separate key spaces. The endpoints under `/v1/raw/` keep only the newest value of
    each key. All others (`/v1/kv/{key}`, `/v1/entry`, `/v1/scan`, `/v1/txn` and so on) keep
    versions: every response has a `version`, and reads accept a version in `at`. Old versions
    remain readable for ten minutes, or as long as `/v1/settings` states.

    `/v1/kv/{key}` and `/v1/raw/kv/{key}` transfer a value unchanged. All other bodies are JSON. In
    JSON, text is in a field `X`, and bytes that are not UTF-8 are in `X_base64`. Responses use
    standard base64 with padding; requests may also use the URL-safe alphabet or omit the padding. A
    request contains only one field of such a pair.

    Some clients and proxies change keys in a path that contain `//`, `+`, spaces, or the segments
    `.` and `..`. A JSON body or `key_base64` in the URL-safe alphabet is safe for every key.

    Unknown parameters and fields are refused, and so is `If-Match` or `If-None-Match` with a change
    that takes no condition. Every error response is `application/problem+json`
    with a `code` for programs; GET its `type` for an explanation. A path in this document responds
    with 405 to a method that it does not support, and lists the others in `Allow`. Any other path
    responds with 404, except those of the page for browsers, `/ui/`.

    Every request may contain `Request-Timeout` in seconds, such as `2.5`: at most 600, and 30 by
    default. Most requests for keys also take `timeout_ms`. A request may contain
    `Martlet-Request-Id` (1 to 64 letters, digits and `-_.:`), which the response repeats; the
    default is the trace id of `traceparent`. HEAD works wherever GET does. JSON is compact unless
    the request has `pretty=true`. Range is ignored, except by a GET of a value with `type`.

    With `Martlet-Timing: true`, the response has `Server-Timing` with the phases and the work of the
    request. A request that an operator cancels gets 409 `request_cancelled`.

    `value_json` is a third form of `value` and `value_base64`: any JSON except `null`, which is
    stored without white space between its tokens. Digits, escapes and the order of members never
    change. Responses have it with `encoding=json`.

    In a JSON body, null means that the field is absent, because generated clients send it. An empty
    list means the same, unless its schema demands an element. An empty string is refused, also as
    a parameter. These are the exceptions, of which each includes its form in base64:

    - Null is refused in `compare`, `if_etag`, `if_version`, `previous_value` and `until`, because
      the write would lose its condition. An operation that cannot have the field ignores its null,
      such as a get, or a put in a transaction.
    - Null is refused as one of the two bounds of a deletion, an undo, a comparison or a write by a
      condition, and as an element of a list. Within `value_json` or a patch, it is data.
    - Empty means absent in `cursor`, which gives the first page, and in `prefix`, `start`, `end`,
      `columns`, `order_by`, `group_by`, `aggregates`, `Range` and `Last-Event-ID`. An empty bound
      still excludes the fields that a bound excludes, such as `key` or `all`.
    - Empty is a value of its own in `value`, `value_json`, `previous_value`, `not_equal`, `values`,
      `KvComparison.path`, `select`, `or_prefix`, `spread_by`, `leader_zone`, `QueryColumn.name`,
      `QueryAggregate.name`, `IndexColumn.name`, `IndexCondition.name`, `IndexDefinition.prefix`,
      `QuotaSetting.prefix` and `TokenRight.prefix`.
    - Empty matches nothing in `event`, `token`, `ID` and `If-Range`.

    A whole number may be written as `60.0`.

    A JSON body may be compressed (`Content-Encoding: gzip`, one member). The limits apply to the
    decompressed body, which may have 1 MiB, or 64 times the compressed size. A body that is a value
    may not be compressed, and a Content-Range is refused. Responses of 1 KiB to 320 KiB are
    compressed if `Accept-Encoding` allows gzip, except values and responses with an `ETag`. There
    is no response 406.

    Once a cluster has an `admin` token (`/v1/tokens`), requests need a token: as `Authorization:
    Bearer SECRET`, or as the password of Basic. Any operation may then respond with 401
    `unauthenticated`, 403 `permission_denied` or 429 `rate_limited`. Only `/`, `/livez`, `/readyz`
    without `verbose`, `/v1/limits`, `/problems/` and this document stay open.
    A JWT takes the place of the secret if a token has `jwt`.

    Web pages of other origins can only use a node that was started with `--allow-origin
    https://app.example`. Pages of this origin may then read everything and write keys.
  license: { name: Apache-2.0, url: 'https://www.apache.org/licenses/LICENSE-2.0' }
servers: [{ url: 'http://127.0.0.1:7171' }]
security: [{}, { bearer: [] }, { basic: [] }]
tags:
  - { name: KV, description: 'The versioned key space: snapshots and conditions by version.' }
  - { name: Transactions, description: Several keys of the versioned space at once. }
  - { name: Raw, description: The raw key space. }
  - { name: Cluster, description: 'Stores, regions, health and metrics.' }
  - { name: Access, description: Tokens with roles and rights. }
  - { name: Backups, description: Saving all keys to a file and restoring them. }
  - { name: Debug, description: Fault injection for tests. }
paths:
  /v1/raw/kv/{key}:
    get:
      operationId: rawGetValue
      tags: [Raw]
      summary: Read a value
      parameters:
        - { $ref: '#/components/parameters/PathKey' }
        - { $ref: '#/components/parameters/IfMatch' }
        - { $ref: '#/components/parameters/IfNoneMatch' }
        - { $ref: '#/components/parameters/Consistency' }
        - { $ref: '#/components/parameters/MaxStalenessSeconds' }
        - { $ref: '#/components/parameters/Replica' }
        - { $ref: '#/components/parameters/MinVersion' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/ValueType' }
        - { $ref: '#/components/parameters/ByteRange' }
        - { $ref: '#/components/parameters/IfRange' }
      responses:
        '200':
          description: The stored bytes.
          headers:
            ETag: { $ref: '#/components/headers/ETag' }
            Martlet-Expires-At: { $ref: '#/components/headers/ExpiresAt' }
            Accept-Ranges: { $ref: '#/components/headers/AcceptRanges' }
            Content-Security-Policy: { $ref: '#/components/headers/Sandbox' }
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Read-Version: { $ref: '#/components/headers/ReadVersion' }
            Martlet-Staleness-Ms: { $ref: '#/components/headers/StalenessMs' }
          content:
            application/octet-stream:
              schema: { type: string, format: binary }
              example: hello
        '206':
          description: The bytes in the Range.
          headers:
            Content-Range: { $ref: '#/components/headers/ContentRange' }
            ETag: { $ref: '#/components/headers/ETag' }
            Martlet-Expires-At: { $ref: '#/components/headers/ExpiresAt' }
            Accept-Ranges: { $ref: '#/components/headers/AcceptRanges' }
            Content-Security-Policy: { $ref: '#/components/headers/Sandbox' }
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Read-Version: { $ref: '#/components/headers/ReadVersion' }
            Martlet-Staleness-Ms: { $ref: '#/components/headers/StalenessMs' }
          content:
            application/octet-stream:
              schema: { type: string, format: binary }
              example: hello
        '304': { description: The value has an etag of If-None-Match. }
        '404': { $ref: '#/components/responses/Problem' }
        '412': { $ref: '#/components/responses/Problem' }
        '416': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    head:
      operationId: rawHeadValue
      tags: [Raw]
      summary: Check whether a key has a value, and get its size
      parameters:
        - { $ref: '#/components/parameters/PathKey' }
        - { $ref: '#/components/parameters/IfMatch' }
        - { $ref: '#/components/parameters/IfNoneMatch' }
        - { $ref: '#/components/parameters/Consistency' }
        - { $ref: '#/components/parameters/MaxStalenessSeconds' }
        - { $ref: '#/components/parameters/Replica' }
        - { $ref: '#/components/parameters/MinVersion' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/ValueType' }
      responses:
        '200':
          description: There is a value; Content-Length is its size.
          headers:
            ETag: { $ref: '#/components/headers/ETag' }
            Martlet-Expires-At: { $ref: '#/components/headers/ExpiresAt' }
            Accept-Ranges: { $ref: '#/components/headers/AcceptRanges' }
            Content-Security-Policy: { $ref: '#/components/headers/Sandbox' }
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Read-Version: { $ref: '#/components/headers/ReadVersion' }
            Martlet-Staleness-Ms: { $ref: '#/components/headers/StalenessMs' }
        '304': { description: The value has an etag of If-None-Match. }
        '404': { description: The key has no value. }
        default: { description: 'As GET, without the body.' }
    put:
      operationId: rawPutValue
      tags: [Raw]
      summary: Write a value
      description: |
        The body is stored unchanged, with any Content-Type except `multipart/form-data`. To store a
        file, use `curl -T FILE`, because `-F` adds a form around the content. Generated clients treat a string as a file
        name: pass bytes, or use rawPutEntry for text. An empty value needs `Content-Length: 0`;
        without a body the error is `body_required`. With `If-None-Match: *` the status is 201,
        otherwise 200, because a write without a condition does not read the key.
      parameters:
        - { $ref: '#/components/parameters/PathKey' }
        - { $ref: '#/components/parameters/TtlSeconds' }
        - { $ref: '#/components/parameters/ReturnPrevious' }
        - { $ref: '#/components/parameters/IfMatch' }
        - { $ref: '#/components/parameters/IfNoneMatch' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
            example: hello
      responses:
        '200': { $ref: '#/components/responses/RawWritten' }
        '201': { $ref: '#/components/responses/RawWritten' }
        '412': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    delete:
      operationId: rawDeleteValue
      tags: [Raw]
      summary: Delete a key
      description: Deleting a key without a value is a success too.
      parameters:
        - { $ref: '#/components/parameters/PathKey' }
        - { $ref: '#/components/parameters/ReturnPrevious' }
        - { $ref: '#/components/parameters/IfMatch' }
        - { $ref: '#/components/parameters/IfNoneMatch' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      responses:
        '200': { $ref: '#/components/responses/RawDeleted' }
        '412': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/raw/entry:
    get:
      operationId: rawGetEntry
      tags: [Raw]
      summary: Read a value with its etag and expiry
      parameters:
        - { $ref: '#/components/parameters/Key' }
        - { $ref: '#/components/parameters/KeyBase64' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/Consistency' }
        - { $ref: '#/components/parameters/MaxStalenessSeconds' }
        - { $ref: '#/components/parameters/Replica' }
        - { $ref: '#/components/parameters/MinVersion' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      responses:
        '200':
          description: The entry, with its etag.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Read-Version: { $ref: '#/components/headers/ReadVersion' }
            Martlet-Staleness-Ms: { $ref: '#/components/headers/StalenessMs' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RawEntry' }
              example: { key: users/42, value: ada, etag: a61d53a7d9ee8a8ea9dbd7a9b4aa8c7f }
        '404': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    put:
      operationId: rawPutEntry
      tags: [Raw]
      summary: Write a value given in JSON
      description: |
        The condition is in `if_etag` or `if_absent`, or in the header fields, but not in both.
      parameters:
        - { $ref: '#/components/parameters/IfMatch' }
        - { $ref: '#/components/parameters/IfNoneMatch' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/RawWrite' }
            example: { key: users/42, value: ada, ttl_seconds: 3600 }
      responses:
        '200': { $ref: '#/components/responses/RawWritten' }
        '201': { $ref: '#/components/responses/RawWritten' }
        '412': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    delete:
      operationId: rawDeleteEntry
      tags: [Raw]
      summary: Delete a key named in the query
      parameters:
        - { $ref: '#/components/parameters/Key' }
        - { $ref: '#/components/parameters/KeyBase64' }
        - { $ref: '#/components/parameters/IfEtag' }
        - { $ref: '#/components/parameters/ReturnPrevious' }
        - { $ref: '#/components/parameters/IfMatch' }
        - { $ref: '#/components/parameters/IfNoneMatch' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      responses:
        '200': { $ref: '#/components/responses/RawDeleted' }
        '412': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/raw/scan:
    get:
      operationId: rawScan
      tags: [Raw]
      summary: Read keys in order, page by page
      description: |
        Without bounds the scan reads every key. A page ends at `limit`, at 4194304 bytes, or at the
        end of the range. Only the last page has no `next_cursor`. Each page shows the newest
        values, because a raw cursor has no snapshot. The next page needs only the cursor: other
        parameters except `limit`, `encoding` and `pretty` must match it.
        With `Accept: application/x-ndjson` the response consists of lines: the entries, then
        `{"common_prefix":{...}}` lines, then `{"next_cursor":"..."}` if there are more pages.
      parameters:
        - { $ref: '#/components/parameters/Prefix' }
        - { $ref: '#/components/parameters/PrefixBase64' }
        - { $ref: '#/components/parameters/Start' }
        - { $ref: '#/components/parameters/StartBase64' }
        - { $ref: '#/components/parameters/End' }
        - { $ref: '#/components/parameters/EndBase64' }
        - { $ref: '#/components/parameters/Limit' }
        - { $ref: '#/components/parameters/Cursor' }
        - { $ref: '#/components/parameters/Reverse' }
        - { $ref: '#/components/parameters/KeysOnly' }
        - { $ref: '#/components/parameters/Delimiter' }
        - { $ref: '#/components/parameters/DelimiterBase64' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/Consistency' }
        - { $ref: '#/components/parameters/MaxStalenessSeconds' }
        - { $ref: '#/components/parameters/Replica' }
        - { $ref: '#/components/parameters/MinVersion' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      responses:
        '200':
          description: One page.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Read-Version: { $ref: '#/components/headers/ReadVersion' }
            Martlet-Staleness-Ms: { $ref: '#/components/headers/StalenessMs' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RawPage' }
              example: { entries: [{ key: users/42, value: ada }], next_cursor: AQUGdXNlcnMv }
        default: { $ref: '#/components/responses/Problem' }
  /v1/raw/count:
    get:
      operationId: rawCount
      tags: [Raw]
      summary: Count the keys of a range
      parameters:
        - { $ref: '#/components/parameters/Prefix' }
        - { $ref: '#/components/parameters/PrefixBase64' }
        - { $ref: '#/components/parameters/Start' }
        - { $ref: '#/components/parameters/StartBase64' }
        - { $ref: '#/components/parameters/End' }
        - { $ref: '#/components/parameters/EndBase64' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/Consistency' }
        - { $ref: '#/components/parameters/MaxStalenessSeconds' }
        - { $ref: '#/components/parameters/Replica' }
        - { $ref: '#/components/parameters/MinVersion' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      responses:
        '200':
          description: How many keys have a value.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Read-Version: { $ref: '#/components/headers/ReadVersion' }
            Martlet-Staleness-Ms: { $ref: '#/components/headers/StalenessMs' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RawKeyCount' }
              example: { count: 412 }
        default: { $ref: '#/components/responses/Problem' }
  /v1/raw/batch:
    post:
      operationId: rawRunBatch
      tags: [Raw]
      summary: Run many operations in order, not atomically
      description: |
        Each operation sees the writes of the earlier ones, and never an older state than they saw.
        If one fails, its result has `ok: false` and an `error`, and the others are still carried
        out. One with the error `outcome_unknown` may take effect after later operations. A batch is
        not atomic, and adjacent writes of different keys may become visible in any order. An
        invalid operation, such as one with an empty key, refuses the whole request with 400 before
        any is carried out. The response has at most 16777216 bytes: reads beyond have the error
        `answer_too_large`, and writes have `previous_omitted`.
      parameters:
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/Consistency' }
        - { $ref: '#/components/parameters/MaxStalenessSeconds' }
        - { $ref: '#/components/parameters/Replica' }
        - { $ref: '#/components/parameters/MinVersion' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/RawBatch' }
            example: { ops: [{ op: put, key: a, value: '1' }, { op: get, key: b }] }
      responses:
        '200':
          description: A result for each operation, in order.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Read-Version: { $ref: '#/components/headers/ReadVersion' }
            Martlet-Staleness-Ms: { $ref: '#/components/headers/StalenessMs' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RawBatchResult' }
              example:
                results:
                  - { ok: true, etag: a61d53a7d9ee8a8ea9dbd7a9b4aa8c7f }
                  - { ok: true, found: false }
                failed: 0
        default: { $ref: '#/components/responses/Problem' }
  /v1/raw/delete-range:
    post:
      operationId: rawDeleteRange
      tags: [Raw]
      summary: Delete every key of a range
      description: >-
        The request needs a bound that is not empty, or `"all":true`. The deletion is atomic. If the
        range has more keys than `range_delete_keys` of `/v1/limits`, nothing is deleted and the
        response is 413 `request_too_large`; delete such a range in parts.
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/RawRangeDeletion' }
            example: { prefix: sessions/, dry_run: true }
      responses:
        '200':
          description: How many keys were deleted, or with `dry_run` would be.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RawRangeDeleted' }
              example: { count: 12, dry_run: true }
        default: { $ref: '#/components/responses/Problem' }
  /v1/raw/cas:
    post:
      operationId: rawCompareAndSwap
      tags: [Raw]
      summary: Replace a value if it equals the expected one
      description: |
        Give `previous_value` or `previous_absent: true`, and `value` or `delete: true`. If the
        current value differs, the response is 200 with `swapped: false` and the current value.
      parameters:
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/RawCas' }
            example: { key: counter, previous_value: '1', value: '2' }
      responses:
        '200':
          description: Whether it was replaced.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RawCasResult' }
              example: { swapped: false, previous: { key: counter, value: '7' } }
        default: { $ref: '#/components/responses/Problem' }
  /v1/raw/touch:
    post:
      operationId: rawTouchKey
      tags: [Raw]
      summary: Change when a value expires, without sending the value
      description: |
        Give `ttl_seconds`, which counts from now, or `persist: true` for a value that never
        expires. With `if_etag`, the owner of a lock extends only its own. For a missing key the
        response is 404 `key_not_found`. This costs as much as writing the value again.
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/RawTouch' }
            example: { key: lock/job, ttl_seconds: 30, if_etag: a61d53a7d9ee8a8ea9dbd7a9b4aa8c7f }
      responses:
        '200':
          description: The value has its new expiry.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RawTouchResult' }
              example: { etag: a61d53a7d9ee8a8ea9dbd7a9b4aa8c7f, expires_at: '2027-01-15T08:00:30.000Z' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/raw/increment:
    post:
      operationId: rawIncrementKey
      tags: [Raw]
      summary: Add to a decimal number
      description: |
        The value must be a whole decimal number of 64 bits, such as `42` or `-7`. Otherwise the
        response is 409 `not_a_number`, or 409 `number_overflow` if the sum has more than 64 bits. A
        missing key counts as 0. `ttl_seconds` applies only to a missing key; an existing value
        keeps its expiry. To count exactly once despite 504 `outcome_unknown`, read the value and
        use `/v1/raw/cas`.
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/RawIncrement' }
            example: { key: visits, delta: 1, ttl_seconds: 60 }
      responses:
        '200':
          description: The new number.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RawIncrementResult' }
              example: { value: '43', etag: 17e62166fc8586dfa4d1bc0e1742c08b }
        default: { $ref: '#/components/responses/Problem' }
  /v1/kv/{key}:
    get:
      operationId: getValue
      tags: [KV]
      summary: Read a versioned value
      parameters:
        - { $ref: '#/components/parameters/PathKey' }
        - { $ref: '#/components/parameters/At' }
        - { $ref: '#/components/parameters/Consistency' }
        - { $ref: '#/components/parameters/MaxStalenessSeconds' }
        - { $ref: '#/components/parameters/Replica' }
        - { $ref: '#/components/parameters/MinVersion' }
        - { $ref: '#/components/parameters/VersionMatch' }
        - { $ref: '#/components/parameters/VersionNoneMatch' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/OpenTxn' }
        - { $ref: '#/components/parameters/Lock' }
        - { $ref: '#/components/parameters/LockWaitSeconds' }
        - { $ref: '#/components/parameters/ValueType' }
        - { $ref: '#/components/parameters/ByteRange' }
        - { $ref: '#/components/parameters/IfRange' }
      responses:
        '200':
          description: The stored bytes.
          headers:
            ETag: { $ref: '#/components/headers/VersionTag' }
            Martlet-Expires-At: { $ref: '#/components/headers/ExpiresAt' }
            Accept-Ranges: { $ref: '#/components/headers/AcceptRanges' }
            Content-Security-Policy: { $ref: '#/components/headers/Sandbox' }
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Read-Version: { $ref: '#/components/headers/KvReadVersion' }
            Martlet-Staleness-Ms: { $ref: '#/components/headers/StalenessMs' }
          content:
            application/octet-stream:
              schema: { type: string, format: binary }
              example: hello
        '206':
          description: The bytes in the Range.
          headers:
            Content-Range: { $ref: '#/components/headers/ContentRange' }
            ETag: { $ref: '#/components/headers/VersionTag' }
            Martlet-Expires-At: { $ref: '#/components/headers/ExpiresAt' }
            Accept-Ranges: { $ref: '#/components/headers/AcceptRanges' }
            Content-Security-Policy: { $ref: '#/components/headers/Sandbox' }
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Read-Version: { $ref: '#/components/headers/KvReadVersion' }
            Martlet-Staleness-Ms: { $ref: '#/components/headers/StalenessMs' }
          content:
            application/octet-stream:
              schema: { type: string, format: binary }
              example: hello
        '304': { description: The value has a version of If-None-Match. }
        '404': { $ref: '#/components/responses/Problem' }
        '410': { $ref: '#/components/responses/Problem' }
        '412': { $ref: '#/components/responses/Problem' }
        '416': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    head:
      operationId: headValue
      tags: [KV]
      summary: Check whether a key has a versioned value, and get its size
      parameters:
        - { $ref: '#/components/parameters/PathKey' }
        - { $ref: '#/components/parameters/At' }
        - { $ref: '#/components/parameters/Consistency' }
        - { $ref: '#/components/parameters/MaxStalenessSeconds' }
        - { $ref: '#/components/parameters/Replica' }
        - { $ref: '#/components/parameters/MinVersion' }
        - { $ref: '#/components/parameters/VersionMatch' }
        - { $ref: '#/components/parameters/VersionNoneMatch' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/OpenTxn' }
        - { $ref: '#/components/parameters/Lock' }
        - { $ref: '#/components/parameters/LockWaitSeconds' }
        - { $ref: '#/components/parameters/ValueType' }
      responses:
        '200':
          description: There is a value; Content-Length is its size.
          headers:
            ETag: { $ref: '#/components/headers/VersionTag' }
            Martlet-Expires-At: { $ref: '#/components/headers/ExpiresAt' }
            Accept-Ranges: { $ref: '#/components/headers/AcceptRanges' }
            Content-Security-Policy: { $ref: '#/components/headers/Sandbox' }
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Read-Version: { $ref: '#/components/headers/KvReadVersion' }
            Martlet-Staleness-Ms: { $ref: '#/components/headers/StalenessMs' }
        '304': { description: The value has a version of If-None-Match. }
        '404': { description: The key has no value. }
        default: { description: 'As GET, without the body.' }
    put:
      operationId: putValue
      tags: [KV]
      summary: Write a versioned value
      description: |
        The body is stored unchanged, with any Content-Type except `multipart/form-data`. An empty
        value needs `Content-Length: 0`. With `If-None-Match: *` the status is 201, otherwise 200.
      parameters:
        - { $ref: '#/components/parameters/PathKey' }
        - { $ref: '#/components/parameters/TtlSeconds' }
        - { $ref: '#/components/parameters/ReturnPrevious' }
        - { $ref: '#/components/parameters/VersionMatch' }
        - { $ref: '#/components/parameters/VersionNoneMatch' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/IdempotencyKey' }
        - { $ref: '#/components/parameters/OpenTxn' }
        - { $ref: '#/components/parameters/LockWaitSeconds' }
        - { $ref: '#/components/parameters/StateLock' }
        - { $ref: '#/components/parameters/StateLockId' }
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
            example: hello
      responses:
        '200': { $ref: '#/components/responses/Written' }
        '201': { $ref: '#/components/responses/Written' }
        '202': { $ref: '#/components/responses/TxnState' }
        '412': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    patch:
      operationId: patchValue
      tags: [KV]
      summary: Change a part of a JSON value
      description: |
        An object is a merge patch (RFC 7396), and an array is a JSON Patch (RFC 6902). The types
        `application/merge-patch+json` and `application/json-patch+json` name the kind instead.
        A JSON Patch may also have the steps `increment`, `min`, `max`, `append` and
        `remove_elements`, each with `path` and `value`. A `remove` with a `value` fails if its path
        has an array, an object or an element that differs from that value.
        The value keeps its expiry. `ttl_seconds` applies to a new key, and so needs `create`.
        These mistakes get 400: a merge patch that is no object, a step without its array unless the
        type names a merge patch, and an `append` whose path ends with `/-`.

        A failed patch writes nothing. Its code is `key_not_found`, `not_json`, `patch_failed`,
        `number_overflow` or `patch_too_large`. With `txn`, `return_entry` is refused. The step
        `remove_elements` is refused with `store_outdated` until all stores are upgraded.
      parameters:
        - { $ref: '#/components/parameters/PathKey' }
        - { $ref: '#/components/parameters/Create' }
        - { $ref: '#/components/parameters/ReturnEntry' }
        - { $ref: '#/components/parameters/TtlSeconds' }
        - { $ref: '#/components/parameters/ReturnPrevious' }
        - { $ref: '#/components/parameters/VersionMatch' }
        - { $ref: '#/components/parameters/VersionNoneMatch' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/IdempotencyKey' }
        - { $ref: '#/components/parameters/OpenTxn' }
        - { $ref: '#/components/parameters/LockWaitSeconds' }
      requestBody:
        required: true
        content:
          application/json:
            schema: {}
            example: { title: Hello }
      responses:
        '200': { $ref: '#/components/responses/Patched' }
        '201': { $ref: '#/components/responses/Patched' }
        '202': { $ref: '#/components/responses/TxnState' }
        '404': { $ref: '#/components/responses/Problem' }
        '409': { $ref: '#/components/responses/Problem' }
        '412': { $ref: '#/components/responses/Problem' }
        '413': { $ref: '#/components/responses/Problem' }
        '415': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    post:
      operationId: insertValue
      tags: [KV]
      summary: Store a value under a new key
      description: |
        The key is the prefix, followed by 20 digits. It is greater than the key of every insert
        with this prefix that was answered before this one was sent. The body is stored unchanged.
      parameters:
        - { $ref: '#/components/parameters/PathPrefix' }
        - { $ref: '#/components/parameters/TtlSeconds' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/IdempotencyKey' }
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
            example: hello
      responses:
        '201':
          description: The value was committed under this key.
          headers:
            Location: { $ref: '#/components/headers/Location' }
            ETag: { $ref: '#/components/headers/VersionTag' }
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Replayed: { $ref: '#/components/headers/Replayed' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/InsertResult' }
        '405': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    delete:
      operationId: deleteValue
      tags: [KV]
      summary: Delete a versioned key
      description: |
        Deleting a key without a value is a success too, unless it ends with `/` and other keys begin
        with it. That gets 400, because only deleteRange deletes a folder. The check needs the right
        to read these keys; the operation `delete` of a batch has no such check.
      parameters:
        - { $ref: '#/components/parameters/PathKey' }
        - { $ref: '#/components/parameters/ReturnPrevious' }
        - { $ref: '#/components/parameters/VersionMatch' }
        - { $ref: '#/components/parameters/VersionNoneMatch' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/IdempotencyKey' }
        - { $ref: '#/components/parameters/OpenTxn' }
        - { $ref: '#/components/parameters/LockWaitSeconds' }
        - { $ref: '#/components/parameters/StateLock' }
      responses:
        '200': { $ref: '#/components/responses/Written' }
        '202': { $ref: '#/components/responses/TxnState' }
        '412': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/entry:
    get:
      operationId: getEntry
      tags: [KV]
      summary: Read a versioned value with its version and expiry
      parameters:
        - { $ref: '#/components/parameters/Key' }
        - { $ref: '#/components/parameters/KeyBase64' }
        - { $ref: '#/components/parameters/At' }
        - { $ref: '#/components/parameters/Consistency' }
        - { $ref: '#/components/parameters/MaxStalenessSeconds' }
        - { $ref: '#/components/parameters/Replica' }
        - { $ref: '#/components/parameters/MinVersion' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/OpenTxn' }
        - { $ref: '#/components/parameters/Lock' }
        - { $ref: '#/components/parameters/LockWaitSeconds' }
      responses:
        '200':
          description: The entry.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Read-Version: { $ref: '#/components/headers/KvReadVersion' }
            Martlet-Staleness-Ms: { $ref: '#/components/headers/StalenessMs' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/KvEntry' }
              example: { key: users/42, value: ada, version: '464200000000000000' }
        '404': { $ref: '#/components/responses/Problem' }
        '410': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    put:
      operationId: putEntry
      tags: [KV]
      summary: Write a versioned value given in JSON
      description: The condition is in `if_version` or `if_absent`, or in the header fields.
      parameters:
        - { $ref: '#/components/parameters/VersionMatch' }
        - { $ref: '#/components/parameters/VersionNoneMatch' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/IdempotencyKey' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/KvWrite' }
            example: { key: users/42, value: ada, ttl_seconds: 3600 }
      responses:
        '200': { $ref: '#/components/responses/Written' }
        '201': { $ref: '#/components/responses/Written' }
        '412': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    delete:
      operationId: deleteEntry
      tags: [KV]
      summary: Delete a versioned key named in the query
      description: The name of a folder is refused, as in deleteValue.
      parameters:
        - { $ref: '#/components/parameters/Key' }
        - { $ref: '#/components/parameters/KeyBase64' }
        - { $ref: '#/components/parameters/IfVersion' }
        - { $ref: '#/components/parameters/ReturnPrevious' }
        - { $ref: '#/components/parameters/VersionMatch' }
        - { $ref: '#/components/parameters/VersionNoneMatch' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/IdempotencyKey' }
      responses:
        '200': { $ref: '#/components/responses/Written' }
        '412': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/scan:
    get:
      operationId: scanKeys
      tags: [KV]
      summary: Read versioned keys in order, page by page, from one snapshot
      description: |
        All pages show the state at the `version` of the first one, which the cursor contains, unless
        they have `at=latest`. A page ends at `limit`, at 4194304 bytes, or at the end of the range.
        Only the last page has no `next_cursor`. With `Accept: application/x-ndjson` the response
        consists of lines, as in rawScan.

        With `stream=true` one response has the whole range as `application/x-ndjson`: a line for
        each entry and common prefix in the order of their keys, and then a line with `version` and
        `count`. If a page fails or the node stops before that, the last line has only
        `next_cursor`, and the transfer is aborted. Generated clients read pages instead.
      parameters:
        - { $ref: '#/components/parameters/Prefix' }
        - { $ref: '#/components/parameters/PrefixBase64' }
        - { $ref: '#/components/parameters/Start' }
        - { $ref: '#/components/parameters/StartBase64' }
        - { $ref: '#/components/parameters/End' }
        - { $ref: '#/components/parameters/EndBase64' }
        - { $ref: '#/components/parameters/Limit' }
        - { $ref: '#/components/parameters/Cursor' }
        - { $ref: '#/components/parameters/Reverse' }
        - { $ref: '#/components/parameters/KeysOnly' }
        - { $ref: '#/components/parameters/Delimiter' }
        - { $ref: '#/components/parameters/DelimiterBase64' }
        - { $ref: '#/components/parameters/At' }
        - { $ref: '#/components/parameters/Consistency' }
        - { $ref: '#/components/parameters/MaxStalenessSeconds' }
        - { $ref: '#/components/parameters/Replica' }
        - { $ref: '#/components/parameters/MinVersion' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/Stream' }
        - { $ref: '#/components/parameters/OpenTxn' }
      responses:
        '200':
          description: One page, or the lines of a stream.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Staleness-Ms: { $ref: '#/components/headers/StalenessMs' }
            Martlet-Read-Version: { $ref: '#/components/headers/StreamVersion' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/KvPage' }
              example: { entries: [{ key: users/42, value: ada, version: '464200000000000000' }], version: '464200000000000007' }
        '410': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/watch:
    get:
      operationId: watchKeys
      tags: [KV]
      summary: Follow the changes of a key or a range as a stream
      description: |
        The response is a stream of server-sent events, or with `Accept: application/x-ndjson` of
        their JSON lines. Each is a WatchEvent. One `commit` event is one transaction, and versions
        ascend across all regions. `progress` comes first and after every 5 idle seconds. To resume
        on any node, send the last `version` of these two as `since`. A `problem` event ends the
        stream. With `Accept: text/event-stream`, a refusal with `retry: same_request` is such an
        event too, because a browser does not reconnect after an error status; that response is then
        broken off. Generated clients use listChanges instead.
      parameters:
        - { $ref: '#/components/parameters/Key' }
        - { $ref: '#/components/parameters/KeyBase64' }
        - { $ref: '#/components/parameters/Prefix' }
        - { $ref: '#/components/parameters/PrefixBase64' }
        - { $ref: '#/components/parameters/Start' }
        - { $ref: '#/components/parameters/StartBase64' }
        - { $ref: '#/components/parameters/End' }
        - { $ref: '#/components/parameters/EndBase64' }
        - { $ref: '#/components/parameters/Since' }
        - { $ref: '#/components/parameters/KeysOnly' }
        - { $ref: '#/components/parameters/Previous' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Initial' }
        - { $ref: '#/components/parameters/LastEventId' }
        - { $ref: '#/components/parameters/OrKey' }
        - { $ref: '#/components/parameters/OrKeyBase64' }
        - { $ref: '#/components/parameters/OrPrefix' }
        - { $ref: '#/components/parameters/OrPrefixBase64' }
        - { $ref: '#/components/parameters/Matching' }
      responses:
        '200':
          description: The events, until the client leaves or a problem occurs. The schema is that of the data of one.
          content:
            text/event-stream:
              schema: { $ref: '#/components/schemas/WatchEvent' }
              example: { event: commit, version: '471', changes: [{ kind: delete, key: a }] }
        '410': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/changes:
    get:
      operationId: listChanges
      tags: [KV]
      summary: Wait for the next changes of a key or a range
      description: |
        Returns the first transactions after `since` that have changed the range, each as a whole,
        up to about 4194304 bytes. Without one it waits for `wait_seconds`. Send the `version` of
        the response as the next `since`. Once the changes after `since` are no longer retained, the
        response is 410 `history_lost`.
      parameters:
        - { $ref: '#/components/parameters/Key' }
        - { $ref: '#/components/parameters/KeyBase64' }
        - { $ref: '#/components/parameters/Prefix' }
        - { $ref: '#/components/parameters/PrefixBase64' }
        - { $ref: '#/components/parameters/Start' }
        - { $ref: '#/components/parameters/StartBase64' }
        - { $ref: '#/components/parameters/End' }
        - { $ref: '#/components/parameters/EndBase64' }
        - { $ref: '#/components/parameters/Since' }
        - { $ref: '#/components/parameters/KeysOnly' }
        - { $ref: '#/components/parameters/Previous' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/WaitSeconds' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/OrKey' }
        - { $ref: '#/components/parameters/OrKeyBase64' }
        - { $ref: '#/components/parameters/OrPrefix' }
        - { $ref: '#/components/parameters/OrPrefixBase64' }
        - { $ref: '#/components/parameters/Matching' }
      responses:
        '200':
          description: The commits, or none after the wait.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/CommitList' }
              example: { commits: [{ version: '464200000000000007', changes: [{ kind: put, key: users/42, value: ada }] }], version: '464200000000000007' }
        '410': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/count:
    get:
      operationId: countKeys
      tags: [KV]
      summary: Count the versioned keys of a range
      parameters:
        - { $ref: '#/components/parameters/Prefix' }
        - { $ref: '#/components/parameters/PrefixBase64' }
        - { $ref: '#/components/parameters/Start' }
        - { $ref: '#/components/parameters/StartBase64' }
        - { $ref: '#/components/parameters/End' }
        - { $ref: '#/components/parameters/EndBase64' }
        - { $ref: '#/components/parameters/At' }
        - { $ref: '#/components/parameters/Consistency' }
        - { $ref: '#/components/parameters/MaxStalenessSeconds' }
        - { $ref: '#/components/parameters/Replica' }
        - { $ref: '#/components/parameters/MinVersion' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/OpenTxn' }
      responses:
        '200':
          description: How many keys have a value.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Read-Version: { $ref: '#/components/headers/KvReadVersion' }
            Martlet-Staleness-Ms: { $ref: '#/components/headers/StalenessMs' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/KvKeyCount' }
              example: { count: 412, version: '464200000000000007' }
        '410': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/query:
    get:
      operationId: streamQuery
      tags: [KV]
      summary: Stream the typed rows of a range of JSON values, from one snapshot
      description: |
        The query of runQuery in short forms. The response has a line of JSON for each row of the
        whole range, and nothing else. An error after its first byte aborts the transfer. The
        timeout applies to each page that the node reads. HEAD reads no rows.
      parameters:
        - { $ref: '#/components/parameters/Prefix' }
        - { $ref: '#/components/parameters/PrefixBase64' }
        - { $ref: '#/components/parameters/Start' }
        - { $ref: '#/components/parameters/StartBase64' }
        - { $ref: '#/components/parameters/End' }
        - { $ref: '#/components/parameters/EndBase64' }
        - { $ref: '#/components/parameters/At' }
        - { $ref: '#/components/parameters/QueryColumns' }
        - { $ref: '#/components/parameters/QuerySelect' }
        - { $ref: '#/components/parameters/QueryWhere' }
        - { $ref: '#/components/parameters/QueryWhereAny' }
        - { $ref: '#/components/parameters/QueryOrderBy' }
        - { $ref: '#/components/parameters/QueryGroupBy' }
        - { $ref: '#/components/parameters/QueryAggregates' }
        - { $ref: '#/components/parameters/QueryInvalid' }
        - { $ref: '#/components/parameters/QueryLimit' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/QueryIndex' }
      responses:
        '200':
          description: The rows.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Read-Version: { $ref: '#/components/headers/StreamVersion' }
            Martlet-Index: { $ref: '#/components/headers/UsedIndex' }
          content:
            application/x-ndjson:
              schema: { type: string, format: binary }
        '409': { $ref: '#/components/responses/Problem' }
        '410': { $ref: '#/components/responses/Problem' }
        '422': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    post:
      operationId: runQuery
      tags: [KV]
      summary: Filter, sort, group and sum JSON values next to the data, at one version
      description: |
        Each key of the range is a row, and the members of its JSON object are the columns. A value
        of another type is 422 `type_mismatch`, which names the key.

        Rows come in pages, in the order of their keys. A page may be empty and still have a
        `next_cursor`: send the same body with it as `cursor`. With `group_by` or `aggregates` the
        response has all groups in ascending order, and no cursor. More than 10000 groups are 422
        `too_many_groups`, and a sum of more than 38 digits is 409 `number_overflow`.

        With `order_by` the response has the first `limit` rows or groups of the whole range, also of
        more than 10000 groups. With `paged` a full page has a `next_cursor`; later pages may change
        only `limit` and `index`. Sorted rows of more than 8 MiB, or a cursor of more than 8 KiB, are
        413 `answer_too_large`.

        A query uses a suitable index by itself (see createIndex), and returns the same rows as
        without it. If the one in `index` cannot serve it, the response is 409 `index_unusable`.

        With `Accept: application/vnd.apache.arrow.stream` the body is an Arrow IPC stream, and the
        cursor is in Martlet-Next-Cursor.
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/TableQuery' }
      responses:
        '200':
          description: One page of rows, or all groups.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Read-Version: { $ref: '#/components/headers/StreamVersion' }
            Martlet-Next-Cursor: { $ref: '#/components/headers/NextCursor' }
            Martlet-Index: { $ref: '#/components/headers/UsedIndex' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/QueryPage' }
        '409': { $ref: '#/components/responses/Problem' }
        '410': { $ref: '#/components/responses/Problem' }
        '422': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/indexes:
    get:
      operationId: listIndexes
      tags: [KV]
      summary: The declared indexes and their states
      description: Needs the role `operator` or `backup`, and a leader of region 1.
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200':
          description: All indexes, ordered by name.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/IndexList' }
        '400': { $ref: '#/components/responses/Problem' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/indexes/{name}:
    get:
      operationId: getIndex
      tags: [KV]
      summary: One index and its state
      description: Needs the role `operator`. An unknown name is 404 `index_not_found`.
      parameters:
        - { $ref: '#/components/parameters/IndexName' }
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200':
          description: The index.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/DeclaredIndex' }
        '400': { $ref: '#/components/responses/Problem' }
        '404': { $ref: '#/components/responses/Problem' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    put:
      operationId: createIndex
      tags: [KV]
      summary: Declare an index on members of the JSON values under a prefix
      description: |
        The index is built in the background, while reads and writes continue. Repeat getIndex until
        its `state` is no longer `building`. The request can be repeated, which also checks a
        `violated` index again. Another definition under the same name is 409 `index_exists`.

        With `unique`, a write that would give two keys the same values gets 409 `unique_violation`,
        and one that adds a row that does not fit the columns gets 422 `type_mismatch`. A unique index
        cannot be declared during a restore of its keys (409 `restore_conflict`).

        Needs the role `admin`.
      parameters:
        - { $ref: '#/components/parameters/IndexName' }
        - { $ref: '#/components/parameters/Pretty' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/IndexDefinition' }
      responses:
        '200':
          description: The same index exists already.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/DeclaredIndex' }
        '201':
          description: The index is declared.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/DeclaredIndex' }
        '400': { $ref: '#/components/responses/Problem' }
        '409': { $ref: '#/components/responses/Problem' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    delete:
      operationId: removeIndex
      tags: [KV]
      summary: Remove an index
      description: |
        The index is `removing` until all regions have deleted its entries. Its rows stay. Needs the
        role `admin`. An unknown name is 404 `index_not_found`.
      parameters:
        - { $ref: '#/components/parameters/IndexName' }
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200':
          description: The removal has begun.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/DeclaredIndex' }
        '400': { $ref: '#/components/responses/Problem' }
        '404': { $ref: '#/components/responses/Problem' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/columns:
    get:
      operationId: listColumns
      tags: [KV]
      summary: List the members of the JSON values in a range, with types for a query
      description: |
        The members of the first keys, in the order of their appearance, and also those of nested
        objects. Each type fits all values that were read. Values of several kinds are `json`.
      parameters:
        - { $ref: '#/components/parameters/Prefix' }
        - { $ref: '#/components/parameters/PrefixBase64' }
        - { $ref: '#/components/parameters/Start' }
        - { $ref: '#/components/parameters/StartBase64' }
        - { $ref: '#/components/parameters/End' }
        - { $ref: '#/components/parameters/EndBase64' }
        - { $ref: '#/components/parameters/ListedKeys' }
        - { $ref: '#/components/parameters/At' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      responses:
        '200':
          description: The members.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/ColumnList' }
        '410': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/ranges:
    get:
      operationId: divideRange
      tags: [KV]
      summary: Divide a range into parts of about equal size, to read them in parallel
      description: |
        The parts cover the range exactly once, in order. They also end at the borders of regions,
        and a region has at most 64 per GiB, so there may be more or fewer than `count`.
      parameters:
        - { $ref: '#/components/parameters/Prefix' }
        - { $ref: '#/components/parameters/PrefixBase64' }
        - { $ref: '#/components/parameters/Start' }
        - { $ref: '#/components/parameters/StartBase64' }
        - { $ref: '#/components/parameters/End' }
        - { $ref: '#/components/parameters/EndBase64' }
        - { $ref: '#/components/parameters/RangeCount' }
        - { $ref: '#/components/parameters/At' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      responses:
        '200':
          description: The parts, and a version at which to read them.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RangeParts' }
        '410': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/version:
    get:
      operationId: getVersion
      tags: [Transactions]
      summary: Get the current version, or the version at a point in time
      description: 'The version is for `at`: reads at it see the same state, whatever is written later.'
      parameters:
        - { $ref: '#/components/parameters/Time' }
        - { $ref: '#/components/parameters/AgeSeconds' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      responses:
        '200':
          description: |
            Without `time` and `age_seconds` the state includes every write acknowledged before.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Snapshot' }
              example: { version: '464200000000000007' }
        '410': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/batch:
    post:
      operationId: runBatch
      tags: [KV]
      summary: Run many operations in order, not atomically
      description: |
        Each operation sees the writes of the earlier ones. If one fails, its result has `ok: false`
        and an `error`, and the others are still carried out. For an atomic batch use runTxn. With
        `at` all operations read that version, and none may write. A write by a condition, as in
        runTxn, is a transaction of its own.

        With `txn` the batch is one step of `get`, `put`, `delete`, `merge`, `patch`, `scan` and
        `count`. It takes its locks in the order of their keys, and fails as a whole. With
        `wait_seconds=0`, only the operations on keys that others have locked fail, with `lock_timeout`.
      parameters:
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/At' }
        - { $ref: '#/components/parameters/BatchReplica' }
        - { $ref: '#/components/parameters/OpenTxn' }
        - { $ref: '#/components/parameters/Lock' }
        - { $ref: '#/components/parameters/LockWaitSeconds' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/KvBatch' }
            example: { ops: [{ op: put, key: a, value: '1' }, { op: get, key: b }] }
      responses:
        '200':
          description: A result for each operation, in order.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Read-Version: { $ref: '#/components/headers/KvReadVersion' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/KvBatchResult' }
              example: { results: [{ ok: true, version: '464200000000000000' }, { ok: true, found: false, version: '464200000000000007' }], failed: 0 }
        default: { $ref: '#/components/responses/Problem' }
  /v1/txn:
    post:
      operationId: runTxn
      tags: [Transactions]
      summary: Compare, then run one of two lists of operations atomically
      description: |
        If every condition in `compare` is true, the operations in `then` are carried out, otherwise
        those in `otherwise`. Later operations see the writes of earlier ones. The transaction is
        atomic and serializable: everything that it has read is still valid at the `version` of the
        response.

        A comparison with bounds instead of `key` needs `"exists":false`. It is true if no row of the
        range meets its `matching`, or without that if the range is empty.

        A write by a condition is a `delete`, `merge` or `patch` with bounds and `matching` instead
        of `key`. It changes the matching rows in the order of their keys, keeps their expiries, and
        returns `count`. No earlier operation of its list may write into its range. Without `limit`
        it changes the whole range. With `limit` it has to be alone in the transaction, and may end
        early, even with a `count` of 0. While its result has `next`, send it again with these
        bounds. Only with `limit` does it take `return_entry`, or for a delete `return_previous`.

        A transaction may have 256 such comparisons and writes, which may examine 100000 rows in each
        region. More are 413 `request_too_large`, but a write with `limit` ends early instead. A value
        of another type is 422 `type_mismatch`, which names the key. After an error nothing is written.
      parameters:
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/IdempotencyKey' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/Txn' }
            example: { compare: [{ key: seat/12, exists: false }], then: [{ op: put, key: seat/12, value: ada }], otherwise: [{ op: get, key: seat/12 }] }
      responses:
        '200':
          description: Which list was carried out, and its results.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Replayed: { $ref: '#/components/headers/Replayed' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/TxnResult' }
              example: { succeeded: true, results: [{ ok: true }], version: '464200000000000007' }
        '413': { $ref: '#/components/responses/Problem' }
        '422': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/commit:
    post:
      operationId: commitWrites
      tags: [Transactions]
      summary: Write what follows from reads at an earlier version
      description: |
        An optimistic transaction: take `getVersion`, read with `at`, then send all writes at once.
        If another client has changed a key that `ops` writes since `read_version`, nothing is
        written and the response is 409 `txn_conflict`. This isolation is called snapshot. List
        everything that the writes depend on in `read_keys` and `read_ranges`, and the transaction
        is serializable: changes, deletions, expiries and new keys there are conflicts too.
      parameters:
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/IdempotencyKey' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/Commit' }
            example: { read_version: '464200000000000007', ops: [{ op: put, key: seat/12, value: ada }], read_ranges: [{ prefix: seat/ }] }
      responses:
        '200':
          description: All of it is written, at that version.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Replayed: { $ref: '#/components/headers/Replayed' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Snapshot' }
              example: { version: '464200000000000009' }
        '409': { $ref: '#/components/responses/Problem' }
        '410': { $ref: '#/components/responses/Problem' }
        '413': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/txns:
    post:
      operationId: beginTxn
      tags: [Transactions]
      summary: Begin an open transaction
      description: |
        Requests with its `txn_id` in `txn` are its steps, and may go to any node. They need the
        token that began it. Writes, and reads with `lock`, lock their key until commitTxn or
        rollbackTxn. Other reads use one snapshot. The transaction is serializable.

        After 409 `lock_timeout`, 413 `request_too_large` or `overloaded` the step had no effect,
        and the transaction continues. After 409 `txn_deadlock`, 409 `txn_conflict` or 410
        `txn_expired` it has ended without a write. A step after the commit or the rollback gets 409
        `txn_ended`. If a write gets no response or 504 `outcome_unknown`, roll back: it may still
        arrive. If this request fails, no transaction remains.

        Some generated clients cannot read the 202 of putValue, and have to write with runBatch.
      parameters:
        - { $ref: '#/components/parameters/LockWaitSeconds' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      requestBody:
        content:
          application/json:
            schema: { $ref: '#/components/schemas/TxnOptions' }
            example: { key: acct/ada, ttl_seconds: 60 }
      responses:
        '201': { $ref: '#/components/responses/TxnState' }
        '409': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/txns/{txn_id}:
    get:
      operationId: getTxn
      tags: [Transactions]
      summary: Ask whether a request took effect whose response was lost
      description: |
        The same as `resolveTxn`. Prefer that: this GET may cancel the request, so a program that
        merely follows the address has an effect. Neither ends a transaction of beginTxn while its
        node answers: its state is `open`.
      parameters:
        - { $ref: '#/components/parameters/TxnId' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      responses:
        '200':
          description: The outcome. Only the state `open` can still change.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/TxnOutcome' }
              example: { txn_id: B2JhbGFuY2UJcGF5bWVudC0xJAshSZa2cSU, state: committed, version: '464200000000000007' }
        '410': { $ref: '#/components/responses/Problem' }
        '422': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    post:
      operationId: resolveTxn
      tags: [Transactions]
      summary: Ask whether a request took effect, and cancel it if it did not
      description: |
        A request with an Idempotency-Key whose outcome is unknown gets an id in `txn_id`. After
        `not_committed` the request is refused, even if a copy of it arrives later. To carry it out
        instead, send it again with the same Idempotency-Key: that needs no id.

        Ask within a day of the first attempt. If the id is about a day old and there is no record,
        the response is 410 `outcome_expired`: the request may have committed. It is 422 if the
        Idempotency-Key belongs to another request.
      parameters:
        - { $ref: '#/components/parameters/TxnId' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      responses:
        '200':
          description: The outcome. Only the state `open` can still change.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/TxnOutcome' }
              example: { txn_id: B2JhbGFuY2UJcGF5bWVudC0xJAshSZa2cSU, state: committed, version: '464200000000000007' }
        '410': { $ref: '#/components/responses/Problem' }
        '422': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/txns/{txn_id}/commit:
    post:
      operationId: commitTxn
      tags: [Transactions]
      summary: Commit an open transaction
      description: |
        All its writes take effect at one `version`. If something that it has read has changed, the
        response is 409 `txn_conflict`. After 504 `outcome_unknown`, or without a response, send
        the request again to any node: a commit takes effect once. A transaction without writes and
        locks leaves no record, so its repeated commit may get 410 `txn_expired`. A second commit
        with another body gets 409 `txn_ended`, and writes nothing.
        A JWT that may not write all keys of the transaction gets 403, and the transaction stays open.
      parameters:
        - { $ref: '#/components/parameters/TxnId' }
        - { $ref: '#/components/parameters/LockWaitSeconds' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      requestBody:
        content:
          application/json:
            schema: { $ref: '#/components/schemas/TxnCompletion' }
            example: { ops: [{ op: put, key: acct/ada, value: '90' }] }
      responses:
        '200': { $ref: '#/components/responses/TxnState' }
        '409': { $ref: '#/components/responses/Problem' }
        '410': { $ref: '#/components/responses/Problem' }
        '413': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/txns/{txn_id}/rollback:
    post:
      operationId: rollbackTxn
      tags: [Transactions]
      summary: End an open transaction without its writes
      description: |
        It can be repeated. After a commit the response is 409 `txn_ended`. A token with the role
        `operator` may roll back any transaction; listLocks shows their ids.
      parameters:
        - { $ref: '#/components/parameters/TxnId' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      responses:
        '200': { $ref: '#/components/responses/TxnState' }
        '409': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/txns/{txn_id}/keepalive:
    post:
      operationId: keepTxnAlive
      tags: [Transactions]
      summary: Restart the idle time of an open transaction
      description: |
        Every step does that too. A transaction still ends 600 seconds after it began.
      parameters:
        - { $ref: '#/components/parameters/TxnId' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      responses:
        '200': { $ref: '#/components/responses/TxnState' }
        '409': { $ref: '#/components/responses/Problem' }
        '410': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/locks:
    get:
      operationId: listLocks
      tags: [Transactions]
      summary: List the locks of running transactions
      description: |
        A `/v1/txn` of more than 1000 keys or 1 MiB is divided into parts, and holds a lock for
        each part until it ends. Open transactions are listed while they hold or wait for a key.
        This request never waits for a lock.
      parameters:
        - { $ref: '#/components/parameters/RecordLimit' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      responses:
        '200':
          description: The oldest locks.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/LockList' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/debug/versions:
    get:
      operationId: listVersions
      tags: [Transactions]
      summary: List the stored versions of a key, and the lock on it
      description: |
        Needs `key` or `key_base64`. The list includes deletions and expiries that are not cleaned
        up yet. It contains no values: read them with `at`. This request never waits for a lock.
      parameters:
        - { $ref: '#/components/parameters/Key' }
        - { $ref: '#/components/parameters/KeyBase64' }
        - { $ref: '#/components/parameters/RecordLimit' }
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      responses:
        '200':
          description: The newest versions. The lists are empty for an unknown key.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/KeyVersions' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/delete-range:
    post:
      operationId: deleteRange
      tags: [KV]
      summary: Delete every versioned key of a range
      description: 'As rawDeleteRange; earlier versions remain readable with `at`.'
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/IdempotencyKey' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/RawRangeDeletion' }
            example: { prefix: sessions/, dry_run: true }
      responses:
        '200':
          description: How many keys were deleted, or with `dry_run` would be.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Replayed: { $ref: '#/components/headers/Replayed' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/KvRangeDeleted' }
              example: { count: 12, dry_run: true, version: '464200000000000007' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/touch:
    post:
      operationId: touchKey
      tags: [KV]
      summary: Change when a versioned key expires
      description: 'Give `ttl_seconds`, or `persist: true` for a value that never expires.'
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/IdempotencyKey' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/KvTouch' }
            example: { key: sessions/9, ttl_seconds: 60 }
      responses:
        '200':
          description: The value has its new expiry.
          headers:
            ETag: { $ref: '#/components/headers/VersionTag' }
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Replayed: { $ref: '#/components/headers/Replayed' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/KvTouchResult' }
              example: { expires_at: '2027-01-15T08:01:00.000Z', version: '464200000000000007' }
        '404': { $ref: '#/components/responses/Problem' }
        '412': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/increment:
    post:
      operationId: incrementKey
      tags: [KV]
      summary: Add to a versioned decimal number
      description: |
        A key without a value counts as 0. If the value is not a whole number of 64 bits, the error
        is `not_a_number`; if the sum has more than 64 bits, it is `number_overflow`.
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/IdempotencyKey' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/KvIncrement' }
            example: { key: hits, delta: 1 }
      responses:
        '200':
          description: The new number.
          headers:
            ETag: { $ref: '#/components/headers/VersionTag' }
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Replayed: { $ref: '#/components/headers/Replayed' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/KvNumber' }
              example: { value: '8', version: '464200000000000007' }
        '412': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/undo:
    post:
      operationId: undoChanges
      tags: [Transactions]
      summary: Restore an earlier state of a key, a range, or all versioned keys
      description: |
        The undo is one transaction that writes the earlier values again, so it can be undone too.
        One transaction restores up to 100000 keys and about 16 MiB. If more has changed, the
        response contains `next`: send it as the body of the next request, until it is absent.

        A value returns only if its expiry time is still in the future. A request that is repeated
        after a lost response also undoes what was written in between. To prevent this, send an
        Idempotency-Key (a new one for each `next`), or set `until` to the current version (of
        `getVersion` or a dry run) and repeat the request unchanged.
      parameters:
        - { $ref: '#/components/parameters/Encoding' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/IdempotencyKey' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/Undo' }
            example: { prefix: users/, version: '464200000000000000' }
      responses:
        '200':
          description: What has changed, or with `dry_run` would change.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Replayed: { $ref: '#/components/headers/Replayed' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Undone' }
              example: { restored: 12, deleted: 1, kept: 0, dry_run: false, previous_version: '464200000000000006', version: '464200000000000007' }
        '410': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/settings:
    get:
      operationId: getSettings
      tags: [Cluster]
      summary: Get the settings of the cluster
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
      responses:
        '200':
          description: The settings, which are the same on all nodes.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Settings' }
              example: { history_seconds: 600, oldest_version: '464200000000000000', oldest_time: '2026-02-13T20:13:04.640Z' }
        default: { $ref: '#/components/responses/Problem' }
    patch:
      operationId: changeSettings
      tags: [Cluster]
      summary: Change settings of the cluster
      description: |
        A change applies to all nodes at once and needs no restart. A longer history does not return
        versions that are removed already: `oldest_time` stays until the history is as long as the setting.

        The settings other than `history_seconds` concern the placement of replicas, and are changed
        first. A request with one of them
        can be repeated as it is, and takes no `Idempotency-Key`. The response to a request with that
        field omits them.
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/TimeoutMs' }
        - { $ref: '#/components/parameters/IdempotencyKey' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/SettingsChange' }
            example: { history_seconds: 3600 }
      responses:
        '200':
          description: All settings after the change.
          headers:
            Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
            Martlet-Replayed: { $ref: '#/components/headers/Replayed' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Settings' }
              example: { history_seconds: 3600, oldest_version: '464200000000000000', oldest_time: '2026-02-13T20:13:04.640Z' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/limits:
    get:
      operationId: getLimits
      tags: [Cluster]
      summary: The limits for requests
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200':
          description: Sizes in bytes apply to decoded values.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Limits' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/status:
    get:
      operationId: getStatus
      tags: [Cluster]
      summary: The version, state and health checks of this node
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200':
          description: The state of the node. The status is 200 even if the node is not ready.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/NodeStatus' }
        default: { $ref: '#/components/responses/Problem' }
  /:
    get:
      operationId: getRoot
      tags: [Cluster]
      summary: Links to the other endpoints
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200':
          description: Links and example commands.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Root' }
        default: { $ref: '#/components/responses/Problem' }
  /livez:
    get:
      operationId: getLiveness
      tags: [Cluster]
      summary: Check whether the process runs
      responses:
        '200': { $ref: '#/components/responses/Text' }
        default: { $ref: '#/components/responses/Problem' }
  /readyz:
    get:
      operationId: getReadiness
      tags: [Cluster]
      summary: Check whether the node is ready for requests
      description: |
        200 if the node accepts requests, has applied everything that was committed before it
        started, is a member of the cluster, is not drained, and can write to its disk.

        A load balancer should set `serving`. A full disk then does not count. Instead the request fails
        when the node has been cut off from a leader for some seconds, or its certificate has expired.
      parameters:
        - { $ref: '#/components/parameters/Verbose' }
        - { $ref: '#/components/parameters/Serving' }
      responses:
        '200': { $ref: '#/components/responses/Text' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /metrics:
    get:
      operationId: getMetrics
      tags: [Cluster]
      summary: Metrics for Prometheus
      description: |
        The text format 0.0.4; OpenMetrics 1.0.0 if Accept prefers `application/openmetrics-text`.
      responses:
        '200': { $ref: '#/components/responses/Text' }
        default: { $ref: '#/components/responses/Problem' }
  /problems/{code}:
    get:
      operationId: getProblemExplanation
      tags: [Cluster]
      summary: Explain a problem code
      parameters:
        - { $ref: '#/components/parameters/ProblemCode' }
      responses:
        '200': { $ref: '#/components/responses/Text' }
        '404': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/stores:
    get:
      operationId: listStores
      tags: [Cluster]
      summary: The stores of the cluster
      description: |
        The view of the node that responds, which may be slightly outdated. Once regions are placed on a
        subset of the stores (`placement_active`), the node asks the leader of region 1. Without an answer
        within a second, it returns what it knows itself (`partial`). `health` is what the leaders of all regions
        see after the request has arrived.
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/SafeToStop' }
      responses:
        '200': { $ref: '#/components/responses/StoreList' }
        '404': { $ref: '#/components/responses/Problem' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    post:
      operationId: addStore
      tags: [Cluster]
      summary: Add a store to the cluster
      description: |
        `martlet serve --join` sends this request. The new store gets a number that was never used
        before, receives all data, and becomes a voter when it has caught up. Send the request to
        the leader; other stores respond with `not_leader` and its address. In a cluster with TLS
        the client needs the certificate of a store.

        With `placement_active`, any node accepts the request. The new store is a `learner` until its first
        report, and then receives its share of the regions.
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/NewStore' }
            example: { address: 'http://10.0.0.2:7171' }
      responses:
        '200': { $ref: '#/components/responses/StoreList' }
        '400': { $ref: '#/components/responses/Problem' }
        '403': { $ref: '#/components/responses/Problem' }
        '409': { $ref: '#/components/responses/Problem' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/stores/{store_id}:
    delete:
      operationId: removeStore
      tags: [Cluster]
      summary: Remove a store permanently
      description: |
        The store's number is never used again. Send the request to the leader; other stores respond
        with `not_leader`. The leader itself cannot be removed (`store_leads`): transfer the
        leadership to another store first.

        With `placement_active`, any node accepts the request for any store, and the store's replicas are
        copied to others first. If that takes longer than the request may, the response is
        `outcome_unknown` and the removal continues. `DELETE /v1/stores/{store_id}/drain` cancels it.
      parameters:
        - { $ref: '#/components/parameters/StoreId' }
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200': { $ref: '#/components/responses/StoreList' }
        '404': { $ref: '#/components/responses/Problem' }
        '409': { $ref: '#/components/responses/Problem' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    patch:
      operationId: changeStore
      tags: [Cluster]
      summary: Empty a store, or let it have data again
      description: |
        With `empty: true`, all replicas of the store move to others, and it gets none, also after a
        restart. It still responds to requests. The response comes as soon as this is recorded; the store's
        `state` is `emptying` and then `empty`. At least `replicas` other stores have to remain
        (`membership_conflict`). Any node accepts the request.
      parameters:
        - { $ref: '#/components/parameters/StoreId' }
        - { $ref: '#/components/parameters/Pretty' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/StoreChange' }
      responses:
        '200': { $ref: '#/components/responses/StoreList' }
        '400': { $ref: '#/components/responses/Problem' }
        '404': { $ref: '#/components/responses/Problem' }
        '409': { $ref: '#/components/responses/Problem' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/stores/{store_id}/drain:
    post:
      operationId: drainStore
      tags: [Cluster]
      summary: Move the leadership away from a store
      description: |
        The store transfers its leadership to other stores, and does not become leader again as long
        as another one can. It still responds to requests, but is not ready. This state ends when
        the store restarts, receives the leadership by a transfer, or becomes leader because no
        other store can. Send the request to this store. If it is refused, nothing changes. A node
        that receives SIGTERM does the same before it stops.
      parameters:
        - { $ref: '#/components/parameters/StoreId' }
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200': { $ref: '#/components/responses/StoreList' }
        '404': { $ref: '#/components/responses/Problem' }
        '409': { $ref: '#/components/responses/Problem' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    delete:
      operationId: undrainStore
      tags: [Cluster]
      summary: Let a store have leaders and data again
      description: |
        Ends the emptying or the removal of the store; any node accepts the request for that. If it is sent
        to this store, it also ends a drain of its leaders.
      parameters:
        - { $ref: '#/components/parameters/StoreId' }
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200': { $ref: '#/components/responses/StoreList' }
        '404': { $ref: '#/components/responses/Problem' }
        '409': { $ref: '#/components/responses/Problem' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/backup:
    get:
      operationId: takeBackup
      tags: [Backups]
      summary: Save keys as lines of JSON, the versioned ones at one version
      description: |
        The versioned keys are the state at one version, with every transaction that was acknowledged
        before the request. Raw keys are no snapshot. docs/reference/backup-format.md describes the lines.

        Only the last line, with `complete`, makes the response a backup. If a node fails or stops, the
        transfer is aborted: drop what follows the last line with `checkpoint`, and append the response
        of any node to its `cursor`. The request timeout applies to each page that the node reads.
      parameters:
        - { $ref: '#/components/parameters/BackupSpace' }
        - { $ref: '#/components/parameters/Prefix' }
        - { $ref: '#/components/parameters/PrefixBase64' }
        - { $ref: '#/components/parameters/Start' }
        - { $ref: '#/components/parameters/StartBase64' }
        - { $ref: '#/components/parameters/End' }
        - { $ref: '#/components/parameters/EndBase64' }
        - { $ref: '#/components/parameters/BackupAt' }
        - { $ref: '#/components/parameters/BackupSince' }
        - { $ref: '#/components/parameters/BackupWithTokens' }
        - { $ref: '#/components/parameters/BackupCursor' }
        - { $ref: '#/components/parameters/ArchiveAfter' }
      responses:
        '200':
          description: The file.
          content:
            application/x-ndjson:
              schema: { type: string, format: binary }
        '400': { $ref: '#/components/responses/Problem' }
        '410': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/backup/changes:
    get:
      operationId: listBackupChanges
      tags: [Backups]
      summary: Read the next commits of all versioned keys, for a continuous backup
      description: |
        Returns the first transactions after the cursor, each as a whole, without waiting for new ones.
        Without `after` it begins now. With `more`, ask again at once.

        During a restore the response is 503 `restoring`. It is 410 `history_lost` after one, when the
        changes are no longer retained, and for a cursor of another history. Then, and after 413
        `answer_too_large`, begin again without `after` and take a new backup.

        A writer may describe itself for `survival` in listStores, with a header such as
        `Martlet-Archive: encrypted=true, flush=5, gap=VERSION`. `flush` is in seconds, and `gap` is the
        last version before its newest gap. Members that the node does not understand are ignored.
      parameters:
        - { $ref: '#/components/parameters/ArchiveAfter' }
        - { $ref: '#/components/parameters/ArchiveStored' }
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200':
          description: The commits, which may be none.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/ChangeSegment' }
        '400': { $ref: '#/components/responses/Problem' }
        '410': { $ref: '#/components/responses/Problem' }
        '413': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/restore:
    put:
      operationId: restoreBackup
      tags: [Backups]
      summary: Make the range of a backup equal to it
      description: |
        The body is a file of takeBackup, of any size. Restored values get new versions and keep their
        expiry times. Until the restore is complete, other requests for keys of its range get 503
        `restoring`. If it is interrupted the range stays closed, and the same request continues it on
        any node. After `outcome_unknown` or a lost response, repeat it only with the `restore_id` of
        listRestores.

        A cut or damaged file is `backup_invalid`. The conflicts are `range_not_empty`, `backup_chain`,
        `clock_behind`, `restore_conflict` and `unique_violation`. The request timeout applies to each block.
        A cluster without tokens refuses keys that needed a token with `last_admin`.
      parameters:
        - { $ref: '#/components/parameters/RestoreReplace' }
        - { $ref: '#/components/parameters/RestoreMore' }
        - { $ref: '#/components/parameters/RestoreDryRun' }
        - { $ref: '#/components/parameters/Prefix' }
        - { $ref: '#/components/parameters/PrefixBase64' }
        - { $ref: '#/components/parameters/RestoreWithSettings' }
        - { $ref: '#/components/parameters/RestoreWithTokens' }
        - { $ref: '#/components/parameters/RestoreIgnoreClock' }
        - { $ref: '#/components/parameters/ContinuedRestoreId' }
        - { $ref: '#/components/parameters/BackupSpace' }
        - { $ref: '#/components/parameters/RestoreOpen' }
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        '200':
          description: The file is restored, or compared.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RestoreResult' }
        '400': { $ref: '#/components/responses/Problem' }
        '409': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/restores:
    get:
      operationId: listRestores
      tags: [Backups]
      summary: The unfinished restores, whose ranges are closed
      description: Once there are tokens, only the role `operator` sees `start` and `end`.
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200':
          description: At most 64 restores, oldest first.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RestoreList' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/restores/{restore_id}:
    delete:
      operationId: abandonRestore
      tags: [Backups]
      summary: Give a restore up, and open its range as it is
      description: The range may then have some keys of the backup and some of its earlier keys.
      parameters:
        - { $ref: '#/components/parameters/RestoreId' }
      responses:
        '200':
          description: The range is open.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/UnfinishedRestore' }
        '404': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/moves:
    get:
      operationId: listMoves
      tags: [Cluster]
      summary: The replicas that are moving between stores
      description: |
        Up to 1000 moves with their reasons, and what keeps other regions from moving. Both lists are empty
        while every store has every region.
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200':
          description: The moves, as the leader of region 1 knows them.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/MoveList' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/load:
    get:
      operationId: getLoad
      tags: [Cluster]
      summary: The busiest regions and keys
      description: |
        The reads and writes of the last `seconds` in the whole cluster, the busiest first. The node asks
        all stores, so it also responds without a majority. Regions without load are omitted. The counts of
        keys are estimates from samples: a key with 2 % of the load of its core is nearly always listed, and
        a heavy load that is spread evenly lists none.
      parameters:
        - { $ref: '#/components/parameters/BusyKeyLimit' }
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200':
          description: The load that the stores have reported within a second.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Load' }
        '400': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/events:
    get:
      operationId: listEvents
      tags: [Cluster]
      summary: The history of failures, elections, moves and changes
      description: |
        Each store keeps its own events on disk. The node asks all stores, so it also responds without a
        majority. Events contain no keys.
      parameters:
        - { $ref: '#/components/parameters/AskedStore' }
        - { $ref: '#/components/parameters/FindingLimit' }
        - { $ref: '#/components/parameters/SinceTime' }
        - { $ref: '#/components/parameters/UntilTime' }
        - { $ref: '#/components/parameters/EventName' }
        - { $ref: '#/components/parameters/Pretty' }
        - { $ref: '#/components/parameters/EventLevel' }
      responses:
        '200':
          description: The events, newest first.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/ClusterEventList' }
        '400': { $ref: '#/components/responses/Problem' }
        '404': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/debug/log:
    get:
      operationId: getLogSettings
      tags: [Cluster]
      summary: The log level of each store
      parameters:
        - { $ref: '#/components/parameters/AskedStore' }
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200':
          description: The settings of the stores that have answered.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/StoreLogList' }
        '400': { $ref: '#/components/responses/Problem' }
        '404': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    put:
      operationId: changeLogSettings
      tags: [Cluster]
      summary: Change the log level for some time
      description: |
        Replaces the previous change. A setting that the body omits returns to the node's flag, as all do
        after `ttl_seconds` or a restart.
      parameters:
        - { $ref: '#/components/parameters/AskedStore' }
        - { $ref: '#/components/parameters/Pretty' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/LogChange' }
      responses:
        '200':
          description: The new settings. The missing stores may have kept theirs.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/StoreLogList' }
        '400': { $ref: '#/components/responses/Problem' }
        '404': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/debug/report:
    get:
      operationId: getStoreReport
      tags: [Cluster]
      summary: The state of one store for a bug report
      description: |
        Describes this node's store, or the one that `store` names, also without a majority. The report has
        no keys, values or secrets. `martlet bundle` saves the reports of all stores.
      parameters:
        - { $ref: '#/components/parameters/AskedStore' }
      responses:
        '200':
          description: The report.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/StoreReport' }
        '400': { $ref: '#/components/responses/Problem' }
        '404': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/debug/profile:
    get:
      operationId: takeProfile
      tags: [Cluster]
      summary: The CPU profile of this node
      description: |
        Samples all threads for `seconds`. A second request meanwhile gets 429. Without the library of
        gperftools, the response is 501 `profiler_missing`.
      parameters:
        - { $ref: '#/components/parameters/ProfileSeconds' }
      responses:
        '200':
          description: A gzipped profile with function names, for `go tool pprof`.
          content:
            application/octet-stream:
              schema: { type: string, format: binary }
        '400': { $ref: '#/components/responses/Problem' }
        '429': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/requests:
    get:
      operationId: listRequests
      tags: [Cluster]
      summary: The running requests of all stores
      description: A call that has no reply yet counts as `other`, unless the node knows what it waits for.
      parameters:
        - { $ref: '#/components/parameters/AskedStore' }
        - { $ref: '#/components/parameters/FindingLimit' }
        - { $ref: '#/components/parameters/SinceTime' }
        - { $ref: '#/components/parameters/UntilTime' }
        - { $ref: '#/components/parameters/CallerName' }
        - { $ref: '#/components/parameters/WithWatches' }
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200':
          description: The oldest first.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RequestList' }
        '400': { $ref: '#/components/responses/Problem' }
        '404': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/requests/{id}:
    delete:
      operationId: cancelRequest
      tags: [Cluster]
      summary: Cancel a running request
      description: Its client gets 409 `request_cancelled`. A write that may still commit gets its real outcome or `outcome_unknown` instead.
      parameters:
        - { $ref: '#/components/parameters/RunningRequestId' }
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '202':
          description: The request is being ended.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/CancelledRequest' }
        '404': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/slow-requests:
    get:
      operationId: listSlowRequests
      tags: [Cluster]
      summary: The slow requests of all stores
      description: Each node keeps the last 1,000 that took longer than its `--slow-request`, until it restarts.
      parameters:
        - { $ref: '#/components/parameters/AskedStore' }
        - { $ref: '#/components/parameters/FindingLimit' }
        - { $ref: '#/components/parameters/SinceTime' }
        - { $ref: '#/components/parameters/UntilTime' }
        - { $ref: '#/components/parameters/CallerName' }
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200':
          description: The newest first.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RequestList' }
        '400': { $ref: '#/components/responses/Problem' }
        '404': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/sizes:
    post:
      operationId: estimateSizes
      tags: [Cluster]
      summary: The disk space of key ranges
      description: |
        Estimates the size of one copy of each range, without reading it. This includes old versions
        and deleted keys, but not the recorded outcomes of writes. Data in tables counts compressed; recent
        writes and ranges of a few kilobytes count uncompressed. The request changes nothing.
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/SizeQuery' }
      responses:
        '200':
          description: One size for each range, in their order.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/SizeList' }
        '400': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/quotas:
    get:
      operationId: listQuotas
      tags: [Cluster]
      summary: The storage quotas and their usage
      description: Needs the role `operator` or `backup`, and a leader of region 1.
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200':
          description: All quotas, ordered by name.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/QuotaList' }
        '400': { $ref: '#/components/responses/Problem' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/quotas/{name}:
    put:
      operationId: putQuota
      tags: [Cluster]
      summary: Create or replace a storage quota
      description: |
        While the keys with the prefix take more than `bytes`, every write that stores a value there
        gets 507 `quota_exceeded`. Reads, deletes and expiries continue. The usage is that of
        `/v1/sizes`, and is measured about every two seconds. A cluster has at most 200 quotas, which
        may nest. Needs the role `admin`.
      parameters:
        - { $ref: '#/components/parameters/QuotaName' }
        - { $ref: '#/components/parameters/Pretty' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/QuotaSetting' }
      responses:
        '200':
          description: All quotas, ordered by name.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/QuotaList' }
        '400': { $ref: '#/components/responses/Problem' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    delete:
      operationId: removeQuota
      tags: [Cluster]
      summary: Remove a storage quota
      description: Needs the role `admin`. An unknown name is 404 `quota_not_found`.
      parameters:
        - { $ref: '#/components/parameters/QuotaName' }
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200':
          description: All quotas, ordered by name.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/QuotaList' }
        '400': { $ref: '#/components/responses/Problem' }
        '404': { $ref: '#/components/responses/Problem' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/regions:
    get:
      operationId: listRegions
      tags: [Cluster]
      summary: The regions of the cluster
      description: |
        The regions in key order: all raw keys precede the keys of `/v1/kv`. With `key`, only the region
        that contains this key. Every node lists all regions, including those of which it has no replica.
      parameters:
        - { $ref: '#/components/parameters/Key' }
        - { $ref: '#/components/parameters/KeyBase64' }
        - { $ref: '#/components/parameters/Space' }
        - { $ref: '#/components/parameters/RegionLimit' }
        - { $ref: '#/components/parameters/Cursor' }
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200': { $ref: '#/components/responses/RegionList' }
        '400': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/regions/{region_id}:
    get:
      operationId: getRegion
      tags: [Cluster]
      summary: A region and its replicas
      parameters:
        - { $ref: '#/components/parameters/RegionId' }
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200': { $ref: '#/components/responses/Region' }
        '404': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/regions/{region_id}/split:
    post:
      operationId: splitRegion
      tags: [Cluster]
      summary: Split a region at a key
      description: |
        The keys before `key` become a new region, and the response lists both halves. If the region
        already starts at the key, nothing changes, so the request can be repeated. A key of another
        region returns `wrong_region`. Send the request to the leader of the region; other stores
        respond with `not_leader` and its address.

        The border stays until `/v1/regions/merge`.

        A split inside an indexed prefix first builds the indexes of one half. If that takes long,
        the response is 504 `outcome_unknown`, and the split continues by itself.
      parameters:
        - { $ref: '#/components/parameters/RegionId' }
        - { $ref: '#/components/parameters/Pretty' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/RegionSplit' }
      responses:
        '200': { $ref: '#/components/responses/RegionList' }
        '400': { $ref: '#/components/responses/Problem' }
        '404': { $ref: '#/components/responses/Problem' }
        '409': { $ref: '#/components/responses/Problem' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/regions/merge:
    post:
      operationId: mergeRegions
      tags: [Cluster]
      summary: Merge the two regions at a key
      description: |
        Replaces the region that starts at `key` and the one before it by a new region, which the response
        lists. If no region starts at the key, nothing changes, so the request can be repeated. Any node
        accepts it. Requests for the keys of both regions wait for a moment.

        No key is copied, but the smaller region first moves to the stores of the larger one. Together they must
        not exceed the size at which a region splits (`membership_conflict`). If the merge takes longer than the
        request, the response is `outcome_unknown`; repeat the request.
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/RegionSplit' }
      responses:
        '200': { $ref: '#/components/responses/RegionList' }
        '400': { $ref: '#/components/responses/Problem' }
        '409': { $ref: '#/components/responses/Problem' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/regions/{region_id}/move:
    post:
      operationId: moveRegion
      tags: [Cluster]
      summary: Move a replica of a region to another store
      description: |
        Copies the region to one store and then removes it from the other. Requests for its keys continue.
        The response comes when the move is complete. If that takes longer than the request may, it is
        `outcome_unknown` and the move continues; the request can be repeated. Any node accepts it.

        The cluster needs more stores than `replicas` (`membership_conflict`). Balancing may move the
        replica again, unless the setting `balance` is false.
      parameters:
        - { $ref: '#/components/parameters/RegionId' }
        - { $ref: '#/components/parameters/Pretty' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/RegionMove' }
      responses:
        '200': { $ref: '#/components/responses/Region' }
        '400': { $ref: '#/components/responses/Problem' }
        '404': { $ref: '#/components/responses/Problem' }
        '409': { $ref: '#/components/responses/Problem' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/regions/{region_id}/transfer-leader:
    post:
      operationId: transferLeader
      tags: [Cluster]
      summary: Transfer the leadership of a region
      description: |
        Send the request to the leader; other stores respond with `not_leader` and its address. The new
        leader needs a replica of the region (`membership_conflict`).
      parameters:
        - { $ref: '#/components/parameters/RegionId' }
        - { $ref: '#/components/parameters/Pretty' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/LeaderTransfer' }
      responses:
        '200': { $ref: '#/components/responses/Region' }
        '400': { $ref: '#/components/responses/Problem' }
        '404': { $ref: '#/components/responses/Problem' }
        '409': { $ref: '#/components/responses/Problem' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/tokens:
    get:
      operationId: listTokens
      tags: [Access]
      summary: The tokens of the cluster
      description: The tokens in the order of their names, without secrets. Needs the role `admin` or `backup`.
      parameters:
        - { $ref: '#/components/parameters/TokenLimit' }
        - { $ref: '#/components/parameters/Cursor' }
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200':
          description: A page of tokens.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/TokenList' }
        '400': { $ref: '#/components/responses/Problem' }
        '401': { $ref: '#/components/responses/Problem' }
        '403': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/tokens/{name}:
    get:
      operationId: getToken
      tags: [Access]
      summary: One token
      description: Needs the role `admin`.
      parameters:
        - { $ref: '#/components/parameters/TokenName' }
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200': { $ref: '#/components/responses/Token' }
        '400': { $ref: '#/components/responses/Problem' }
        '401': { $ref: '#/components/responses/Problem' }
        '403': { $ref: '#/components/responses/Problem' }
        '404': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    put:
      operationId: putToken
      tags: [Access]
      summary: Create or change a token
      description: |
        With `role` or `rights`, creates the token or replaces everything but its secret. With only
        `rotate` or `secret_sha256`, replaces only the secret. Needs the role `admin`. The response
        follows when every store checks requests by the change, or after five seconds.

        The first token must have the role `admin` and no expiry, and one such token must remain (409
        `last_admin`). It needs every store (409 `membership_conflict`). From then on every request
        needs a token.
        The name `anonymous` has no secret and applies to requests without a token. It may be created
        before the first token.

        A token with `jwt` has no secret, and does not count as the admin that must remain. The first one
        needs every store too. The response is 400 if its keys cannot be fetched, or if a PUT would
        add `jwt` to a token or remove it.
      parameters:
        - { $ref: '#/components/parameters/TokenName' }
        - { $ref: '#/components/parameters/TokenIsNew' }
        - { $ref: '#/components/parameters/Pretty' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/TokenSetting' }
            example: { rights: [{ space: kv, prefix: shop/, read: true, write: true }] }
      responses:
        '200': { $ref: '#/components/responses/Token' }
        '201': { $ref: '#/components/responses/Token' }
        '400': { $ref: '#/components/responses/Problem' }
        '401': { $ref: '#/components/responses/Problem' }
        '403': { $ref: '#/components/responses/Problem' }
        '404': { $ref: '#/components/responses/Problem' }
        '409': { $ref: '#/components/responses/Problem' }
        '412': { $ref: '#/components/responses/Problem' }
        '413': { $ref: '#/components/responses/Problem' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    delete:
      operationId: revokeToken
      tags: [Access]
      summary: Revoke a token
      description: |
        Also ends the open streams of the token. Needs the role `admin`. The response follows when
        every store refuses the token, or after five seconds.
      parameters:
        - { $ref: '#/components/parameters/TokenName' }
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200':
          description: The token is revoked.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Revocation' }
        '400': { $ref: '#/components/responses/Problem' }
        '401': { $ref: '#/components/responses/Problem' }
        '403': { $ref: '#/components/responses/Problem' }
        '404': { $ref: '#/components/responses/Problem' }
        '409': { $ref: '#/components/responses/Problem' }
        '503': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/token:
    get:
      operationId: getOwnToken
      tags: [Access]
      summary: The token of this request
      description: Responds with 404 while requests need no token. For a JWT it has the `subject`, the expanded rights and the expiry.
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200': { $ref: '#/components/responses/Token' }
        '401': { $ref: '#/components/responses/Problem' }
        '404': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/debug/failpoints:
    get:
      operationId: listFailpoints
      tags: [Debug]
      summary: List all failpoints
      description: |
        Without `--enable-failpoints`, all requests for failpoints get 404.
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200':
          description: All failpoints.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/FailpointList' }
        '404': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    delete:
      operationId: clearFailpoints
      tags: [Debug]
      summary: Clear all failpoints
      parameters:
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200':
          description: All failpoints, now without actions. Paused threads continue.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/FailpointList' }
        '404': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /v1/debug/failpoints/{name}:
    get:
      operationId: getFailpoint
      tags: [Debug]
      summary: One failpoint
      parameters:
        - { $ref: '#/components/parameters/FailpointName' }
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200': { $ref: '#/components/responses/Failpoint' }
        '404': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    put:
      operationId: setFailpoint
      tags: [Debug]
      summary: Set a failpoint
      parameters:
        - { $ref: '#/components/parameters/FailpointName' }
        - { $ref: '#/components/parameters/Pretty' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/FailpointSetting' }
            example: { actions: 1*sleep(100)->off }
      responses:
        '200': { $ref: '#/components/responses/Failpoint' }
        '400': { $ref: '#/components/responses/Problem' }
        '404': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
    delete:
      operationId: clearFailpoint
      tags: [Debug]
      summary: Clear a failpoint
      parameters:
        - { $ref: '#/components/parameters/FailpointName' }
        - { $ref: '#/components/parameters/Pretty' }
      responses:
        '200': { $ref: '#/components/responses/Failpoint' }
        '404': { $ref: '#/components/responses/Problem' }
        default: { $ref: '#/components/responses/Problem' }
  /openapi.yaml:
    get:
      operationId: getOpenApiYaml
      tags: [Cluster]
      summary: This document
      responses:
        '200':
          description: This document.
          content:
            application/yaml:
              schema: { type: string, format: binary }
              example: 'openapi: 3.0.3'
        default: { $ref: '#/components/responses/Problem' }
  /openapi.json:
    get:
      operationId: getOpenApiJson
      tags: [Cluster]
      summary: This document in JSON
      responses:
        '200':
          description: This document.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/OpenApiDocument' }
        default: { $ref: '#/components/responses/Problem' }
components:
  securitySchemes:
    bearer: { type: http, scheme: bearer, description: 'The secret of a token, or a JWT.' }
    basic: { type: http, scheme: basic, description: 'Any user name, and the secret of a token or a JWT as the password.' }
  parameters:
    PathKey:
      name: key
      in: path
      required: true
      description: |
        Everything after `/kv/`, percent-decoded once. `/` and `%2F` are equal, `+` is a plus sign,
        and the path is not normalized.
      schema: { type: string, minLength: 1 }
      example: greeting
    PathPrefix:
      name: key
      in: path
      required: true
      description: The prefix of the new key. It must end with `/`; otherwise the response is 405.
      schema: { type: string, minLength: 1 }
      example: posts/
    ValueType:
      name: type
      in: query
      description: Sets the Content-Type of the response without checking the value, and allows Range.
      schema: { type: string, enum: [bytes, json, text, csv, png, jpeg, gif, webp] }
    ByteRange:
      name: Range
      in: header
      description: With `type`, one range such as `bytes=0-99` or `bytes=-8`. Any other is ignored.
      schema: { type: string }
    IfRange:
      name: If-Range
      in: header
      description: The response has the whole value unless this is its ETag.
      schema: { type: string }
    Create:
      name: create
      in: query
      description: A missing key starts as an empty object; false by default.
      schema: { type: boolean }
    ReturnEntry:
      name: return_entry
      in: query
      description: Return the new value too; false by default.
      schema: { type: boolean }
    Key:
      name: key
      in: query
      description: The key as text. A space is `%20` or `+`, and a plus sign is `%2B`.
      schema: { type: string, minLength: 1 }
      example: users/42
    KeyBase64:
      name: key_base64
      in: query
      description: The key as bytes.
      schema: { type: string, minLength: 1 }
    Prefix:
      name: prefix
      in: query
      description: Only keys with this prefix; not together with `start` and `end`.
      schema: { type: string }
      example: users/
    PrefixBase64:
      name: prefix_base64
      in: query
      description: The prefix as bytes.
      schema: { type: string }
    Start:
      name: start
      in: query
      description: The first key of the range; empty means the first of all keys.
      schema: { type: string }
    StartBase64:
      name: start_base64
      in: query
      description: The start as bytes.
      schema: { type: string }
    End:
      name: end
      in: query
      description: The first key after the range; empty means that the range has no end.
      schema: { type: string }
    EndBase64:
      name: end_base64
      in: query
      description: The end as bytes.
      schema: { type: string }
    Limit:
      name: limit
      in: query
      description: The maximum number of entries and common prefixes on a page; 1000 by default.
      schema: { type: integer, format: int32, minimum: 1, maximum: 10000 }
      example: 100
    RecordLimit:
      name: limit
      in: query
      description: The maximum number of locks or versions; 100 by default.
      schema: { type: integer, format: int32, minimum: 1, maximum: 500 }
      example: 20
    ListedKeys:
      name: limit
      in: query
      description: The maximum number of keys to read; 10000 by default.
      schema: { type: integer, format: int64, minimum: 1, maximum: 140737488355328 }
    QueryColumns:
      name: columns
      in: query
      description: The members with their types, with commas; see QueryColumn. A name with a dot is a path.
      schema: { type: string }
      example: 'channel:text,amount:decimal(12,2)'
    QuerySelect:
      name: select
      in: query
      description: The columns of the result, with commas; all of `columns` by default.
      schema: { type: string }
    QueryWhere:
      name: where
      in: query
      description: A condition such as `amount.lt.25`, `channel.is_null` or `channel.in.air,rail`. It may be repeated.
      schema: { type: array, items: { type: string } }
    QueryWhereAny:
      name: where_any
      in: query
      description: A condition as in `where`. It may be repeated, and at least one must be true.
      schema: { type: array, items: { type: string } }
    QueryOrderBy:
      name: order_by
      in: query
      description: The sorting columns with commas, such as `likes.desc,name.asc`. Rows need a `limit`.
      schema: { type: string }
    QueryGroupBy:
      name: group_by
      in: query
      description: The columns whose values form the groups, with commas.
      schema: { type: string }
    QueryAggregates:
      name: aggregates
      in: query
      description: Aggregates with commas, such as `count,sum.amount`.
      schema: { type: string }
    QueryInvalid:
      name: invalid
      in: query
      description: With `null` a value of another type is NULL; `error` by default.
      schema: { type: string, pattern: '^(error|null)$' }
    QueryLimit:
      name: limit
      in: query
      description: The maximum number of rows. With `order_by` it is at most 10000, and also applies to groups.
      schema: { type: integer, format: int64, minimum: 1, maximum: 140737488355328 }
    QueryIndex:
      name: index
      in: query
      description: The index to use, or `none` for a scan. By default each region chooses.
      schema: { type: string, minLength: 1, maxLength: 256 }
    IndexName:
      name: name
      in: path
      required: true
      description: The name of the index, which queries, errors and metrics show. `none` cannot be declared.
      schema: { type: string, pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$' }
      example: email
    RangeCount:
      name: count
      in: query
      description: The number of parts to aim at; 16 by default.
      schema: { type: integer, format: int32, minimum: 1, maximum: 10000 }
      example: 16
    Cursor:
      name: cursor
      in: query
      description: The `next_cursor` of the previous page, unchanged.
      schema: { type: string }
    Reverse:
      name: reverse
      in: query
      description: Read in descending order; false by default.
      schema: { type: boolean }
    KeysOnly:
      name: keys_only
      in: query
      description: Return keys without values; false by default.
      schema: { type: boolean }
    Stream:
      name: stream
      in: query
      description: |
        Send the whole range as lines, instead of one page; false by default. It does not go with
        `limit`. The timeout applies to each of the pages that the node reads for it.
      schema: { type: boolean }
    Delimiter:
      name: delimiter
      in: query
      description: |
        Keys that contain it after the prefix are combined into one common prefix, like the files of
        a folder.
      schema: { type: string, minLength: 1 }
      example: /
    DelimiterBase64:
      name: delimiter_base64
      in: query
      description: The delimiter as bytes.
      schema: { type: string, minLength: 1 }
    Consistency:
      name: consistency
      in: query
      description: |
        `linearizable`, the default, sees every write that was acknowledged before the request.
        `stale` may miss writes of the last `max_staleness_seconds`. `eventual` accepts the data of
        a replica at any age, also after a restart without a majority. Versioned keys are always
        read at one version, whose retention this does not extend.
      schema: { $ref: '#/components/schemas/ReadConsistency' }
      example: stale
    MaxStalenessSeconds:
      name: max_staleness_seconds
      in: query
      description: |
        Only with `consistency=stale`; 10 by default. A replica whose data may be older asks its
        leader, and responds with 503 `replica_too_stale` if there is none.
      schema: { type: integer, format: int32, minimum: 1, maximum: 3600 }
      example: 5
    Replica:
      name: replica
      in: query
      description: |
        The replica that serves the read: the `leader`, a `follower`, or `any`, which prefers the
        node that receives the request. The default is `leader`, and `any` with `stale` and
        `eventual`. For a linearizable read of raw keys a follower first asks the leader for its
        commit index. For versioned keys it needs `stale`, `eventual` or `at`. A missing follower is
        503 `no_follower`.
      schema: { $ref: '#/components/schemas/ReplicaChoice' }
      example: any
    BatchReplica:
      name: replica
      in: query
      description: Only with `at`. The replica that serves the reads, as for a single read.
      schema: { $ref: '#/components/schemas/ReplicaChoice' }
    MinVersion:
      name: min_version
      in: query
      description: |
        A `version` from an earlier response, which the read must include. A replica that has not
        reached it waits until the request times out (`replica_too_stale`). A version that the
        region has not reached yet is `invalid_argument`; after a split it makes the read
        linearizable instead. Versions of different regions cannot be compared. A response from
        several regions has the highest of their versions. For versioned keys it is a version of
        `/v1/kv` and excludes `at`; a replica that lacks it passes the read to the leader.
      schema: { type: string, pattern: '^(0|[1-9][0-9]{0,18})$' }
      example: '412'
    TimeoutMs:
      name: timeout_ms
      in: query
      description: The timeout in milliseconds, instead of Request-Timeout.
      schema: { type: integer, format: int32, minimum: 1, maximum: 600000 }
      example: 2000
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      description: |
        1 to 255 characters that name this request, such as a UUID. However often it is sent in 24
        hours, it takes effect once and gets the first response, even an error. Repeat the request
        byte for byte. A different request with the same name is 422 if it has the same first or
        least key. A name in quotes (RFC 8941, without parameters) may contain spaces.
        `X-Idempotency-Key` is a second spelling, which counts if this header is missing.
      schema: { type: string, minLength: 1, maxLength: 255, pattern: '^([!#-~][!-~]*|"[ !#-\[\]-~]+")$' }
      example: 8e03978e-40d5-43e8-bc93-6894a57f9324
    TxnId:
      name: txn_id
      in: path
      required: true
      description: From beginTxn, or from a response with `outcome_unknown`.
      schema: { type: string, minLength: 1 }
      example: B2JhbGFuY2UJcGF5bWVudC0xJAshSZa2cSU
    OpenTxn:
      name: txn
      in: query
      description: |
        The `txn_id` from beginTxn. The request becomes a step of that transaction, and sees its
        writes. Not with `at`, `stream`, `return_previous`, consistency options, conditions or an
        Idempotency-Key.
      schema: { type: string, minLength: 1 }
    Lock:
      name: lock
      in: query
      description: |
        With `txn`, locks the key and reads its newest value; in a batch, that of each `get`. A key
        without a value is locked too. It needs the rights to read and to write. It also takes a
        mode, for which generated clients use `lock_mode` of KvOp.
      schema: { type: boolean }
    LockWaitSeconds:
      name: wait_seconds
      in: query
      description: |
        How long an open transaction waits for locks, in addition to the request timeout; 20 by
        default. Then the response is 409 `lock_timeout`.
      schema: { type: integer, format: int32, minimum: 0, maximum: 300 }
    TtlSeconds:
      name: ttl_seconds
      in: query
      description: The time to live in seconds, from the time of the write. By default a value never expires.
      schema: { type: integer, format: int64, minimum: 1, maximum: 3153600000 }
      example: 60
    IfEtag:
      name: if_etag
      in: query
      description: The etag that the value must have, or `*` for any.
      schema: { type: string }
    ReturnPrevious:
      name: return_previous
      in: query
      description: Return the previous value too; false by default.
      schema: { type: boolean }
    Encoding:
      name: encoding
      in: query
      description: |
        With `base64` the response has `X_base64` for text too. With `json` it has `value_json`,
        unless a value is not JSON, is `null`, or has more than 32 levels, a lone surrogate or a
        number beyond the range of a double.
      schema: { type: string, enum: [base64, json] }
    Pretty:
      name: pretty
      in: query
      description: Indent the JSON; false by default.
      schema: { type: boolean }
    SafeToStop:
      name: safe_to_stop
      in: query
      description: The number of a store. The request fails with 503 `store_needed` unless every region stays writable without it, and no `restart_problem` would keep it from returning. After a success, other such requests count the store as stopping for two minutes, or until it restarts or its drain is ended. A removed store may always stop.
      schema: { type: integer, format: int64, minimum: 1, maximum: 4294967295 }
    Serving:
      name: serving
      in: query
      description: Check whether the node serves clients; false by default.
      schema: { type: boolean }
    Verbose:
      name: verbose
      in: query
      description: Return a line for each check; false by default.
      schema: { type: boolean }
    ProblemCode:
      name: code
      in: path
      required: true
      description: The `code` of a problem.
      schema: { type: string }
      example: key_not_found
    StoreId:
      name: store_id
      in: path
      required: true
      description: The number of the store in its cluster.
      schema: { type: string, pattern: '^[1-9][0-9]{0,8}$' }
      example: '3'
    Space:
      name: space
      in: query
      description: The key space of `key`, either `raw` (the default) or `kv`.
      schema: { type: string, pattern: '^(raw|kv)$' }
    BackupSpace:
      name: space
      in: query
      description: Only this key space, either `kv` or `raw`; both by default.
      schema: { type: string, pattern: '^(raw|kv)$' }
    BackupAt:
      name: at
      in: query
      description: Save the state at this `version` instead of the newest. `getVersion` converts a time into one.
      schema: { type: string, pattern: '^[0-9]{1,20}$' }
    BackupSince:
      name: since
      in: query
      description: The `version` of an earlier backup of this cluster, of any age. Versioned values up to it are left out.
      schema: { type: string, pattern: '^[0-9]{1,20}$' }
    BackupWithTokens:
      name: with_tokens
      in: query
      description: With `false`, the backup lacks the digests and rules of the tokens. It has them by default.
      schema: { type: boolean }
    ArchiveAfter:
      name: after
      in: query
      description: A `cursor` of listBackupChanges. If the response would not follow it in the same history, it is 410 `history_lost`.
      schema: { type: string }
    ArchiveStored:
      name: stored
      in: query
      description: The newest version that the client can restore, for `survival` in listStores and for the metrics.
      schema: { type: string, pattern: '^[0-9]{1,20}$' }
    BackupCursor:
      name: cursor
      in: query
      description: The `cursor` of the last checkpoint line, without other parameters.
      schema: { type: string }
    RestoreReplace:
      name: replace
      in: query
      description: Overwrite and delete the keys that the range has. Otherwise it must be empty.
      schema: { type: boolean }
    RestoreMore:
      name: more
      in: query
      description: Keep the range closed, because an incremental backup follows.
      schema: { type: boolean }
    RestoreDryRun:
      name: dry_run
      in: query
      description: Only count the differences between a full backup and the cluster.
      schema: { type: boolean }
    RestoreWithSettings:
      name: with_settings
      in: query
      description: Also restore `history_seconds`, if the backup has it.
      schema: { type: boolean }
    RestoreWithTokens:
      name: with_tokens
      in: query
      description: Also add the tokens of the backup, even those that were revoked since. Existing tokens stay as they are. The cluster must have an admin token already.
      schema: { type: boolean }
    RestoreOpen:
      name: open
      in: query
      description: Let a cluster without tokens restore keys that needed a token, and serve them to every client.
      schema: { type: boolean }
    RestoreIgnoreClock:
      name: ignore_clock
      in: query
      description: Accept a backup whose version lies in the future of the cluster.
      schema: { type: boolean }
    ContinuedRestoreId:
      name: restore_id
      in: query
      description: Only continue this restore; 404 `restore_not_found` if it has ended.
      schema: { type: string, pattern: '^[0-9]{1,20}$' }
    RestoreId:
      name: restore_id
      in: path
      required: true
      description: The id from listRestores.
      schema: { type: string, pattern: '^[0-9]{1,20}$' }
      example: '464200000000000007'
    AskedStore:
      name: store
      in: query
      description: Asks only this store. If it does not answer, the response is 503.
      schema: { type: integer, format: int64, minimum: 1, maximum: 4294967295 }
      example: 1
    FindingLimit:
      name: limit
      in: query
      description: The most entries to list; 100 by default.
      schema: { type: integer, format: int32, minimum: 1, maximum: 1000 }
    SinceTime:
      name: since
      in: query
      description: The earliest time to list, as in `2026-12-24T18:00:00Z` (RFC 3339).
      schema: { type: string }
    UntilTime:
      name: until
      in: query
      description: The latest time to list.
      schema: { type: string }
    EventName:
      name: event
      in: query
      description: Lists only the events of this name.
      schema: { type: string }
      example: unclean_start
    EventLevel:
      name: level
      in: query
      description: The lowest level that is listed, `notice` (the default) or `warning`.
      schema: { type: string, pattern: '^(notice|warning)$' }
      example: warning
    ProfileSeconds:
      name: seconds
      in: query
      description: How long the node takes samples; 10 by default.
      schema: { type: integer, format: int32, minimum: 1, maximum: 60 }
      example: 10
    CallerName:
      name: token
      in: query
      description: Only the requests of the token with this name.
      schema: { type: string }
      example: shop
    WithWatches:
      name: watches
      in: query
      description: Also list watches.
      schema: { type: boolean }
      example: true
    RunningRequestId:
      name: id
      in: path
      required: true
      description: The `id` in `/v1/requests`. The problem for any other is `request_not_found`.
      schema: { type: string }
      example: 2-mvc3k1ab-0-1z141z7
    BusyKeyLimit:
      name: limit
      in: query
      description: The number of keys; 20 by default.
      schema: { type: integer, format: int32, minimum: 0, maximum: 100 }
      example: 5
    RegionLimit:
      name: limit
      in: query
      description: The maximum number of regions on a page; 1000 by default.
      schema: { type: integer, format: int32, minimum: 1, maximum: 1000 }
      example: 100
    RegionId:
      name: region_id
      in: path
      required: true
      description: The number of the region.
      schema: { type: string, pattern: '^[1-9][0-9]{0,18}$' }
      example: '1'
    TokenName:
      name: name
      in: path
      required: true
      description: The name of the token.
      schema: { type: string, pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$' }
      example: shop
    QuotaName:
      name: name
      in: path
      required: true
      description: The name of the quota, which errors, events and metrics show.
      schema: { type: string, pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$' }
      example: shop
    TokenLimit:
      name: limit
      in: query
      description: The maximum number of tokens on a page; 1000 by default.
      schema: { type: integer, format: int32, minimum: 1, maximum: 1000 }
      example: 100
    TokenIsNew:
      name: If-None-Match
      in: header
      description: '`*` if the token must not exist yet.'
      schema: { type: string, pattern: '^\*$' }
    FailpointName:
      name: name
      in: path
      required: true
      description: The name of the failpoint, as in the list.
      schema: { type: string }
      example: log.sync
    StateLock:
      name: state_lock
      in: query
      description: |
        For Terraform's `http` backend: takes or releases the lock with this key, which ends in
        `.lock`. The body is a JSON object with an `ID`. Another holder is 409 `state_lock_conflict`.
        A DELETE without a body releases the lock of any holder.
      schema: { type: boolean }
    StateLockId:
      name: ID
      in: query
      description: Write only while this id holds the `state_lock` of the key; otherwise 409 `state_lock_conflict`.
      schema: { type: string }
    OrKey:
      name: or_key
      in: query
      description: A further key. It may be repeated, up to 64 keys and ranges in all.
      schema: { type: array, items: { type: string } }
    OrKeyBase64:
      name: or_key_base64
      in: query
      description: A further key, in base64.
      schema: { type: array, items: { type: string } }
    OrPrefix:
      name: or_prefix
      in: query
      description: A further prefix. It may be repeated, up to 64 keys and ranges in all.
      schema: { type: array, items: { type: string } }
    OrPrefixBase64:
      name: or_prefix_base64
      in: query
      description: A further prefix, in base64.
      schema: { type: array, items: { type: string } }
    Since:
      name: since
      in: query
      description: The last version that the client has. Only later changes follow; by default those from now on.
      schema: { type: string, pattern: '^[0-9]{1,20}$' }
    Previous:
      name: previous
      in: query
      description: Add the value that each change replaces; false by default.
      schema: { type: boolean }
    Matching:
      name: matching
      in: query
      description: |
        A JSON object with the `columns`, `where` and `where_any` of a query, in at most 1024 bytes.
        The node may then leave out commits in which no row meets these conditions, before or after
        its change.
      schema: { type: string }
    Initial:
      name: initial
      in: query
      description: Begin with the present entries, in `snapshot` events; false by default. Not with `since`.
      schema: { type: boolean }
    LastEventId:
      name: Last-Event-ID
      in: header
      description: What a browser sends when it reconnects. It overrides `since` and `initial`.
      schema: { type: string, pattern: '^[0-9]{0,20}$' }
    WaitSeconds:
      name: wait_seconds
      in: query
      description: How long to wait for a commit, in addition to the request timeout; 30 by default.
      schema: { type: integer, format: int32, minimum: 0, maximum: 600 }
    At:
      name: at
      in: query
      description: |
        Read the state at this `version` instead of the newest. `getVersion` converts a time into
        one. If no leader is found, a replica that has the version serves a get, a scan or a count.
        `latest` is the newest, at which a `cursor` continues even if its own version has expired.
      schema: { type: string, pattern: '^([0-9]{1,20}|latest)$' }
    Time:
      name: time
      in: query
      description: |
        A point in time (RFC 3339) that is not in the future, by the clock of the service.
      schema: { type: string, format: date-time }
    AgeSeconds:
      name: age_seconds
      in: query
      description: A point in time, as its distance from now. Not together with `time`.
      schema: { type: integer, format: int64, minimum: 0, maximum: 3153600000 }
    IfVersion:
      name: if_version
      in: query
      description: 'The version that the value must have, `*` for any, or `0` for a missing key.'
      schema: { type: string }
    VersionMatch:
      name: If-Match
      in: header
      description: |
        `*` for any value, or the allowed versions. Quotes may be omitted.
      schema: { type: string }
      example: '"464200000000000000"'
    VersionNoneMatch:
      name: If-None-Match
      in: header
      description: '`*` if the key must have no value, or the versions that it must not have.'
      schema: { type: string }
      example: '"464200000000000000"'
    IfMatch:
      name: If-Match
      in: header
      description: |
        `*` for any value, or the allowed etags. Quotes may be omitted. With If-None-Match both
        conditions must be true. A weak tag (`W/"…"`) never matches: proxies that compress responses
        change an etag into a weak one, or append `-gzip`.
      schema: { type: string }
      example: '"a61d53a7d9ee8a8ea9dbd7a9b4aa8c7f"'
    IfNoneMatch:
      name: If-None-Match
      in: header
      description: '`*` if the key must have no value, or the etags that it must not have.'
      schema: { type: string }
      example: '"a61d53a7d9ee8a8ea9dbd7a9b4aa8c7f"'
  headers:
    Challenge:
      description: The schemes Bearer and Basic, with 401 and when `/readyz` hides its details.
      schema: { type: string }
    ETag:
      description: A hash of the value, as 32 hexadecimal digits in quotes.
      schema: { type: string }
    VersionTag:
      description: The version of the value, in quotes. Absent for an open transaction's own write.
      schema: { type: string }
    ExpiresAt:
      description: When the key expires. Absent if it never does.
      schema: { type: string, format: date-time }
    ReadVersion:
      description: |
        The index of the last log entry that the data includes, if the request has `consistency`,
        `replica` or `min_version`.
      schema: { type: string }
      example: '412'
    KvReadVersion:
      description: |
        The version whose state the response shows, if the request has `consistency`, `replica` or
        `min_version`.
      schema: { type: string }
      example: '464200000000000007'
    NextCursor:
      description: The `next_cursor` of a page in Arrow. It is absent on the last page.
      schema: { type: string }
      example: AVQFc2hvcC8
    UsedIndex:
      description: The index that the page has used. A stream reports its first page.
      schema: { type: string }
      example: email
    StreamVersion:
      description: The version of the state that a stream or a query shows. A page of a scan has it in its body.
      schema: { type: string }
      example: '464200000000000007'
    StalenessMs:
      description: |
        For a stale read, the maximum age of the data in milliseconds: it includes every write that
        was acknowledged earlier.
      schema: { type: string }
      example: '340'
    ServedBy:
      description: |
        The store whose data the response contains, even if another node forwarded the request.
        Problems that depend on the data (`key_not_found`, `precondition_failed`) have it too. If
        several stores served a batch, it is the store of the last operations.
      schema: { type: string }
      example: store=3 role=leader
    Replayed:
      description: '`true` if the response is that of an earlier request with this Idempotency-Key.'
      schema: { type: string }
      example: 'true'
    AcceptRanges:
      description: '`bytes` with `type`, otherwise `none`.'
      schema: { type: string }
    ContentRange:
      description: With 206 and 416, the part of the value and its whole size.
      schema: { type: string }
    Sandbox:
      description: With `type`, always `sandbox`.
      schema: { type: string }
    Location:
      description: The address of the new key, relative to that of the request.
      schema: { type: string }
    Allow:
      description: 'With 405, the methods that the path supports.'
      schema: { type: string }
    RetryAfter:
      description: 'With `retry: same_request`, the number of seconds to wait.'
      schema: { type: string }
      example: '1'
    AcceptPatch:
      description: 'With 415 for a PATCH, the media types that it takes.'
      schema: { type: string }
    AcceptEncoding:
      description: 'With 415 for a Content-Encoding, `identity` or `gzip, identity`.'
      schema: { type: string }
  responses:
    Problem:
      description: Any error.
      headers:
        Allow: { $ref: '#/components/headers/Allow' }
        Accept-Encoding: { $ref: '#/components/headers/AcceptEncoding' }
        Accept-Patch: { $ref: '#/components/headers/AcceptPatch' }
        Content-Range: { $ref: '#/components/headers/ContentRange' }
        WWW-Authenticate: { $ref: '#/components/headers/Challenge' }
        Retry-After: { $ref: '#/components/headers/RetryAfter' }
        Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
        Martlet-Replayed: { $ref: '#/components/headers/Replayed' }
        Martlet-Read-Version: { $ref: '#/components/headers/ReadVersion' }
        Martlet-Staleness-Ms: { $ref: '#/components/headers/StalenessMs' }
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: /problems/key_not_found
            title: Key not found
            status: 404
            code: key_not_found
            detail: Nothing is stored under this key, or its value has expired. /v1/kv and /v1/raw/kv have separate keys.
            retry: 'no'
            request_id: 01JD9Q7M3W
    Patched:
      description: The patch was committed at this version.
      headers:
        ETag: { $ref: '#/components/headers/VersionTag' }
        Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
        Martlet-Replayed: { $ref: '#/components/headers/Replayed' }
      content:
        application/json:
          schema: { $ref: '#/components/schemas/PatchResult' }
    Written:
      description: The write was committed at this version.
      headers:
        ETag: { $ref: '#/components/headers/VersionTag' }
        Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
        Martlet-Replayed: { $ref: '#/components/headers/Replayed' }
      content:
        application/json:
          schema: { $ref: '#/components/schemas/WriteResult' }
          example: { version: '464200000000000007' }
    TxnState:
      description: The state of the open transaction.
      headers:
        Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
        Martlet-Replayed: { $ref: '#/components/headers/Replayed' }
      content:
        application/json:
          schema: { $ref: '#/components/schemas/TxnOutcome' }
          example: { txn_id: CGFjY3QvYWRhKQIAAAGi, state: open, expires_at: '2027-01-15T08:00:30.000Z' }
    RawWritten:
      description: The write is durable. 201 only with `If-None-Match` or `if_absent`.
      headers:
        ETag: { $ref: '#/components/headers/ETag' }
        Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
      content:
        application/json:
          schema: { $ref: '#/components/schemas/RawWriteResult' }
          example: { etag: a61d53a7d9ee8a8ea9dbd7a9b4aa8c7f }
    RawDeleted:
      description: The key has no value now, and this is durable.
      headers:
        Martlet-Served-By: { $ref: '#/components/headers/ServedBy' }
      content:
        application/json:
          schema: { $ref: '#/components/schemas/RawDeleteResult' }
          example: { previous: { key: users/42, value: ada } }
    StoreList:
      description: All stores of the cluster.
      content:
        application/json:
          schema: { $ref: '#/components/schemas/StoreList' }
    Token:
      description: The token.
      content:
        application/json:
          schema: { $ref: '#/components/schemas/Token' }
    RegionList:
      description: Regions in the order of their keys.
      content:
        application/json:
          schema: { $ref: '#/components/schemas/RegionList' }
    Region:
      description: The state of the region.
      content:
        application/json:
          schema: { $ref: '#/components/schemas/Region' }
    Failpoint:
      description: The state of the failpoint.
      content:
        application/json:
          schema: { $ref: '#/components/schemas/Failpoint' }
    Text:
      description: Lines of text.
      headers:
        WWW-Authenticate: { $ref: '#/components/headers/Challenge' }
      content:
        text/plain:
          schema: { type: string }
          example: ok
  schemas:
    RawOpKind:
      type: string
      enum: [get, put, delete, cas, scan, count, delete_range, touch, increment, unlock, merge, patch, insert]
      example: put
    KvEntry:
      type: object
      description: A key with its value. No value with `keys_only`.
      properties:
        key: { type: string }
        key_base64: { type: string }
        value: { type: string }
        value_base64: { type: string }
        value_json: {}
        version: { type: string, description: The version of the write. An open transaction's own writes have neither version nor expiry yet. }
        expires_at: { type: string, format: date-time, description: Absent if the value never expires. }
      example: { key: users/42, value: ada, version: '464200000000000000' }
    KvWrite:
      type: object
      properties:
        key: { type: string, minLength: 1 }
        key_base64: { type: string, minLength: 1 }
        value: { type: string }
        value_base64: { type: string }
        value_json: {}
        ttl_seconds: { type: integer, format: int64, minimum: 1, maximum: 3153600000 }
        if_version: { type: string, description: 'The version that the value must have, `*` for any, or `0` for a missing key.' }
        if_absent: { type: boolean, description: Write only if the key has no value. }
        return_previous: { type: boolean, description: Return the previous value too. }
      additionalProperties: false
      example: { key: users/42, value: ada, ttl_seconds: 3600 }
    KvTouch:
      type: object
      properties:
        key: { type: string, minLength: 1 }
        key_base64: { type: string, minLength: 1 }
        ttl_seconds: { type: integer, format: int64, minimum: 1, maximum: 3153600000 }
        persist: { type: boolean, description: 'True: the value never expires.' }
        if_version: { type: string }
        if_absent: { type: boolean }
      additionalProperties: false
      example: { key: sessions/9, ttl_seconds: 60 }
    KvIncrement:
      type: object
      properties:
        key: { type: string, minLength: 1 }
        key_base64: { type: string, minLength: 1 }
        delta: { type: integer, format: int64, description: 1 by default. }
        ttl_seconds: { type: integer, format: int64, minimum: 1, maximum: 3153600000 }
        if_version: { type: string }
        if_absent: { type: boolean }
      additionalProperties: false
      example: { key: hits, delta: 1 }
    KvTouchResult:
      type: object
      required: [version]
      properties:
        expires_at: { type: string, format: date-time, description: Absent if the value never expires. }
        version: { type: string, description: 'The version of the write, which is also the etag of the value.' }
      example: { expires_at: '2027-01-15T08:01:00.000Z', version: '464200000000000007' }
    KvNumber:
      type: object
      required: [value, version]
      properties:
        value: { type: string, description: 'The new number, as text.' }
        expires_at: { type: string, format: date-time, description: Absent if the value never expires. }
        version: { type: string }
      example: { value: '8', version: '464200000000000007' }
    PatchResult:
      type: object
      required: [version]
      properties:
        version: { type: string }
        expires_at: { type: string, format: date-time, description: Absent if the value never expires. }
        entry: { $ref: '#/components/schemas/KvEntry' }
        previous: { $ref: '#/components/schemas/KvEntry' }
      example: { version: '464200000000000007' }
    InsertResult:
      type: object
      required: [version]
      properties:
        key: { type: string }
        key_base64: { type: string }
        version: { type: string }
      example: { key: posts/00464200000000000006, version: '464200000000000007' }
    WriteResult:
      type: object
      required: [version]
      properties:
        version: { type: string, description: 'The version of the write, which is also the etag of the value.' }
        previous: { $ref: '#/components/schemas/KvEntry' }
      example: { version: '464200000000000007' }
    KvPage:
      type: object
      required: [entries, version]
      properties:
        entries: { type: array, items: { $ref: '#/components/schemas/KvEntry' } }
        common_prefixes:
          type: array
          description: Only with `delimiter`.
          items: { $ref: '#/components/schemas/RawPrefix' }
        next_cursor: { type: string, description: Absent on the last page. }
        version: { type: string, description: The version of the snapshot that all pages show. }
      example: { entries: [{ key: a, value: '1', version: '7' }], version: '9' }
    KeyChange:
      type: object
      description: What a transaction has done to one key. No values with `keys_only`.
      required: [kind]
      properties:
        kind: { type: string, description: '`put`, `delete` or `expire`.' }
        key: { type: string }
        key_base64: { type: string }
        value: { type: string }
        value_base64: { type: string }
        value_json: {}
        expires_at: { type: string, format: date-time, description: Absent if the value never expires. }
        previous: { $ref: '#/components/schemas/KvEntry' }
      example: { kind: put, key: users/42, value: ada, previous: { value: eve, version: '7' } }
    CommitChanges:
      type: object
      required: [version, changes]
      properties:
        version: { type: string }
        changes: { type: array, description: In the order of their keys., items: { $ref: '#/components/schemas/KeyChange' } }
      example: { version: '9', changes: [{ kind: delete, key: users/42 }] }
    CommitList:
      type: object
      required: [commits, version]
      properties:
        commits: { type: array, items: { $ref: '#/components/schemas/CommitChanges' } }
        version: { type: string, description: 'No change up to this version is missing. It is the next `since`.' }
      example: { commits: [], version: '9' }
    ChangeSegment:
      type: object
      required: [commits, version, cluster, cursor, more]
      properties:
        commits: { type: array, items: { $ref: '#/components/schemas/CommitChanges' } }
        version: { type: string, description: No change up to this version is missing. }
        cluster: { type: string, description: The id of the cluster. }
        cursor: { type: string, description: 'The next `after`.' }
        more: { type: boolean, description: Whether the response ends before the present. }
      example: { commits: [], version: '9', cluster: 7f3a, cursor: 9_0_7f3a, more: false }
    WatchEvent:
      type: object
      required: [event]
      properties:
        event: { type: string, description: '`snapshot`, `progress`, `commit` or `problem`.' }
        version: { type: string, description: 'Where to resume, except in a `snapshot`. A `problem` before the first `progress` has none.' }
        entries: { type: array, description: Of a snapshot., items: { $ref: '#/components/schemas/KvEntry' } }
        changes: { type: array, description: Of a commit., items: { $ref: '#/components/schemas/KeyChange' } }
        problem: { $ref: '#/components/schemas/Problem' }
      example: { event: progress, version: '9' }
    TableQuery:
      type: object
      additionalProperties: false
      properties:
        prefix: { type: string }
        prefix_base64: { type: string }
        start: { type: string }
        start_base64: { type: string }
        end: { type: string }
        end_base64: { type: string }
        at:
          type: string
          pattern: '^([0-9]{1,20}|latest)$'
          description: |
            The version to read; by default that of the cursor, or else the newest. With `latest` a
            cursor continues from the same position at the newest version. A row whose sorting
            columns have changed may then be repeated or missed.
        cursor: { type: string, description: The `next_cursor` of the previous page. }
        limit:
          type: integer
          format: int64
          minimum: 1
          maximum: 140737488355328
          description: The maximum number of rows on this page. With `order_by` it is at most 10000, and also applies to groups.
        columns: { type: array, maxItems: 2048, items: { $ref: '#/components/schemas/QueryColumn' } }
        select:
          type: array
          maxItems: 2048
          description: The columns of the result, also `_key`, `_version` and the whole `_value`; all of `columns` by default.
          items: { type: string }
        where:
          type: array
          maxItems: 64
          description: The conditions, which must all be true.
          items: { $ref: '#/components/schemas/QueryCondition' }
        where_any:
          type: array
          minItems: 1
          maxItems: 64
          description: Further conditions, of which at least one must be true.
          items: { $ref: '#/components/schemas/QueryCondition' }
        order_by:
          type: array
          maxItems: 16
          description: The sorting columns. NULL comes last, and ties ascend by key. Rows need a `limit`.
          items: { $ref: '#/components/schemas/QueryOrder' }
        group_by: { type: array, maxItems: 16, items: { type: string } }
        aggregates: { type: array, maxItems: 64, items: { $ref: '#/components/schemas/QueryAggregate' } }
        invalid:
          type: string
          pattern: '^(error|null)$'
          description: With `null` a value of another type is NULL; `error` by default.
        index: { type: string, minLength: 1, maxLength: 256, description: 'The index to use, or `none` for a scan. By default each region chooses.' }
        paged: { type: boolean, description: Gives a full page of sorted rows or groups a `next_cursor`. }
      example:
        prefix: shop/orders/
        columns: [{ name: channel, type: text }, { name: amount, type: 'decimal(12,2)' }]
        where: [{ column: amount, op: lt, value: '25' }]
        group_by: [channel]
        aggregates: [{ op: count }, { op: sum, column: amount }]
    QueryColumn:
      type: object
      additionalProperties: false
      required: [name, type]
      properties:
        name: { type: string, description: 'A member such as `city` or `user.name`, `_key` or `_version`; with `path`, any other name. `_value` also reads a value that is no object.' }
        type:
          type: string
          description: |
            `int64`, `decimal(p,s)`, `decimal`, `float64`, `text`, `bool`, `date`, `timestamp`,
            `timestamp_ntz` (without a zone), `timestamp_ns` (with nine digits; text in Arrow),
            `text_lower` (text with A to Z lowered), `bytes` or `json`. A missing member and `null` are NULL.
        path: { type: string, description: 'The member, if it is not the name: `user.name`, `tags.0`, or a JSON Pointer such as `/user/name`.' }
      example: { name: amount, type: 'decimal(12,2)' }
    QueryCondition:
      type: object
      additionalProperties: false
      required: [column, op]
      properties:
        column: { type: string }
        op:
          type: string
          description: |
            `eq`, `ne`, `lt`, `le`, `gt`, `ge`, `in`, `prefix`, `contains`, `is_null` or `not_null`.
            Only the last two go with `decimal`, and the last three with `json`. `contains` finds a
            part of a `text`, or a string or a number in a `json` array.
        value: { type: string, description: 'The constant. It is a string for all types, so that no client rounds it.' }
        values: { type: array, items: { type: string }, description: The constants of `in`. }
      example: { column: amount, op: lt, value: '25' }
    RowFilter:
      type: object
      description: The conditions that select rows, as in TableQuery. It needs at least one in `where` or `where_any`.
      additionalProperties: false
      properties:
        columns: { type: array, maxItems: 2048, items: { $ref: '#/components/schemas/QueryColumn' } }
        where:
          type: array
          maxItems: 64
          description: The conditions, which must all be true.
          items: { $ref: '#/components/schemas/QueryCondition' }
        where_any:
          type: array
          minItems: 1
          maxItems: 64
          description: Further conditions, of which at least one must be true.
          items: { $ref: '#/components/schemas/QueryCondition' }
        invalid:
          type: string
          pattern: '^(error|null)$'
          description: With `null` a value of another type is NULL; `error` by default.
      example: { columns: [{ name: state, type: text }], where: [{ column: state, op: eq, value: new }] }
    QueryOrder:
      type: object
      additionalProperties: false
      required: [column]
      properties:
        column: { type: string, description: 'With groups, a column of the result, such as `sum_amount`.' }
        descending: { type: boolean }
      example: { column: amount, descending: true }
    QueryAggregate:
      type: object
      additionalProperties: false
      required: [op]
      properties:
        op: { type: string, description: '`count`, `sum`, `avg`, `min` or `max`. All of them skip NULL.' }
        column: { type: string, description: 'Without it, `count` counts the rows.' }
        name: { type: string, description: 'The name in the result; such as `sum_amount` by default.' }
      example: { op: sum, column: amount }
    QueryPage:
      type: object
      required: [rows, scanned, version]
      properties:
        rows:
          type: array
          description: The numbers have all their digits, which some JSON libraries round. `_version` is a string, unless `columns` declares it.
          items: { type: object, additionalProperties: {} }
        scanned: { type: integer, format: int64, description: The number of rows that were evaluated. }
        version: { type: string, description: The version of the snapshot that all pages show. }
        next_cursor: { type: string, description: Absent on the last page. }
        missing_columns:
          type: array
          description: The used columns that none of these keys has. Check their spelling. Absent if an index has selected the rows, or `_key` those of a `paged` query.
          items: { type: string }
        index: { type: string, description: 'The index that was used, if any.' }
      example: { rows: [{ channel: air, count: 2, sum_amount: 10.3 }], scanned: 3, version: '9' }
    ColumnList:
      type: object
      required: [columns, scanned, skipped, more, truncated, version]
      properties:
        columns: { type: array, items: { $ref: '#/components/schemas/ListedColumn' } }
        scanned: { type: integer, format: int64, description: The number of keys that were read. }
        skipped: { type: integer, format: int64, description: How many of their values were no JSON object. }
        more: { type: boolean, description: Whether `limit` was reached before the end of the range. }
        truncated:
          type: boolean
          description: |
            Whether members are left out: beyond 1000 top-level or 1000 nested ones, beyond the
            limits of a path, or with the name `_key` or `_version`.
        version: { type: string }
      example: { columns: [{ name: id, type: int64, count: 3 }], scanned: 3, skipped: 0, more: false, truncated: false, version: '9' }
    ListedColumn:
      type: object
      required: [name, type, count]
      properties:
        name: { type: string }
        path: { type: string, description: Only for a nested member. }
        type: { type: string, description: See QueryColumn. }
        count: { type: integer, format: int64, description: The number of values other than `null`. }
      example: { name: user.name, path: user.name, type: text, count: 3 }
    RangeParts:
      type: object
      required: [ranges, version]
      properties:
        ranges: { type: array, items: { $ref: '#/components/schemas/RangePart' } }
        version: { type: string }
      example: { ranges: [{ start: shop/, end: shop/7, bytes: 4100 }, { start: shop/7, end: shop0, bytes: 4000 }], version: '9' }
    RangePart:
      type: object
      required: [bytes]
      properties:
        start: { type: string, description: Absent if the part has no lower bound. }
        start_base64: { type: string }
        end: { type: string, description: Absent if the part has no upper bound. }
        end_base64: { type: string }
        bytes: { type: integer, format: int64, description: 'An estimate of all stored versions, without compression.' }
      example: { start: shop/, end: shop/7, bytes: 4100 }
    KvKeyCount:
      type: object
      required: [count, version]
      properties:
        count: { type: integer, format: int64 }
        version: { type: string, description: The version of the snapshot. }
      example: { count: 412, version: '9' }
    KvRangeDeleted:
      type: object
      required: [count, dry_run, version]
      properties:
        count: { type: integer, format: int64 }
        dry_run: { type: boolean }
        version: { type: string }
      example: { count: 12, dry_run: false, version: '9' }
    Snapshot:
      type: object
      required: [version]
      properties:
        version: { type: string, description: The version for `at`. }
      example: { version: '464200000000000007' }
    Undo:
      type: object
      description: |
        `key`, or bounds, or `all`; and `version` or `time`.
      properties:
        key: { type: string, minLength: 1 }
        key_base64: { type: string, minLength: 1 }
        prefix: { type: string }
        prefix_base64: { type: string }
        start: { type: string }
        start_base64: { type: string }
        end: { type: string }
        end_base64: { type: string }
        all: { type: boolean, description: Every key. }
        version: { type: string, description: 'The state to restore, as for `at`.' }
        time: { type: string, format: date-time, description: The same as a point in time. }
        until:
          type: string
          description: Keys that were changed after this version keep their values. Without it all changes are undone.
        dry_run: { type: boolean, description: Only report what would change. }
      additionalProperties: false
      example: { prefix: users/, version: '464200000000000000' }
    Undone:
      type: object
      required: [restored, deleted, kept, dry_run, version]
      properties:
        restored: { type: integer, format: int64, description: Number of keys that have their earlier value again. }
        deleted: { type: integer, format: int64, description: Number of deleted keys that did not exist in the restored state. }
        kept: { type: integer, format: int64, description: Number of keys that differ because they were changed after `until`. }
        dry_run: { type: boolean }
        changes:
          type: array
          description: 'With `dry_run`: the first 1000 changes, in the order of the keys.'
          items: { $ref: '#/components/schemas/KvChange' }
        previous_version: { type: string, description: 'The state before this undo: restore it to take the undo back. Absent if nothing has changed.' }
        next: { $ref: '#/components/schemas/Undo' }
        version: { type: string }
      example: { restored: 12, deleted: 1, kept: 0, dry_run: false, previous_version: '464200000000000006', version: '464200000000000007' }
    SettingsChange:
      type: object
      description: A setting that is absent stays as it is.
      properties:
        history_seconds:
          type: integer
          format: int64
          minimum: 60
          maximum: 2592000
          description: How long old versions of `/v1/kv` remain readable.
        replicas:
          type: integer
          format: int32
          minimum: 1
          maximum: 7
          description: |
            The copies of each region; 5 in a new cluster. Responses have it as `replica_count`. Once there
            are more stores than this, no node can return to a version in which every store has every region.
        spread_by:
          type: array
          maxItems: 8
          items: { type: string, pattern: '^[A-Za-z0-9._/-]{1,63}$' }
          description: |
            The labels over whose values the copies of a region are spread, each once and the most important
            first; `zone`, `rack` and `host` by default.
        replace_after_seconds:
          type: integer
          format: int64
          minimum: 5
          maximum: 31536000
          description: How long a store may be absent before its replicas are replaced; 600 by default.
        merge_after_seconds:
          type: integer
          format: int64
          minimum: 1
          maximum: 31536000
          description: How long neighbours must need under 40 % of a core together until they merge; 600 by default.
        move_bytes_per_second:
          type: integer
          format: int64
          minimum: 65536
          maximum: 1099511627776
          description: The rate at which one store sends regions to others; 128 MiB/s by default.
        balance:
          type: boolean
          description: With false, replicas move only to repair a region or to empty a store, and regions merge only on request.
        leader_zone:
          type: string
          pattern: '^[A-Za-z0-9._/-]{0,63}$'
          description: The value of the label `zone` whose stores lead while they are healthy; by default empty, for none. A zone without stores gets 400.
      additionalProperties: false
      example: { history_seconds: 3600 }
    RoundTrip:
      type: object
      required: [store_id, seconds]
      properties:
        store_id: { type: string }
        seconds: { type: number, format: double }
      example: { store_id: '2', seconds: 0.0301 }
    Settings:
      type: object
      description: |
        See `SettingsChange`. The settings from `replica_count` on are absent if the leader of region 1 runs an
        earlier version, or has not sent them in time.
      required: [history_seconds]
      properties:
        history_seconds: { type: integer, format: int64 }
        oldest_version: { type: string, description: The oldest version that can be read. Absent while no version has been removed. }
        oldest_time: { type: string, format: date-time, description: The time of `oldest_version`. }
        replica_count: { type: integer, format: int32, description: The setting `replicas`. }
        spread_by: { type: array, items: { type: string } }
        replace_after_seconds: { type: integer, format: int64 }
        merge_after_seconds: { type: integer, format: int64 }
        move_bytes_per_second: { type: integer, format: int64 }
        balance: { type: boolean }
        leader_zone: { type: string }
      example: { history_seconds: 600 }
    KvChange:
      type: object
      required: [kind]
      properties:
        kind: { type: string, description: '`put` or `delete`.' }
        key: { type: string }
        key_base64: { type: string }
      example: { kind: put, key: users/42 }
    KvOp:
      type: object
      description: |
        The fields of each operation. `get`: key. `put`: key, value, ttl_seconds, return_previous.
        `delete`: key, return_previous. `scan`: bounds, limit, reverse, keys_only, delimiter.
        `count`: bounds. `delete_range`: as RawRangeDeletion. `touch`: as KvTouch. `increment`: as
        KvIncrement. In a batch `put`, `delete`, `touch` and `increment` also accept if_version and
        if_absent; in a transaction the conditions are in `compare`. `cas` exists only in rawRunBatch.
        `unlock`: key, and keep for a weaker mode that remains.
        It exists only with `txn`, and releases the lock of a key that the transaction
        has not written. The commit then does not check what was read under that lock.
        `merge` (RFC 7396) and `patch` (RFC 6902): key, the patch as the value, create, return_entry,
        and the other fields of `put`; see patchValue. `insert`: prefix, value, ttl_seconds; see
        insertValue. An open transaction takes no `insert`, and a commit none of these three.
        In runTxn and runBatch without `txn`, `delete`, `merge` and `patch` may have bounds and
        matching instead of key. Both are then required, and the only other fields are the patch,
        limit, and with limit return_entry, or return_previous for a `delete`.
      required: [op]
      properties:
        op: { $ref: '#/components/schemas/RawOpKind' }
        key: { type: string, minLength: 1 }
        key_base64: { type: string, minLength: 1 }
        value: { type: string }
        value_base64: { type: string }
        value_json: {}
        ttl_seconds: { type: integer, format: int64, minimum: 1, maximum: 3153600000 }
        persist: { type: boolean }
        delta: { type: integer, format: int64 }
        if_version: { type: string }
        if_absent: { type: boolean }
        return_previous: { type: boolean }
        prefix: { type: string }
        prefix_base64: { type: string }
        start: { type: string }
        start_base64: { type: string }
        end: { type: string }
        end_base64: { type: string }
        limit: { type: integer, format: int32, minimum: 1, maximum: 10000 }
        reverse: { type: boolean }
        keys_only: { type: boolean }
        delimiter: { type: string, minLength: 1 }
        delimiter_base64: { type: string, minLength: 1 }
        all: { type: boolean }
        dry_run: { type: boolean }
        lock: { type: boolean, description: 'Only in a step of an open transaction. With `true`, a `get` locks its key; `lock_mode` does that in another mode than `exclusive`. With `false`, a `put` takes no lock.' }
        lock_mode: { $ref: '#/components/schemas/LockMode' }
        keep: { $ref: '#/components/schemas/LockMode' }
        must_be_absent: { type: boolean, description: Only for a `put` in an open transaction or its commit. That fails with `txn_conflict` if the key has a value. }
        create: { type: boolean }
        return_entry: { type: boolean }
        matching: { $ref: '#/components/schemas/RowFilter' }
      additionalProperties: false
      example: { op: put, key: a, value: '1' }
    KvOpResult:
      type: object
      description: |
        The fields of each result. `get`: found, entry. `put` and `delete`: previous. `scan`:
        entries, common_prefixes, next_cursor. `count`: count. `delete_range`: count, dry_run.
        `increment`: value, expires_at. `touch`: expires_at, or found if the key has no value. In a
        batch each result has its version; with `txn`, only the reads of the snapshot have one.
        `merge` and `patch`: entry, previous, expires_at. `insert`: key. A write by a condition:
        count, and with `limit` also next and the entries that it has asked for.
      required: [ok]
      properties:
        ok: { type: boolean, description: False with an `error`. }
        found: { type: boolean }
        entry: { $ref: '#/components/schemas/KvEntry' }
        entries: { type: array, items: { $ref: '#/components/schemas/KvEntry' } }
        common_prefixes: { type: array, items: { $ref: '#/components/schemas/RawPrefix' } }
        next_cursor: { type: string }
        previous: { $ref: '#/components/schemas/KvEntry' }
        count: { type: integer, format: int64 }
        dry_run: { type: boolean }
        value: { type: string, description: 'The new number of an increment.' }
        expires_at: { type: string, format: date-time }
        version: { type: string }
        error: { $ref: '#/components/schemas/Problem' }
        key: { type: string }
        key_base64: { type: string }
        next: { $ref: '#/components/schemas/RemainingRange' }
      example: { ok: true, version: '464200000000000007' }
    RemainingRange:
      type: object
      description: |
        The keys that a write with `limit` has not examined. Send it again with these fields in place
        of its bounds. There is no end if its range has none.
      properties:
        start: { type: string }
        start_base64: { type: string }
        end: { type: string }
        end_base64: { type: string }
      example: { start: jobs/0042, end: jobs0 }
    KvBatch:
      type: object
      required: [ops]
      properties:
        ops:
          type: array
          minItems: 1
          maxItems: 10000
          items: { $ref: '#/components/schemas/KvOp' }
        compare:
          type: array
          maxItems: 10000
          description: Only with `txn`. Conditions on the newest state after the step, which the commit does not check. A false one takes the step back, with 412 `precondition_failed`.
          items: { $ref: '#/components/schemas/KvComparison' }
      additionalProperties: false
      example: { ops: [{ op: put, key: a, value: '1' }, { op: get, key: b }] }
    KvBatchResult:
      type: object
      required: [results, failed]
      properties:
        results: { type: array, items: { $ref: '#/components/schemas/KvOpResult' } }
        failed: { type: integer, format: int32, description: The number of results with an error. }
      example: { results: [{ ok: true, version: '7' }], failed: 0 }
    KvComparison:
      type: object
      description: |
        A key and exactly one condition. `less`, `at_most`, `greater` and `at_least` read the value
        as an increment does: a missing key counts as 0. They are all false for a value that is not
        a whole decimal number of 64 bits.

        With `path` and `op`, it compares a member of a JSON value with `value_json`, or with the JSON
        text in `value`. For a missing member or key, or a value that is not JSON, only `is_null` holds.

        Only in runTxn, it may have `prefix`, or `start` and `end`, instead of a key. It then needs
        `"exists":false`, and is true if the range has no row, or none that meets `matching`.
      properties:
        key: { type: string, minLength: 1 }
        key_base64: { type: string, minLength: 1 }
        exists: { type: boolean }
        version: { type: string, description: '`0` stands for a missing key.' }
        value: { type: string }
        value_base64: { type: string }
        value_json: {}
        not_equal: { type: string, description: 'True if the key has another value, or none.' }
        not_equal_base64: { type: string }
        less: { type: integer, format: int64 }
        at_most: { type: integer, format: int64 }
        greater: { type: integer, format: int64 }
        at_least: { type: integer, format: int64 }
        path: { type: string, description: 'A JSON Pointer (RFC 6901), which is empty for the whole value.' }
        op: { type: string, enum: [eq, ne, lt, le, gt, ge, contains, is_null, not_null] }
        prefix: { type: string }
        prefix_base64: { type: string }
        start: { type: string }
        start_base64: { type: string }
        end: { type: string }
        end_base64: { type: string }
        matching: { $ref: '#/components/schemas/RowFilter' }
      additionalProperties: false
      example: { key: seat/12, exists: false }
    Txn:
      type: object
      description: At least one of the lists has an element. With only `compare` nothing is written.
      properties:
        compare:
          type: array
          maxItems: 10000
          description: The conditions for `then`, which is also carried out without any.
          items: { $ref: '#/components/schemas/KvComparison' }
        then:
          type: array
          maxItems: 10000
          items: { $ref: '#/components/schemas/KvOp' }
        otherwise:
          type: array
          maxItems: 10000
          items: { $ref: '#/components/schemas/KvOp' }
      additionalProperties: false
      example:
        compare: [{ key: seat/12, exists: false }]
        then: [{ op: put, key: seat/12, value: ada }]
    TxnLock:
      type: object
      description: The lock of one part of a transaction, on everything that the part reads or writes.
      required: [start_version, age_seconds, part, key_count, range_count, write_count]
      properties:
        start_version: { type: string, description: The same in all locks of a transaction. }
        age_seconds:
          type: integer
          format: int64
          description: The time since `start_version`. It may be up to two seconds too low, or one too high.
        primary_key: { type: string, description: The first key of the primary part. }
        primary_key_base64: { type: string }
        part:
          type: integer
          format: int32
          description: |
            The number of the part. Part 0 is the primary, which decides the outcome. In a request
            with an Idempotency-Key it locks also this name.
        first_key: { type: string, description: 'The first key of this part. In a part with the name of a request, the key that has the outcome.' }
        first_key_base64: { type: string }
        key_count: { type: integer, format: int32, description: The number of locked keys. }
        range_count: { type: integer, format: int32, description: The number of locked ranges. }
        write_count: { type: integer, format: int32, description: The number of keys that it writes. }
      example: { start_version: '464200000000000007', age_seconds: 1, primary_key: users/1000, part: 1, first_key: users/2000, key_count: 1000, range_count: 0, write_count: 1000 }
    LockList:
      type: object
      required: [locks, truncated]
      properties:
        locks:
          type: array
          description: Sorted by `start_version` and `part`.
          items: { $ref: '#/components/schemas/TxnLock' }
        truncated: { type: boolean, description: Whether a list has more elements than `limit`. }
        open_transactions:
          type: array
          description: The oldest first.
          items: { $ref: '#/components/schemas/LockHolder' }
      example: { locks: [], open_transactions: [], truncated: false }
    LockMode:
      type: string
      description: |
        `exists` waits for `exclusive`, and the commit checks only whether the key exists. `shared`
        also waits for `update`. `update` waits for all but `exists`, as a put does. `exclusive`
        waits for all, as a delete does. A node also takes these names in `lock`.
      enum: [exists, shared, update, exclusive]
      example: shared
    LockHolder:
      type: object
      description: An open transaction that holds a lock or waits for one.
      required: [txn_id, store_id, age_seconds, key_count, waiter_count]
      properties:
        txn_id: { type: string }
        store_id: { type: string, description: The store on which it began. }
        token: { type: string, description: The name of the token that began it. }
        client: { type: string, description: The IP address that began it; absent if that store does not answer. }
        age_seconds: { type: integer, format: int64 }
        key_count: { type: integer, format: int32, description: The number of its locks. }
        first_key: { type: string, description: One of the keys that it has locked. }
        first_key_base64: { type: string }
        mode: { type: string, description: 'The mode in which it holds that key: `exists`, `shared`, `update` or `exclusive`.' }
        waiter_count: { type: integer, format: int32, description: The requests that wait for its keys. }
        waits_for: { $ref: '#/components/schemas/TxnKey' }
      example: { txn_id: CGFjY3QvYWRhKQIAAAGi, store_id: '1', age_seconds: 4, key_count: 1, first_key: acct/ada, waiter_count: 2 }
    TxnKey:
      type: object
      description: |
        In `waits_for`, a key and one of its holders. In `chain`, a transaction and the key that it waits
        for; there a key that the token may not read is absent, and so is an id that contains one.
      properties:
        txn_id: { type: string }
        key: { type: string }
        key_base64: { type: string }
      example: { txn_id: CGFjY3QvYWRhKQIAAAGi, key: acct/ada }
    TxnOptions:
      type: object
      properties:
        key: { type: string, minLength: 1, description: 'A key that it will use, which makes the commit faster. By default the first of `ops`.' }
        key_base64: { type: string, minLength: 1 }
        ttl_seconds: { type: integer, format: int32, minimum: 1, maximum: 600, description: It is rolled back after this time without a step; 10 by default. }
        ends_with_connection: { type: boolean, description: Roll back when the connection of this request closes. The connection may then be idle for `open_txn_seconds`. }
        reserve:
          type: array
          maxItems: 16
          description: Other writers of the keys in these ranges wait until it ends. It begins when they hold none of them. Needs the rights to read and to write.
          items: { $ref: '#/components/schemas/KvRange' }
        ops:
          type: array
          maxItems: 10000
          description: 'The first step, as in runBatch with `txn`.'
          items: { $ref: '#/components/schemas/KvOp' }
        compare:
          type: array
          maxItems: 10000
          description: 'As in runBatch with `txn`.'
          items: { $ref: '#/components/schemas/KvComparison' }
      additionalProperties: false
      example: { ops: [{ op: get, key: acct/ada, lock: true }] }
    TxnCompletion:
      type: object
      description: Further writes and reads of an open transaction, with the fields of Commit.
      properties:
        read_version: { type: string, description: Required with `read_keys` or `read_ranges`. }
        compare:
          type: array
          maxItems: 10000
          description: Conditions on the state before this commit. A false one ends it with `txn_conflict`.
          items: { $ref: '#/components/schemas/KvComparison' }
        ops: { type: array, maxItems: 10000, items: { $ref: '#/components/schemas/KvOp' } }
        read_keys: { type: array, maxItems: 10000, items: { $ref: '#/components/schemas/KvKey' } }
        read_ranges: { type: array, maxItems: 10000, items: { $ref: '#/components/schemas/KvRange' } }
        check_writes: { type: boolean, description: 'With `false`, the keys of `ops` may have changed since `read_version`.' }
      additionalProperties: false
      example: { ops: [{ op: put, key: acct/ada, value: '90' }] }
    StoredVersion:
      type: object
      required: [version, time, change]
      properties:
        version: { type: string }
        time: { type: string, format: date-time, description: When it was committed. }
        change: { type: string, description: '`put`, `delete` or `expire`.' }
        value_bytes: { type: integer, format: int32, description: The size of the value of a `put`. }
        expires_at: { type: string, format: date-time }
      example: { version: '471859200000000000', time: '2027-01-15T08:00:00.000Z', change: put, value_bytes: 3 }
    KeyVersions:
      type: object
      required: [versions, pending_write, locks, truncated]
      properties:
        key: { type: string }
        key_base64: { type: string }
        versions:
          type: array
          description: The newest first.
          items: { $ref: '#/components/schemas/StoredVersion' }
        pending_write:
          type: boolean
          description: Whether the transaction that has locked the key writes it if it commits.
        locks:
          type: array
          description: The locks on the key or on a range that contains it.
          items: { $ref: '#/components/schemas/TxnLock' }
        truncated: { type: boolean, description: Whether there are more versions than `limit`. }
      example: { key: users/42, versions: [{ version: '471859200000000000', time: '2027-01-15T08:00:00.000Z', change: delete }], pending_write: false, locks: [], truncated: false }
    TxnOutcome:
      type: object
      required: [txn_id, state]
      properties:
        txn_id: { type: string }
        state: { type: string, description: '`committed` or `not_committed`; for a transaction of beginTxn also `open`.' }
        version: { type: string, description: 'With `committed`, unless the transaction was empty.' }
        hint: { type: string, description: 'With `not_committed`, if the id does not tell the age of its request.' }
        expires_at: { type: string, format: date-time, description: 'With `open`, when it ends without a further step.' }
        results: { type: array, description: For the `ops` of beginTxn., items: { $ref: '#/components/schemas/KvOpResult' } }
        failed: { type: integer, format: int32, description: The number of results with an error. }
      example: { txn_id: B2JhbGFuY2UJcGF5bWVudC0xJAshSZa2cSU, state: not_committed }
    Commit:
      type: object
      required: [read_version, ops]
      properties:
        read_version: { type: string, description: 'The version of all reads, as in `at`.' }
        ops:
          type: array
          minItems: 1
          maxItems: 10000
          description: '`put`, `delete` and `delete_range`, without return_previous, dry_run and matching.'
          items: { $ref: '#/components/schemas/KvOp' }
        read_keys:
          type: array
          maxItems: 10000
          description: Keys that were read, whether a value was there or not.
          items: { $ref: '#/components/schemas/KvKey' }
        read_ranges:
          type: array
          maxItems: 10000
          description: Ranges that were scanned or counted.
          items: { $ref: '#/components/schemas/KvRange' }
      additionalProperties: false
      example:
        read_version: '464200000000000007'
        ops: [{ op: put, key: seat/12, value: ada }]
        read_ranges: [{ prefix: seat/ }]
    KvKey:
      type: object
      properties:
        key: { type: string, minLength: 1 }
        key_base64: { type: string, minLength: 1 }
      additionalProperties: false
      example: { key: seat/12 }
    KvRange:
      type: object
      description: A prefix, or a start and an end (half-open); without any of them all keys.
      properties:
        prefix: { type: string }
        prefix_base64: { type: string }
        start: { type: string }
        start_base64: { type: string }
        end: { type: string }
        end_base64: { type: string }
      additionalProperties: false
      example: { prefix: seat/ }
    KvConflict:
      type: object
      description: A key that another client has changed.
      properties:
        key: { type: string }
        key_base64: { type: string }
        change: { type: string, description: '`put`, `delete` or `expire`.' }
        version: { type: string, description: The version of the change or of the expired value. }
      example: { key: seat/12, change: put, version: '464200000000000008' }
    TxnResult:
      type: object
      required: [succeeded, results, version]
      properties:
        succeeded: { type: boolean, description: 'Whether `then` was carried out.' }
        failed_compare:
          type: integer
          format: int32
          description: The index in `compare` of the first condition that was false.
        results:
          type: array
          description: One result for each operation that was carried out.
          items: { $ref: '#/components/schemas/KvOpResult' }
        version: { type: string, description: 'Everything read is valid at this version, and everything written has it.' }
      example: { succeeded: true, results: [{ ok: true }], version: '464200000000000007' }
    RawEntry:
      type: object
      description: A key with its value. No value with `keys_only`, and no etag on pages.
      properties:
        key: { type: string }
        key_base64: { type: string }
        value: { type: string }
        value_base64: { type: string }
        value_json: {}
        etag: { type: string, description: 32 hexadecimal digits. }
        expires_at: { type: string, format: date-time, description: Absent if the value never expires. }
        version: { type: string, description: As in Martlet-Read-Version. }
        staleness_ms: { type: integer, format: int64, description: As in Martlet-Staleness-Ms. }
      example: { key: users/42, value: ada, etag: a61d53a7d9ee8a8ea9dbd7a9b4aa8c7f }
    RawWrite:
      type: object
      properties:
        key: { type: string, minLength: 1 }
        key_base64: { type: string, minLength: 1 }
        value: { type: string }
        value_base64: { type: string }
        value_json: {}
        ttl_seconds: { type: integer, format: int64, minimum: 1, maximum: 3153600000 }
        if_etag: { type: string, description: 'The etag that the value must have, or `*` for any.' }
        if_absent: { type: boolean, description: Write only if the key has no value. }
        return_previous: { type: boolean, description: Return the previous value too. }
      additionalProperties: false
      example: { key: users/42, value: ada, ttl_seconds: 3600 }
    ReadConsistency: { type: string, enum: [linearizable, stale, eventual], example: stale }
    ReplicaChoice: { type: string, enum: [leader, follower, any], example: any }
    RawWriteResult:
      type: object
      required: [etag]
      properties:
        etag: { type: string, description: The etag of the new value. }
        previous: { $ref: '#/components/schemas/RawEntry' }
        version: { type: string, description: 'The log index of the write, for `min_version`.' }
      example: { etag: a61d53a7d9ee8a8ea9dbd7a9b4aa8c7f }
    RawDeleteResult:
      type: object
      properties:
        previous: { $ref: '#/components/schemas/RawEntry' }
        version: { type: string, description: 'The log index of the write, for `min_version`.' }
      example: { previous: { key: users/42, value: ada } }
    RawPrefix:
      type: object
      properties:
        prefix: { type: string }
        prefix_base64: { type: string }
      example: { prefix: users/ }
    RawPage:
      type: object
      required: [entries]
      properties:
        entries: { type: array, items: { $ref: '#/components/schemas/RawEntry' } }
        common_prefixes:
          type: array
          description: Only with `delimiter`.
          items: { $ref: '#/components/schemas/RawPrefix' }
        next_cursor: { type: string, description: Absent on the last page. }
        version: { type: string, description: As in Martlet-Read-Version. }
        staleness_ms: { type: integer, format: int64, description: As in Martlet-Staleness-Ms. }
      example: { entries: [{ key: users/42, value: ada }], next_cursor: ARQAAAJhAABFPpSe }
    RawKeyCount:
      type: object
      required: [count]
      properties:
        count: { type: integer, format: int64 }
        version: { type: string, description: As in Martlet-Read-Version. }
        staleness_ms: { type: integer, format: int64, description: As in Martlet-Staleness-Ms. }
      example: { count: 412 }
    RawOp:
      type: object
      description: |
        The fields of each operation. `get`: key. `put`: key, value, ttl_seconds, if_etag,
        if_absent, return_previous. `delete`: key, if_etag, return_previous. `cas`: as RawCas.
        `scan`: the parameters of rawScan. `delete_range`: as RawRangeDeletion. `touch`: as
        RawTouch. `increment`: as RawIncrement. Other fields are refused. `count` exists only in
        runBatch and runTxn.
      required: [op]
      properties:
        op: { $ref: '#/components/schemas/RawOpKind' }
        key: { type: string, minLength: 1 }
        key_base64: { type: string, minLength: 1 }
        value: { type: string }
        value_base64: { type: string }
        value_json: {}
        ttl_seconds: { type: integer, format: int64, minimum: 1, maximum: 3153600000 }
        if_etag: { type: string }
        if_absent: { type: boolean }
        return_previous: { type: boolean }
        previous_value: { type: string }
        previous_value_base64: { type: string }
        previous_absent: { type: boolean }
        delete: { type: boolean }
        prefix: { type: string }
        prefix_base64: { type: string }
        start: { type: string }
        start_base64: { type: string }
        end: { type: string }
        end_base64: { type: string }
        limit: { type: integer, format: int32, minimum: 1, maximum: 10000 }
        cursor: { type: string }
        reverse: { type: boolean }
        keys_only: { type: boolean }
        delimiter: { type: string, minLength: 1 }
        delimiter_base64: { type: string, minLength: 1 }
        all: { type: boolean }
        dry_run: { type: boolean }
        persist: { type: boolean }
        delta: { type: integer, format: int64 }
      additionalProperties: false
      example: { op: put, key: a, value: '1' }
    RawOpResult:
      type: object
      description: |
        The fields of each result. `get`: found, entry. `put`: etag, previous. `delete`: previous.
        `cas`: swapped, etag, previous. `scan`: entries, common_prefixes, next_cursor.
        `delete_range`: count, dry_run. `touch`: etag, expires_at. `increment`: value, etag,
        expires_at.
      required: [ok]
      properties:
        ok: { type: boolean, description: False with an `error`. }
        found: { type: boolean }
        entry: { $ref: '#/components/schemas/RawEntry' }
        entries: { type: array, items: { $ref: '#/components/schemas/RawEntry' } }
        common_prefixes: { type: array, items: { $ref: '#/components/schemas/RawPrefix' } }
        next_cursor: { type: string }
        etag: { type: string }
        previous: { $ref: '#/components/schemas/RawEntry' }
        previous_omitted: { type: boolean, description: The previous value did not fit into the response. }
        swapped: { type: boolean }
        count: { type: integer, format: int64 }
        dry_run: { type: boolean }
        value: { type: string }
        expires_at: { type: string, format: date-time }
        error: { $ref: '#/components/schemas/Problem' }
      example: { ok: true, etag: a61d53a7d9ee8a8ea9dbd7a9b4aa8c7f }
    RawBatch:
      type: object
      required: [ops]
      properties:
        ops:
          type: array
          minItems: 1
          maxItems: 10000
          items: { $ref: '#/components/schemas/RawOp' }
      additionalProperties: false
      example: { ops: [{ op: put, key: a, value: '1' }, { op: get, key: b }] }
    RawBatchResult:
      type: object
      required: [results, failed]
      properties:
        results: { type: array, items: { $ref: '#/components/schemas/RawOpResult' } }
        failed: { type: integer, format: int32, description: The number of results with an error. }
        version: { type: string, description: 'The index of the last log entry that the results include, for `min_version`.' }
        staleness_ms: { type: integer, format: int64, description: As in Martlet-Staleness-Ms. }
      example: { results: [{ ok: true, found: false }], failed: 0 }
    RawRangeDeletion:
      type: object
      properties:
        prefix: { type: string }
        prefix_base64: { type: string }
        start: { type: string }
        start_base64: { type: string }
        end: { type: string }
        end_base64: { type: string }
        all: { type: boolean, description: 'Delete every key; not together with a bound.' }
        dry_run: { type: boolean, description: Only count the keys. }
      additionalProperties: false
      example: { prefix: sessions/, dry_run: true }
    RawRangeDeleted:
      type: object
      required: [count, dry_run]
      properties:
        count: { type: integer, format: int64 }
        dry_run: { type: boolean }
        version: { type: string, description: 'The log index of the write, for `min_version`.' }
      example: { count: 12, dry_run: true }
    RawCas:
      type: object
      properties:
        key: { type: string, minLength: 1 }
        key_base64: { type: string, minLength: 1 }
        previous_value: { type: string }
        previous_value_base64: { type: string }
        previous_absent: { type: boolean }
        value: { type: string }
        value_base64: { type: string }
        value_json: {}
        delete: { type: boolean }
        ttl_seconds:
          type: integer
          format: int64
          minimum: 1
          maximum: 3153600000
          description: The time to live of the new value. By default it never expires, even if the old one did.
      additionalProperties: false
      example: { key: counter, previous_value: '1', value: '2' }
    RawCasResult:
      type: object
      required: [swapped]
      properties:
        swapped: { type: boolean }
        etag: { type: string, description: The etag of the new value. }
        previous: { $ref: '#/components/schemas/RawEntry' }
        version: { type: string, description: 'The log index of the write, for `min_version`.' }
      example: { swapped: false, previous: { key: counter, value: '7' } }
    RawTouch:
      type: object
      properties:
        key: { type: string, minLength: 1 }
        key_base64: { type: string, minLength: 1 }
        ttl_seconds: { type: integer, format: int64, minimum: 1, maximum: 3153600000 }
        persist: { type: boolean, description: The value never expires; not together with ttl_seconds. }
        if_etag: { type: string, description: 'The etag that the value must have, or `*` for any.' }
      additionalProperties: false
      example: { key: lock/job, ttl_seconds: 30 }
    RawTouchResult:
      type: object
      required: [etag]
      properties:
        etag: { type: string, description: 'The etag of the value, which has not changed.' }
        expires_at: { type: string, format: date-time, description: Absent if the value never expires. }
        version: { type: string, description: 'The log index of the write, for `min_version`.' }
      example: { etag: a61d53a7d9ee8a8ea9dbd7a9b4aa8c7f, expires_at: '2027-01-15T08:00:30.000Z' }
    RawIncrement:
      type: object
      properties:
        key: { type: string, minLength: 1 }
        key_base64: { type: string, minLength: 1 }
        delta: { type: integer, format: int64, description: '1 by default; may be negative.' }
        ttl_seconds: { type: integer, format: int64, minimum: 1, maximum: 3153600000, description: Applies only to a missing key. }
      additionalProperties: false
      example: { key: visits, delta: 1 }
    RawIncrementResult:
      type: object
      required: [value, etag]
      properties:
        value: { type: string, description: 'The new number, as text.' }
        etag: { type: string }
        expires_at: { type: string, format: date-time, description: Absent if the value never expires. }
        version: { type: string, description: 'The log index of the write, for `min_version`.' }
      example: { value: '43', etag: 17e62166fc8586dfa4d1bc0e1742c08b }
    Limits:
      type: object
      description: The limits of this node. The example has those of a node with at least 4 GiB of memory.
      required:
        - key_bytes
        - value_bytes
        - body_bytes
        - url_bytes
        - header_bytes
        - header_fields
        - batch_operations
        - batch_answer_bytes
        - range_delete_keys
        - range_delete_key_bytes
        - page_entries
        - page_entries_default
        - page_bytes
        - ttl_seconds
        - request_timeout_seconds
        - request_timeout_seconds_default
        - json_depth
      properties:
        key_bytes: { type: integer, format: int64, x-topic: Keys and values, description: 'A key, which cannot be empty.' }
        value_bytes: { type: integer, format: int64, x-topic: Keys and values, description: 'A value, which may be empty.' }
        body_bytes: { type: integer, format: int64, x-topic: Requests, description: 'The body of a request, except that of a restore.' }
        url_bytes: { type: integer, format: int64, x-topic: Requests, description: A URL. }
        header_bytes: { type: integer, format: int64, x-topic: Requests, description: All header fields of a request. }
        header_fields: { type: integer, format: int64, x-topic: Requests, description: The number of header fields. }
        batch_operations: { type: integer, format: int64, x-topic: Writes, description: 'The operations of a batch, or of each list in a transaction.' }
        batch_answer_bytes: { type: integer, format: int64, x-topic: Writes, description: The results of a batch or a transaction. A batch of versioned keys may return up to 16 further values. }
        range_delete_keys: { type: integer, format: int64, x-topic: Writes, description: The keys that the range deletes of a transaction remove in one region. }
        range_delete_key_bytes: { type: integer, format: int64, x-topic: Writes, description: The size of the keys that the range deletes of a transaction remove in one region. }
        page_entries: { type: integer, format: int64, x-topic: Reads and watches, description: The `limit` of a scan. }
        page_entries_default: { type: integer, format: int64, x-topic: Reads and watches, description: The entries in a page of a scan without `limit`. }
        page_bytes: { type: integer, format: int64, x-topic: Reads and watches, description: A page of a scan. }
        ttl_seconds: { type: integer, format: int64, x-topic: Keys and values, description: The time until an expiry. }
        request_timeout_seconds: { type: integer, format: int64, x-topic: Requests, description: The highest `Request-Timeout`. }
        request_timeout_seconds_default: { type: integer, format: int64, x-topic: Requests, description: The timeout of a request without `Request-Timeout`. }
        json_depth: { type: integer, format: int64, x-topic: Requests, description: 'The nesting of a request body, outside of `value_json`.' }
        json_values: { type: integer, format: int64, x-topic: Requests, description: 'The members and elements of a request body, outside of `value_json`.' }
        idle_timeout_seconds: { type: integer, format: int64, x-topic: Requests, description: The node closes a connection after this time without a request. Proxies and connection pools need a shorter limit. }
        undo_keys: { type: integer, format: int64, x-topic: Writes, description: The keys that one request of an undo restores. }
        undo_bytes: { type: integer, format: int64, x-topic: Writes, description: The size of the keys and values that one request of an undo restores. }
        undo_versions: { type: integer, format: int64, x-topic: Writes, description: The versions that one request of an undo compares. }
        undo_changes_listed: { type: integer, format: int64, x-topic: Writes, description: The changes that the dry run of an undo lists. }
        condition_limit: { type: integer, format: int64, x-topic: Writes, description: 'The `limit` of a write by a condition. The limits of range deletes, patches and index entries apply too.' }
        condition_rows: { type: integer, format: int64, x-topic: Writes, description: 'The rows that the conditions of a transaction examine in one region, unless its write has a `limit`.' }
        condition_records: { type: integer, format: int64, x-topic: Writes, description: 'The keys, expiries and index entries that a transaction with a write by a condition stores in one region.' }
        conditions_per_transaction: { type: integer, format: int64, x-topic: Writes, description: The comparisons of ranges and the writes by a condition in one transaction. }
        history_seconds_min: { type: integer, format: int64, x-topic: The cluster, description: The lowest setting `history_seconds`. }
        history_seconds_max: { type: integer, format: int64, x-topic: The cluster, description: The highest setting `history_seconds`. }
        watches: { type: integer, format: int64, x-topic: Reads and watches, description: 'The watches of a node. Each range counts, and so does a long poll or a client that waits for a lock. Each core may always have an even share.' }
        changes_wait_seconds: { type: integer, format: int64, x-topic: Reads and watches, description: The wait of a long poll. }
        open_txn_seconds: { type: integer, format: int64, x-topic: Open transactions, description: The time from the beginning of an open transaction to its end. }
        open_txn_keys: { type: integer, format: int64, x-topic: Open transactions, description: 'The keys that an open transaction writes, and also the keys and ranges that it reads.' }
        open_txn_bytes: { type: integer, format: int64, x-topic: Open transactions, description: The keys and values that an open transaction writes. }
        open_txn_locks: { type: integer, format: int64, x-topic: Open transactions, description: 'The locks of an open transaction. Beyond them it writes without a lock, and its reads with `lock` are refused.' }
        open_txn_reserved_ranges: { type: integer, format: int64, x-topic: Open transactions, description: The ranges in `reserve`. }
        region_reserved_ranges: { type: integer, format: int64, x-topic: Open transactions, description: 'The reserved ranges of one region. A further one waits for room, and then gets 429.' }
        open_txn_bytes_per_node: { type: integer, format: int64, x-topic: Open transactions, description: 'All open transactions of a node. One token may use half, and at least 85 MiB.' }
        lock_wait_seconds: { type: integer, format: int64, x-topic: Open transactions, description: The `wait_seconds` of a step. }
        idempotency_key_bytes: { type: integer, format: int64, x-topic: Writes, description: An `Idempotency-Key`. }
        idempotency_answer_bytes: { type: integer, format: int64, x-topic: Writes, description: The response that is stored for an `Idempotency-Key`. }
        idempotency_seconds: { type: integer, format: int64, x-topic: Writes, description: How long the response for an `Idempotency-Key` is kept. }
        regions: { type: integer, format: int64, x-topic: The cluster, description: The regions of a store. }
        stores: { type: integer, format: int64, x-topic: The cluster, description: 'The stores of a cluster, of which 64 may be joining at a time.' }
        replica_count: { type: integer, format: int64, x-topic: The cluster, description: The replicas of a region. }
        labels: { type: integer, format: int64, x-topic: The cluster, description: 'The labels of a store, and the names in `spread_by`.' }
        label_bytes: { type: integer, format: int64, x-topic: The cluster, description: 'The name of a label, and its value.' }
        replace_after_seconds_min: { type: integer, format: int64, x-topic: The cluster, description: The lowest setting `replace_after_seconds`. }
        replace_after_seconds_max: { type: integer, format: int64, x-topic: The cluster, description: The highest setting `replace_after_seconds`. }
        move_bytes_per_second_min: { type: integer, format: int64, x-topic: The cluster, description: The lowest setting `move_bytes_per_second`. }
        move_bytes_per_second_max: { type: integer, format: int64, x-topic: The cluster, description: The highest setting `move_bytes_per_second`. }
        connections: { type: integer, format: int64, x-topic: Requests, description: 'The connections of a node, if it may open enough files.' }
        streams_per_connection: { type: integer, format: int64, x-topic: Requests, description: The requests and watches on one HTTP/2 connection. }
        unsent_response_bytes: { type: integer, format: int64, x-topic: Requests, description: 'The responses that wait on a node for their clients. Beyond it, new reads wait, and get 429 if no memory becomes free.' }
        stall_bytes: { type: integer, format: int64, x-topic: Requests, description: The least that a client must transfer in `stall_seconds`. }
        stall_seconds: { type: integer, format: int64, x-topic: Requests, description: 'A stalled client is disconnected after this time, or after about five seconds if others need its memory or its stream.' }
        header_timeout_seconds: { type: integer, format: int64, x-topic: Requests, description: The time to send the header fields. }
        txn_region_borders: { type: integer, format: int64, x-topic: Writes, description: The borders between regions that the ranges of a writing transaction cross. }
        wide_txns_per_region: { type: integer, format: int64, x-topic: Writes, description: The concurrent transactions of a region that name ranges or many keys. }
        staleness_seconds: { type: integer, format: int64, x-topic: Reads and watches, description: The `max_staleness_seconds` of a read. }
        forwarded_bytes: { type: integer, format: int64, x-topic: Reads and watches, description: The values on their way from a leader to one other node. }
        streams_per_core: { type: integer, format: int64, x-topic: Reads and watches, description: The streamed scans and queries that an event loop runs at a time. }
        grouping_queries_per_core: { type: integer, format: int64, x-topic: Queries, description: 'The queries that group, sort or list columns on an event loop at a time. Further ones wait.' }
        waiting_query_bytes_per_core: { type: integer, format: int64, x-topic: Queries, description: The queries that wait because of `grouping_queries_per_core`. }
        query_columns: { type: integer, format: int64, x-topic: Queries, description: The columns of a query. }
        column_name_bytes: { type: integer, format: int64, x-topic: Queries, description: The name of a column. }
        column_path_parts: { type: integer, format: int64, x-topic: Queries, description: The parts in the path of a column. }
        row_depth: { type: integer, format: int64, x-topic: JSON values, description: 'The nesting of a value in requests, patches and queries.' }
        value_json_depth: { type: integer, format: int64, x-topic: JSON values, description: The nesting of a `value_json` in a response. A deeper value is returned as a string. }
        patch_steps: { type: integer, format: int64, x-topic: JSON values, description: The steps of a JSON Patch. }
        patch_work_bytes: { type: integer, format: int64, x-topic: JSON values, description: The JSON that the patches and comparisons of a transaction read in one region. Each step reads the whole value. }
        open_txn_patch_work_bytes: { type: integer, format: int64, x-topic: JSON values, description: The JSON that the patches and comparisons of one request in an open transaction read. }
        patched_bytes: { type: integer, format: int64, x-topic: JSON values, description: All values that the patches of a transaction produce. }
        columns_listed: { type: integer, format: int64, x-topic: Queries, description: 'The members in `/v1/columns`, which lists as many nested ones too.' }
        query_conditions: { type: integer, format: int64, x-topic: Queries, description: The conditions of a query. }
        query_constants: { type: integer, format: int64, x-topic: Queries, description: The constants in the conditions of a query. }
        query_constant_bytes: { type: integer, format: int64, x-topic: Queries, description: The size of all constants of a query. }
        query_groups: { type: integer, format: int64, x-topic: Queries, description: 'The groups of a query, unless it has `order_by` and `limit`.' }
        query_group_bytes: { type: integer, format: int64, x-topic: Queries, description: 'The size of the groups of a query, unless it has `order_by` and `limit`.' }
        query_ranked_groups: { type: integer, format: int64, x-topic: Queries, description: The groups that a query with `order_by` and `limit` holds at a time. }
        query_group_shares: { type: integer, format: int64, x-topic: Queries, description: 'How often a query with `order_by` and `limit` may read its range, each time for a share of the groups. Its result is still exact.' }
        query_group_columns: { type: integer, format: int64, x-topic: Queries, description: The columns in `group_by`. }
        query_aggregates: { type: integer, format: int64, x-topic: Queries, description: The `aggregates` of a query. }
        query_sorted_rows: { type: integer, format: int64, x-topic: Queries, description: The rows of a query with `order_by`. }
        query_sort_columns: { type: integer, format: int64, x-topic: Queries, description: The columns in `order_by`. }
        query_sorted_cursor_bytes: { type: integer, format: int64, x-topic: Queries, description: The cursor of a sorted page. }
        ranges_listed: { type: integer, format: int64, x-topic: Queries, description: The parts in `/v1/ranges`. }
        watch_ranges: { type: integer, format: int64, x-topic: Reads and watches, description: The keys and ranges of one watch. }
        watch_event_bytes: { type: integer, format: int64, x-topic: Reads and watches, description: 'One commit in a watch, or twice as much with `previous`.' }
        merge_bytes: { type: integer, format: int64, x-topic: The cluster, description: 'Two regions that merge. With small disks or `--region-size`, it is the size at which a region splits.' }
        tokens: { type: integer, format: int64, x-topic: The cluster, description: The tokens of a cluster. }
        token_table_bytes: { type: integer, format: int64, x-topic: The cluster, description: 'The size of all tokens, with the keys of their issuers.' }
        token_name_bytes: { type: integer, format: int64, x-topic: The cluster, description: The name of a token. }
        token_rights: { type: integer, format: int64, x-topic: The cluster, description: The rights of a token. }
        token_prefix_bytes: { type: integer, format: int64, x-topic: The cluster, description: The prefix of a right. }
        token_claims: { type: integer, format: int64, x-topic: Sign-in, description: The claims that a token demands. }
        token_jwt_text_bytes: { type: integer, format: int64, x-topic: Sign-in, description: 'Each name, text and address in the `jwt` of a token.' }
        jwks_bytes: { type: integer, format: int64, x-topic: Sign-in, description: The key set of an issuer. }
        ca_pem_bytes: { type: integer, format: int64, x-topic: Sign-in, description: The certificates of an issuer. }
        jwt_bytes: { type: integer, format: int64, x-topic: Sign-in, description: A JWT. A larger one gets 401. }
        jwt_rights: { type: integer, format: int64, x-topic: Sign-in, description: 'The rights of a JWT, after its claims have replaced the variables.' }
        subject_bytes: { type: integer, format: int64, x-topic: Sign-in, description: The `sub` of a JWT. }
        subject_streams_default: { type: integer, format: int64, x-topic: Sign-in, description: 'The watches and streams of a subject on a node, unless its token has `streams`.' }
        subject_open_txns: { type: integer, format: int64, x-topic: Sign-in, description: 'The open transactions of a subject on a node, unless the `streams` of its token allow more.' }
        subject_open_txn_bytes: { type: integer, format: int64, x-topic: Sign-in, description: The memory of the open transactions of a subject on a node. }
        subject_history_seconds: { type: integer, format: int64, x-topic: Sign-in, description: The age of the versions that a subject without a role reads. }
        subjects_per_core: { type: integer, format: int64, x-topic: Sign-in, description: The subjects that use a limited rate on an event loop at the same time. }
        waiting_jwts_per_core: { type: integer, format: int64, x-topic: Sign-in, description: The requests that wait on an event loop for the verification of a new JWT. Further ones get 503. }
        restores: { type: integer, format: int64, x-topic: The cluster, description: The unfinished restores. }
        records_listed: { type: integer, format: int64, x-topic: The cluster, description: The entries in `/v1/locks` and `/v1/debug/versions`. }
        conflicts_listed: { type: integer, format: int64, x-topic: Writes, description: The keys that `txn_conflict` names. }
        size_ranges: { type: integer, format: int64, x-topic: The cluster, description: The ranges of a request to `/v1/sizes`. }
        quotas: { type: integer, format: int64, x-topic: The cluster, description: The quotas of a cluster. }
        quota_prefix_bytes: { type: integer, format: int64, x-topic: The cluster, description: The prefix of a quota. }
        indexes: { type: integer, format: int64, x-topic: Indexes, description: The indexes of a cluster. }
        indexes_per_key: { type: integer, format: int64, x-topic: Indexes, description: The indexes that cover one key. }
        index_columns: { type: integer, format: int64, x-topic: Indexes, description: The columns of an index. }
        index_prefix_bytes: { type: integer, format: int64, x-topic: Indexes, description: The prefix of an index. }
        index_definition_bytes: { type: integer, format: int64, x-topic: Indexes, description: 'The whole definition of an index, as JSON.' }
        index_cell_bytes: { type: integer, format: int64, x-topic: Indexes, description: One indexed value. A row beyond this limit does not fit its index. }
        index_list_elements: { type: integer, format: int64, x-topic: Indexes, description: The elements of an indexed list. A row beyond this limit does not fit its index. }
        index_row_bytes: { type: integer, format: int64, x-topic: Indexes, description: The index entries of one row. A row beyond this limit does not fit its index. }
        index_entry_bytes: { type: integer, format: int64, x-topic: Indexes, description: The index entries of a transaction in one region. }
      example:
        key_bytes: 4096
        value_bytes: 4194304
        body_bytes: 16777216
        url_bytes: 16384
        header_bytes: 32768
        header_fields: 100
        batch_operations: 10000
        batch_answer_bytes: 16777216
        range_delete_keys: 100000
        range_delete_key_bytes: 16777216
        page_entries: 10000
        page_entries_default: 1000
        page_bytes: 4194304
        ttl_seconds: 3153600000
        request_timeout_seconds: 600
        request_timeout_seconds_default: 30
        json_depth: 16
        json_values: 1048576
        idle_timeout_seconds: 60
        undo_keys: 100000
        undo_bytes: 16777216
        undo_versions: 500000
        undo_changes_listed: 1000
        condition_limit: 10000
        condition_rows: 100000
        condition_records: 200000
        conditions_per_transaction: 256
        history_seconds_min: 60
        history_seconds_max: 2592000
        watches: 20000
        changes_wait_seconds: 600
        open_txn_seconds: 600
        open_txn_keys: 100000
        open_txn_bytes: 67108864
        open_txn_locks: 10000
        open_txn_reserved_ranges: 16
        region_reserved_ranges: 256
        open_txn_bytes_per_node: 268435456
        lock_wait_seconds: 300
        idempotency_key_bytes: 255
        idempotency_answer_bytes: 65536
        idempotency_seconds: 86400
        regions: 16384
        stores: 2048
        replica_count: 7
        labels: 8
        label_bytes: 63
        replace_after_seconds_min: 5
        replace_after_seconds_max: 31536000
        move_bytes_per_second_min: 65536
        move_bytes_per_second_max: 1099511627776
        connections: 20000
        streams_per_connection: 100
        unsent_response_bytes: 268435456
        stall_bytes: 4096
        stall_seconds: 30
        header_timeout_seconds: 10
        txn_region_borders: 20000
        wide_txns_per_region: 1024
        staleness_seconds: 3600
        forwarded_bytes: 33554432
        streams_per_core: 32
        grouping_queries_per_core: 32
        waiting_query_bytes_per_core: 16777216
        query_columns: 2048
        column_name_bytes: 256
        column_path_parts: 16
        row_depth: 512
        value_json_depth: 32
        patch_steps: 1000
        patch_work_bytes: 67108864
        open_txn_patch_work_bytes: 16777216
        patched_bytes: 16777216
        columns_listed: 1000
        query_conditions: 64
        query_constants: 10000
        query_constant_bytes: 1048576
        query_groups: 10000
        query_group_bytes: 8388608
        query_ranked_groups: 25000
        query_group_shares: 16
        query_group_columns: 16
        query_aggregates: 64
        query_sorted_rows: 10000
        query_sort_columns: 16
        query_sorted_cursor_bytes: 8192
        ranges_listed: 10000
        watch_ranges: 64
        watch_event_bytes: 67108864
        merge_bytes: 10737418240
        tokens: 10000
        token_table_bytes: 16777216
        token_name_bytes: 64
        token_rights: 64
        token_prefix_bytes: 1024
        token_claims: 16
        token_jwt_text_bytes: 2048
        jwks_bytes: 262144
        ca_pem_bytes: 65536
        jwt_bytes: 16384
        jwt_rights: 512
        subject_bytes: 1024
        subject_streams_default: 64
        subject_open_txns: 16
        subject_open_txn_bytes: 33554432
        subject_history_seconds: 3600
        subjects_per_core: 50000
        waiting_jwts_per_core: 1024
        restores: 64
        records_listed: 500
        conflicts_listed: 16
        size_ranges: 200
        quotas: 200
        quota_prefix_bytes: 1024
        indexes: 200
        indexes_per_key: 8
        index_columns: 8
        index_prefix_bytes: 1024
        index_definition_bytes: 2048
        index_cell_bytes: 1024
        index_list_elements: 256
        index_row_bytes: 262144
        index_entry_bytes: 16777216
    NodeStatus:
      type: object
      required: [version, revision, node_id, store_id, started_at, uptime_seconds, ready, store, checks]
      properties:
        version: { type: string, description: The version of the program. }
        revision: { type: string, description: The commit of the program. }
        node_id: { type: string }
        store_id:
          type: string
          description: The number of this store, as in Martlet-Served-By and /v1/stores.
        leader_store_id: { type: string, description: Absent while no leader is known. }
        started_at: { type: string, format: date-time }
        uptime_seconds: { type: integer, format: int64 }
        ready: { type: boolean, description: Whether all checks have passed. }
        store: { $ref: '#/components/schemas/StoreStatus' }
        checks: { type: array, items: { $ref: '#/components/schemas/HealthCheck' } }
      example:
        version: 0.7.0
        revision: 7b2e9151a0c3
        node_id: 9a43c9f57e6b4baf1d6113bf26114ea5-1
        store_id: '1'
        leader_store_id: '1'
        started_at: '2026-11-22T21:24:32.947Z'
        uptime_seconds: 456
        ready: true
        store:
          engine: rocksdb
          memory_bound_bytes: 6799761408
          disk_free_bytes: 76320108544
          disk_capacity_bytes: 270553174016
        checks: [{ name: accepting_requests, ok: true, detail: 'yes' }]
    StoreStatus:
      type: object
      required: [engine, disk_free_bytes, disk_capacity_bytes]
      properties:
        engine: { type: string }
        memory_bound_bytes:
          type: integer
          format: int64
          description: The upper limit for the memory of the engine. Absent if there is none.
        encryption_key_id:
          type: string
          description: The id of the master key. Absent if the store is not encrypted.
        disk_free_bytes: { type: integer, format: int64 }
        disk_capacity_bytes: { type: integer, format: int64 }
      example:
        engine: rocksdb
        memory_bound_bytes: 6799761408
        disk_free_bytes: 76320108544
        disk_capacity_bytes: 270553174016
    Survival:
      type: object
      description: What the cluster would survive beyond `tolerated_failures`. It comes only with `health`.
      required: [zones, warnings]
      properties:
        fewest_copies: { type: integer, format: int32, description: 'The fewest good copies that a region has. Absent if that is not known.' }
        fewer_copies: { type: string, description: 'A sentence on why a region has fewer copies than the setting `replicas`. Absent if none is known to.' }
        zones: { type: array, items: { $ref: '#/components/schemas/SurvivalZone' } }
        archive: { $ref: '#/components/schemas/SurvivalArchive' }
        backup_sent_at: { type: string, format: date-time, description: 'When a running node has last sent the end of a backup, of any keys.' }
        warnings: { type: array, items: { $ref: '#/components/schemas/SurvivalWarning' } }
        domains: { type: array, items: { $ref: '#/components/schemas/SurvivalDomain' }, description: 'The same as `zones` for the other labels of the setting `spread_by`.' }
      example: { fewest_copies: 3, zones: [], warnings: [] }
    SurvivalZone:
      type: object
      required: [name, store_ids]
      properties:
        name: { type: string }
        store_ids: { type: array, items: { type: string } }
        may_fail: { type: boolean, description: 'Whether every region keeps a majority without the zone. Absent if that is not known.' }
      example: { name: a, store_ids: ['1', '4'], may_fail: true }
    SurvivalDomain:
      type: object
      required: [label, name, store_ids]
      properties:
        label: { type: string }
        name: { type: string, description: 'The value of the label, after those of the labels before it in `spread_by`, with `/` between them.' }
        store_ids: { type: array, items: { type: string } }
        may_fail: { type: boolean, description: 'Whether every region keeps a majority without these stores. Absent if that is not known.' }
      example: { label: host, name: a/db-2, store_ids: ['1', '4'], may_fail: false }
    SurvivalArchive:
      type: object
      description: What the writer of an archive has reported. Absent if no running node knows of one.
      required: [state]
      properties:
        state: { type: string, description: '`starting` until it has a restorable moment, then `current` or `behind`.' }
        restorable_at: { type: string, format: date-time, description: The newest restorable moment. }
        age_seconds: { type: integer, format: int64, description: 'The age of that moment, by monotonic clocks.' }
        gap_after: { type: string, format: date-time, description: The last moment before the newest gap. }
        encrypted: { type: boolean, description: Absent if the writer does not say. }
      example: { state: current, restorable_at: '2026-12-24T18:00:00.000Z', age_seconds: 4, encrypted: true }
    SurvivalWarning:
      type: object
      required: [code, detail, advice]
      properties:
        code:
          type: string
          description: |
            `quota_exceeded`, `archive_not_restorable`, `archive_behind`, `zone_needed`, `domain_needed`,
            `fewer_copies`, `store_unencrypted` or `archive_unencrypted`. Later versions may add others.
        detail: { type: string }
        advice: { type: string }
      example: { code: zone_needed, detail: the loss of zone a would stop writes, advice: add a store in a third zone }
    StoreList:
      type: object
      required: [cluster_id, cluster_name, store_id, stores]
      properties:
        cluster_id: { type: string }
        cluster_name: { type: string }
        store_id:
          type: string
          description: The store that responds, or after an addition the new store.
        peer_secret:
          type: string
          description: Only after an addition to a cluster with tokens. The new store proves itself with it.
        not_member:
          type: string
          description: |
            What happened and what to do, if this store was removed from its cluster, or if another
            cluster uses its address. `stores` is then the last known list.
        not_serving: { type: string, description: 'Why clients should use another node: this one is cut off from a leader, or its certificate has expired.' }
        health:
          type: string
          description: |
            `ok`; `degraded` if a region lacks a copy, or a store has `cut_off_from`, `restart_problem` or `writes_stopped`;
            `unavailable` if a region has no majority; `unknown` if one has no
            leader that has answered. A copy counts only if it answers its leader and has caught up.
        leader_zone: { type: string, description: 'The setting, if it names a zone.' }
        leaders_outside_zone: { type: integer, format: int64, description: 'With `leader_zone`: the regions that a store of another zone leads.' }
        tolerated_failures:
          type: integer
          format: int32
          description: |
            How many more stores may fail before some region has no majority; negative if one has none. It is 0 while
            `health` is `unknown`.
        regions_lacking_replicas: { type: integer, format: int64, description: 'The regions with fewer good copies than they should have.' }
        survival: { $ref: '#/components/schemas/Survival' }
        placement_active:
          type: boolean
          description: |
            True once regions are placed on a subset of the stores. While it is absent, every store has every
            region, and the following members and those of `Store` from `system_voter` on are absent too.
        partial:
          type: boolean
          description: |
            True if the leader of region 1 has not answered. The list is then the node's own copy, without
            the following members and without the numbers of each store.
        replica_count: { type: integer, format: int32, description: The setting `replicas`. }
        regions: { type: integer, format: int64, description: 'The regions of the cluster, including the system region.' }
        moves: { type: integer, format: int64, description: 'The moves in progress, up to 1000.' }
        repair_paused:
          type: boolean
          description: True while so many stores are absent that their replicas are not replaced.
        stores: { type: array, items: { $ref: '#/components/schemas/Store' } }
      example:
        cluster_id: 0195f2c4a7e04c6d9a70d6a2c2f0e7b1
        cluster_name: quiet-heron
        store_id: '1'
        stores:
          - { store_id: '1', address: 'http://10.0.0.1:7171', role: leader, reachable: true }
    Store:
      type: object
      required: [store_id, address, role, reachable]
      properties:
        store_id: { type: string }
        address: { type: string, description: 'The URL for other nodes; empty if it is not known.' }
        role:
          type: string
          description: |
            `leader`, `voter`, or `learner`, which receives all data but does not vote yet. Later
            versions may add others. With `placement_active`, `leader` is the leader of region 1, and a store
            is a `learner` until its first report.
        reachable:
          type: boolean
          description: |
            Whether the store that responds has a connection to it. Always true for itself. If the two share
            no region, whether its reports reach the leader of region 1.
        draining:
          type: boolean
          description: |
            Whether the store is drained: it does not become leader as long as another store can.
            Present only for the store that responds.
        disk_full:
          type: boolean
          description: |
            True if its disk has no space for further data, otherwise absent. The leader knows it for
            the members of region 1, other stores only for themselves.
        regions_behind: { type: integer, format: int64, description: 'The regions in which its copy does not count; absent if there is none.' }
        cut_off_from: { type: array, items: { type: string }, description: 'The running stores with which it shares a region but no working link; absent if there is none.' }
        majority_round_trip_seconds: { type: number, format: double, description: 'How long it needs to reach a majority, as the mean over its regions; absent until that is measured.' }
        slow_links: { type: boolean, description: 'True while it avoids leading, because other voters reach a majority much sooner; otherwise absent.' }
        round_trips:
          type: array
          description: The fastest ping of the last ten seconds on each of its links, or on the 16 slowest; absent until one is measured.
          items: { $ref: '#/components/schemas/RoundTrip' }
        encrypted: { type: boolean, description: 'Whether its files are encrypted. Absent if it has not answered.' }
        restart_problem: { type: string, description: 'Why it would not return from a restart, with the next step; otherwise absent.' }
        writes_stopped: { type: boolean, description: 'True if its writes have waited five seconds for flushes and compactions; otherwise absent.' }
        system_voter: { type: boolean, description: 'True if it votes in region 1, otherwise absent.' }
        state:
          type: string
          description: |
            `up`; `down` while its reports are missing; `dead` once its replicas are being replaced;
            `emptying`, `empty`, or `leaving` during its removal. Later versions may add others.
        labels: { type: array, items: { type: string }, description: 'Each as in `--label`: `name=value`.' }
        regions: { type: integer, format: int64, description: 'The regions of which it has a replica.' }
        leaders: { type: integer, format: int64, description: 'The regions that it leads.' }
        bytes: { type: integer, format: int64, description: 'The estimated size of its regions.' }
        target_bytes: { type: integer, format: int64, description: 'About what `bytes` will be when the cluster is in balance.' }
        capacity_bytes: { type: integer, format: int64, description: 'Its `--capacity`, or the size of its file system; 0 before its first report.' }
        free_bytes: { type: integer, format: int64, description: 'The unused part of `capacity_bytes`.' }
        replaced_in_seconds: { type: integer, format: int64, description: 'For a store that is `down`, the time until it is `dead`.' }
      example: { store_id: '2', address: 'http://10.0.0.2:7171', role: learner, reachable: true }
    StoreChange:
      type: object
      additionalProperties: false
      required: [empty]
      properties:
        empty: { type: boolean, description: Whether the store gives all its replicas to others. }
      example: { empty: true }
    RestoreResult:
      type: object
      required: [restored, deleted, expired]
      properties:
        version: { type: string, description: The first version at which the restored keys can be read. }
        restore_id: { type: string, description: 'With `more`, the restore that waits for the next file.' }
        dry_run: { type: boolean }
        restored: { type: integer, format: int64, description: Keys that this request has written. Equal values are not written. }
        deleted: { type: integer, format: int64, description: Keys that the backup does not have. }
        expired: { type: integer, format: int64, description: Keys of the backup that have expired since. }
        added_tokens: { type: integer, format: int64, description: 'With `with_tokens`, the tokens that were new.' }
      example: { version: '464200000000000007', restored: 9, deleted: 0, expired: 0 }
    RestoreList:
      type: object
      required: [restores]
      properties:
        restores: { type: array, items: { $ref: '#/components/schemas/UnfinishedRestore' } }
      example: { restores: [] }
    UnfinishedRestore:
      type: object
      required: [restore_id, state, spaces, backup_cluster, backup_version, keys, started_at, updated_at]
      properties:
        restore_id: { type: string }
        state: { type: string, description: '`loading`, `waiting` for the next file, or `opening` its range.' }
        spaces: { type: array, items: { type: string } }
        start: { type: string }
        start_base64: { type: string }
        end: { type: string }
        end_base64: { type: string }
        backup_cluster: { type: string }
        backup_version: { type: string, description: The version of the last file that has begun. }
        keys: { type: integer, format: int64, description: The keys of that file that have been read. }
        started_at: { type: string, format: date-time }
        updated_at: { type: string, format: date-time, description: 'It advances every second, unless the restore is interrupted.' }
      example:
        restore_id: '464200000000000007'
        state: loading
        spaces: [kv, raw]
        backup_cluster: 7f3a0c1e
        backup_version: '464100000000000000'
        keys: 120000
        started_at: '2026-02-11T04:47:03.750Z'
        updated_at: '2026-02-11T04:47:09.120Z'
    MoveList:
      type: object
      required: [moves, blocked, repair_paused]
      properties:
        moves: { type: array, items: { $ref: '#/components/schemas/ReplicaMove' } }
        blocked: { type: array, items: { $ref: '#/components/schemas/BlockedRegions' } }
        repair_paused: { type: boolean, description: 'As in `StoreList`.' }
      example:
        moves:
          - { region_id: '12', from_store_id: '2', to_store_id: '7', step: copying, reason: an operator has requested it, bytes: 536870912 }
        blocked: []
        repair_paused: false
    ReplicaMove:
      type: object
      required: [region_id, step, reason, bytes]
      properties:
        region_id: { type: string }
        from_store_id: { type: string, description: Absent if the region only gains a replica. }
        to_store_id: { type: string, description: Absent if the region only loses a replica. }
        step: { type: string, description: '`adding`, `copying` or `removing`. Later versions may add others.' }
        reason: { type: string, description: A text for people. }
        bytes: { type: integer, format: int64, description: 'The estimated size of the region.' }
        sent_bytes:
          type: integer
          format: int64
          description: The uncompressed bytes that the copy has sent, which may exceed `bytes`. Absent while none are known.
      example: { region_id: '12', from_store_id: '2', to_store_id: '7', step: copying, reason: an operator has requested it, bytes: 536870912 }
    BlockedRegions:
      type: object
      required: [regions, reason]
      properties:
        regions: { type: integer, format: int64, description: 'How many regions should move and cannot.' }
        reason: { type: string, description: A text for people. }
      example: { regions: 40, reason: no store has free space }
    RegionList:
      type: object
      required: [regions]
      properties:
        regions:
          type: array
          items: { $ref: '#/components/schemas/Region' }
          description: |
            The regions with keys. Once region 1 is the system region, it is not among them: the last page
            has it as `system_region`.
        system_region: { $ref: '#/components/schemas/Region' }
        partial:
          type: boolean
          description: True if the leader of region 1 has not answered, and only the node's own regions are listed.
        next_cursor: { type: string, description: Absent on the last page. }
      example:
        regions:
          - region_id: '1'
            leader_store_id: '1'
            term: 2
            commit_index: 412
            applied_index: 412
            replicas: [{ store_id: '1', role: leader, reachable: true, match_index: 412 }]
    Region:
      type: object
      required: [region_id, term, commit_index, applied_index, replicas]
      properties:
        region_id: { type: string }
        system:
          type: boolean
          description: |
            True for region 1 in a cluster with `placement_active`. It then has the records of the cluster
            and no keys, so it has neither a start nor an end.
        start: { type: string, description: The first key. Absent in the first region. }
        start_base64: { type: string }
        start_space: { type: string, description: 'The key space of the start: `raw` or `kv`.' }
        end: { type: string, description: The start of the next region. Absent in the last one. }
        end_base64: { type: string }
        end_space: { type: string, description: The key space of the end. }
        epoch: { type: integer, format: int64, description: Increases when the range changes. }
        leader_store_id: { type: string, description: Absent while no leader is known. }
        term: { type: integer, format: int64, description: The Raft term. }
        commit_index:
          type: integer
          format: int64
          description: The index of the last log entry that is known to be committed; 0 on a store without a replica.
        applied_index:
          type: integer
          format: int64
          description: The index of the last log entry that the store that responds has applied.
        bytes: { type: integer, format: int64, description: 'The estimated size of one copy. Present in lists, and with `placement_active`.' }
        replicas: { type: array, items: { $ref: '#/components/schemas/RegionReplica' } }
      example:
        region_id: '1'
        leader_store_id: '1'
        term: 2
        commit_index: 412
        applied_index: 412
        replicas: [{ store_id: '1', role: leader, reachable: true, match_index: 412 }]
    Load:
      type: object
      required: [seconds, regions, keys, missing_stores]
      properties:
        seconds: { type: integer, format: int32, description: The period of the counts. }
        regions: { type: array, items: { $ref: '#/components/schemas/RegionLoad' } }
        keys: { type: array, items: { $ref: '#/components/schemas/KeyLoad' } }
        tokens: { type: array, description: The 100 tokens with the most work., items: { $ref: '#/components/schemas/CallerLoad' } }
        clients: { type: array, description: The 100 IP addresses with the most work., items: { $ref: '#/components/schemas/CallerLoad' } }
        missing_stores:
          type: array
          description: The stores whose load is not included, because they are down.
          items: { type: string }
        subjects: { type: array, description: The 100 subjects of JWTs with the most work. Absent if there are none., items: { $ref: '#/components/schemas/SubjectLoad' } }
      example:
        seconds: 5
        regions: [{ region_id: '2', reads: 6000, writes: 150 }]
        keys: [{ space: kv, key: users/42, region_id: '2', reads: 4096, writes: 8 }]
        missing_stores: []
    RegionLoad:
      type: object
      description: A batch counts once for each operation, and a transaction once in each of its regions.
      required: [region_id, reads, writes]
      properties:
        region_id: { type: string }
        reads: { type: integer, format: int64 }
        writes: { type: integer, format: int64 }
        work: { type: integer, format: int64 }
        stays_whole: { type: string, description: Why a region that keeps its core busy is not split. }
      example: { region_id: '2', reads: 6000, writes: 150 }
    CallerLoad:
      type: object
      required: [name, requests, work]
      properties:
        name: { type: string, description: '`(other)` stands for all that a node has no room for.' }
        requests: { type: integer, format: int64 }
        work: { type: integer, format: int64, description: One unit is about 4 µs of reading from memory. }
      example: { name: shop, requests: 40, work: 125000 }
    SubjectLoad:
      type: object
      description: With very many subjects, the counts are lower bounds.
      required: [name, token, requests, work]
      properties:
        name: { type: string, description: The `sub` of its JWTs. }
        token: { type: string, description: The name of the token that they prove. }
        requests: { type: integer, format: int64 }
        work: { type: integer, format: int64 }
      example: { name: u17, token: users, requests: 40, work: 125000 }
    RequestList:
      type: object
      required: [requests, missing_stores]
      properties:
        requests: { type: array, items: { $ref: '#/components/schemas/RequestRecord' } }
        missing_stores: { type: array, description: The stores that did not answer., items: { type: string } }
      example: { requests: [], missing_stores: [] }
    RequestRecord:
      type: object
      required: [id, request_id, store_id, started_at, method, route, client, duration_ms, phases_ms, work]
      properties:
        id: { type: string, description: Identifies it for a cancellation. }
        request_id: { type: string }
        store_id: { type: string, description: The store that has received it. }
        started_at: { type: string, format: date-time }
        method: { type: string }
        route: { type: string }
        token: { type: string }
        client: { type: string, description: The IP address of its connection. }
        key: { type: string, description: Up to 128 bytes of its first key. }
        key_base64: { type: string }
        duration_ms: { type: number, format: double }
        phases_ms: { $ref: '#/components/schemas/RequestPhases' }
        work: { type: integer, format: int64 }
        region_id: { type: string, description: The region of the slowest or the awaited call. }
        region_store_id: { type: string, description: The store of that call. }
        status: { type: integer, format: int32, description: Absent while it runs; 499 if its client has left. }
        subject: { type: string, description: 'The `sub` of its JWT, if it has one.' }
      example:
        id: 2-mvc3k1ab-0-1z141z7
        request_id: 7QK2M9XA-0000004F
        store_id: '2'
        started_at: '2026-12-24T18:00:00.000Z'
        method: PUT
        route: /v1/kv/{key}
        client: 10.0.0.7
        duration_ms: 812.4
        phases_ms: { network: 0.6, sync: 811.8 }
        work: 5
    RequestPhases:
      type: object
      description: Milliseconds that add up to the duration. Empty phases are omitted.
      properties:
        throttle: { type: number, format: double }
        retry: { type: number, format: double }
        network: { type: number, format: double }
        queue: { type: number, format: double }
        lock: { type: number, format: double }
        timestamp: { type: number, format: double }
        read: { type: number, format: double }
        sync: { type: number, format: double }
        replicate: { type: number, format: double }
        apply: { type: number, format: double }
        idle: { type: number, format: double }
        other: { type: number, format: double }
      example: { network: 0.6, sync: 811.8 }
    CancelledRequest:
      type: object
      required: [id]
      properties:
        id: { type: string }
      example: { id: 2-mvc3k1ab-0-1z141z7 }
    KeyLoad:
      type: object
      required: [space, region_id, reads, writes]
      properties:
        space: { type: string, description: '`raw` or `kv`.' }
        key: { type: string }
        key_base64: { type: string }
        range: { type: boolean, description: 'True for scans, counts and range deletes that begin at the key.' }
        region_id: { type: string }
        reads: { type: integer, format: int64 }
        writes: { type: integer, format: int64 }
      example: { space: kv, key: users/42, region_id: '2', reads: 4096, writes: 8 }
    ClusterEventList:
      type: object
      required: [events, missing_stores]
      properties:
        events: { type: array, items: { $ref: '#/components/schemas/ClusterEvent' } }
        missing_stores:
          type: array
          description: The stores that have not answered, because they are down.
          items: { type: string }
      example: { events: [], missing_stores: ['3'] }
    ClusterEvent:
      type: object
      description: A line of the JSON log. Its further fields depend on the event.
      required: [ts, level, event, msg, store_id]
      properties:
        ts: { type: string, format: date-time }
        level: { type: string, description: '`notice`, `warning` or `error`.' }
        event: { type: string }
        msg: { type: string }
        store_id: { type: string, description: The store that has recorded it. }
      additionalProperties: true
      example: { ts: '2026-12-24T18:00:00.000Z', level: notice, event: stopped, msg: the node has stopped, store_id: '1' }
    LogChange:
      type: object
      additionalProperties: false
      properties:
        level: { type: string, pattern: '^(trace|debug|info|notice|warning|error|critical)$' }
        slow_ms: { type: integer, format: int64, minimum: 0, maximum: 3600000, description: Longer requests count as slow. }
        ttl_seconds: { type: integer, format: int64, minimum: 1, maximum: 86400, description: 600 by default. }
      example: { level: debug, slow_ms: 50, ttl_seconds: 60 }
    StoreLogList:
      type: object
      required: [stores, missing_stores]
      properties:
        stores: { type: array, items: { $ref: '#/components/schemas/StoreLog' } }
        missing_stores:
          type: array
          description: The stores that have not answered, because they are down.
          items: { type: string }
      example: { stores: [{ store_id: '1', level: info, slow_ms: 300 }], missing_stores: [] }
    StoreLog:
      type: object
      required: [store_id, level, slow_ms]
      properties:
        store_id: { type: string }
        level: { type: string }
        slow_ms: { type: integer, format: int64 }
        expires_at: { type: string, format: date-time, description: The end of a change; absent while the flags apply. }
      example: { store_id: '1', level: debug, slow_ms: 50, expires_at: '2026-12-24T18:10:00.000Z' }
    StoreReport:
      type: object
      description: |
        Its further members are the parts `status`, `settings`, `metrics`, `stores`, `regions`, `moves`, `load`,
        `requests`, `slow_requests`, `events` and `health`. They are for people, and may change with any release.
      required: [store_id, created_at, missing_parts]
      properties:
        store_id: { type: string }
        created_at: { type: string, format: date-time }
        missing_parts: { type: array, items: { type: string }, description: The parts that the store could not collect. }
      additionalProperties: true
      example: { store_id: '1', created_at: '2026-12-24T18:00:00.000Z', missing_parts: [] }
    SizeQuery:
      type: object
      required: [ranges]
      properties:
        space: { type: string, pattern: '^(raw|kv)$', description: The key space; `raw` by default. }
        ranges: { type: array, minItems: 1, maxItems: 200, items: { $ref: '#/components/schemas/KvRange' } }
      additionalProperties: false
      example: { space: kv, ranges: [{ prefix: users/ }, { prefix: orders/ }] }
    SizeList:
      type: object
      required: [sizes]
      properties:
        sizes: { type: array, items: { $ref: '#/components/schemas/RangeSize' } }
        partial:
          type: boolean
          description: True if a region was not measured, or twice, because it has no leader or a new one, or if it is still catching up after a start.
      example: { sizes: [{ bytes: 1048576 }, { bytes: 0 }] }
    RangeSize:
      type: object
      required: [bytes]
      properties:
        bytes: { type: integer, format: int64 }
      example: { bytes: 1048576 }
    IndexDefinition:
      type: object
      description: Needs `prefix` or `prefix_base64`, of at most 1,024 bytes. The empty prefix stands for all keys. Braces as in `{sub}` need `prefix_base64`.
      additionalProperties: false
      required: [columns]
      properties:
        prefix: { type: string }
        prefix_base64: { type: string }
        columns:
          type: array
          minItems: 1
          maxItems: 8
          description: One may be `json`, unless the index is unique.
          items: { $ref: '#/components/schemas/IndexColumn' }
        unique: { type: boolean, description: Refuses a second row with the same values. Rows with a NULL never collide. }
        where:
          type: array
          maxItems: 4
          description: Only rows that meet all of these are indexed. A query needs each of them, or an `eq` or `in` that meets it.
          items: { $ref: '#/components/schemas/IndexCondition' }
        per_folder:
          type: boolean
          description: |
            Indexes each folder by itself, for queries of one folder and for `unique`. The folder of a
            key is the part after the prefix, up to and with the next `/`. Keys without one share the
            empty folder.
      example: { prefix: users/, columns: [{ name: email, type: text_lower }], unique: true }
    IndexColumn:
      type: object
      additionalProperties: false
      required: [name, type]
      properties:
        name: { type: string, description: 'A top-level member; with `path`, any name.' }
        type: { type: string, description: 'A type of a query except `decimal` without a precision. `json` indexes the elements of a list.' }
        path: { type: string, description: 'The member, as in a QueryColumn.' }
        descending: { type: boolean }
      example: { name: email, type: text_lower }
    IndexCondition:
      type: object
      description: A column, with the comparison and the constants of a QueryCondition.
      additionalProperties: false
      required: [name, type, op]
      properties:
        name: { type: string }
        type: { type: string }
        path: { type: string }
        op: { type: string }
        value: { type: string }
        values: { type: array, items: { type: string } }
      example: { name: deleted_at, type: int64, op: is_null }
    DeclaredCondition:
      type: object
      required: [name, type, op]
      properties:
        name: { type: string }
        type: { type: string }
        path: { type: string }
        op: { type: string }
        value: { type: string }
        values: { type: array, items: { type: string } }
      example: { name: deleted_at, type: int64, op: is_null }
    DeclaredColumn:
      type: object
      required: [name, type]
      properties:
        name: { type: string }
        type: { type: string }
        path: { type: string }
        descending: { type: boolean }
      example: { name: email, type: text_lower }
    DeclaredIndex:
      type: object
      required: [name, columns, unique, state]
      properties:
        name: { type: string }
        prefix: { type: string }
        prefix_base64: { type: string }
        columns: { type: array, items: { $ref: '#/components/schemas/DeclaredColumn' } }
        where: { type: array, items: { $ref: '#/components/schemas/DeclaredCondition' } }
        per_folder: { type: boolean }
        unique: { type: boolean }
        state: { type: string, description: '`building`, `ready`, `violated` or `removing`.' }
        warning:
          type: string
          description: |
            Present if the build has found rows that do not fit the columns or a column without any
            value. A list has it in `warnings` instead.
        built_ratio: { type: number, format: double, description: 'With `building`, an estimate from 0 to 1. A unique index is checked at 1.' }
        violations:
          type: array
          description: 'With `violated`, up to ten rows that are duplicates or do not fit the columns.'
          items: { $ref: '#/components/schemas/IndexViolation' }
      example: { name: email, prefix: users/, columns: [{ name: email, type: text_lower }], unique: true, state: ready }
    IndexViolation:
      type: object
      properties:
        key: { type: string }
        key_base64: { type: string }
      example: { key: users/8 }
    IndexList:
      type: object
      required: [indexes]
      properties:
        indexes: { type: array, items: { $ref: '#/components/schemas/DeclaredIndex' } }
        warnings: { type: array, items: { $ref: '#/components/schemas/IndexWarning' } }
      example: { indexes: [] }
    IndexWarning:
      type: object
      required: [name, warning]
      properties:
        name: { type: string }
        warning: { type: string }
      example: { name: email, warning: 'None of the 9 rows that the build has indexed has a value in "emial". Check its spelling.' }
    QuotaSetting:
      type: object
      description: Needs `prefix` or `prefix_base64`, of at most 1,024 bytes. The empty prefix stands for all keys. Braces as in `{sub}` need `prefix_base64`.
      required: [space, bytes]
      properties:
        space: { type: string, pattern: '^(raw|kv)$' }
        prefix: { type: string }
        prefix_base64: { type: string }
        bytes: { type: integer, format: int64, minimum: 1, maximum: 9007199254740991 }
      additionalProperties: false
      example: { space: kv, prefix: shop/, bytes: 1073741824 }
    Quota:
      type: object
      required: [name, space, bytes, used_bytes, exceeded]
      properties:
        name: { type: string }
        space: { type: string }
        prefix: { type: string }
        prefix_base64: { type: string }
        bytes: { type: integer, format: int64 }
        used_bytes: { type: integer, format: int64, description: 'One copy, with old versions; 0 until it is measured.' }
        measured_at: { type: string, format: date-time, description: 'The last measurement of all regions; absent before the first.' }
        exceeded: { type: boolean }
      example: { name: shop, space: kv, prefix: shop/, bytes: 1073741824, used_bytes: 0, exceeded: false }
    QuotaList:
      type: object
      required: [quotas]
      properties:
        quotas: { type: array, items: { $ref: '#/components/schemas/Quota' } }
      example: { quotas: [] }
    RegionReplica:
      type: object
      required: [store_id, role]
      properties:
        store_id: { type: string }
        role: { type: string, description: 'As in `Store`.' }
        reachable: { type: boolean, description: 'As in `Store`.' }
        match_index:
          type: integer
          format: int64
          description: |
            The index of the last log entry that is known to be on its disk. The leader knows it for
            replicas that have responded since it became leader, other stores only for their own.
      example: { store_id: '1', role: leader, reachable: true, match_index: 412 }
    RegionSplit:
      type: object
      additionalProperties: false
      properties:
        key: { type: string, minLength: 1, description: The first key of the upper half. }
        key_base64: { type: string, minLength: 1 }
        space: { type: string, pattern: '^(raw|kv)$', description: The key space; `raw` by default. }
      example: { key: users/m }
    RegionMove:
      type: object
      additionalProperties: false
      required: [from_store_id, to_store_id]
      properties:
        from_store_id: { type: string, pattern: '^[1-9][0-9]{0,8}$', description: The store that has the replica. }
        to_store_id: { type: string, pattern: '^[1-9][0-9]{0,8}$', description: 'Another store, which gets it.' }
      example: { from_store_id: '2', to_store_id: '7' }
    LeaderTransfer:
      type: object
      additionalProperties: false
      required: [store_id]
      properties:
        store_id: { type: string, pattern: '^[1-9][0-9]{0,8}$', description: The new leader. }
      example: { store_id: '2' }
    NewStore:
      type: object
      additionalProperties: false
      required: [address]
      properties:
        address:
          type: string
          maxLength: 300
          pattern: '^https?://[A-Za-z0-9._:\[\]-]+$'
          description: The URL of the new store for the other stores.
        nonce:
          type: string
          minLength: 1
          maxLength: 64
          pattern: '^[A-Za-z0-9_-]+$'
          description: |
            A random text that the new store chooses and keeps. If it repeats the request with the
            same text, it gets the same number.
      example: { address: 'http://10.0.0.2:7171' }
    HealthCheck:
      type: object
      required: [name, ok, detail]
      properties:
        name: { type: string }
        ok: { type: boolean }
        detail: { type: string }
      example: { name: accepting_requests, ok: true, detail: 'yes' }
    Failpoint:
      type: object
      required: [name, hits, place, ground, returns]
      properties:
        name: { type: string }
        actions:
          type: string
          description: The actions with their remaining counts. Absent if none are set.
        hits:
          type: integer
          format: int64
          description: How often an action was carried out since the node started.
        place: { type: string, description: Its position in the code. }
        ground:
          type: string
          description: |
            What an action such as `sleep` blocks: a `thread`, or an event `loop` with all its
            connections. `pause` is refused on an event loop.
        returns:
          type: array
          items: { type: string }
          description: The possible arguments of `return(…)`. The first one is the default.
      example:
        name: log.sync
        actions: 1*sleep(100)->off
        hits: 0
        place: before a batch goes into the log with its sync
        ground: thread
        returns: [io_error, corrupt, disk_full]
    FailpointList:
      type: object
      required: [failpoints]
      properties:
        failpoints: { type: array, items: { $ref: '#/components/schemas/Failpoint' } }
      example:
        failpoints:
          - name: log.take
            hits: 0
            place: the log thread has taken what queued and written nothing
            ground: thread
            returns: []
    TokenRight:
      type: object
      additionalProperties: false
      required: [space]
      description: |
        Allows `read`, `write` or both for the keys of one space that have a prefix. In a token with
        `jwt`, the prefix may name up to two claims, each followed by a slash, as in `users/{sub}/`.
        In other tokens, such braces are literal and need `prefix_base64`.
      properties:
        space: { type: string, pattern: '^(raw|kv)$' }
        prefix: { type: string, description: 'Up to 1024 bytes; empty for all keys. One of the pair is required.' }
        prefix_base64: { type: string }
        read: { type: boolean }
        write:
          type: boolean
          description: Alone it allows only puts and deletes without a condition or `return_previous`.
      example: { space: kv, prefix: shop/, read: true, write: false }
    TokenSetting:
      type: object
      additionalProperties: false
      properties:
        role: { type: string, pattern: '^(monitor|operator|backup|admin)$' }
        rights: { type: array, maxItems: 64, items: { $ref: '#/components/schemas/TokenRight' } }
        ttl_seconds: { type: integer, format: int64, minimum: 1, description: Without it the token never expires. }
        requests_per_second:
          type: integer
          format: int64
          minimum: 1
          description: The limit on each node. Each operation of a batch or a transaction counts.
        bytes_per_second:
          type: integer
          format: int64
          minimum: 1
          description: The limit on each node, for the bodies of requests and responses together.
        work_per_second: { type: integer, format: int64, minimum: 1, description: The limit on each node for the work that `/v1/load` shows. }
        write_bytes_per_day:
          type: integer
          format: int64
          minimum: 1
          description: |
            The allowance of each subject on each node. It begins full, and refills evenly. A written
            key costs its length, its whole new value and 100 bytes. A write that does not fit gets
            507 `quota_exceeded`.
        streams: { type: integer, format: int64, minimum: 1, description: Open watches and streamed reads on each node. }
        audit: { type: boolean, description: Write a log line for each request. }
        secret_sha256:
          type: string
          pattern: '^[0-9a-fA-F]{64}$'
          description: The hash of a secret that the client has drawn at random, which backups contain. The node then draws none.
        rotate: { type: boolean, description: Replace the secret of a token that exists. }
        jwt: { $ref: '#/components/schemas/JwtSetting' }
      example: { role: monitor, ttl_seconds: 86400 }
    JwtSetting:
      type: object
      additionalProperties: false
      required: [issuer, audience]
      description: |
        The JWTs that prove a token, whose limits then apply to each subject. Without `jwks_url` and
        `jwks`, the keys come from OpenID discovery. docs/setup/sign-in.md has all rules.
      properties:
        issuer: { type: string, description: '`iss` must equal it.' }
        audience: { type: string, description: '`aud` must equal or contain it.' }
        audience_claim: { type: string, description: 'The claim that replaces `aud` in a JWT without an audience, such as `client_id`.' }
        claims:
          type: object
          additionalProperties: { type: string }
          description: |
            Up to 16 claims, each of which must equal its text or be a list that contains it. A name
            that begins with a slash is a JSON Pointer. Null is refused as a text.
        any_subject: { type: boolean, description: Must be true exactly if there are no `claims`. It excludes a role. }
        jwks_url: { type: string, description: 'The address of the key set. It needs HTTPS, except on loopback.' }
        jwks: { type: object, additionalProperties: {}, description: The set of public keys itself (RFC 7517). It excludes `jwks_url` and `ca_pem`. }
        ca_pem: { type: string, description: The certificates that a fetch trusts instead of those of the system. }
      example: { issuer: 'https://login.example', audience: notes, claims: { groups: oncall } }
    JwtRule:
      type: object
      required: [issuer]
      description: The `JwtSetting` of a token. getOwnToken shows only `issuer`.
      properties:
        issuer: { type: string }
        audience: { type: string }
        audience_claim: { type: string }
        claims: { type: object, additionalProperties: { type: string } }
        any_subject: { type: boolean }
        jwks_url: { type: string }
        jwks: { type: object, additionalProperties: {}, description: The usable keys of the given set. }
        ca_pem: { type: string }
      example: { issuer: 'https://login.example', audience: notes, any_subject: true }
    Token:
      type: object
      required: [name, id, rights, audit, created_at]
      properties:
        name: { type: string }
        id: { type: string, description: Stays the same while the name exists. }
        role: { type: string, description: '`monitor`, `operator`, `backup` or `admin`.' }
        rights: { type: array, items: { $ref: '#/components/schemas/TokenRight' } }
        requests_per_second: { type: integer, format: int64 }
        bytes_per_second: { type: integer, format: int64 }
        work_per_second: { type: integer, format: int64 }
        write_bytes_per_day: { type: integer, format: int64 }
        streams: { type: integer, format: int64 }
        audit: { type: boolean }
        created_at: { type: string, format: date-time }
        expires_at: { type: string, format: date-time, description: 'For a JWT, at most 30 seconds after its `exp`.' }
        secret:
          type: string
          description: Only in the response to the PUT for which the node has drawn it. It is not stored.
        pending_stores:
          type: array
          items: { type: string }
          description: |
            Only in the response to a PUT: the stores that have not confirmed the change. They use
            their earlier copy for a minute at most.
        jwt: { $ref: '#/components/schemas/JwtRule' }
        fetched_jwks: { type: object, additionalProperties: {}, description: The usable keys of the last fetch that succeeded. getOwnToken leaves them out. }
        subject: { type: string, description: 'Only from getOwnToken: the `sub` of the JWT.' }
      example:
        name: shop
        id: '1798276380000000'
        rights: [{ space: kv, prefix: shop/, read: true, write: true }]
        audit: false
        created_at: '2026-12-24T18:00:00.000Z'
    TokenList:
      type: object
      required: [enforced, tokens]
      properties:
        enforced: { type: boolean, description: Whether requests need a token. }
        tokens: { type: array, items: { $ref: '#/components/schemas/Token' } }
        next_cursor: { type: string, description: Absent on the last page. }
        revision: { type: string, description: 'Differs after each change of a token, also of its secret.' }
      example: { enforced: false, tokens: [] }
    Revocation:
      type: object
      required: [name, pending_stores]
      properties:
        name: { type: string }
        pending_stores:
          type: array
          items: { type: string }
          description: The stores that have not confirmed it. They accept the token for a minute at most.
      example: { name: shop, pending_stores: [] }
    FailpointSetting:
      type: object
      required: [actions]
      properties:
        actions:
          type: string
          description: |
            A list of `[percent%][count*]action`, separated by `->`. Each time, the first action is
            carried out that has a count left and whose probability applies. `off` does nothing,
            `return` and `return(fault)` inject a fault, `sleep(ms)` waits, `delay(ms)` waits and
            keeps the processor busy, `pause` waits until the failpoint is set again or cleared,
            `yield` yields the processor, `print` and `print(text)` write a log line, and `panic`
            and `panic(text)` end the process.
      example: { actions: '5%return->1*sleep(100)' }
    OpenApiDocument:
      type: object
      required: [openapi]
      properties:
        openapi: { type: string }
      additionalProperties: true
      example: { openapi: 3.0.3 }
    Root:
      type: object
      required: [service, version, api_version, links, examples]
      properties:
        service: { type: string }
        version: { type: string, description: The version of the program. }
        api_version: { type: string, description: 'The generation of the API, which stays the same while releases only add to it.' }
        links: { type: object, additionalProperties: { type: string } }
        examples: { type: object, additionalProperties: { type: string } }
      example:
        service: martlet
        version: 0.7.0
        api_version: 1.0.0
        links: { status: /v1/status }
        examples: { read: curl HOST/v1/kv/greeting }
    Problem:
      type: object
      required: [type, title, status, code, detail, retry]
      properties:
        type: { type: string, description: A relative reference; GET it for an explanation. }
        title: { type: string }
        status: { type: integer, format: int32 }
        code: { type: string, description: A stable code for programs. }
        detail: { type: string, description: 'What is wrong, and what to do.' }
        retry: { type: string, description: '`no`, `same_request` after `retry_after`, or `new_transaction`.' }
        retry_after: { type: integer, format: int32, description: 'Seconds to wait, as in Retry-After.' }
        actual_etag: { type: string, description: 'With `precondition_failed`, the etag of the current value.' }
        actual_version: { type: string, description: 'With `precondition_failed`, the version of the current value.' }
        failed_compare: { type: integer, format: int32, description: 'With `precondition_failed` in an open transaction, the index in `compare`.' }
        oldest_version: { type: string, description: 'With `snapshot_expired` and `history_lost`, the oldest readable version.' }
        txn_id: { type: string, description: 'With `outcome_unknown` and an Idempotency-Key or an open transaction; see resolveTxn.' }
        id: { type: string, description: 'With `state_lock_conflict`, the holder of the lock.' }
        key: { type: string, description: 'With a failed patch, `not_a_number`, `number_overflow`, `type_mismatch`, `unique_violation` and `lock_timeout`, the versioned key. With `txn_conflict`, a key whose lock was lost.' }
        key_base64: { type: string }
        step: { type: integer, format: int32, description: The index of the step of a JSON Patch that is malformed or has failed. }
        conflicts:
          type: array
          description: 'With `txn_conflict`, up to 16 keys that others have changed.'
          items: { $ref: '#/components/schemas/KvConflict' }
        limit: { type: integer, format: int64, description: The limit that the request exceeds. }
        actual: { type: integer, format: int64, description: The size or number in the request. }
        leader: { type: string, description: 'With `not_leader`, the URL of the leader.' }
        request_id: { type: string }
        errors: { type: array, items: { $ref: '#/components/schemas/FieldError' } }
        chain:
          type: array
          description: 'With `txn_deadlock`, the transactions of the cycle, beginning with this one.'
          items: { $ref: '#/components/schemas/TxnKey' }
        index: { type: string, description: 'With `unique_violation`, `type_mismatch` and `restore_conflict`, the unique index that refuses the request.' }
      example:
        type: /problems/key_not_found
        title: Key not found
        status: 404
        code: key_not_found
        detail: Nothing is stored under this key, or its value has expired. /v1/kv and /v1/raw/kv have separate keys.
        retry: 'no'
        request_id: 01JD9Q7M3W
    FieldError:
      type: object
      required: [pointer, detail]
      properties:
        pointer: { type: string, description: 'A JSON pointer into the body, or the name of a parameter or header field.' }
        detail: { type: string }
      example: { pointer: /ops/0/key, detail: 'Required: key, or key_base64.' }
