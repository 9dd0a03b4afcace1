// Memtables in huge pages: see CHugePages.cpp.
#ifndef CHUGEPAGES_H
#define CHUGEPAGES_H

/// The size of a huge page on x86-64, and on arm64 with pages of 4 KiB. `new char[]` with exactly
/// this size returns a huge page if the kernel has one.
#define CHUGEPAGES_BLOCK_BYTES (2 << 20)

#endif
