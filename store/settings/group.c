#include "config.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/json/json.h"
#include "lib/json/line_column.h"
#include "lib/json/string.h"
#include "lib/json/syntax_error.h"
#include "lib/spelling.h"
#include "lib/varint.h"
#include "store/events/filter.h"
#include "store/events/filter_json.h"
#include "store/settings/acl.h"
#include "store/settings/group.h"

#define MAX_VALUE INT32_MAX /* of all but the place */
#define STRATEGY  "namedConsumerStrategy"
#define MAX_PLACE 999999999999999999 /* the largest that can be set */

/* In a record, added to the strategy: there is a filter. */
#define IS_FILTERED 64

static const struct group_setting_info members[GROUP_SETTINGS] = {
    [GROUP_RESOLVES_LINKS] = {"resolveLinktos", true, GROUP_AS_STREAM,
	GROUP_AS_STREAM},
    [GROUP_START] = {"startFrom", false, 0, INT64_MIN},
    [GROUP_TIMEOUT] = {"messageTimeoutMilliseconds", false, 10000, 0},
    [GROUP_STATISTICS] = {"extraStatistics", true, 0, 0},
    [GROUP_RETRIES] = {"maxRetryCount", false, 10, 0},
    [GROUP_LIVE_BUFFER] = {"liveBufferSize", false, 500, 1},
    [GROUP_BUFFER] = {"bufferSize", false, 500, 1},
    [GROUP_BATCH] = {"readBatchSize", false, 20, 1},
    [GROUP_PREFER_ROUND_ROBIN] = {"preferRoundRobin", true, 0, 0},
    [GROUP_CHECKPOINT_AFTER] = {"checkPointAfterMilliseconds", false, 1000, 0},
    [GROUP_CHECKPOINT_MIN] = {"minCheckPointCount", false, 10, 0},
    [GROUP_CHECKPOINT_MAX] = {"maxCheckPointCount", false, 500, 0},
    [GROUP_CONSUMERS] = {"maxSubscriberCount", false, 10, 0},
    [GROUP_RETRY_DELAY] = {"retryDelayMilliseconds", false, 0, 0},
    [GROUP_MAX_RETRY_DELAY] = {"maxRetryDelayMilliseconds", false, 60000, 0},
    [GROUP_AS_KURRENTDB] = {"kurrentdbRules", true, 0, 0},
};

static const char *const strategies[GROUP_STRATEGIES] = {
    "RoundRobin", "DispatchToSingle", "Pinned", "PinnedByCorrelation"};

const struct group_setting_info *
group_setting_info(enum group_setting i)
{
	return &members[i];
}

const char *
group_strategy_name(enum group_strategy s)
{
	return strategies[s];
}

static enum err __attribute__((format(printf, 2, 3)))
refuse_setting(struct group_json *t, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(t->why, sizeof(t->why), fmt, ap);
	va_end(ap);
	return ERR_INVALID;
}

/* What is between the quotes of a string that was XML's text. */
static struct slice
bare(const struct group_json *t, struct json_value v)
{
	if (v.kind == JSON_KIND_STRING && t->was_xml)
		return slice(v.text.p + 1, v.text.n - 2);
	return v.kind == JSON_KIND_NUMBER || v.kind == JSON_KIND_BOOL
		   ? v.text
		   : slice("", 0);
}

static bool
read_flag(struct slice s, int64_t *value)
{
	*value = s.n == 4 && strncasecmp(s.p, "true", 4) == 0;
	return *value == 1 || (s.n == 5 && strncasecmp(s.p, "false", 5) == 0);
}

/* False: it is no integer, or too great for a place. */
static bool
read_integer(struct slice s, int64_t *value)
{
	return json_int(s, value) && *value <= MAX_PLACE &&
	       *value >= -MAX_PLACE;
}

static bool
number_fits(enum group_setting i, int64_t n)
{
	const struct group_setting_info *m = &members[i];

	if (m->is_flag)
		return n >= m->min && n <= 1;
	return i == GROUP_START || (n >= m->min && n <= MAX_VALUE);
}

