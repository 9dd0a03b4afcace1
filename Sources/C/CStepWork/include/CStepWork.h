// Counts the work of each thread without a clock, and without the help of the code that does it.
//
// Swift releases a reference for nearly every key, request or lock that it visits, and allocates
// the bytes that it copies or encodes. The linker passes both calls through this file (`--wrap`),
// which adds two instructions to each. Shared libraries, such as RocksDB, are not counted.
#ifndef CSTEPWORK_H
#define CSTEPWORK_H

#include <stdint.h>

/// Ends a step of this thread, and begins the next.
void step_work_end_step(void);

/// Ends a step too, and returns the work of the largest one since the last call on this thread.
/// A unit is one released reference, or 64 allocated bytes.
uint64_t step_work_take_largest(void);

#endif
