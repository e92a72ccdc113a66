#include "config.h"

#include <stdlib.h>

#include "lib/buf.h"
#include "lib/json/string.h"
#include "store/settings/retention.h"
#include "store/settings/stream.h"

struct category {
	struct slice name;          /* in retention->names */
	int64_t max_age, max_count; /* 0: none */
};

struct retention {
	struct buf names;
	size_t n;
	struct category categories[]; /* sorted by name */
};

/* Returns why the member is refused, or NULL. */
static const char *
read_limit(struct category *c, struct slice name, struct json_value v)
{
	int64_t n = 0;
	bool is_valid =
	    v.kind == JSON_KIND_NULL ||
	    (v.kind == JSON_KIND_NUMBER && json_int(v.text, &n) && n > 0);

	if (json_says(name, slice_str("$maxAge"))) {
		c->max_age = n;
		return is_valid ? NULL
				: "\"$maxAge\" must be a whole number of "
				  "seconds above 0, such as 604800";
	}
	if (json_says(name, slice_str("$maxCount"))) {
		c->max_count = n;
		return is_valid ? NULL
				: "\"$maxCount\" must be a whole number of "
				  "events above 0, such as 100";
	}
	return "a category's retention can only have \"$maxAge\" and "
	       "\"$maxCount\"";
}

/* error->at counts from the beginning of the limits. */
static bool
read_limits(
    struct category *c, struct json_value limits, struct json_fault *error)
{
	struct json_value v;
	struct json_iter it;
	struct slice name;

	*c = (struct category){.max_age = 0};
	*error = (struct json_fault){.why = NULL};
	if (limits.kind != JSON_KIND_OBJECT && limits.kind != JSON_KIND_NULL)
		error->why = "a category's retention must be an object, such "
			     "as {\"$maxAge\": 604800}";
	json_iter_init(&it, limits);
	while (error->why == NULL && json_iter_member(&it, &name, &v)) {
		error->why = read_limit(c, name, v);
		error->at = (size_t)(name.p - limits.text.p) - 1;
	}
	return error->why == NULL;
}

bool
retention_check(struct json_value all, struct json_fault *error)
{
	struct category unused;
	struct json_value v;
	struct json_iter it;
	struct slice name;

	if (all.kind != JSON_KIND_OBJECT && all.kind != JSON_KIND_NULL) {
		*error = (struct json_fault){
		    .why = "\"" RETENTION_MEMBER "\" must be an object, such "
			   "as {\"order\": {\"$maxAge\": 604800}}"};
		return false;
	}
	for (json_iter_init(&it, all); json_iter_member(&it, &name, &v);)
		if (!read_limits(&unused, v, error)) {
			error->at += (size_t)(v.text.p - all.text.p);
			return false;
		}
	return true;
}

/* Equal names stay in the order of the text. */
static int
compare_categories(const void *left, const void *right)
{
	const struct category *a = left, *b = right;
	int order = slice_compare(a->name, b->name);

	return order != 0 ? order
			  : (a->name.p > b->name.p) - (a->name.p < b->name.p);
}

enum err
retention_read(struct json_value all, struct retention **out)
{
	struct json_fault unused;
	struct retention *r;
	struct category *c;
	struct json_value v;
	struct json_iter it;
	struct slice name;
	size_t n = 0;

	*out = NULL;
	for (json_iter_init(&it, all); json_iter_member(&it, &name, &v);)
		n++;
	if (n == 0)
		return ERR_OK;
	r = calloc(1, sizeof(*r) + n * sizeof(r->categories[0]));
	if (r == NULL || !buf_reserve(&r->names, all.text.n)) {
		retention_free(r);
		return ERR_NO_MEMORY;
	}
	for (json_iter_init(&it, all); json_iter_member(&it, &name, &v);) {
		c = &r->categories[r->n++];
		read_limits(c, v, &unused);
		c->name = json_keep(&r->names, slice(name.p - 1, name.n + 2));
	}
	qsort(r->categories, n, sizeof(r->categories[0]), compare_categories);
	*out = r;
	return ERR_OK;
}

void
retention_free(struct retention *r)
{
	if (r != NULL)
		buf_fini(&r->names);
	free(r);
}

bool
retention_category(const struct retention *r, size_t i, struct slice *name)
{
	if (i < r->n)
		*name = r->categories[i].name;
	return i < r->n;
}

/* The last one of this name; NULL: there is none. */
static const struct category *
find_category(const struct retention *r, struct slice name)
{
	size_t low = 0, high = r->n, middle;

	while (low < high) {
		middle = low + (high - low) / 2;
		if (slice_compare(r->categories[middle].name, name) <= 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low > 0 && slice_eq(r->categories[low - 1].name, name)
		   ? &r->categories[low - 1]
		   : NULL;
}

void
retention_apply(
    const struct retention *r, struct slice category, struct settings *s)
{
	const struct category *c = find_category(r, category);

	if (c != NULL && s->max_age == 0)
		s->max_age = c->max_age;
	if (c != NULL && s->max_count == 0)
		s->max_count = c->max_count;
}
