// See CStepWork.h.
#include "CStepWork.h"

#include <stddef.h>

// Filling this many new bytes takes about as long as the code between two releases.
enum { BYTES_PER_UNIT = 64 };

// This model needs no call to find the variables, and is valid because only programs link the file.
#define THREAD_LOCAL static _Thread_local __attribute__((tls_model("local-exec")))

// Both count in bytes, so that an allocation needs no division.
THREAD_LOCAL uint64_t current;
THREAD_LOCAL uint64_t largest;

void __real_swift_release(void *object);
void *__real_malloc(size_t count);

void __wrap_swift_release(void *object) {
    current += BYTES_PER_UNIT;
    __real_swift_release(object);
}

void *__wrap_malloc(size_t count) {
    current += count;
    return __real_malloc(count);
}

void step_work_end_step(void) {
    if (current > largest) largest = current;
    current = 0;
}

uint64_t step_work_take_largest(void) {
    step_work_end_step();
    uint64_t units = largest / BYTES_PER_UNIT;
    largest = 0;
    return units;
}
