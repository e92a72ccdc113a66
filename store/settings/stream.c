#include "config.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "lib/json/syntax_error.h"
#include "lib/spelling.h"
#include "store/settings/acl.h"
#include "store/settings/stream.h"

#define TRUNCATE_MEMBER "$tb"

/*
 * The members that are numbers.  One that is below least counts as not given.
 */
static const struct number {
	const char *name;
	size_t offset; /* in struct settings */
	int64_t least;
	const char *right;
} number_members[] = {
    {"$maxCount", offsetof(struct settings, max_count), 1,
	"\"$maxCount\" must be a whole number of events, such as 100"},
    {"$maxAge", offsetof(struct settings, max_age), 1,
	"\"$maxAge\" must be a whole number of seconds, such as 604800"},
    {TRUNCATE_MEMBER, offsetof(struct settings, truncate_before), 0,
	"\"$tb\" must be the number of the first event to show, such as 5"},
    {"$cacheControl", offsetof(struct settings, cache_control), 1,
	"\"$cacheControl\" must be a whole number of seconds, such as 10"},
};
#define NUMBERS ARRAY_SIZE(number_members)

#define TEXT_OF(n)  TEXT_OF_(n)
#define TEXT_OF_(n) #n

static bool
refuse(struct json_fault *fault, const char *why)
{
	*fault = (struct json_fault){.why = why};
	return false;
}

static bool
read_number(struct settings *s, const struct number *n,
    const struct json_value *v, struct json_fault *fault)
{
	int64_t read;

	if (v->kind != JSON_KIND_NUMBER || !json_int(v->text, &read))
		return refuse(fault, n->right);
	if (read >= n->least)
		*(int64_t *)(void *)((char *)s + n->offset) = read;
	return true;
}

static bool
read_acl(
    struct settings *s, const struct json_value *v, struct json_fault *fault)
{
	if (!acl_check(*v, fault))
		return false;
	if (v->text.n > SETTINGS_MAX_ACL)
		return refuse(fault, "\"$acl\" may have at most " TEXT_OF(
					 SETTINGS_MAX_ACL) " bytes");
	s->acl = v->text;
	return true;
}

/*
 * False: the member cannot have this value; fault->at counts from its first
 * byte.
 */
static bool
read_member(struct settings *s, struct slice name, const struct json_value *v,
    struct json_fault *fault)
{
	size_t i;

	if (v->kind == JSON_KIND_NULL)
		return true;
	for (i = 0; i < NUMBERS; i++)
		if (json_says(name, slice_str(number_members[i].name)))
			return read_number(s, &number_members[i], v, fault);
	if (json_says(name, slice_str("$acl")))
		return read_acl(s, v, fault);
	if (json_says(name, slice_str("$tmp")) && v->kind != JSON_KIND_BOOL)
		return refuse(fault, "\"$tmp\" must be true or false");
	return true;
}

static bool
read_members(
    struct settings *s, struct json_value document, struct json_fault *fault)
{
	struct json_iter it;
	struct json_value v;
	struct slice name;

	if (document.kind != JSON_KIND_OBJECT)
		return refuse(fault,
		    "metadata must be a JSON object, such as {\"$maxCount\": "
		    "100}");
	for (json_iter_init(&it, document); json_iter_member(&it, &name, &v);)
		if (!read_member(s, name, &v, fault)) {
			fault->at += (size_t)(v.text.p - document.text.p);
			return false;
		}
	return true;
}

bool
settings_read(
    struct settings *s, const struct event *e, struct json_fault *fault)
{
	struct json_value document;
	bool fits;

	*s = (struct settings){0};
	if (e->data.n == 0 || (e->flags & EVENT_IGNORED) != 0)
		return true;
	if (!json_parse(&document, e->data, fault)) {
		fault->why = json_syntax_error(e->data, fault);
		return false;
	}
	if (!event_is_json(e))
		return refuse(
		    fault, "metadata must be sent as JSON, not as text");
	fits = read_members(s, document, fault);
	if (!fits) {
		fault->at += (size_t)(document.text.p - e->data.p);
		*s = (struct settings){0};
	}
	return fits;
}

/* Whether a document that settings_read() refuses may be meant to restrict. */
static bool
may_restrict(struct slice text)
{
	struct json_value document, v;
	struct json_iter it;
	struct slice name;

	/* KurrentDB reads more than JSON, such as names in single quotes. */
	if (!json_parse(&document, text, NULL))
		return memchr(text.p, '$', text.n) != NULL;
	if (document.kind != JSON_KIND_OBJECT)
		return false;
	for (json_iter_init(&it, document); json_iter_member(&it, &name, &v);)
		if (json_says(name, slice_str("$acl")) &&
		    v.kind != JSON_KIND_NULL)
			return true;
	return false;
}

bool
settings_read_leniently(
    struct settings *s, const struct event *e, struct json_fault *fault)
{
	return settings_read(s, e, fault) || !may_restrict(e->data);
}

