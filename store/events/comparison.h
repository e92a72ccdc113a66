/*
 * comparison - a condition on a value in an event's data, such as /total>=100.
 *
 * docs/search.md has the rules, and www/web/js/streams/matches.js follows
 * them.  Behind a #, the pointer is percent-encoded (RFC 6901, 6), so that a
 * name can hold an operator.
 */
#ifndef STORE_EVENTS_COMPARISON_H
#define STORE_EVENTS_COMPARISON_H

#include <stdbool.h>

#include "lib/err.h"
#include "lib/json/json.h"

#define COMPARISON_SYNTAX                                                      \
	"a JSON Pointer, then = or != and a value, or one of < <= > >= and a " \
	"number or a time, as in /customer/id=17 or /total>100"

bool comparison_is_valid(struct slice text);

/* For a valid one.  ERR_NO_EVENT: it does not hold.  ERR_NO_MEMORY. */
enum err comparison_test(struct slice text, struct json_value document);

#endif
