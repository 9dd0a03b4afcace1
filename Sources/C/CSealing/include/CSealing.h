// The calls of OpenSSL that encryption at rest needs. The formats are in Sources/Common/Sealing and
// in CRocksExtras. Each function returns whether it succeeded.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

// Sizes in bytes. Keys, salts and digests have the same.
enum { MARTLET_KEY_BYTES = 32, MARTLET_KEY_ID_BYTES = 8, MARTLET_TAG_BYTES = 16 };

bool martlet_random_key(uint8_t *key);

// The beginning of the key's SHA-256.
bool martlet_key_id(const uint8_t *key, uint8_t *id);

// HKDF-SHA-256 (RFC 5869), with `purpose` as its info.
bool martlet_derive_key(
    const uint8_t *key, const uint8_t *salt, const char *purpose, uint8_t *derived);

// AES-256-GCM with a nonce of zeros, so a key must encrypt only one message. The sealed form is
// `count` bytes of ciphertext and the tag. `context` is authenticated but not stored.
bool martlet_seal(
    const uint8_t *key, const uint8_t *context, size_t context_count, const uint8_t *plain,
    size_t count, uint8_t *sealed);
bool martlet_unseal(
    const uint8_t *key, const uint8_t *context, size_t context_count, const uint8_t *sealed,
    size_t count, uint8_t *plain);

#ifdef __cplusplus
}
#endif
