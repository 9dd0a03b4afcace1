// Exposes zlib to Swift. pkg-config provides the flags but not the path of the header.
#include <zlib.h>
