// The API description that the server returns: openapi.yaml of this repository, and a copy in JSON.
//
// This is C because a C compiler can embed a file. The Swift compiler needs half a minute for an
// array of a hundred thousand numbers.
#ifndef COPENAPI_H
#define COPENAPI_H

#include <stddef.h>

/// `bytes` is valid until the process ends, and is not terminated by a zero.
struct copenapi_document {
    const unsigned char *_Nonnull bytes;
    size_t count;
};

struct copenapi_document copenapi_yaml(void);
struct copenapi_document copenapi_json(void);

#endif