static enum err
read_number(struct group_settings *s, struct group_json *t,
    enum group_setting i, struct json_value v)
{
	const struct group_setting_info *m = &members[i];
	struct slice text = bare(t, v);
	int64_t value;

	if (m->is_flag && !read_flag(text, &value))
		return refuse_setting(
		    t, "\"%s\" must be true or false.", m->name);
	if (!m->is_flag && !read_integer(text, &value))
		return refuse_setting(t, "\"%s\" must be an integer.", m->name);
	if (!number_fits(i, value))
		return refuse_setting(t, "\"%s\" must be from %d to %d.",
		    m->name, (int)m->min, MAX_VALUE);
	s->numbers[i] = value;
	t->named |= 1u << i;
	return ERR_OK;
}

static enum err
read_strategy(
    struct group_settings *s, struct group_json *t, struct json_value v)
{
	struct slice name = v.kind == JSON_KIND_STRING
				? slice(v.text.p + 1, v.text.n - 2)
				: slice("?", 1);
	int i;

	/* None is decided by preferRoundRobin, when all has been read. */
	for (i = 0; i < GROUP_STRATEGIES; i++)
		if (json_says(name, slice_str(strategies[i])))
			break;
	s->strategy = (enum group_strategy)i;
	if (i < GROUP_STRATEGIES || name.n == 0)
		return ERR_OK;
	if (t->is_foreign) {
		s->strategy = GROUP_ROUND_ROBIN;
		return ERR_OK;
	}
	return refuse_setting(t, "\"" STRATEGY "\" must be \"RoundRobin\", "
				 "\"DispatchToSingle\", \"Pinned\" or "
				 "\"PinnedByCorrelation\".");
}

/* XML has no null. */
static bool
is_null(const struct group_json *t, struct json_value v)
{
	return v.kind == JSON_KIND_NULL ||
	       (t->was_xml && v.kind == JSON_KIND_STRING && v.text.n == 2);
}

/* It is kept as the "$r" of an access list, which it means. */
static enum err
read_acl(struct group_settings *s, struct group_json *t, struct json_value v)
{
	struct buf b = {0};
	struct json_value list;
	struct json_fault unused;
	enum err e = ERR_OK;

	t->has_acl = true;
	s->acl_len = 0;
	if (is_null(t, v))
		return ERR_OK;
	buf_add_str(&b, "{\"$r\":");
	buf_add_slice(&b, v.text);
	buf_add_char(&b, '}');
	if (buf_failed(&b))
		e = ERR_NO_MEMORY;
	else if (!json_parse(&list, buf_slice(&b), NULL) ||
		 !acl_check(list, &unused))
		e = refuse_setting(t,
		    "\"acl\" must be a login, a group, or an array "
		    "of these.");
	else if (b.n > sizeof(s->acl))
		e = refuse_setting(t, "\"acl\" can be at most %d bytes long.",
		    GROUP_ACL_MAX - 7);
	if (e == ERR_OK) {
		memcpy(s->acl, b.p, b.n);
		s->acl_len = b.n;
	}
	buf_fini(&b);
	return e;
}

static enum err
read_filter(struct group_settings *s, struct group_json *t, struct json_value v)
{
	struct buf b = {0};
	struct filter f;
	enum err e = ERR_OK;

	s->filter_len = 0;
	if (is_null(t, v))
		return ERR_OK;
	if (!filter_json_read(&f, v.text, t->why))
		return ERR_INVALID;
	filter_fini(&f);
	filter_json_normalize(&b, v.text);
	if (buf_failed(&b))
		e = ERR_NO_MEMORY;
	else if (b.n > sizeof(s->filter))
		e = refuse_setting(t,
		    "\"filter\" can be at most %d bytes long.",
		    GROUP_FILTER_MAX);
	if (e == ERR_OK) {
		memcpy(s->filter, b.p, b.n);
		s->filter_len = b.n;
	}
	buf_fini(&b);
	return e;
}

