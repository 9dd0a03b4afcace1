// Wraps prctl(2), which Swift cannot import because it is variadic.
#pragma once

#include <sys/prctl.h>

// Makes this process the parent of all its descendants whose own parents end.
static inline int martlet_adopt_orphans(void) {
    return prctl(PR_SET_CHILD_SUBREAPER, 1L, 0L, 0L, 0L);
}
