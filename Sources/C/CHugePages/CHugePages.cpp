// Allocates the blocks of RocksDB's memtables in huge pages.
//
// A write searches a skip list of 16 MiB and reads about twenty nodes at random positions. With
// pages of 4 KiB almost each of them causes a TLB miss, which on a virtual machine takes longer
// than the memory access itself. RocksDB's own option needs huge pages that the administrator has
// reserved. This file uses transparent huge pages instead, which need no configuration.
//
// RocksDB allocates the blocks with `new char[]`, which a C++ program may replace
// ([new.delete.array]). Only allocations of exactly one block are treated differently.
#include "CHugePages.h"

#include <sys/mman.h>

#include <cstdlib>
#include <new>

static void *allocate(std::size_t count) {
    if (count != CHUGEPAGES_BLOCK_BYTES) return std::malloc(count ? count : 1);
    void *block = std::aligned_alloc(count, count);
    if (!block) return nullptr;
    // glibc allocates twice the size to find an aligned address, and keeps the rest. RocksDB would
    // count this rest and flush memtables that are half full. realloc returns it in place.
    if (void *shrunk = std::realloc(block, count)) block = shrunk;
    // If the kernel refuses, the block has normal pages.
    (void)madvise(block, count, MADV_HUGEPAGE);
    return block;
}

void *operator new[](std::size_t count) {
    while (true) {
        if (void *memory = allocate(count)) return memory;
        std::new_handler handler = std::get_new_handler();
        if (!handler) throw std::bad_alloc();
        handler();
    }
}

void operator delete[](void *memory) noexcept { std::free(memory); }

void operator delete[](void *memory, std::size_t) noexcept { std::free(memory); }
