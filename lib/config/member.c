#include "config.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/config/member.h"
#include "lib/config/text.h"
#include "lib/json/json.h"
#include "lib/json/line_column.h"
#include "lib/json/string.h"
#include "lib/logging/log.h"
#include "lib/spelling.h"

/* 1 to CONF_TEXT_MAX bytes without control characters. */
static bool
is_plain(struct slice text)
{
	size_t i;

	if (text.n == 0 || text.n > CONF_TEXT_MAX)
		return false;
	for (i = 0; i < text.n; i++)
		if ((unsigned char)text.p[i] < 0x20 || text.p[i] == 0x7f)
			return false;
	return true;
}

static bool
has_replacement(struct slice text)
{
	return memmem(text.p, text.n, "\xef\xbf\xbd", 3) != NULL;
}

/* Half a surrogate pair says U+FFFD, and is not plain. */
bool
conf_read_text(void *field, const struct conf_member *m, struct json_value v)
{
	struct buf said = {0};
	char *text = NULL;

	if (v.kind != JSON_KIND_STRING)
		return false;
	json_unescape(&said, v.text);
	if (!buf_failed(&said) && is_plain(buf_slice(&said)) &&
	    (has_replacement(v.text) || !has_replacement(buf_slice(&said))))
		text = xstrndup(said.p, said.n);
	buf_fini(&said);
	if (text == NULL || (m->fits != NULL && !m->fits(text))) {
		free(text);
		return false;
	}
	*(char **)field = text;
	return true;
}

void
conf_print_text(struct buf *b, const void *field, const struct conf_member *m)
{
	const char *text = *(char *const *)field;

	(void)m;
	buf_add_str(b, text != NULL ? text : "");
}

void
conf_fini_text(void *field)
{
	free(*(char **)field);
}

bool
conf_read_names(void *field, const struct conf_member *m, struct json_value v)
{
	struct conf_names *names = field;
	struct json_value item;
	struct json_iter it;

	names->items = xcalloc((size_t)m->max, sizeof(*names->items));
	for (json_iter_init(&it, v); json_iter_next(&it, &item); names->n++)
		if (names->n == (size_t)m->max ||
		    !conf_read_text(&names->items[names->n], m, item))
			return false;
	return v.kind == JSON_KIND_ARRAY;
}

void
conf_print_names(struct buf *b, const void *field, const struct conf_member *m)
{
	const struct conf_names *names = field;
	size_t i;

	(void)m;
	for (i = 0; i < names->n; i++)
		buf_printf(b, "%s%s", i > 0 ? "," : "", names->items[i]);
}

void
conf_fini_names(void *field)
{
	struct conf_names *names = field;

	while (names->n > 0)
		free(names->items[--names->n]);
	free(names->items);
}

static bool
is_number(const struct conf_member *m)
{
	return m->type == &conf_type_int || m->type == &conf_type_unsigned ||
	       m->type == &conf_type_size;
}

static bool
read_number(void *field, const struct conf_member *m, struct json_value v)
{
	int64_t n;

	if (v.kind != JSON_KIND_NUMBER || !json_int(v.text, &n) || n < m->min ||
	    n > m->max)
		return false;
	if (m->type == &conf_type_size)
		*(size_t *)field = (size_t)n;
	else if (m->type == &conf_type_int)
		*(int *)field = (int)n;
	else
		*(unsigned int *)field = (unsigned int)n;
	return true;
}

static void
print_number(struct buf *b, const void *field, const struct conf_member *m)
{
	if (m->type == &conf_type_size)
		buf_printf(b, "%zu", *(const size_t *)field);
	else if (m->type == &conf_type_int)
		buf_printf(b, "%d", *(const int *)field);
	else
		buf_printf(b, "%u", *(const unsigned int *)field);
}

static bool
read_flag(void *field, const struct conf_member *m, struct json_value v)
{
	(void)m;
	*(bool *)field = slice_is(v.text, "true");
	return v.kind == JSON_KIND_BOOL;
}

