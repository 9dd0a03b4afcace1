// See CrashReport.h.
//
// The other threads stop first, because a node must not go on after a failed check.
//
// The heap may be broken or locked. libbacktrace does not use it, but the demanglers do. So the
// line is first composed with mangled names, and an alarm writes that one if the demanglers hang.
#define _GNU_SOURCE 1
#include "CrashReport.h"
#include "Symbols.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
    // More frames would not fit into the line.
    frames_max = 32,
    // Bytes of a function's name. The rest has only the types of its parameters.
    name_bytes_max = 160,
    // Bytes of the prepared line, which has a few sentences.
    pattern_bytes_max = 1024,
    // Seconds for reading the symbols, and for demangling them. Both take a fraction of that, and
    // the port stays occupied meanwhile.
    naming_seconds = 5,
    demangling_seconds = 1,
};

// A pipe writes PIPE_BUF bytes atomically, so the line is not mixed with those of other threads.
struct line {
    char text[PIPE_BUF];
    size_t count;
};

struct frame {
    const char *name;
    uintptr_t address, start;
};

static const int faults[] = {SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV};
static struct sigaction earlier[NSIG];
static char pattern[pattern_bytes_max];
static char time_text[32];
static struct frame frames[frames_max];
static int frame_count;
static atomic_int cause;
// Three versions of the report, from the least to the most useful.
static struct line without_names, with_mangled_names, with_names;
static struct line *_Atomic best;

static int keep_frame(void *data, uintptr_t address) {
    (void)data;
    if (address != UINTPTR_MAX) frames[frame_count++].address = address;
    return frame_count == frames_max;
}

static void keep_symbol(void *data, uintptr_t pc, const char *name, uintptr_t at, uintptr_t size) {
    (void)pc, (void)size;
    struct frame *frame = data;
    frame->name = name, frame->start = name ? at : 0;
}

// Replaces each character that would need an escape in a log field by a question mark.
static void append_plain(struct line *line, const char *text) {
    for (; *text; text++) {
        bool is_plain = *text >= ' ' && *text <= '~' && *text != '"' && *text != '\\';
        line->text[line->count++] = is_plain ? *text : '?';
    }
}

static void note_time(void) {
    struct timespec now;
    struct tm civil;
    clock_gettime(CLOCK_REALTIME, &now);
    size_t count = strftime(time_text, sizeof time_text, "%FT%T", gmtime_r(&now.tv_sec, &civil));
    snprintf(time_text + count, sizeof time_text - count, ".%03ldZ", now.tv_nsec / 1000000);
}

static void append_stack(struct line *line) {
    for (int index = 0; index < frame_count; index++) {
        const struct frame *frame = &frames[index];
        const char *plain = frame->name && line == &with_names ? demangled(frame->name) : NULL;
        char text[name_bytes_max + 32];
        size_t count = snprintf(text, sizeof text, "%s%.*s+%#lx", index ? " < " : "",
                                name_bytes_max, plain ?: frame->name ?: "unknown",
                                (unsigned long)(frame->address - frame->start));
        if (line->count + count + pattern_bytes_max > sizeof line->text) return;
        append_plain(line, text);
    }
}

static bool skip(const char **rest, const char *place) {
    if (strncmp(*rest, place, strlen(place)) != 0) return false;
    *rest += strlen(place);
    return true;
}

static void compose(struct line *line) {
    for (const char *rest = pattern; *rest;) {
        if (skip(&rest, CRASH_TIME)) {
            append_plain(line, time_text);
        } else if (skip(&rest, CRASH_SIGNAL)) {
            append_plain(line, "SIG");
            append_plain(line, sigabbrev_np(cause));
        } else if (skip(&rest, CRASH_STACK)) {
            append_stack(line);
        } else {
            line->text[line->count++] = *rest++;
        }
    }
    line->text[line->count++] = '\n';
    best = line;
}

// A log that no process reads must not keep the process alive.
static void write_best(void) {
    struct line *line = atomic_exchange(&best, NULL);
    struct pollfd log = {.fd = STDERR_FILENO, .events = POLLOUT};
    if (line && poll(&log, 1, 0) == 1) (void)!write(STDERR_FILENO, line->text, line->count);
}

static void set_action(int number, void (*handler)(int)) {
    sigset_t one;
    sigemptyset(&one);
    sigaddset(&one, number);
    signal(number, handler);
    pthread_sigmask(SIG_UNBLOCK, &one, NULL);
}

static void finish(int number) {
    (void)number;
    write_best();
    set_action(cause, SIG_DFL);
    raise(cause);
    // The first process of a container is not killed by its own signals.
    _exit(128 + cause);
}

// Sends SIGILL to every other thread, which then enters `report` and pauses there.
static void stop_other_threads(void) {
    int folder = open("/proc/self/task", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    _Alignas(struct dirent64) char entries[PIPE_BUF];
    for (ssize_t count; (count = getdents64(folder, entries, sizeof entries)) > 0;) {
        for (char *next = entries; next < entries + count;) {
            const struct dirent64 *entry = (void *)next;
            pid_t thread = atoi(entry->d_name);
            if (thread > 0 && thread != gettid()) tgkill(getpid(), thread, SIGILL);
            next += entry->d_reclen;
        }
    }
    close(folder);
}

static void report(int number, siginfo_t *facts, void *context) {
    (void)context;
    int none = 0;
    // Another thread is reporting, and will end the process.
    if (!atomic_compare_exchange_strong(&cause, &none, number)) {
        for (;;) pause();
    }
    // Broken memory can cause a further fault.
    set_action(SIGSEGV, finish), set_action(SIGBUS, finish), set_action(SIGABRT, finish);
    set_action(SIGALRM, finish);
    alarm(naming_seconds);
    note_time();
    compose(&without_names);
    stop_other_threads();
    struct backtrace_state *state =
        backtrace_create_state("/proc/self/exe", 0, leave_unnamed, NULL);
    // The first frames are this function and the kernel's return from it.
    if (state) backtrace_simple(state, 2, keep_frame, leave_unnamed, NULL);
    for (int index = 0; index < frame_count; index++) {
        backtrace_syminfo(state, frames[index].address, keep_symbol, leave_unnamed, &frames[index]);
    }
    compose(&with_mangled_names);
    alarm(demangling_seconds);
    compose(&with_names);
    // A signal that was sent does not repeat itself, and neither does a breakpoint.
    if (facts->si_code <= 0 || number == SIGTRAP) finish(number);
    write_best();
    // The instruction fails again, for a core dump or for Swift's own backtrace.
    alarm(0);
    sigaction(number, &earlier[number], NULL);
}

void crash_report_prepare(const char *line) {
    bool is_installed = pattern[0];
    snprintf(pattern, sizeof pattern, "%s", line);
    if (is_installed) return;
    struct sigaction action = {.sa_sigaction = report, .sa_flags = SA_SIGINFO};
    for (size_t index = 0; index < sizeof faults / sizeof *faults; index++) {
        sigaction(faults[index], &action, &earlier[faults[index]]);
    }
}
