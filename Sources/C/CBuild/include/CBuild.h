// Facts about this build.
//
// This is C because a package manifest can pass text only to the C compiler. It is a separate
// target, so that a new commit recompiles only this file.
#ifndef CBUILD_H
#define CBUILD_H

/// The commit that was built, as `git describe` names it, or "unknown".
const char *_Nonnull martlet_revision(void);

#endif
