/*
 * jsonpath - JSONPath queries (RFC 9535).
 *
 * match() and search() take the regular expressions of lib/regex/pattern.h.
 * One thread at a time may use a query.
 */
#ifndef LIB_JSONPATH_JSONPATH_H
#define LIB_JSONPATH_JSONPATH_H

#include <jansson.h>

#include "lib/slice.h"

struct jsonpath;

/* The caller bounds the text.  NULL: it is no query; *at is about where. */
struct jsonpath *jsonpath_parse(struct slice text, size_t *at);

/* Clears the pointer; accepts NULL inside. */
void jsonpath_free(struct jsonpath **);

/* How a document has to be loaded, so that 1 equals 1.0. */
#define JSONPATH_LOAD_FLAGS \
	(JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL)

/*
 * The selected values, as an array that the caller drops.  NULL: that takes too
 * many steps, or too much memory.
 */
json_t *jsonpath_select(struct jsonpath *, json_t *document);

#endif
