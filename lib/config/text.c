#include "config.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/config/text.h"
#include "lib/json/json.h"
#include "lib/json/line_column.h"
#include "lib/json/string.h"
#include "lib/logging/log.h"

#define HEX_DIGITS "0123456789abcdefABCDEF"
#define ALNUM                                  \
	"0123456789abcdefghijklmnopqrstuvwxyz" \
	"ABCDEFGHIJKLMNOPQRSTUVWXYZ"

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

/* Past a host name or address, or NULL when there is none. */
static const char *
skip_host(const char *p)
{
	size_t n;

	if (*p == '[') {
		n = strspn(p + 1, HEX_DIGITS ":.");
		return n > 0 && p[n + 1] == ']' ? p + n + 2 : NULL;
	}
	n = strspn(p, ALNUM "-._");
	return n > 0 ? p + n : NULL;
}

/* Past a port, if there is one; NULL when it is none. */
static const char *
skip_port(const char *p)
{
	size_t n;
	int port;

	if (*p != ':')
		return p;
	n = strspn(++p, "0123456789");
	if (n == 0 || n > 5)
		return NULL;
	port = (int)strtol(p, NULL, 10);
	return port >= 1 && port <= 65535 ? p + n : NULL;
}

/* Nothing, or a path of RFC 3986 that does not end in a slash. */
static bool
is_path(const char *p)
{
	size_t n = strlen(p);

	if (n == 0)
		return true;
	if (*p != '/' || p[n - 1] == '/')
		return false;
	while (*(p += strspn(p, ALNUM "-._~!$&'()*+,;=:@/")) == '%') {
		if (strspn(p + 1, HEX_DIGITS) < 2)
			return false;
		p += 3;
	}
	return *p == '\0';
}

bool
conf_is_url(const char *url)
{
	const char *p = NULL;

	if (strncmp(url, "http://", 7) == 0)
		p = skip_host(url + 7);
	else if (strncmp(url, "https://", 8) == 0)
		p = skip_host(url + 8);
	return p != NULL && (p = skip_port(p)) != NULL && is_path(p);
}

bool
conf_is_host(const char *name)
{
	const char *end = skip_host(name);

	return strcmp(name, "*") == 0 || (end != NULL && *end == '\0');
}

bool
conf_text_is_address(const char *text, struct slice *host, uint16_t *port)
{
	const char *end = skip_host(text), *past;

	if (end == NULL || *end != ':' || (past = skip_port(end)) == NULL ||
	    *past != '\0')
		return false;
	*host = slice(text, (size_t)(end - text));
	if (*text == '[')
		*host = slice(text + 1, host->n - 2);
	*port = (uint16_t)strtol(end + 1, NULL, 10);
	return true;
}

bool
conf_is_address(const char *text)
{
	struct slice host;
	uint16_t port;

	return conf_text_is_address(text, &host, &port);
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

static bool
read_number(int64_t *n, const struct conf_member *m, struct json_value v)
{
	return v.kind == JSON_KIND_NUMBER && json_int(v.text, n) &&
	       *n >= m->min && *n <= m->max;
}

bool
conf_read_unsigned(
    void *field, const struct conf_member *m, struct json_value v)
{
	int64_t n;

	if (!read_number(&n, m, v))
		return false;
	*(unsigned int *)field = (unsigned int)n;
	return true;
}

bool
conf_read_int(void *field, const struct conf_member *m, struct json_value v)
{
	int64_t n;

	if (!read_number(&n, m, v))
		return false;
	*(int *)field = (int)n;
	return true;
}

bool
conf_read_size(void *field, const struct conf_member *m, struct json_value v)
{
	int64_t n;

	if (!read_number(&n, m, v))
		return false;
	*(size_t *)field = (size_t)n;
	return true;
}

bool
conf_read_bool(void *field, const struct conf_member *m, struct json_value v)
{
	(void)m;
	*(bool *)field = slice_is(v.text, "true");
	return v.kind == JSON_KIND_BOOL;
}

bool
conf_read_word(void *field, const struct conf_member *m, struct json_value v)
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
	const char *at = o->seen[m - o->members];
	char out[LOG_QUOTE_SIZE];

	if (m->must == NULL)
		return conf_refuse(fault, at,
		    "\"%s\" must be a whole number from %lld to %lld, not %s",
		    m->name, (long long)m->min, (long long)m->max,
		    describe(out, o, v));
	if (v.kind == JSON_KIND_ARRAY && m->max > 0)
		return conf_refuse(fault, at,
		    "\"%s\" must be %s; one of its elements is invalid, or "
		    "there are too many",
		    m->name, m->must);
	return conf_refuse(fault, at, "\"%s\" must be %s, not %s", m->name,
	    m->must, describe(out, o, v));
}

static enum err
refuse_name(
    struct conf_fault *fault, const struct conf_object *o, struct slice name)
{
	char out[LOG_QUOTE_SIZE], known[1200] = "";
	size_t i, n = 0;

	if (o->name != NULL)
		return conf_refuse(fault, name.p, "\"%.*s\" is not a key of %s",
		    name.n > 40 ? 40 : (int)name.n, name.p, o->name);
	for (i = 0; i < o->n && n < sizeof(known); i++)
		n += (size_t)snprintf(known + n, sizeof(known) - n, "%s%s",
		    i == 0 ? "" : ", ", o->members[i].name);
	return conf_refuse(fault, name.p,
	    "%s is not a key of this file; the keys are %s",
	    quote(out, slice(name.p - 1, name.n + 2)), known);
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
read_member(const struct conf_object *o, struct slice name, struct json_value v,
    struct conf_fault *fault)
{
	const struct conf_member *m = o->members, *end = m + o->n;

	while (m < end && !json_says(name, slice_str(m->name)))
		m++;
	if (m == end)
		return refuse_name(fault, o, name);
	if (o->seen[m - o->members] != NULL)
		return refuse_repeated(fault, o, m, name.p);
	o->seen[m - o->members] = name.p;
	fault->at = NULL;
	if (m->read((char *)o->out + m->field, m, v))
		return ERR_OK;
	return fault->at != NULL ? ERR_INVALID : refuse_value(fault, o, m, v);
}

enum err
conf_read_members(const struct conf_object *o, struct json_value object,
    struct conf_fault *fault)
{
	struct json_value v;
	struct json_iter it;
	struct slice name;
	enum err e = ERR_OK;

	json_iter_init(&it, object);
	while (e == ERR_OK && json_iter_member(&it, &name, &v))
		e = read_member(o, name, v, fault);
	return e;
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
conf_names_free(struct conf_names names)
{
	while (names.n > 0)
		free(names.items[--names.n]);
	free(names.items);
}
