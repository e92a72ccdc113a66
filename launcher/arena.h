/*
 * arena - strings that last until the process exits.
 *
 * rill builds its paths and arguments once, at the start, so nobody frees them.
 * Nothing that repeats while the node runs may use the arena.
 */
#ifndef LAUNCHER_ARENA_H
#define LAUNCHER_ARENA_H

#include "lib/slice.h"

char *arena_printf(const char *fmt, ...)
    __attribute__((format(printf, 1, 2), returns_nonnull));

/* The text with every occurrence of from replaced. */
const char *arena_replace(const char *text, const char *from, const char *to);

/* A string from malloc(3), which this frees. */
const char *arena_take(char *text);

/* The path from the root, without resolving links. */
const char *arena_absolute(const char *path);

/* A file's bytes, followed by a NUL.  Dies if it is unreadable or too large. */
#define ARENA_FILE_MAX 262144
struct slice arena_read_file(const char *path);

#endif
