// Tells a file from its copies. Swift's Glibc module lacks statx.
#include "CRocksExtras.h"

#include <fcntl.h>
#include <sys/stat.h>

uint64_t crocks_file_identity(const char *path) {
    // The device is left out, because a volume may be attached elsewhere.
    struct statx extended;
    if (statx(AT_FDCWD, path, 0, STATX_BTIME, &extended) == 0 && extended.stx_mask & STATX_BTIME) {
        return (uint64_t(extended.stx_btime.tv_sec) * 1000000000 + extended.stx_btime.tv_nsec) | 1;
    }
    // The number of an inode is only the second choice, because a copy may get a freed one.
    struct stat plain;
    return stat(path, &plain) == 0 ? uint64_t(plain.st_ino) << 1 | 1 : 0;
}
