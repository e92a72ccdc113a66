/*
 * spelling - which known name somebody probably meant.
 *
 * Programs suggest it.  The server refuses a document with such a name, since
 * whoever writes "$ACL" for "$acl" means to close something.
 */
#ifndef LIB_SPELLING_H
#define LIB_SPELLING_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/json/json.h"
#include "lib/slice.h"

#define SPELLING_SIZE 65 /* bytes of a folded name, with its NUL */

/* A name's letters and digits, in lower case, as many as fit. */
void spelling_fold(char out[SPELLING_SIZE], struct slice name);

/* Whether one letter is missing, extra or wrong, or two are swapped. */
bool spelling_is_typo(const char *, const char *);

/* The percentage of letters that both have, in order.  known has a letter. */
size_t spelling_similarity(const char *folded, const char *known);

struct spelling {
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
void spelling_consider(struct spelling *, const char *known);

/* A name that the server reads, and what to say where it is misspelt. */
struct spelling_name {
	const char *name, *why;
};
#define SPELLING_NAME(name)                         \
	{                                           \
		name, "this should be \"" name "\"" \
	}

/*
 * What to say of a member's name, as json_iter_member() gives it, that differs
 * from one of these in capitals, $, dashes and the like, or in one letter: the
 * why of that one.  NULL: it is one of them, or resembles none.
 */
const char *spelling_find(
    struct slice raw_name, const struct spelling_name *names, size_t n);

/*
 * Whether no member of a JSON object is misspelt; if one is, *fault says where,
 * and why.
 */
bool spelling_check(struct json_value object, const struct spelling_name *names,
    size_t n, struct json_fault *fault);

/* Whether a text is a part of all, in any case of ASCII. */
bool spelling_contains(struct slice all, struct slice text);

#endif