/* Of 100 letters, so many are the same, in names that are alike. */
#define ALIKE 80

/*
 * What other names for a setting have, in small letters; the first that is
 * found counts.
 */
static const struct {
	const char *part, *meant;
} signs[] = {
    {"maxretrydelay", "maxRetryDelayMilliseconds"},
    {"retrydelay", "retryDelayMilliseconds"},
    {"retry", "maxRetryCount"},
    {"retries", "maxRetryCount"},
    {"retires", "maxRetryCount"},
    {"timeout", "messageTimeoutMilliseconds"},
    {"startfrom", "startFrom"},
    {"resolvelink", "resolveLinktos"},
    {"livebuffer", "liveBufferSize"},
    {"buffersize", "bufferSize"},
    {"batchsize", "readBatchSize"},
    {"roundrobin", "preferRoundRobin"},
    {"checkpointafter", "checkPointAfterMilliseconds"},
    {"mincheckpoint", "minCheckPointCount"},
    {"maxcheckpoint", "maxCheckPointCount"},
    {"maxsubscriber", "maxSubscriberCount"},
    {"strategy", STRATEGY},
};

/* NULL: no setting's name is alike. */
static const char *
find_most_alike(const char *letters)
{
	static const char *const others[] = {"acl", "filter", STRATEGY};
	const char *name, *found = NULL;
	size_t best = ALIKE - 1, n;
	unsigned int i;

	for (i = 0; i < GROUP_SETTINGS + 3; i++) {
		name = i < GROUP_SETTINGS ? members[i].name
					  : others[i - GROUP_SETTINGS];
		if ((n = spelling_similarity(letters, name)) > best) {
			best = n;
			found = name;
		}
	}
	return found;
}

/*
 * The setting whose name resembles this one, which is that of none.  NULL:
 * there is none.
 */
static const char *
find_meant(struct slice name)
{
	char letters[SPELLING_SIZE];
	const char *meant;
	unsigned int i;

	spelling_fold(letters, name);
	if ((meant = find_most_alike(letters)) != NULL)
		return meant;
	for (i = 0; i < ARRAY_SIZE(signs); i++)
		if (strstr(letters, signs[i].part) != NULL)
			return signs[i].meant;
	return NULL;
}

/* A name without the prefix that it may have in XML. */
static struct slice
local_name(const struct group_json *t, struct slice name)
{
	const char *colon =
	    t->was_xml && name.n > 0 ? memrchr(name.p, ':', name.n) : NULL;

	if (colon == NULL)
		return name;
	return slice_from(name, (size_t)(colon + 1 - name.p));
}

static enum err
check_unknown(struct group_json *t, struct slice name)
{
	const char *meant = t->is_foreign ? NULL : find_meant(name);

	if (meant == NULL)
		return ERR_OK;
	return refuse_setting(
	    t, "A setting is misspelt: did you mean \"%s\"?", meant);
}

static enum err
read_member(struct group_settings *s, struct group_json *t, struct slice name,
    struct json_value v)
{
	enum err e = ERR_OK;
	unsigned int i;

	if (json_name_is(name, "acl"))
		return read_acl(s, t, v);
	if (json_name_is(name, "filter"))
		return read_filter(s, t, v);
	if (json_name_is(name, STRATEGY))
		return v.kind == JSON_KIND_NULL ? ERR_OK
						: read_strategy(s, t, v);
	for (i = 0; i < GROUP_SETTINGS; i++)
		if (json_name_is(name, members[i].name)) {
			if (v.kind != JSON_KIND_NULL)
				e = read_number(s, t, i, v);
			return t->is_foreign ? ERR_OK : e;
		}
	return check_unknown(t, name);
}

