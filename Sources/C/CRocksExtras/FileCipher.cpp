// The calls of OpenSSL for the format that FileCipher.h describes.
#include "FileCipher.h"
#include "CRocksExtras.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <endian.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <memory>

namespace martlet {
namespace {

constexpr size_t id_start = sizeof CROCKS_MAGIC - 1;
constexpr size_t salt_start = id_start + MARTLET_KEY_ID_BYTES;
constexpr size_t mac_start = salt_start + MARTLET_KEY_BYTES;
constexpr size_t aes_block_bytes = 16;

/// These calls fail only without memory, or in an OpenSSL that lacks its default algorithms.
void require(bool has_succeeded) {
    if (has_succeeded) return;
    fputs("OpenSSL has failed; check the free memory and openssl.cnf\n", stderr);
    abort();
}

/// By default `exit` frees OpenSSL's state while RocksDB's threads may still encrypt. Only the
/// first call of OpenSSL in a process can change that.
__attribute__((constructor)) void keep_openssl_until_the_end() {
    require(OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr));
}

Key mac_of(const DataKey &key, const uint8_t *header) {
    Key derived, mac;
    require(martlet_derive_key(key.bytes.data(), header + salt_start, "martlet file header",
                               derived.data()));
    require(HMAC(EVP_sha256(), derived.data(), derived.size(), header, mac_start, mac.data(),
                 nullptr));
    return mac;
}

/// A new context would cost more than the decryption of a block of a table.
EVP_CIPHER_CTX *context_of_thread() {
    thread_local std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX *)> context(
        nullptr, EVP_CIPHER_CTX_free);
    if (!context) {
        context.reset(EVP_CIPHER_CTX_new());
        require(context &&
                EVP_EncryptInit_ex(context.get(), EVP_aes_256_ctr(), nullptr, nullptr, nullptr));
    }
    return context.get();
}

} // namespace

DataKey::DataKey(const uint8_t *start) {
    std::copy_n(start, bytes.size(), bytes.begin());
    require(martlet_key_id(start, id.data()));
}

FileCipher::FileCipher(const DataKey &key, const uint8_t *salt) {
    require(martlet_derive_key(key.bytes.data(), salt, "martlet file contents", key_.data()));
}

FileCipher FileCipher::create(const DataKey &key, std::string *header) {
    header->assign(CROCKS_MAGIC).resize(CROCKS_HEADER_BYTES);
    auto *bytes = reinterpret_cast<uint8_t *>(header->data());
    std::copy(key.id.begin(), key.id.end(), bytes + id_start);
    require(martlet_random_key(bytes + salt_start));
    Key mac = mac_of(key, bytes);
    std::copy(mac.begin(), mac.end(), bytes + mac_start);
    return FileCipher(key, bytes + salt_start);
}

std::optional<FileCipher> FileCipher::open(const std::vector<DataKey> &keys,
                                           std::string_view header) {
    if (header.size() != CROCKS_HEADER_BYTES || header.substr(0, id_start) != CROCKS_MAGIC) {
        return std::nullopt;
    }
    auto *bytes = reinterpret_cast<const uint8_t *>(header.data());
    for (const DataKey &key : keys) {
        if (!std::equal(key.id.begin(), key.id.end(), bytes + id_start)) continue;
        Key mac = mac_of(key, bytes);
        if (CRYPTO_memcmp(mac.data(), bytes + mac_start, mac.size()) != 0) continue;
        return FileCipher(key, bytes + salt_start);
    }
    return std::nullopt;
}

// Hot path: every write of the log, and every read beyond the cache.
void FileCipher::apply(uint64_t offset, const char *input, size_t count, char *output) const {
    EVP_CIPHER_CTX *context = context_of_thread();
    const uint64_t counter[2] = {0, htobe64(offset / aes_block_bytes)};
    require(EVP_EncryptInit_ex(context, nullptr, nullptr, key_.data(),
                               reinterpret_cast<const uint8_t *>(counter)));
    auto update = [&](const char *from, size_t length, char *to) {
        int written = 0;
        require(EVP_EncryptUpdate(context, reinterpret_cast<uint8_t *>(to), &written,
                                  reinterpret_cast<const uint8_t *>(from), length));
    };
    char skipped[aes_block_bytes] = {};
    if (offset % aes_block_bytes) update(skipped, offset % aes_block_bytes, skipped);
    // OpenSSL counts in `int`.
    constexpr size_t piece_max = 1 << 30;
    for (size_t done = 0; done < count; done += piece_max) {
        update(input + done, std::min(piece_max, count - done), output + done);
    }
}

} // namespace martlet
