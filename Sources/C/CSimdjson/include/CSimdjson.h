// A C interface for simdjson (Debian libsimdjson-dev): parse a document and read its tape.
//
// The tape is the internal format of simdjson, as described in its sources: one 64-bit word per
// token, with the kind in the top byte. Swift reads it without a copy. It remains valid until the
// same thread parses again or calls csimdjson_release.
#ifndef CSIMDJSON_H
#define CSIMDJSON_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

enum csimdjson_status {
    CSIMDJSON_OK = 0,
    CSIMDJSON_TOO_DEEP,
    CSIMDJSON_NOT_UTF8,
    CSIMDJSON_BAD_STRING,
    CSIMDJSON_BAD_NUMBER,
    CSIMDJSON_BAD_LITERAL,
    CSIMDJSON_UNFINISHED_STRING,
    CSIMDJSON_EMPTY,
    CSIMDJSON_BAD_GRAMMAR,
    CSIMDJSON_NO_MEMORY
};

/// Each thread reuses one parser. `bytes` needs no padding, because it is copied.
/// On CSIMDJSON_OK, `*tape` and `*strings` are set.
enum csimdjson_status csimdjson_parse(
    const uint8_t *bytes, size_t count, size_t depth_max, const uint64_t **tape,
    const uint8_t **strings);

/// Releases the document. Buffers for more than `kept_bytes` of input are freed.
void csimdjson_release(size_t kept_bytes);

#ifdef __cplusplus
}
#endif

#endif
