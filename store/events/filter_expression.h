/*
 * filter_expression - what a gRPC client wants of a feed, made a filter: events
 * whose type, or whose stream's name, matches a regular expression or begins
 * with one of several texts.
 *
 * Where that comes to a list of names and beginnings, as ^(order-|bill-) and
 * ^abc$ do, the filter has the list, which is faster to match.  A line end
 * after a name, which .NET's $ ignores, is not matched then.
 *
 * Such a filter selects from all that $all has, including links and system
 * streams.  Whether that covers hidden events depends on the reader's rights.
 */
#ifndef STORE_EVENTS_FILTER_EXPRESSION_H
#define STORE_EVENTS_FILTER_EXPRESSION_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/regex/pattern.h"
#include "lib/slice.h"

struct buf;
struct filter;

#define FILTER_MAX_REGEX 65536 /* bytes */

struct filter_expression {
	bool by_type;       /* else of the stream's name */
	struct slice regex; /* see pattern.h; empty: the prefixes count */
	const struct slice *prefixes; /* literal; an empty one matches all */
	size_t nprefixes;
};

/*
 * Fill the whole filter, which borrows nothing; free it with filter_fini().
 * False: it is empty, and why is a sentence for the user.
 */
bool filter_expression_parse(const struct filter_expression *, struct filter *,
    char why[PATTERN_WHY_SIZE]);

/* Add the regular expression that matches this very text. */
void filter_expression_quote(struct buf *, struct slice text);

#endif
