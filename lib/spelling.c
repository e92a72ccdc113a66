#include "config.h"

#include <ctype.h>
#include <string.h>

#include "lib/buf.h"
#include "lib/json/string.h"
#include "lib/spelling.h"

#define MOST_LETTERS 40 /* of a name that may resemble one */

/* A name's letters and digits, in lower case.  False: there are too many. */
static bool
fold(char out[MOST_LETTERS + 1], struct slice name)
{
	size_t i, n = 0;

	for (i = 0; i < name.n; i++) {
		if (strchr("$-_. ", name.p[i]) != NULL && name.p[i] != '\0')
			continue;
		if (n == MOST_LETTERS)
			return false;
		out[n++] = (char)tolower((unsigned char)name.p[i]);
	}
	out[n] = '\0';
	return true;
}

/*
 * Whether they differ in one letter, which is missing or another, or in the
 * order of two neighbours.
 */
static bool
differ_in_one(const char *a, const char *b)
{
	while (*a != '\0' && *a == *b) {
		a++;
		b++;
	}
	if (*a == '\0' || *b == '\0')
		return strlen(a) + strlen(b) <= 1;
	return strcmp(a + 1, b + 1) == 0 || strcmp(a + 1, b) == 0 ||
	       strcmp(a, b + 1) == 0 ||
	       (a[0] == b[1] && a[1] == b[0] && strcmp(a + 2, b + 2) == 0);
}

static bool
resembles(struct slice name, const char *known)
{
	char a[MOST_LETTERS + 1], b[MOST_LETTERS + 1];

	if (!fold(a, name) || !fold(b, slice_str(known)))
		return false;
	if (strcmp(a, b) == 0)
		return true;
	return strlen(b) > 2 && differ_in_one(a, b);
}

const char *
misspelt_find(struct slice raw, const struct misspelt_name *names, size_t n)
{
	struct buf name = {0};
	const char *why = NULL;
	size_t i;

	for (i = 0; i < n; i++)
		if (json_says(raw, slice_str(names[i].name)))
			return NULL;
	json_unescape(&name, slice(raw.p - 1, raw.n + 2));
	for (i = 0; i < n && why == NULL && !buf_failed(&name); i++)
		if (resembles(buf_slice(&name), names[i].name))
			why = names[i].why;
	buf_fini(&name);
	return why;
}

bool
misspelt_is_none_of(struct json_value object, const struct misspelt_name *names,
    size_t n, struct json_fault *fault)
{
	struct json_value v;
	struct json_iter it;
	struct slice name;
	const char *why;

	for (json_iter_init(&it, object); json_iter_member(&it, &name, &v);)
		if ((why = misspelt_find(name, names, n)) != NULL) {
			*fault = (struct json_fault){
			    .at = (size_t)(name.p - object.text.p) - 1,
			    .why = why};
			return false;
		}
	return true;
}
