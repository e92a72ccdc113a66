#include "config.h"

#include <inttypes.h>

#include "lib/buf.h"
#include "lib/json/pointer.h"
#include "lib/json/string.h"

struct selection {
	json_pointer_each_f *each;
	void *arg;
	struct buf text;
	bool has_failed;
};

bool
json_pointer_is_valid(struct slice pointer)
{
	size_t i;

	for (i = 0; i < pointer.n; i++)
		if (pointer.p[i] == '~' &&
		    (i + 1 == pointer.n ||
			(pointer.p[i + 1] != '0' && pointer.p[i + 1] != '1')))
			return false;
	return slice_starts(pointer, "/") && pointer.n <= JSON_POINTER_MAX;
}

static void
report_scalar(struct selection *s, struct json_value v)
{
	if (v.kind == JSON_KIND_NUMBER || v.kind == JSON_KIND_BOOL)
		s->each(s->arg, v.text);
	if (v.kind != JSON_KIND_STRING)
		return;
	buf_reset(&s->text);
	json_unescape(&s->text, v.text);
	if (buf_failed(&s->text))
		s->has_failed = true;
	else
		s->each(s->arg, buf_slice(&s->text));
}

static void
report_value(struct selection *s, struct json_value v)
{
	struct json_iter it;

	report_scalar(s, v);
	if (v.kind == JSON_KIND_ARRAY)
		for (json_iter_init(&it, v); json_iter_next(&it, &v);)
			report_scalar(s, v);
}

static struct slice
unescape_segment(char name[JSON_POINTER_MAX], struct slice segment)
{
	size_t i, n = 0;

	for (i = 0; i < segment.n; i++)
		if (segment.p[i] != '~')
			name[n++] = segment.p[i];
		else
			name[n++] = segment.p[++i] == '0' ? '~' : '/';
	return slice(name, n);
}

/* Of members with the same name the last one counts, as in most parsers. */
static struct json_value
select_member(struct json_value object, struct slice segment)
{
	struct json_value v, found = {.kind = JSON_KIND_NULL};
	char raw[JSON_POINTER_MAX];
	const struct slice wanted = unescape_segment(raw, segment);
	struct json_iter it;
	struct slice name;

	for (json_iter_init(&it, object); json_iter_member(&it, &name, &v);)
		if (json_says(name, wanted))
			found = v;
	return found;
}

/* rest has no leading slash; its p is NULL when no segment is left. */
static void
select_below(struct selection *s, struct json_value v, struct slice rest)
{
	struct slice segment;
	struct json_iter it;
	int64_t i, wanted = -1;

	if (rest.p == NULL) {
		report_value(s, v);
		return;
	}
	segment = slice_take(&rest, '/');
	if (v.kind == JSON_KIND_OBJECT)
		select_below(s, select_member(v, segment), rest);
	if (v.kind != JSON_KIND_ARRAY ||
	    !(slice_is(segment, "*") || json_int(segment, &wanted)))
		return;
	json_iter_init(&it, v);
	for (i = 0; json_iter_next(&it, &v); i++)
		if (i == wanted || slice_is(segment, "*"))
			select_below(s, v, rest);
}

bool
json_pointer_each(struct json_value document, struct slice pointer,
    json_pointer_each_f *each, void *arg)
{
	struct selection s = {.each = each, .arg = arg};

	assert(json_pointer_is_valid(pointer));
	select_below(&s, document, slice_from(pointer, 1));
	buf_fini(&s.text);
	return !s.has_failed;
}

/* The name of an array's element is empty. */
static bool
next_child(struct json_iter *it, struct slice *name, struct json_value *v)
{
	*name = slice("", 0);
	return it->kind == JSON_KIND_OBJECT ? json_iter_member(it, name, v)
					    : json_iter_next(it, v);
}