static enum err
read_members(struct group_settings *s, struct group_json *t)
{
	struct json_value document, v;
	struct json_fault error;
	struct json_iter it;
	struct slice name;
	struct line_column at;
	enum err e = ERR_OK;

	if (!json_parse(&document, t->json, &error)) {
		at = line_column_of(t->json, error.at);
		return refuse_setting(t, "Line %zu, column %zu: %s.", at.line,
		    at.column, json_syntax_error(t->json, &error));
	}
	if (document.kind != JSON_KIND_OBJECT && !t->was_xml)
		return refuse_setting(t, "The settings must be an object.");
	json_iter_init(&it, document);
	while (e == ERR_OK && document.kind == JSON_KIND_OBJECT &&
	       json_iter_member(&it, &name, &v))
		e = read_member(s, t, local_name(t, name), v);
	return e;
}

enum err
group_settings_parse(struct group_settings *s, struct group_json *t)
{
	int64_t *n = s->numbers;
	unsigned int i;
	enum err e = ERR_OK;

	s->strategy = GROUP_ROUND_ROBIN;
	s->acl_len = s->filter_len = 0;
	t->has_acl = false;
	t->named = 0;
	for (i = 0; i < GROUP_SETTINGS; i++)
		n[i] = members[i].fallback;
	if (slice_trim(t->json).n > 0)
		e = read_members(s, t);
	if (e != ERR_OK)
		return e;
	if (t->is_foreign && n[GROUP_BUFFER] <= n[GROUP_BATCH]) {
		n[GROUP_BUFFER] = members[GROUP_BUFFER].fallback;
		n[GROUP_BATCH] = members[GROUP_BATCH].fallback;
	}
	if (n[GROUP_BUFFER] <= n[GROUP_BATCH])
		return refuse_setting(t, "\"bufferSize\" must be greater than "
					 "\"readBatchSize\".");
	if (s->strategy == GROUP_STRATEGIES)
		s->strategy = n[GROUP_PREFER_ROUND_ROBIN] ? GROUP_ROUND_ROBIN
							  : GROUP_TO_SINGLE;
	n[GROUP_PREFER_ROUND_ROBIN] = s->strategy == GROUP_ROUND_ROBIN;
	return ERR_OK;
}

bool
group_settings_valid(const struct group_settings *s)
{
	char why[PATTERN_WHY_SIZE];
	struct json_fault unused;
	struct json_value acl;
	struct filter f;
	unsigned int i;

	for (i = 0; i < GROUP_SETTINGS; i++)
		if (!number_fits(i, s->numbers[i]))
			return false;
	if (s->filter_len > 0 &&
	    !filter_json_read(&f, group_settings_filter(s), why))
		return false;
	if (s->filter_len > 0)
		filter_fini(&f);
	return s->acl_len == 0 ||
	       (json_parse(&acl, slice(s->acl, s->acl_len), &unused) &&
		   acl_check(acl, &unused));
}

/* Add JSON that may span several lines. */
static void
add_on_one_line(struct buf *b, struct slice json)
{
	bool is_in_string = false;
	size_t i;

	for (i = 0; i < json.n; i++) {
		if (!is_in_string && slice_is_blank_at(json, i))
			continue;
		buf_add_char(b, json.p[i]);
		if (is_in_string && json.p[i] == '\\')
			buf_add_char(b, json.p[++i]);
		else if (json.p[i] == '"')
			is_in_string = !is_in_string;
	}
}

bool
group_settings_show(const struct group_settings *s, enum group_setting i)
{
	bool is_own = i >= GROUP_FIRST_OWN;

	return s->numbers[i] != members[i].fallback || !is_own;
}

void
group_settings_print(struct buf *b, const struct group_settings *s)
{
	struct slice acl = group_settings_acl(s);
	unsigned int i;

	buf_add_char(b, '{');
	for (i = 0; i < GROUP_SETTINGS; i++) {
		if (!group_settings_show(s, i))
			continue;
		buf_printf(b, "\"%s\":", members[i].name);
		if (members[i].is_flag)
			buf_add_str(b, s->numbers[i] ? "true" : "false");
		else
			buf_add_int(b, s->numbers[i]);
		buf_add_char(b, ',');
	}
	buf_printf(
	    b, "\"namedConsumerStrategy\":\"%s\"", strategies[s->strategy]);
	if (acl.n > 0) {
		buf_add_str(b, ",\"acl\":");
		add_on_one_line(b, acl);
	}
	if (s->filter_len > 0) {
		buf_add_str(b, ",\"filter\":");
		buf_add_slice(b, group_settings_filter(s));
	}
	buf_add_char(b, '}');
}

