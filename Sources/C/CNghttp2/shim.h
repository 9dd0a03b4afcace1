// Exposes libnghttp2 to Swift. pkg-config provides the flags but not the path of the header.
#include <nghttp2/nghttp2.h>
