// Loads libcurl with dlopen, because linking it would add its 30 libraries to every command.
//
// The numbers of the options are a part of the ABI of libcurl.so.4, so the build needs no headers.
#include "CCurl.h"

#include <dlfcn.h>
#include <openssl/evp.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

enum {
    CURL_GLOBAL_DEFAULT = 3,
    CURLE_OUT_OF_MEMORY = 27,
    CURL_HTTP_VERSION_1_1 = 2,
    CURLINFO_RESPONSE_CODE = 0x200002,
    CURLOPT_LOW_SPEED_LIMIT = 19,
    CURLOPT_LOW_SPEED_TIME = 20,
    CURLOPT_CONNECTTIMEOUT = 78,
    CURLOPT_HTTP_VERSION = 84,
    CURLOPT_NOSIGNAL = 99,
    CURLOPT_WRITEDATA = 10001,
    CURLOPT_URL = 10002,
    CURLOPT_PROXY = 10004,
    CURLOPT_ERRORBUFFER = 10010,
    CURLOPT_POSTFIELDS = 10015,
    CURLOPT_HTTPHEADER = 10023,
    CURLOPT_CUSTOMREQUEST = 10036,
    CURLOPT_CAINFO = 10065,
    CURLOPT_CAPATH = 10097,
    CURLOPT_USERNAME = 10173,
    CURLOPT_PASSWORD = 10174,
    CURLOPT_AWS_SIGV4 = 10305,
    CURLOPT_WRITEFUNCTION = 20011,
    CURLOPT_POSTFIELDSIZE_LARGE = 30120,
};

// A transfer that stays below this rate counts as silent.
enum { BYTES_PER_SECOND_MIN = 1024, FIELD_BYTES = 128 };

struct curl_slist {
    const char *data;
    struct curl_slist *next;
};

static struct {
    int (*global_init)(long);
    void *(*easy_init)(void);
    void (*easy_reset)(void *);
    void (*easy_cleanup)(void *);
    int (*easy_setopt)(void *, int, ...);
    int (*easy_getinfo)(void *, int, ...);
    int (*easy_perform)(void *);
    const char *(*easy_strerror)(int);
} curl;

#define LOAD(name) (*(void **)&curl.name = dlsym(library, "curl_" #name))
// Keeps the first error in `code`.
#define SET(option, value) (code = code ? code : curl.easy_setopt(handle, CURLOPT_##option, value))

const char *ccurl_load(void) {
    void *library = dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
    if (!library || !LOAD(global_init) || !LOAD(easy_init) || !LOAD(easy_reset) ||
        !LOAD(easy_cleanup) || !LOAD(easy_setopt) || !LOAD(easy_getinfo) || !LOAD(easy_perform) ||
        !LOAD(easy_strerror)) {
        return dlerror();
    }
    int code = curl.global_init(CURL_GLOBAL_DEFAULT);
    return code ? curl.easy_strerror(code) : NULL;
}

void *ccurl_open(void) { return curl.easy_init(); }

void ccurl_close(void *handle) { curl.easy_cleanup(handle); }

int ccurl_prepare(void *handle, const char *scope, const char *key_id, const char *secret,
                  const char *authorities, long silence_seconds) {
    int code = 0;
    SET(AWS_SIGV4, scope);
    SET(USERNAME, key_id);
    SET(PASSWORD, secret);
    SET(NOSIGNAL, 1L);
    SET(HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    // A proxy from the environment would also get the requests for loopback, which may lack TLS.
    SET(PROXY, "");
    SET(CONNECTTIMEOUT, silence_seconds);
    SET(LOW_SPEED_TIME, silence_seconds);
    SET(LOW_SPEED_LIMIT, (long)BYTES_PER_SECOND_MIN);
    if (authorities) {
        SET(CAINFO, authorities);
        SET(CAPATH, (char *)NULL);
    }
    return code;
}

// S3 requires this field, and libcurl 7 does not add it (curl#8810).
static int write_digest(char *field, const uint8_t *body, size_t body_bytes) {
    unsigned char digest[EVP_MAX_MD_SIZE];
    unsigned count = 0;
    if (!EVP_Digest(body, body_bytes, digest, &count, EVP_sha256(), NULL)) {
        return CURLE_OUT_OF_MEMORY;
    }
    field = stpcpy(field, "x-amz-content-sha256: ");
    for (unsigned index = 0; index < count; index++) {
        field += snprintf(field, 3, "%02x", digest[index]);
    }
    return 0;
}

// A bucket with Object Lock refuses a PUT without this field. Returns false if OpenSSL has no MD5,
// as in its FIPS mode.
static bool write_md5(char *field, const uint8_t *body, size_t body_bytes) {
    unsigned char digest[EVP_MAX_MD_SIZE];
    unsigned count = 0;
    return EVP_Digest(body, body_bytes, digest, &count, EVP_md5(), NULL) &&
           EVP_EncodeBlock((unsigned char *)stpcpy(field, "content-md5: "), digest, (int)count);
}

long ccurl_send(void *handle, const char *method, const char *url, const char *header,
                const uint8_t *body, size_t body_bytes, ccurl_receiver receive, void *context,
                char *error) {
    char digest[FIELD_BYTES], md5[FIELD_BYTES];
    int code = write_digest(digest, body, body_bytes);
    struct curl_slist further = {header, NULL};
    struct curl_slist fields = {digest, header ? &further : NULL};
    struct curl_slist fields_of_put = {"content-type: application/octet-stream", &fields};
    struct curl_slist fields_with_md5 = {md5, &fields_of_put};
    error[0] = '\0';
    SET(ERRORBUFFER, error);
    SET(URL, url);
    SET(CUSTOMREQUEST, method);
    SET(WRITEFUNCTION, receive);
    SET(WRITEDATA, context);
    SET(HTTPHEADER, &fields);
    if (strcmp(method, "PUT") == 0) {
        SET(HTTPHEADER, write_md5(md5, body, body_bytes) ? &fields_with_md5 : &fields_of_put);
        SET(POSTFIELDSIZE_LARGE, (int64_t)body_bytes);
        SET(POSTFIELDS, body);
    }
    long status = 0;
    if (!code) code = curl.easy_perform(handle);
    if (!code) code = curl.easy_getinfo(handle, CURLINFO_RESPONSE_CODE, &status);
    if (code && !error[0]) snprintf(error, CCURL_ERROR_BYTES, "%s", curl.easy_strerror(code));
    // The handle must keep no pointer into this stack frame.
    curl.easy_reset(handle);
    return code ? -code : status;
}
