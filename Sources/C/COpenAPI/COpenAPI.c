// See COpenAPI.h.
#include "COpenAPI.h"

// #embed requires C23; the other C targets of the package use an older standard.
#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char yaml[] = {
#embed "../../../openapi.yaml"
};

static const unsigned char json[] = {
#embed "openapi.json"
};

struct copenapi_document copenapi_yaml(void) {
    return (struct copenapi_document){yaml, sizeof yaml};
}

struct copenapi_document copenapi_json(void) {
    return (struct copenapi_document){json, sizeof json};
}
