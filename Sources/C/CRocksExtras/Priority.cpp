// The priorities of threads. On Linux each has its own nice value, which it inherits from its
// creator and can only raise without a privilege.
#include "CRocksExtras.h"

#include <rocksdb/env.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cerrno>

int crocks_lower_priority(int steps) {
    static thread_local const int failure = [steps] {
        // -1 is also a legal result.
        errno = 0;
        return nice(steps) == -1 ? errno : 0;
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