static void
print_flag(struct buf *b, const void *field, const struct conf_member *m)
{
	(void)m;
	buf_add_str(b, *(const bool *)field ? "true" : "false");
}

static bool
read_word(void *field, const struct conf_member *m, struct json_value v)
{
	unsigned int i;

	for (i = 0; m->words[i] != NULL && v.kind == JSON_KIND_STRING; i++)
		if (json_says(slice(v.text.p + 1, v.text.n - 2),
			slice_str(m->words[i]))) {
			*(unsigned int *)field = i;
			return true;
		}
	return false;
}

static void
print_word(struct buf *b, const void *field, const struct conf_member *m)
{
	buf_add_str(b, m->words[*(const unsigned int *)field]);
}

const struct conf_type conf_type_flag = {
    .must = "true or false", .read = read_flag, .print = print_flag};
const struct conf_type conf_type_int = {
    .read = read_number, .print = print_number};
const struct conf_type conf_type_unsigned = {
    .read = read_number, .print = print_number};
const struct conf_type conf_type_size = {
    .read = read_number, .print = print_number};
const struct conf_type conf_type_word = {
    .read = read_word, .print = print_word};
const struct conf_type conf_type_text = {.must = "a string of 1 to 1023 bytes",
    .read = conf_read_text,
    .print = conf_print_text,
    .fini = conf_fini_text};
const struct conf_type conf_type_path = {
    .must = "a path of 1 to 1023 bytes without control characters",
    .read = conf_read_text,
    .print = conf_print_text,
    .fini = conf_fini_text};
const struct conf_type conf_type_names = {.read = conf_read_names,
    .print = conf_print_names,
    .fini = conf_fini_names};

const char *
conf_member_must(const struct conf_member *m, char room[CONF_MUST_SIZE])
{
	size_t i, n = 0;

	if (m->must != NULL || m->type->must != NULL)
		return m->must != NULL ? m->must : m->type->must;
	assert(is_number(m) || m->words[0] != NULL);
	snprintf(room, CONF_MUST_SIZE, "a whole number from %lld to %lld",
	    (long long)m->min, (long long)m->max);
	for (i = 0; m->words[i] != NULL && n < CONF_MUST_SIZE; i++)
		n += (size_t)snprintf(room + n, CONF_MUST_SIZE - n, "%s\"%s\"",
		    i == 0                    ? ""
		    : m->words[i + 1] == NULL ? " or "
					      : ", ",
		    m->words[i]);
	return room;
}

void
conf_member_set(const struct conf_member *m, void *out, const char *json)
{
	struct json_value v;

	if (!json_parse(&v, slice_str(json), NULL) ||
	    !m->type->read((char *)out + m->field, m, v))
		abort(); /* the row contradicts itself */
}

void
conf_members_fini(const struct conf_member *m, void *out)
{
	for (; m->name != NULL; m++)
		if (m->type->fini != NULL)
			m->type->fini((char *)out + m->field);
}

enum err
conf_refuse(struct conf_fault *fault, const char *at, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(fault->why, sizeof(fault->why), fmt, ap);
	va_end(ap);
	fault->at = at;
	return ERR_INVALID;
}

/* What a string says, for a message. */
static const char *
quote(char out[LOG_QUOTE_SIZE], struct slice text)
{
	struct buf said = {0};

	json_unescape(&said, text);
	log_quote(out, buf_slice(&said));
	buf_fini(&said);
	return out;
}

