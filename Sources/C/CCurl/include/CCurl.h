// Sends requests with the signature of S3 (AWS Signature Version 4) through libcurl.
#pragma once

#include <stddef.h>
#include <stdint.h>

enum { CCURL_ERROR_BYTES = 256 };

/// Takes the next bytes of a response. Returning another number than `count` ends the transfer.
typedef size_t (*ccurl_receiver)(const char *bytes, size_t one, size_t count, void *context);

/// Loads the library. Call it once, before the other functions. Returns NULL, or why it has failed.
const char *ccurl_load(void);

/// A handle keeps its connection open between requests. One thread may use it at a time.
void *ccurl_open(void);
void ccurl_close(void *handle);

/// Sets the credentials of the next request. `scope` is "aws:amz:REGION:s3". `authorities` is a
/// file of certificates, or NULL for those of the system. Returns 0 or a CURLcode.
int ccurl_prepare(void *handle, const char *scope, const char *key_id, const char *secret,
                  const char *authorities, long silence_seconds);

/// Sends a request. Only a PUT has a body, and `header` is a further field or NULL. The query of
/// the URL must be sorted and encoded, because libcurl 7 signs it as it is (curl#9717).
/// Returns the HTTP status, or a negated CURLcode with a text in `error`.
long ccurl_send(void *handle, const char *method, const char *url, const char *header,
                const uint8_t *body, size_t body_bytes, ccurl_receiver receive, void *context,
                char *error);
