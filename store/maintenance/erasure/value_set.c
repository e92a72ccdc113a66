#include "config.h"

#include <ctype.h>
#include <jansson.h>
#include <string.h>

#include "store/maintenance/erasure/value_set.h"

#define MIN_SUBSTRING 4 /* bytes */

/* It lasts until the next call. */
static struct slice
fold_case(struct value_set *s, struct slice text)
{
	size_t i;

	buf_reset(&s->folded);
	buf_add_slice(&s->folded, text);
	for (i = 0; i < s->folded.n; i++)
		s->folded.p[i] = (char)tolower((unsigned char)s->folded.p[i]);
	return buf_slice(&s->folded);
}

bool
value_set_add(struct value_set *s, struct slice value)
{
	if (s->values == NULL)
		s->values = json_object();
	value = fold_case(s, value);
	if (buf_failed(&s->folded))
		return false;
	if (value.n == 0 ||
	    json_object_getn(s->values, value.p, value.n) != NULL)
		return true;
	return json_object_size(s->values) < VALUE_SET_MAX &&
	       json_object_setn_new_nocheck(
		   s->values, value.p, value.n, json_true()) == 0;
}

static bool
is_word(struct slice text, size_t at, size_t end)
{
	return (at == 0 || !isalnum((unsigned char)text.p[at - 1])) &&
	       (end == text.n || !isalnum((unsigned char)text.p[end]));
}

/* A small number would be found in most times and amounts. */
static bool
holds(struct slice text, struct slice value)
{
	const char *found;
	size_t at;

	if (value.n < MIN_SUBSTRING && isdigit((unsigned char)value.p[0]))
		return slice_eq(text, value);
	for (at = 0; text.n - at >= value.n; at++) {
		found = memmem(text.p + at, text.n - at, value.p, value.n);
		if (found == NULL)
			return false;
		at = (size_t)(found - text.p);
		if (value.n >= MIN_SUBSTRING || is_word(text, at, at + value.n))
			return true;
	}
	return false;
}

bool
value_set_is_in(struct value_set *s, struct slice text)
{
	void *it = json_object_iter(s->values);

	if (it == NULL)
		return false;
	text = fold_case(s, text);
	while (it != NULL && !holds(text, slice(json_object_iter_key(it),
					      json_object_iter_key_len(it))))
		it = json_object_iter_next(s->values, it);
	return it != NULL || buf_failed(&s->folded);
}

void
value_set_clear(struct value_set *s)
{
	json_object_clear(s->values);
}

void
value_set_fini(struct value_set *s)
{
	json_decref(s->values);
	buf_fini(&s->folded);
}
