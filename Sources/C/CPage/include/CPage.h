// The files of Sources/Page and the modules of Sources/JavaScript, which the server returns under
// /ui/. This is C because a C compiler can embed a file.
#ifndef CPAGE_H
#define CPAGE_H

#include <stddef.h>

/// The pointers are valid until the process ends. `bytes` is not terminated by a zero.
struct cpage_file {
    const char *_Nonnull name;
    const unsigned char *_Nonnull bytes;
    size_t count;
};

size_t cpage_count(void);
/// `index` is less than `cpage_count()`.
struct cpage_file cpage_at(size_t index);

#endif
