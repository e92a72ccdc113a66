/*
 * filter_json - a filter as an object of JSON.
 *
 *   {"type": "order-paid,order-placed", "stream": ["order-*", "bill-*"]}
 *
 * has the lists of filter.h, where an array's names have FILTER_COMMA between
 * them.  {"typeRegex": "^order-(paid|placed)$"}, or streamRegex, is one of
 * filter_expression.h, and stands alone.
 */
#ifndef STORE_EVENTS_FILTER_JSON_H
#define STORE_EVENTS_FILTER_JSON_H

#include <stdbool.h>

#include "lib/regex/pattern.h"
#include "lib/slice.h"

struct buf;
struct filter;

/*
 * Fill the whole filter; free it with filter_fini().  False: it is empty, and
 * why is a sentence for the user.
 */
bool filter_json_read(
    struct filter *, struct slice json, char why[PATTERN_WHY_SIZE]);

/*
 * Add one that can be read, on one line, and with the escapes that json_quote()
 * makes: however programs write it, it stays the same.
 */
void filter_json_normalize(struct buf *, struct slice json);

#endif
