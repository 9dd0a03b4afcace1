// Threads that yield the processor to those that serve requests.
//
// RocksDB can lower its own threads only to the least priority, at which a busy machine would
// starve them. A new thread inherits the priority of its creator, so they are started from one that
// has the wanted value.
#include "CRocksExtras.h"

#include <rocksdb/env.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cerrno>
#include <thread>

int crocks_lower_priority(int steps) {
    static thread_local const int failure = [steps] {
        // On Linux the value belongs to the thread. -1 is also a legal result.
        errno = 0;
        return nice(steps) == -1 ? errno : 0;
    }();
    return failure;
}

static const int nice_at_start = getpriority(PRIO_PROCESS, 0);

int crocks_start_compaction_threads(int count, int steps) {
    int failure = 0;
    if (getpriority(PRIO_PROCESS, 0) != nice_at_start &&
        setpriority(PRIO_PROCESS, 0, nice_at_start) != 0) {
        failure = errno;
    }
    std::thread([&] {
        if (int refusal = crocks_lower_priority(steps)) failure = refusal;
        rocksdb::Env::Default()->IncBackgroundThreadsIfNeeded(count, rocksdb::Env::LOW);
    }).join();
    return failure;
}
