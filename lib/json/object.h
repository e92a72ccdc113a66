/*
 * object - typed members of a jansson object, which may be NULL.
 *
 * A member that is missing, or of another type, reads as "", 0 or false.
 */
#ifndef LIB_JSON_OBJECT_H
#define LIB_JSON_OBJECT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "lib/clock.h"

/* Borrowed from the object. */
static inline const char *
object_text(const json_t *object, const char *name)
{
	const char *text = json_string_value(json_object_get(object, name));

	return text != NULL ? text : "";
}

static inline bool
object_has_text(const json_t *object, const char *name, const char *text)
{
	return strcmp(object_text(object, name), text) == 0;
}

static inline int64_t
object_int(const json_t *object, const char *name)
{
	return json_integer_value(json_object_get(object, name));
}

static inline bool
object_flag(const json_t *object, const char *name)
{
	return json_is_true(json_object_get(object, name));
}

static inline void
object_set_int(json_t *object, const char *name, int64_t n)
{
	json_object_set_new(object, name, json_integer(n));
}

/* A new value: the time as clock_print() writes it, or null if it is 0. */
static inline json_t *
object_pack_time(int64_t ticks)
{
	char text[CLOCK_TEXT_SIZE];

	if (ticks <= 0)
		return json_null();
	clock_print(text, ticks);
	return json_string(text);
}

#endif
