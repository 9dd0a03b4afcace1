// The calls of OpenSSL that JWTs need. Sources/Host/JOSE has the formats.
//
// A key's material is the modulus of RSA, both coordinates of ECDSA at their full size, or the 32
// bytes of Ed25519. Only RSA has an exponent. Algorithms have their names of JOSE, such as ES256.
// No function leaves anything in the thread's queue of errors, which TLS reads too.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// Whether the signature is right. A key that is no point of its curve verifies nothing.
bool martlet_verify_signature(
    const char *algorithm, const uint8_t *material, size_t material_count, const uint8_t *exponent,
    size_t exponent_count, const uint8_t *message, size_t message_count, const uint8_t *signature,
    size_t signature_count);

// Reads a public key in PEM, and returns an algorithm for it, or NULL. Both outputs need room for
// `count` bytes.
const char *martlet_read_public_key(
    const uint8_t *pem, size_t count, uint8_t *material, size_t *material_count, uint8_t *exponent,
    size_t *exponent_count);

// Writes 32 bytes.
bool martlet_sha256(const uint8_t *bytes, size_t count, uint8_t *digest);
