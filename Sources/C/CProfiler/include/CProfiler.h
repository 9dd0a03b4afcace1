// The CPU profiler of gperftools, which is loaded at its first use, and the names of functions from
// GCC's libbacktrace. One thread at a time may call these functions.
#pragma once
#include <stdint.h>

// Selects the unwinder. It sets a variable of the environment, so no other thread may exist yet.
void profiler_prepare(void);

// Returns NULL if the profiler can be used, and otherwise the reason.
const char *profiler_load(void);

// Returns the descriptor of a file in memory, which has the samples after profiler_stop; or -1,
// with errno.
int profiler_start(void);

void profiler_stop(void);

// The demangled name of the function at an address, or else the name of its file. The caller frees
// it. It is NULL if both are unknown.
char *profiler_name(uintptr_t address);
