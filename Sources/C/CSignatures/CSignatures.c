// Converts keys and signatures between the forms of JOSE and of OpenSSL. See the header.
#include "CSignatures.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <string.h>

typedef struct {
    const char *name;
    enum { PKCS1, PSS, ECDSA, EDDSA } family;
    const char *key_type;
    const char *digest;
    const char *curve;
    // The bytes of a coordinate, and of each half of a signature.
    int width;
} Scheme;

static const Scheme schemes[] = {
    {"RS256", PKCS1, "RSA", "SHA256", NULL, 0},
    {"RS384", PKCS1, "RSA", "SHA384", NULL, 0},
    {"RS512", PKCS1, "RSA", "SHA512", NULL, 0},
    {"PS256", PSS, "RSA", "SHA256", NULL, 0},
    {"ES256", ECDSA, "EC", "SHA256", "prime256v1", 32},
    {"ES384", ECDSA, "EC", "SHA384", "secp384r1", 48},
    {"EdDSA", EDDSA, "ED25519", NULL, NULL, 32},
};
enum { SCHEME_COUNT = sizeof schemes / sizeof *schemes, WIDTH_MAX = 48 };

static EVP_PKEY *new_key(
    const Scheme *scheme, const uint8_t *material, size_t count, const uint8_t *exponent,
    size_t exponent_count) {
    if (scheme->family == EDDSA) {
        return EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, material, count);
    }
    if (scheme->family == ECDSA && count != 2 * (size_t)scheme->width) return NULL;
    OSSL_PARAM_BLD *list = OSSL_PARAM_BLD_new();
    if (!list) return NULL;
    // The list keeps pointers to these values.
    uint8_t point[1 + 2 * WIDTH_MAX] = {POINT_CONVERSION_UNCOMPRESSED};
    BIGNUM *n = NULL, *e = NULL;
    bool is_listed;
    if (scheme->family == ECDSA) {
        memcpy(point + 1, material, count);
        is_listed =
            OSSL_PARAM_BLD_push_utf8_string(list, OSSL_PKEY_PARAM_GROUP_NAME, scheme->curve, 0) &&
            OSSL_PARAM_BLD_push_octet_string(list, OSSL_PKEY_PARAM_PUB_KEY, point, 1 + count);
    } else {
        n = BN_bin2bn(material, (int)count, NULL);
        e = BN_bin2bn(exponent, (int)exponent_count, NULL);
        is_listed = n && e && OSSL_PARAM_BLD_push_BN(list, OSSL_PKEY_PARAM_RSA_N, n) &&
                    OSSL_PARAM_BLD_push_BN(list, OSSL_PKEY_PARAM_RSA_E, e);
    }
    OSSL_PARAM *parameters = is_listed ? OSSL_PARAM_BLD_to_param(list) : NULL;
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, scheme->key_type, NULL);
    EVP_PKEY *key = NULL;
    if (!parameters || !context || EVP_PKEY_fromdata_init(context) != 1 ||
        EVP_PKEY_fromdata(context, &key, EVP_PKEY_PUBLIC_KEY, parameters) != 1) {
        EVP_PKEY_free(key);
        key = NULL;
    }
    EVP_PKEY_CTX_free(context);
    OSSL_PARAM_free(parameters);
    OSSL_PARAM_BLD_free(list);
    BN_free(n);
    BN_free(e);
    return key;
}

// JOSE writes r and s side by side (RFC 7518 §3.4), and OpenSSL expects DER.
static bool verify_ecdsa(
    EVP_MD_CTX *context, const uint8_t *signature, int width, const uint8_t *message,
    size_t count) {
    ECDSA_SIG *pair = ECDSA_SIG_new();
    BIGNUM *r = BN_bin2bn(signature, width, NULL), *s = BN_bin2bn(signature + width, width, NULL);
    uint8_t *der = NULL;
    int size = 0;
    if (pair && r && s && ECDSA_SIG_set0(pair, r, s) == 1) {
        size = i2d_ECDSA_SIG(pair, &der);
    } else {
        BN_free(r);
        BN_free(s);
    }
    bool is_right = size > 0 && EVP_DigestVerify(context, der, (size_t)size, message, count) == 1;
    OPENSSL_free(der);
    ECDSA_SIG_free(pair);
    return is_right;
}

