/*
 * spelling - which known name the user probably meant.
 */
#ifndef RILLCTL_OPTIONS_SPELLING_H
#define RILLCTL_OPTIONS_SPELLING_H

#include <stddef.h>

struct ctl_spelling {
	const char *typed;

	/* Zero at first. */
	const char *meant; /* the closest so far; NULL: none is close */
	size_t score;
};

/*
 * Compare a known name, which is borrowed, with what was typed.  Case and
 * punctuation do not count.  It is close if a few keystrokes are wrong, or if
 * it contains at least half of what was typed, as maxRetryCount does of
 * "retries".
 */
void ctl_spelling_consider(struct ctl_spelling *, const char *known);

/*
 * Report that there is no such thing (a noun, such as "option"), and what was
 * meant.  prefix goes before both names.
 */
void ctl_spelling_refuse(
    const struct ctl_spelling *, const char *thing, const char *prefix);

#endif
