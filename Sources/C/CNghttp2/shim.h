// Exposes libnghttp2 to Swift. pkg-config provides the flags but not the path of the header.
#include <nghttp2/nghttp2.h>
#include <malloc.h>

// nghttp2 allocates seven small blocks for each request, and frees them together with those of the
// other requests of a turn. That overflows glibc's cache of seven blocks per size, so each thread
// keeps 32 KiB per size. They stay ordinary blocks, which `realloc` and `free` accept.
enum { MARTLET_BLOCK_STEP = 32, MARTLET_BLOCK_SIZES = 16, MARTLET_KEPT_BYTES = 32 << 10 };

// Weak, so that all object files of a Swift module share one definition.
__attribute__((weak)) __thread struct martlet_block_cache {
    void *first[MARTLET_BLOCK_SIZES];
    size_t bytes[MARTLET_BLOCK_SIZES];
} martlet_blocks = {0};

static inline void *martlet_take_block(size_t size, void *unused) {
    if (size > (MARTLET_BLOCK_SIZES - 1) * MARTLET_BLOCK_STEP) return malloc(size);
    size_t steps = (size + MARTLET_BLOCK_STEP - 1) / MARTLET_BLOCK_STEP;
    void **block = martlet_blocks.first[steps];
    if (!block) return malloc(steps * MARTLET_BLOCK_STEP);
    martlet_blocks.first[steps] = *block;
    martlet_blocks.bytes[steps] -= steps * MARTLET_BLOCK_STEP;
    return block;
}

static inline void martlet_return_block(void *block, void *unused) {
    size_t steps = malloc_usable_size(block) / MARTLET_BLOCK_STEP;
    if (steps == 0 || steps >= MARTLET_BLOCK_SIZES ||
        martlet_blocks.bytes[steps] >= MARTLET_KEPT_BYTES) {
        free(block);
        return;
    }
    *(void **)block = martlet_blocks.first[steps];
    martlet_blocks.first[steps] = block;
    martlet_blocks.bytes[steps] += steps * MARTLET_BLOCK_STEP;
}

static inline void *martlet_zeroed_block(size_t count, size_t size, void *unused) {
    return calloc(count, size);
}

static inline void *martlet_resize_block(void *block, size_t size, void *unused) {
    return realloc(block, size);
}

static inline nghttp2_mem martlet_nghttp2_memory(void) {
    return (nghttp2_mem){NULL, martlet_take_block, martlet_return_block, martlet_zeroed_block,
                         martlet_resize_block};
}
