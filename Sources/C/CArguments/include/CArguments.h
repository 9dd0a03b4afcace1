// The arguments of the program, as the kernel passed them.
//
// Swift's `CommandLine` searches for them backwards from `environ`. It finds none if a library in
// LD_PRELOAD has set a variable, because this moves `environ`. Only C code can receive them from
// the loader.
#ifndef CARGUMENTS_H
#define CARGUMENTS_H

/// The number of arguments, including the name of the program.
int arguments_count(void);

/// - Parameter index: from 0, below the count.
const char *_Nonnull arguments_word(int index);

#endif
