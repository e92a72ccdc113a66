#include "config.h"

#include <ctype.h>
#include <stdlib.h>

#include "fcgi/http/formats/xml/out.h"
#include "lib/json/json.h"
#include "lib/json/string.h"

#define REPLACEMENT "\xef\xbf\xbd" /* U+FFFD */

/* What the converter of the reference calls members that begin with $. */
#define JSON_NAMESPACE \
	" xmlns:json=\"http://james.newtonking.com/projects/json\""

/* The length of the UTF-8 character at p, or 0 if it is none. */
static size_t
char_len(const char *p, size_t left)
{
	unsigned char c = (unsigned char)p[0];
	size_t n = c < 0x80 ? 1 : c < 0xe0 ? 2 : c < 0xf0 ? 3 : 4;

	return n <= left && json_utf8_valid(slice(p, n)) ? n : 0;
}

/* The code point of a character that char_len() has measured. */
static unsigned int
code_point(const char *p, size_t n)
{
	static const unsigned char masks[] = {0, 0x7f, 0x1f, 0x0f, 0x07};
	unsigned int c = (unsigned char)p[0] & masks[n];
	size_t i;

	for (i = 1; i < n; i++)
		c = c << 6 | ((unsigned char)p[i] & 0x3f);
	return c;
}

/* NULL: the character stands for itself. */
static const char *const references[256] = {
    ['&'] = "&amp;",
    ['<'] = "&lt;",
    ['>'] = "&gt;",
    ['"'] = "&quot;",
    ['\r'] = "&#xD;",
};

/* Those of ASCII that stand for themselves. */
static const bool plain_bytes[256] = {
    ['\t' ... '\n'] = true,
    [' ' ... '!'] = true,
    ['#' ... '%'] = true,
    ['\'' ... ';'] = true,
    ['='] = true,
    ['?' ... 0x7f] = true,
};

static size_t
count_plain(struct slice s)
{
	size_t n = 0;

	while (n < s.n && plain_bytes[(unsigned char)s.p[n]])
		n++;
	return n;
}

/*
 * Add the character that s begins with, escaped, or replaced if it is none of
 * XML 1.0; returns its length.
 */
static size_t
add_special(struct buf *b, struct slice s)
{
	const char *name = references[(unsigned char)s.p[0]];
	size_t n = char_len(s.p, s.n);
	unsigned int c = n > 0 ? code_point(s.p, n) : 0;

	if (name != NULL)
		buf_add_str(b, name);
	else if (c >= 0x20 && c != 0xfffe && c != 0xffff)
		buf_add(b, s.p, n);
	else
		buf_add_str(b, REPLACEMENT);
	return n > 0 ? n : 1;
}

void
xml_out_text(struct buf *b, struct slice s)
{
	size_t n = count_plain(s);

	buf_add(b, s.p, n);
	while (n < s.n) {
		s = slice_from(s, n);
		s = slice_from(s, add_special(b, s));
		n = count_plain(s);
		buf_add(b, s.p, n);
	}
}

/*
 * Tabs and line ends are escaped here: in an attribute a parser would read them
 * as blanks.
 */
static void
add_attribute_text(struct buf *b, struct slice s)
{
	size_t n;

	while (s.n > 0) {
		n = 0;
		while (n < s.n && s.p[n] != '\t' && s.p[n] != '\n')
			n++;
		xml_out_text(b, slice(s.p, n));
		if (n < s.n)
			buf_add_str(b, s.p[n++] == '\t' ? "&#x9;" : "&#xA;");
		s = slice_from(s, n);
	}
}

void
xml_out_tag(struct buf *b, const char *begin, const char *name)
{
	buf_add_str(b, begin);
	buf_add_str(b, name);
	buf_add_char(b, '>');
}

void
xml_out_element(struct buf *b, const char *name, struct slice text)
{
	xml_out_tag(b, "<", name);
	xml_out_text(b, text);
	xml_out_tag(b, "</", name);
}

void
xml_out_member_tag(struct buf *b, const char *begin, const char *name)
{
	buf_add_str(b, begin);
	buf_add_char(b, (char)toupper((unsigned char)*name));
	xml_out_tag(b, "", name + 1);
}

void
xml_out_member(struct buf *b, const char *name, struct slice text)
{
	xml_out_member_tag(b, "<", name);
	xml_out_text(b, text);
	xml_out_member_tag(b, "</", name);
}