/* A value, for a message: in a section, as it stands there. */
static const char *
describe(
    char out[LOG_QUOTE_SIZE], const struct conf_object *o, struct json_value v)
{
	int most = o->name != NULL ? 60 : 40;
	bool is_long = v.text.n > (size_t)most;

	if (o->name == NULL && v.kind == JSON_KIND_STRING)
		return quote(out, v.text);
	if (o->name == NULL && v.kind == JSON_KIND_ARRAY)
		return "an array";
	if (o->name == NULL && v.kind == JSON_KIND_OBJECT)
		return "an object";
	snprintf(out, LOG_QUOTE_SIZE, "%.*s%s", is_long ? most : (int)v.text.n,
	    v.text.p, is_long && o->name == NULL ? "..." : "");
	return out;
}

static enum err
refuse_value(struct conf_fault *fault, const struct conf_object *o,
    const struct conf_member *m, struct json_value v)
{
	char out[LOG_QUOTE_SIZE], room[CONF_MUST_SIZE];
	const char *at = o->seen[m - o->members],
		   *must = conf_member_must(m, room);

	if (v.kind == JSON_KIND_ARRAY && m->max > 0 && !is_number(m))
		return conf_refuse(fault, at,
		    "\"%s\" must be %s; one of its elements is invalid, or "
		    "there are too many",
		    m->name, must);
	return conf_refuse(fault, at, "\"%s\" must be %s, not %s", m->name,
	    must, describe(out, o, v));
}

static enum err
refuse_name(
    struct conf_fault *fault, const struct conf_object *o, struct slice name)
{
	const char *where = o->name != NULL ? o->name : "rill.json";
	char quoted[LOG_QUOTE_SIZE], typed[SPELLING_SIZE];
	struct spelling spelling = {.typed = typed};
	const struct conf_member *m;

	quote(quoted, slice(name.p - 1, name.n + 2));
	spelling_fold(typed, name);
	for (m = o->members; m->name != NULL; m++)
		spelling_consider(&spelling, m->name);
	if (spelling.meant != NULL)
		return conf_refuse(fault, name.p,
		    "%s is not a key of %s; did you mean \"%s\"?", quoted,
		    where, spelling.meant);
	return conf_refuse(fault, name.p,
	    "%s is not a key of %s; `man rill.json` lists the keys", quoted,
	    where);
}

static enum err
refuse_repeated(struct conf_fault *fault, const struct conf_object *o,
    const struct conf_member *m, const char *at)
{
	const char *first = o->seen[m - o->members];

	if (o->name != NULL)
		return conf_refuse(
		    fault, at, "\"%s\" appears twice; keep only one", m->name);
	return conf_refuse(fault, at,
	    "\"%s\" already appears on line %zu; keep only one", m->name,
	    line_column_of(o->file, (size_t)(first - o->file.p)).line);
}

static enum err
read_member(struct conf_object *o, struct slice name, struct json_value v,
    struct conf_fault *fault)
{
	const struct conf_member *m = o->members;
	void *field;

	while (m->name != NULL && !json_says(name, slice_str(m->name)))
		m++;
	if (m->name == NULL)
		return refuse_name(fault, o, name);
	assert(m - o->members < CONF_MAX_MEMBERS);
	if (o->seen[m - o->members] != NULL)
		return refuse_repeated(fault, o, m, name.p);
	o->seen[m - o->members] = name.p;
	field = (char *)o->out + m->field;
	if (m->type->read_section != NULL)
		return m->type->read_section(field, v, fault);
	return m->type->read(field, m, v) ? ERR_OK
					  : refuse_value(fault, o, m, v);
}

enum err
conf_read_members(
    struct conf_object *o, struct json_value object, struct conf_fault *fault)
{
	const struct conf_member *m;
	struct json_value v;
	struct json_iter it;
	struct slice name;
	enum err e = ERR_OK;

	json_iter_init(&it, object);
	while (e == ERR_OK && json_iter_member(&it, &name, &v))
		e = read_member(o, name, v, fault);
	for (m = o->members; e == ERR_OK && m->name != NULL; m++)
		if (m->initial != NULL && o->seen[m - o->members] == NULL)
			conf_member_set(m, o->out, m->initial);
	return e;
}
