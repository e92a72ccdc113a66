/*
 * pattern - a regular expression that is compiled once and matched many times.
 *
 * It means what it means to .NET, for which clients of Event Store write them:
 * it may match anywhere in a text unless it is anchored, $ also matches before
 * a line end that is the last character, and \d, \w and \s know all of Unicode.
 * What cannot be translated for PCRE2, such as a balancing group, is refused,
 * unless it is in PCRE2's own syntax.
 *
 * Whatever it is, and whatever it is matched with, its memory and time are
 * bounded.  One thread at a time may match with it; it then holds 20 KiB,
 * seldom up to 1 MiB.
 */
#ifndef LIB_REGEX_PATTERN_H
#define LIB_REGEX_PATTERN_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/err.h"
#include "lib/slice.h"

struct pattern;

/*
 * Compile a text, whose length the caller has bounded, and free it with
 * pattern_free().  False: why is a sentence for the user.
 */
#define PATTERN_WHY_SIZE 200
bool pattern_new(
    struct pattern **, struct slice text, char why[PATTERN_WHY_SIZE]);
void pattern_free(struct pattern **);

/*
 * Whether it matches.  Bytes that are not UTF-8 are characters that only such
 * as . and [^a] stand for.  ERR_NO_EVENT: it does not.  ERR_TOO_COMPLEX: nobody
 * knows, since it would take too long.  ERR_NO_MEMORY.
 *
 * A match that takes long, up to 0.1 s, adds to *cost how many events could
 * have been read and skipped instead.
 */
enum err pattern_match(struct pattern *, struct slice text, size_t *cost);

/* What its first group matches, or else all of it; empty without a match. */
struct slice pattern_extract(struct pattern *, struct slice text);

#endif
