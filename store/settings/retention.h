/*
 * retention - the $maxAge and $maxCount that $settings gives to categories.
 *
 *   {"$categoryRetention": {"order": {"$maxAge": 86400, "$maxCount": 100}}}
 *
 * A null counts as not given.  Of two members with one name the last counts.
 */
#ifndef STORE_SETTINGS_RETENTION_H
#define STORE_SETTINGS_RETENTION_H

#include <stdbool.h>

#include "lib/err.h"
#include "lib/json/json.h"
#include "lib/slice.h"

#define RETENTION_MEMBER "$categoryRetention"

struct retention;
struct settings;

/*
 * Whether that member can have this value.  If not, *error says why; its at
 * counts from the beginning of the value.
 */
bool retention_check(struct json_value, struct json_fault *error);

/*
 * Read a value that retention_check() accepts; nothing of it is borrowed.
 * *out is NULL if it names no category.  ERR_NO_MEMORY.
 */
enum err retention_read(struct json_value, struct retention **out);

/* Accepts NULL. */
void retention_free(struct retention *);

/* The name of its ith category, which is borrowed.  False: it has fewer. */
bool retention_category(const struct retention *, size_t i, struct slice *name);

/* Give the settings each limit of the category that they do not have. */
void retention_apply(
    const struct retention *, struct slice category, struct settings *);

#endif
