/*
 * sized_keys - jansson 2.14's keys with a length, for jansson 2.13.
 *
 * There configure has the compiler include this in every file.  A key of 2.13
 * ends at a NUL, so two names could be taken for one.  So NUL becomes C0 80,
 * and C0 becomes C0 81.  UTF-8 has no C0: other text stays as it is, and an
 * object with such a key can be searched, but not printed.  Like lib/alloc.h,
 * this aborts for lack of memory.
 */
#ifndef LIB_JSON_SIZED_KEYS_H
#define LIB_JSON_SIZED_KEYS_H

#include <jansson.h>
#include <stdlib.h>

/* The caller frees it. */
static inline char *
sized_key_escape(const char *key, size_t n)
{
	char *escaped = malloc(2 * n + 1), *end = escaped;

	if (escaped == NULL)
		abort();
	for (size_t i = 0; i < n; i++)
		if (key[i] == '\0' || key[i] == '\xc0') {
			*end++ = '\xc0';
			*end++ = key[i] == '\0' ? '\x80' : '\x81';
		} else {
			*end++ = key[i];
		}
	*end = '\0';
	return escaped;
}

static inline json_t *
sized_key_get(const json_t *object, const char *key, size_t n)
{
	char *escaped = sized_key_escape(key, n);
	json_t *value = json_object_get(object, escaped);

	free(escaped);
	return value;
}

static inline int
sized_key_delete(json_t *object, const char *key, size_t n)
{
	char *escaped = sized_key_escape(key, n);
	const int result = json_object_del(object, escaped);

	free(escaped);
	return result;
}

/* It takes the value's reference, also if it fails. */
static inline int
sized_key_set_any(json_t *object, const char *key, size_t n, json_t *value)
{
	char *escaped = sized_key_escape(key, n);
	const int result = json_object_set_new_nocheck(object, escaped, value);

	free(escaped);
	return result;
}

/* Likewise, and it fails unless the key is UTF-8. */
static inline int
sized_key_set(json_t *object, const char *key, size_t n, json_t *value)
{
	json_t *text = json_stringn(key, n);

	if (text == NULL) {
		json_decref(value);
		return -1;
	}
	json_decref(text);
	return sized_key_set_any(object, key, n, value);
}

#if JANSSON_VERSION_HEX < 0x020e00
#define json_object_getn             sized_key_get
#define json_object_deln             sized_key_delete
#define json_object_setn_new_nocheck sized_key_set_any
#define json_object_setn_new         sized_key_set
#define json_object_setn(object, key, n, value) \
	sized_key_set(object, key, n, json_incref(value))
#endif

#endif
