// See CArguments.h.
#include "CArguments.h"

static int count;
static char *const *words;

// glibc calls constructors with the arguments of main.
__attribute__((constructor)) static void keep_arguments(int argc, char **argv) {
    count = argc;
    words = argv;
}

int arguments_count(void) { return count; }

const char *arguments_word(int index) { return words[index]; }
