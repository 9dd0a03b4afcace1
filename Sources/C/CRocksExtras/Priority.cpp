// The priorities of threads. On Linux each has its own nice value, which it inherits from its
// creator and can only raise without a privilege.
#include "CRocksExtras.h"

#include <rocksdb/env.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>

namespace {

/// The first version of `sched_attr` in sched_setattr(2), which glibc declares only from 2.41 on.
struct Schedule {
    uint32_t size, policy;
    uint64_t flags;
    int32_t nice;
    uint32_t priority;
    uint64_t runtime, deadline, period;
};

constexpr uint64_t keep_policy = 0x08;
/// Just above the default, which is at most 3 ms.
constexpr uint64_t slice_nanoseconds = 4'000'000;

/// Whatever its nice value, a running thread may finish its time slice while an event loop waits.
/// From Linux 6.12 on, a thread with a shorter slice interrupts it. Earlier kernels ignore this.
int lengthen_slice(int nice_value) {
    Schedule schedule{sizeof schedule, 0, keep_policy, nice_value, 0, slice_nanoseconds, 0, 0};
    return syscall(SYS_sched_setattr, 0, &schedule, 0) == 0 ? 0 : errno;
}

} // namespace

int crocks_lower_priority(int steps) {
    static thread_local const int failure = [steps] {
        // -1 is also a legal result.
        errno = 0;
        int lowered = nice(steps);
        return lowered == -1 && errno != 0 ? errno : lengthen_slice(lowered);
    }();
    return failure;
}

static const int nice_at_start = getpriority(PRIO_PROCESS, 0);

int crocks_restore_priority(void) {
    if (getpriority(PRIO_PROCESS, 0) == nice_at_start) return 0;
    return setpriority(PRIO_PROCESS, 0, nice_at_start) == 0 ? 0 : errno;
}

void crocks_start_compaction_threads(int count) {
    rocksdb::Env::Default()->IncBackgroundThreadsIfNeeded(count, rocksdb::Env::LOW);
}