struct slice
group_settings_acl(const struct group_settings *s)
{
	struct json_value list;

	if (!acl_find(slice(s->acl, s->acl_len), "$r", &list))
		return slice("", 0);
	return list.text;
}

/* Negative numbers become odd, so that small numbers are short. */
static uint64_t
zigzag(int64_t n)
{
	return n < 0 ? 2 * (uint64_t) - (n + 1) + 1 : 2 * (uint64_t)n;
}

static int64_t
unzigzag(uint64_t n)
{
	return n % 2 == 1 ? -(int64_t)(n / 2) - 1 : (int64_t)(n / 2);
}

size_t
group_settings_encode(unsigned char *out, const struct group_settings *s)
{
	unsigned char *p = out;
	unsigned int i, strategy = s->strategy;

	if (group_settings_pin(s))
		strategy = GROUP_PINNED;
	for (i = 0; i < GROUP_FIRST_OWN; i++)
		p = varint_put(p, zigzag(s->numbers[i]));
	p = varint_put(p, strategy + (s->filter_len > 0 ? IS_FILTERED : 0u));
	if (s->filter_len > 0) {
		p = varint_put(p, s->filter_len);
		memcpy(p, s->filter, s->filter_len);
		p += s->filter_len;
	}
	memcpy(p, s->acl, s->acl_len);
	return (size_t)(p - out) + s->acl_len;
}

/* Of a record, that begins with it. */
static bool
decode_filter(struct group_settings *s, struct slice *raw)
{
	uint64_t n;

	if (!varint_take(raw, &n) || n == 0 || n > sizeof(s->filter) ||
	    n > raw->n)
		return false;
	s->filter_len = (size_t)n;
	memcpy(s->filter, raw->p, s->filter_len);
	*raw = slice_from(*raw, s->filter_len);
	return true;
}

enum err
group_settings_decode(struct group_settings *s, struct slice raw)
{
	unsigned int i;
	uint64_t n;

	for (i = 0; i < GROUP_FIRST_OWN; i++) {
		if (!varint_take(&raw, &n))
			return ERR_CORRUPT;
		s->numbers[i] = unzigzag(n);
	}
	for (; i < GROUP_SETTINGS; i++)
		s->numbers[i] = members[i].fallback;
	s->filter_len = 0;
	if (!varint_take(&raw, &n) ||
	    (n >= IS_FILTERED && !decode_filter(s, &raw)) ||
	    n % IS_FILTERED > GROUP_PINNED || n >= 2 * IS_FILTERED ||
	    raw.n > sizeof(s->acl))
		return ERR_CORRUPT;
	s->strategy = (enum group_strategy)(n % IS_FILTERED);
	memcpy(s->acl, raw.p, raw.n);
	s->acl_len = raw.n;
	return ERR_OK;
}

size_t
group_settings_encode_own(unsigned char *out, const struct group_settings *s)
{
	unsigned char *p = varint_put_numbers(out, s->numbers + GROUP_FIRST_OWN,
	    GROUP_SETTINGS - GROUP_FIRST_OWN);

	*p++ = s->strategy == GROUP_BY_CORRELATION;
	return (size_t)(p - out);
}

enum err
group_settings_decode_own(struct group_settings *s, struct slice raw)
{
	if (!varint_take_numbers(&raw, s->numbers + GROUP_FIRST_OWN,
		GROUP_SETTINGS - GROUP_FIRST_OWN) ||
	    raw.n != 1)
		return ERR_CORRUPT;
	if (raw.p[0] != 0 && s->strategy == GROUP_PINNED)
		s->strategy = GROUP_BY_CORRELATION;
	return ERR_OK;
}
