// backtrace.h is in a folder that only GCC searches, and the demanglers have no C headers.
#pragma once
#include <stddef.h>
#include <stdint.h>

struct backtrace_state;
typedef void (*on_error)(void *data, const char *message, int number);
typedef void (*on_symbol)(void *data, uintptr_t pc, const char *name, uintptr_t at, uintptr_t size);
typedef int (*on_frame)(void *data, uintptr_t pc);
struct backtrace_state *backtrace_create_state(const char *file, int threaded, on_error, void *);
int backtrace_simple(struct backtrace_state *, int skip, on_frame, on_error, void *data);
int backtrace_syminfo(struct backtrace_state *, uintptr_t pc, on_symbol, on_error, void *data);
char *swift_demangle(const char *name, size_t length, char *out, size_t *size, uint32_t flags);
char *__cxa_demangle(const char *name, char *out, size_t *size, int *status);

// A file without symbols is no failure.
void leave_unnamed(void *data, const char *message, int number);

// Returns NULL if the name is not mangled. The caller frees the result.
char *demangled(const char *name);
