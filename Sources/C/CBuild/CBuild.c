// See CBuild.h. Package.swift reads MARTLET_REVISION from the environment.
#include "CBuild.h"

const char *martlet_revision(void) { return MARTLET_REVISION; }