bool martlet_verify_signature(
    const char *algorithm, const uint8_t *material, size_t material_count, const uint8_t *exponent,
    size_t exponent_count, const uint8_t *message, size_t message_count, const uint8_t *signature,
    size_t signature_count) {
    const Scheme *scheme = NULL;
    for (int i = 0; i < SCHEME_COUNT; i++) {
        if (strcmp(schemes[i].name, algorithm) == 0) scheme = &schemes[i];
    }
    if (!scheme) return false;
    size_t expected_count = scheme->width ? 2 * (size_t)scheme->width : material_count;
    if (signature_count != expected_count) return false;

    EVP_PKEY *key = new_key(scheme, material, material_count, exponent, exponent_count);
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    EVP_PKEY_CTX *options = NULL;
    bool is_ready =
        key && context &&
        EVP_DigestVerifyInit_ex(context, &options, scheme->digest, NULL, NULL, key, NULL) == 1;
    if (is_ready && scheme->family == PSS) {
        // The salt is as long as the digest (RFC 7518 §3.5).
        is_ready = EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) > 0 &&
                   EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) > 0;
    }
    bool is_right =
        is_ready &&
        (scheme->family == ECDSA
             ? verify_ecdsa(context, signature, scheme->width, message, message_count)
             : EVP_DigestVerify(context, signature, signature_count, message, message_count) == 1);
    EVP_MD_CTX_free(context);
    EVP_PKEY_free(key);
    ERR_clear_error();
    return is_right;
}

static const Scheme *scheme_of(const EVP_PKEY *key) {
    char curve[32];
    if (EVP_PKEY_get_group_name(key, curve, sizeof curve, NULL) != 1) curve[0] = 0;
    for (int i = 0; i < SCHEME_COUNT; i++) {
        bool has_curve = !schemes[i].curve || strcmp(schemes[i].curve, curve) == 0;
        if (has_curve && EVP_PKEY_is_a(key, schemes[i].key_type)) return &schemes[i];
    }
    return NULL;
}

// Appends a number of the key. With a width of 0 it gets no leading zeros.
static bool append_number(
    const EVP_PKEY *key, const char *name, int width, uint8_t *bytes, size_t *count, size_t room) {
    BIGNUM *number = NULL;
    if (EVP_PKEY_get_bn_param(key, name, &number) != 1) return false;
    int size = width ? width : BN_num_bytes(number);
    bool fits = *count + (size_t)size <= room && BN_bn2binpad(number, bytes + *count, size) == size;
    if (fits) *count += (size_t)size;
    BN_free(number);
    return fits;
}

const char *martlet_read_public_key(
    const uint8_t *pem, size_t count, uint8_t *material, size_t *material_count, uint8_t *exponent,
    size_t *exponent_count) {
    BIO *input = BIO_new_mem_buf(pem, (int)count);
    // Without a password, OpenSSL would ask for one at the terminal.
    char password[] = "";
    EVP_PKEY *key = input ? PEM_read_bio_PUBKEY(input, NULL, NULL, password) : NULL;
    const Scheme *scheme = key ? scheme_of(key) : NULL;
    bool is_read = false;
    *material_count = *exponent_count = 0;
    if (scheme && scheme->family == EDDSA) {
        *material_count = count;
        is_read = EVP_PKEY_get_raw_public_key(key, material, material_count) == 1;
    } else if (scheme && scheme->family == ECDSA) {
        int width = scheme->width;
        is_read =
            append_number(key, OSSL_PKEY_PARAM_EC_PUB_X, width, material, material_count, count) &&
            append_number(key, OSSL_PKEY_PARAM_EC_PUB_Y, width, material, material_count, count);
    } else if (scheme) {
        is_read = append_number(key, OSSL_PKEY_PARAM_RSA_N, 0, material, material_count, count) &&
                  append_number(key, OSSL_PKEY_PARAM_RSA_E, 0, exponent, exponent_count, count);
    }
    EVP_PKEY_free(key);
    BIO_free(input);
    ERR_clear_error();
    return is_read ? scheme->name : NULL;
}

bool martlet_sha256(const uint8_t *bytes, size_t count, uint8_t *digest) {
    bool is_done = EVP_Digest(bytes, count, digest, NULL, EVP_sha256(), NULL) == 1;
    ERR_clear_error();
    return is_done;
}
