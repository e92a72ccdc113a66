#include "config.h"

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

/* Of members with the same name the last one counts, as in most parsers. */
static struct json_value
select_member(struct json_value object, struct slice segment)
{
	struct json_value v, found = {.kind = JSON_KIND_NULL};
	char wanted[JSON_POINTER_MAX];
	struct json_iter it;
	struct slice name;
	size_t i, n = 0;

	for (i = 0; i < segment.n; i++)
		if (segment.p[i] != '~')
			wanted[n++] = segment.p[i];
		else
			wanted[n++] = segment.p[++i] == '0' ? '~' : '/';
	for (json_iter_init(&it, object); json_iter_member(&it, &name, &v);)
		if (json_says(name, slice(wanted, n)))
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
