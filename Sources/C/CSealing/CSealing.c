// Random keys, HKDF and AES-GCM through OpenSSL's EVP interface.
#include "CSealing.h"

#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/rand.h>
#include <string.h>

bool martlet_random_key(uint8_t *key) { return RAND_bytes(key, MARTLET_KEY_BYTES) == 1; }

bool martlet_key_id(const uint8_t *key, uint8_t *id) {
    uint8_t digest[EVP_MAX_MD_SIZE];
    if (EVP_Digest(key, MARTLET_KEY_BYTES, digest, NULL, EVP_sha256(), NULL) != 1) return false;
    memcpy(id, digest, MARTLET_KEY_ID_BYTES);
    return true;
}

bool martlet_derive_key(
    const uint8_t *key, const uint8_t *salt, const char *purpose, uint8_t *derived) {
    EVP_PKEY_CTX *hkdf = EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, NULL);
    size_t count = MARTLET_KEY_BYTES;
    bool is_done = hkdf && EVP_PKEY_derive_init(hkdf) == 1
        && EVP_PKEY_CTX_set_hkdf_md(hkdf, EVP_sha256()) == 1
        && EVP_PKEY_CTX_set1_hkdf_key(hkdf, key, MARTLET_KEY_BYTES) == 1
        && EVP_PKEY_CTX_set1_hkdf_salt(hkdf, salt, MARTLET_KEY_BYTES) == 1
        && EVP_PKEY_CTX_add1_hkdf_info(hkdf, (const uint8_t *)purpose, (int)strlen(purpose)) == 1
        && EVP_PKEY_derive(hkdf, derived, &count) == 1;
    EVP_PKEY_CTX_free(hkdf);
    return is_done;
}

// Without an output, the input is only authenticated. OpenSSL counts in `int`, hence the pieces.
static bool update(EVP_CIPHER_CTX *cipher, const uint8_t *input, size_t count, uint8_t *output) {
    const size_t piece_max = 1 << 20;
    for (size_t done = 0; done < count; done += piece_max) {
        int piece = (int)(count - done < piece_max ? count - done : piece_max);
        int written = 0;
        uint8_t *place = output ? output + done : NULL;
        if (EVP_CipherUpdate(cipher, place, &written, input + done, piece) != 1) return false;
    }
    return true;
}

static bool finish(EVP_CIPHER_CTX *cipher) {
    uint8_t rest[EVP_MAX_BLOCK_LENGTH];
    int written = 0;
    return EVP_CipherFinal_ex(cipher, rest, &written) == 1;
}

static const uint8_t nonce[12] = {0};

bool martlet_seal(
    const uint8_t *key, const uint8_t *context, size_t context_count, const uint8_t *plain,
    size_t count, uint8_t *sealed) {
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
    bool is_done = cipher && EVP_EncryptInit_ex(cipher, EVP_aes_256_gcm(), NULL, key, nonce) == 1
        && update(cipher, context, context_count, NULL) && update(cipher, plain, count, sealed)
        && finish(cipher)
        && EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, MARTLET_TAG_BYTES, sealed + count) > 0;
    EVP_CIPHER_CTX_free(cipher);
    return is_done;
}

bool martlet_unseal(
    const uint8_t *key, const uint8_t *context, size_t context_count, const uint8_t *sealed,
    size_t count, uint8_t *plain) {
    uint8_t tag[MARTLET_TAG_BYTES];
    memcpy(tag, sealed + count, sizeof tag);
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
    bool is_done = cipher && EVP_DecryptInit_ex(cipher, EVP_aes_256_gcm(), NULL, key, nonce) == 1
        && update(cipher, context, context_count, NULL) && update(cipher, sealed, count, plain)
        && EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_SET_TAG, sizeof tag, tag) > 0 && finish(cipher);
    EVP_CIPHER_CTX_free(cipher);
    return is_done;
}
