/*
 * spelling - names in a document that resemble one that the server reads.
 *
 * Whoever writes "$ACL" for "$acl" means to close something, and would not be
 * told that nothing is closed.
 */
#ifndef LIB_SPELLING_H
#define LIB_SPELLING_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/json/json.h"
#include "lib/slice.h"

/* A name that the server reads, and what to say where it is misspelt. */
struct misspelt_name {
	const char *name, *why;
};
#define MISSPELT_NAME(name)                         \
	{                                           \
		name, "this should be \"" name "\"" \
	}

/*
 * What to say of a member's name, as json_iter_member() gives it, that differs
 * from one of these in capitals, $, dashes and the like, or in one letter: the
 * why of that one.  NULL: it is one of them, or resembles none.
 */
const char *misspelt_find(
    struct slice raw_name, const struct misspelt_name *names, size_t n);

/*
 * Whether no member of a JSON object is misspelt; if one is, *fault says where,
 * and why.
 */
bool misspelt_is_none_of(struct json_value object,
    const struct misspelt_name *names, size_t n, struct json_fault *fault);

#endif