/* A part of the NameStartChar and NameChar productions that is enough. */
static bool
may_stand(unsigned int c, bool first)
{
	if ((c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || c == '_')
		return true;
	if ((c >= '0' && c <= '9') || c == '-' || c == '.' || c == 0xb7)
		return !first;
	return c >= 0xc0 && c != 0xd7 && c != 0xf7 &&
	       !(c >= 0x300 && c <= 0x36f) && c != 0x37e &&
	       (c < 0x2000 || (c >= 0x3001 && c <= 0xd7ff));
}

/* An underscore that would read as the beginning of an escape. */
static bool
looks_escaped(struct slice s, size_t i)
{
	size_t k;

	if (s.n - i < 7 || s.p[i] != '_' || s.p[i + 1] != 'x' ||
	    s.p[i + 6] != '_')
		return false;
	for (k = i + 2; k < i + 6; k++)
		if (strchr("0123456789abcdefABCDEF", s.p[k]) == NULL)
			return false;
	return true;
}

void
xml_out_name(struct buf *b, struct slice s)
{
	unsigned int c;
	size_t i, n;

	if (s.n == 0)
		buf_add_str(b, "_x0000_"); /* there is no empty name */
	for (i = 0; i < s.n; i += n) {
		n = char_len(s.p + i, s.n - i);
		c = n == 0 ? 0xfffd : code_point(s.p + i, n);
		n = n == 0 ? 1 : n;
		if (may_stand(c, i == 0) && !looks_escaped(s, i))
			buf_add(b, s.p + i, n);
		else if (c > 0xffff)
			buf_printf(b, "_x%08X_", c);
		else
			buf_printf(b, "_x%04X_", c);
	}
}

static bool
is_plain(const struct json_value *v)
{
	return v->kind != JSON_KIND_OBJECT && v->kind != JSON_KIND_ARRAY;
}

/* put: what writes a string's text. */
static void
add_scalar(struct buf *b, const struct json_value *v,
    void (*put)(struct buf *, struct slice))
{
	struct buf text = {.limit = b->limit};

	if (v->kind == JSON_KIND_STRING) {
		json_unescape(&text, v->text);
		put(b, buf_slice(&text));
	} else if (v->kind != JSON_KIND_NULL) {
		buf_add_slice(b, v->text);
	}
	buf_fini_part(&text, b);
}

/*
 * A member's name as it reads.  Those of attributes are without their mark,
 * and may not be xmlns or the like, which would change what is around them.
 */
struct member {
	struct buf name;
	struct json_value value;
	char mark; /* '@', '$' or 0: an element */
};

/* What is printed fails if memory does not suffice for the name. */
static void
read_member(
    struct buf *b, struct member *m, struct slice raw, struct json_value v)
{
	struct slice s;

	buf_reset(&m->name);
	json_unescape(&m->name, slice(raw.p - 1, raw.n + 2));
	buf_fail_with(b, &m->name);
	m->value = v;
	m->mark = 0;
	s = buf_slice(&m->name);
	if (s.n < 2 || (s.p[0] != '@' && s.p[0] != '$') || !is_plain(&v) ||
	    slice_starts(slice_from(s, 1), "xml"))
		return;
	m->mark = s.p[0];
}

/* A member that becomes an attribute; its name, with the mark, is in a buf. */
struct attribute {
	size_t from, len;
	struct json_value value;
};

static int
compare_places(const void *one, const void *other)
{
	const struct attribute *a = one, *b = other;

	return (a->from > b->from) - (a->from < b->from);
}

static int
compare_names(const void *one, const void *other, void *names)
{
	const struct attribute *a = one, *b = other;
	const char *p = names;

	return slice_compare(
	    slice(p + a->from, a->len), slice(p + b->from, b->len));
}

static int
compare_attributes(const void *a, const void *b, void *names)
{
	int order = compare_names(a, b, names);

	return order != 0 ? order : compare_places(a, b);
}

/*
 * Leave out those whose name came before: XML may have one of a name.  Sorted,
 * since an object may have as many as a body has room for.
 */
static size_t
drop_repeated(struct attribute *list, size_t n, char *names)
{
	size_t i, kept = 1;

	qsort_r(list, n, sizeof(*list), compare_attributes, names);
	for (i = 1; i < n; i++)
		if (compare_names(&list[i - 1], &list[i], names) != 0)
			list[kept++] = list[i];
	qsort(list, kept, sizeof(*list), compare_places);
	return kept;
}

static void
print_attributes(
    struct buf *b, const struct attribute *a, size_t n, const char *names)
{
	bool has_namespace = false, is_marked;

	for (; n > 0; n--, a++) {
		is_marked = names[a->from] == '$';
		if (is_marked && !has_namespace)
			buf_add_str(b, JSON_NAMESPACE);
		has_namespace = has_namespace || is_marked;
		buf_add_str(b, is_marked ? " json:" : " ");
		xml_out_name(b, slice(names + a->from + 1, a->len - 1));
		buf_add_str(b, "=\"");
		add_scalar(b, &a->value, add_attribute_text);
		buf_add_char(b, '"');
	}
}

static void
add_attributes(struct buf *b, struct json_value object)
{
	struct buf names = {0}, list = {0};
	struct member m = {.name = {0}};
	struct attribute *first;
	struct json_iter it;
	struct json_value v;
	struct slice raw;

	json_iter_init(&it, object);
	while (json_iter_member(&it, &raw, &v)) {
		read_member(b, &m, raw, v);
		if (m.mark == 0)
			continue;
		buf_add(&list, &(struct attribute){names.n, m.name.n, v},
		    sizeof(struct attribute));
		buf_add_slice(&names, buf_slice(&m.name));
	}
	first = (struct attribute *)(void *)list.p;
	if (list.n > 0 && !buf_failed(&list) && !buf_failed(&names))
		print_attributes(b, first,
		    drop_repeated(first, list.n / sizeof(*first), names.p),
		    names.p);
	buf_fini_part(&m.name, b);
	buf_fini_part(&names, b);
	buf_fini_part(&list, b);
}

/* Whether it is text that stands beside elements, as tree.h says. */
static bool
is_text(const struct member *m)
{
	struct json_iter it;
	struct json_value item;

	if (!slice_is(buf_slice(&m->name), "#text"))
		return false;
	if (m->value.kind != JSON_KIND_ARRAY)
		return is_plain(&m->value);
	json_iter_init(&it, m->value);
	while (json_iter_next(&it, &item))
		if (!is_plain(&item))
			return false;
	return true;
}

static void
add_text(struct buf *b, struct json_value v)
{
	struct json_iter it;
	struct json_value item;

	if (v.kind != JSON_KIND_ARRAY) {
		add_scalar(b, &v, xml_out_text);
		return;
	}
	json_iter_init(&it, v);
	while (json_iter_next(&it, &item))
		add_scalar(b, &item, xml_out_text);
}

static void add_value(
    struct buf *, struct slice name, const char *attributes, struct json_value);

static void
add_members(struct buf *b, struct json_value object)
{
	struct member m = {.name = {0}};
	struct buf name = {0};
	struct json_iter it;
	struct json_value v;
	struct slice raw;

	json_iter_init(&it, object);
	while (json_iter_member(&it, &raw, &v)) {
		read_member(b, &m, raw, v);
		if (m.mark != 0)
			continue;
		if (is_text(&m)) {
			add_text(b, v);
			continue;
		}
		buf_reset(&name);
		xml_out_name(&name, buf_slice(&m.name));
		buf_fail_with(b, &name);
		add_value(b, buf_slice(&name), "", v);
	}
	buf_fini_part(&name, b);
	buf_fini_part(&m.name, b);
}

/* One element; name is fit for XML. */
static void
add_element(struct buf *b, struct slice name, const char *attributes,
    struct json_value v)
{
	size_t before;

	buf_add_char(b, '<');
	buf_add_slice(b, name);
	buf_add_str(b, attributes);
	if (v.kind == JSON_KIND_OBJECT)
		add_attributes(b, v);
	buf_add_char(b, '>');
	before = b->n;
	if (v.kind == JSON_KIND_OBJECT)
		add_members(b, v);
	else if (v.kind == JSON_KIND_ARRAY)
		add_value(b, name, "", v);
	else
		add_scalar(b, &v, xml_out_text);
	if (b->n == before && v.kind != JSON_KIND_STRING && !buf_failed(b)) {
		b->n--; /* the reference closes what is empty like this */
		buf_add_str(b, " />");
		return;
	}
	buf_add_str(b, "</");
	buf_add_slice(b, name);
	buf_add_char(b, '>');
}

/*
 * An array's items each become an element; in that of an item that is an
 * array, its items do under the same name.  JSON_DEPTH_MAX bounds this.
 */
static void
add_value(struct buf *b, struct slice name, const char *attributes,
    struct json_value v)
{
	struct json_iter it;
	struct json_value item;

	if (v.kind != JSON_KIND_ARRAY) {
		add_element(b, name, attributes, v);
		return;
	}
	json_iter_init(&it, v);
	while (json_iter_next(&it, &item))
		add_element(b, name, attributes, item);
}

void
xml_out_json(
    struct buf *b, const char *name, const char *attributes, struct slice json)
{
	struct json_value v;

	if (json_parse(&v, json, NULL))
		add_value(b, slice_str(name), attributes, v);
}

void
xml_out_replace(struct buf *b, const char *name)
{
	struct buf json = *b;

	*b = (struct buf){.limit = json.limit};
	buf_add_str(b, XML_OUT_DECLARATION);
	if (!buf_failed(&json))
		xml_out_json(b, name, "", buf_slice(&json));
	buf_fini_part(&json, b);
}