static const struct spelling_name member_names[] = {
    SPELLING_NAME("$acl"), /* first: see settings_acl_is_spelt() */
    SPELLING_NAME("$maxCount"),
    SPELLING_NAME("$maxAge"),
    SPELLING_NAME("$cacheControl"),
    SPELLING_NAME(TRUNCATE_MEMBER),
    SPELLING_NAME("$tmp"),
};

/*
 * Which of the first n names was meant by a member without effect; NULL: none
 * of them.
 */
static const char *
find_meant(struct slice name, struct json_value v, size_t n)
{
	const struct slice trimmed = slice_trim(name);

	if (json_name_is(trimmed, "acl") && acl_is_intended(v))
		return member_names[0].why;
	return slice_starts(trimmed, "$") || slice_starts(trimmed, "\\u0024")
		   ? spelling_find(name, member_names, n)
		   : NULL;
}

static bool
are_spelt(const struct json_value *document, size_t n, struct json_fault *fault)
{
	struct json_value v;
	struct json_iter it;
	struct slice name;

	*fault = (struct json_fault){.why = NULL};
	json_iter_init(&it, *document);
	while (fault->why == NULL && json_iter_member(&it, &name, &v)) {
		fault->why = find_meant(name, v, n);
		fault->at = (size_t)(name.p - document->text.p) - 1;
	}
	return fault->why == NULL;
}

bool
settings_are_spelt(const struct json_value *document, struct json_fault *fault)
{
	return are_spelt(document, ARRAY_SIZE(member_names), fault);
}

bool
settings_acl_is_spelt(
    const struct json_value *document, struct json_fault *fault)
{
	return are_spelt(document, 1, fault);
}

const struct settings settings_of_metastream = {.max_count = 1};

struct settings_limits
settings_limits(const struct settings *s, int64_t last, int64_t now)
{
	struct settings_limits l = {s->truncate_before, INT64_MIN};

	if (s->max_count > 0 && last - s->max_count + 1 > l.first)
		l.first = last - s->max_count + 1;
	if (s->max_age > 0 && s->max_age < INT64_MAX / CLOCK_TICKS_PER_S)
		l.oldest = now - s->max_age * CLOCK_TICKS_PER_S;
	return l;
}

bool
settings_soft_deleted(const struct settings *s)
{
	return s->truncate_before == SETTINGS_SOFT_DELETED;
}

static void
print_others(struct buf *out, struct json_value document)
{
	struct json_fault fault;
	struct settings s;
	struct json_iter it;
	struct json_value v;
	struct slice name;

	for (json_iter_init(&it, document); json_iter_member(&it, &name, &v);) {
		if (json_says(name, slice_str(TRUNCATE_MEMBER)) ||
		    !read_member(&s, name, &v, &fault))
			continue;
		buf_add_char(out, '"');
		buf_add_slice(out, name);
		buf_add_str(out, "\":");
		buf_add_slice(out, v.text);
		buf_add_char(out, ',');
	}
}

void
settings_print_truncated(
    struct buf *out, struct slice document, int64_t truncate_before)
{
	struct json_value v;

	buf_add_char(out, '{');
	if (json_parse(&v, document, NULL) && v.kind == JSON_KIND_OBJECT)
		print_others(out, v);
	buf_add_str(out, "\"" TRUNCATE_MEMBER "\":");
	buf_add_int(out, truncate_before);
	buf_add_char(out, '}');
}

void
settings_print_deleted(struct buf *out, const struct settings *s)
{
	buf_add_char(out, '{');
	if (s->acl.n > 0) {
		buf_add_str(out, "\"$acl\":");
		buf_add_slice(out, s->acl);
		buf_add_char(out, ',');
	}
	buf_add_str(out, "\"" TRUNCATE_MEMBER "\":");
	buf_add_int(out, SETTINGS_SOFT_DELETED);
	buf_add_char(out, '}');
}

size_t
settings_encode(unsigned char *out, const struct settings *s)
{
	unsigned char *p = varint_put(out, (uint64_t)s->max_count);

	assert(s->acl.n <= SETTINGS_MAX_ACL);
	p = varint_put(p, (uint64_t)s->max_age);
	p = varint_put(p, (uint64_t)s->truncate_before);
	p = varint_put(p, (uint64_t)s->cache_control);
	p = varint_put(p, s->acl.n);
	if (s->acl.n > 0)
		memcpy(p, s->acl.p, s->acl.n);
	return (size_t)(p - out) + s->acl.n;
}

enum err
settings_decode(struct settings *s, struct slice record)
{
	uint64_t number[4], acl_len;
	size_t i;

	for (i = 0; i < 4; i++)
		if (!varint_take(&record, &number[i]))
			return ERR_CORRUPT;
	if (!varint_take(&record, &acl_len) || acl_len != record.n)
		return ERR_CORRUPT;
	s->max_count = (int64_t)number[0];
	s->max_age = (int64_t)number[1];
	s->truncate_before = (int64_t)number[2];
	s->cache_control = (int64_t)number[3];
	s->acl = record;
	return ERR_OK;
}
