// See CProfiler.h.
#define _GNU_SOURCE 1
#include "CProfiler.h"
#include "Symbols.h"

#include <dlfcn.h>
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

static bool is_prepared;
static int (*start)(const char *path);
static void (*stop)(void);

// The default, libunwind, can deadlock in a signal handler (gperftools/gperftools#1210).
void profiler_prepare(void) {
    is_prepared = setenv("TCMALLOC_STACKTRACE_METHOD", "libgcc", 1) == 0;
}

const char *profiler_load(void) {
    if (start && stop) return NULL;
    if (!is_prepared) return "this program has not selected a safe unwinder";
    // Without this function libgcc takes a lock too (gperftools/gperftools#1583).
    if (!dlsym(RTLD_DEFAULT, "_dl_find_object")) return "glibc is older than 2.35";
    void *library = dlopen("libprofiler.so.0", RTLD_NOW | RTLD_LOCAL);
    if (!library) return dlerror();
    *(void **)&start = dlsym(library, "ProfilerStart");
    *(void **)&stop = dlsym(library, "ProfilerStop");
    return start && stop ? NULL : "libprofiler.so.0 is not that of gperftools";
}

int profiler_start(void) {
    int file = memfd_create("profile", MFD_CLOEXEC);
    if (file < 0) return -1;
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", file);
    if (start(path)) return file;
    int cause = errno;
    close(file);
    errno = cause;
    return -1;
}

// gperftools prints statistics to `stderr`, which would be the only line of the log that is not
// JSON, and would block if the log is not read. The log uses the descriptor, and is not affected.
void profiler_stop(void) {
    static FILE *discarding;
    if (!discarding) discarding = fopencookie(NULL, "w", (cookie_io_functions_t){0});
    FILE *original = stderr;
    if (discarding) stderr = discarding;
    stop();
    stderr = original;
}

static void keep_name(void *data, uintptr_t pc, const char *name, uintptr_t at, uintptr_t size) {
    (void)pc, (void)at, (void)size;
    *(const char **)data = name;
}

void leave_unnamed(void *data, const char *message, int number) {
    (void)data, (void)message, (void)number;
}

char *demangled(const char *name) {
    return strncmp(name, "_Z", 2) == 0 ? __cxa_demangle(name, NULL, NULL, NULL)
                                       : swift_demangle(name, strlen(name), NULL, NULL, 0);
}

char *profiler_name(uintptr_t address) {
    // The state cannot be freed. This path names the running program also after an upgrade.
    static struct backtrace_state *state;
    if (!state) state = backtrace_create_state("/proc/self/exe", 0, leave_unnamed, NULL);
    const char *name = NULL;
    if (state) backtrace_syminfo(state, address, keep_name, leave_unnamed, &name);
    if (!name) {
        Dl_info found;
        bool has_file = dladdr((void *)address, &found) && found.dli_fname;
        return has_file ? strdup(basename(found.dli_fname)) : NULL;
    }
    char *plain = demangled(name);
    return plain ? plain : strdup(name);
}