/* rest is as for select_below(). */
static bool
visit_below(struct json_value v, struct slice rest, json_pointer_visit_f *each,
    void *arg)
{
	const enum json_kind kind = v.kind;
	char raw[JSON_POINTER_MAX];
	struct slice segment, name;
	struct json_iter it;
	int64_t i = 0, wanted = -1;
	bool has_segment = kind == JSON_KIND_NULL, is_whole = true, takes_all;

	if (rest.p == NULL) {
		each(arg, v);
		return true;
	}
	segment = unescape_segment(raw, slice_take(&rest, '/'));
	takes_all = kind == JSON_KIND_ARRAY && slice_is(segment, "*");
	json_iter_init(&it, v);
	if (kind == JSON_KIND_ARRAY)
		json_int(segment, &wanted);
	for (; next_child(&it, &name, &v); i++)
		if (kind == JSON_KIND_OBJECT ? json_says(name, segment)
					     : takes_all || i == wanted) {
			has_segment = true;
			is_whole &= visit_below(v, rest, each, arg);
		}
	return is_whole && (has_segment || takes_all);
}

bool
json_pointer_visit(struct json_value document, struct slice pointer,
    json_pointer_visit_f *each, void *arg)
{
	assert(json_pointer_is_valid(pointer));
	return visit_below(document, slice_from(pointer, 1), each, arg);
}

struct comparison {
	json_pointer_differs_f *each;
	void *arg;
	bool with_wildcards;
	struct buf pointer;
};

static bool
have_same_children(struct json_value a, struct json_value b)
{
	struct json_iter in_a, in_b;
	struct slice name, other;

	if (a.kind != b.kind ||
	    (a.kind != JSON_KIND_OBJECT && a.kind != JSON_KIND_ARRAY))
		return false;
	json_iter_init(&in_a, a);
	json_iter_init(&in_b, b);
	while (next_child(&in_a, &name, &a))
		if (!next_child(&in_b, &other, &b) || !slice_eq(name, other))
			return false;
	return !next_child(&in_b, &other, &b);
}

void
json_pointer_add_name(struct buf *pointer, struct slice raw)
{
	struct buf name = {0};
	size_t i;

	buf_add_char(pointer, '/');
	json_unescape(&name, slice(raw.p - 1, raw.n + 2));
	for (i = 0; i < name.n; i++)
		if (name.p[i] == '~' || name.p[i] == '/')
			buf_add_str(pointer, name.p[i] == '~' ? "~0" : "~1");
		else
			buf_add_char(pointer, name.p[i]);
	buf_fini_part(&name, pointer);
}

/* False: a difference is too deep for a pointer, so the parent must do. */
static bool
compare_below(struct comparison *c, struct json_value a, struct json_value b)
{
	const struct json_value whole = b;
	const size_t n = c->pointer.n;
	struct json_iter in_a, in_b;
	struct slice name;
	int64_t i;
	bool is_told;

	if (slice_eq(a.text, b.text) || a.kind == JSON_KIND_NULL)
		return true;
	if (n > JSON_POINTER_MAX || buf_failed(&c->pointer))
		return false;
	is_told = have_same_children(a, b);
	json_iter_init(&in_a, a);
	json_iter_init(&in_b, b);
	for (i = 0; is_told && next_child(&in_a, &name, &a) &&
		    next_child(&in_b, &name, &b);
	     i++) {
		if (whole.kind == JSON_KIND_OBJECT)
			json_pointer_add_name(&c->pointer, name);
		else if (c->with_wildcards)
			buf_add_str(&c->pointer, "/*");
		else
			buf_printf(&c->pointer, "/%" PRId64, i);
		is_told = compare_below(c, a, b);
		if (buf_failed(&c->pointer))
			return false;
		c->pointer.n = n;
	}
	if (!is_told && n > 0)
		c->each(c->arg, buf_slice(&c->pointer), whole);
	return true;
}

bool
json_pointer_compare(struct json_value document, struct json_value other,
    bool with_wildcards, json_pointer_differs_f *each, void *arg)
{
	struct comparison c = {
	    .each = each, .arg = arg, .with_wildcards = with_wildcards};
	const bool is_whole = compare_below(&c, document, other);

	buf_fini(&c.pointer);
	return is_whole;
}
