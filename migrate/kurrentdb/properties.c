#include "config.h"

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/buf.h"
#include "lib/json/json.h"
#include "migrate/kurrentdb/properties.h"
#include "protocol/values.pb-c.h"
#include "store/events/page.h"
#include "store/events/protobuf.h"

#define MAX_DEPTH   100 /* the server's parser stops earlier */
#define NUMBER_SIZE 32

/* .NET prints numbers with these exponents in full. */
#define MIN_PLAIN (-4)
#define MAX_PLAIN 16

struct printer {
	struct buf *json;
	struct page *page; /* holds the decoded messages */
	int depth;
};

/* A member that the server sets: in place if it exists, or else at the end. */
struct added_member {
	const char *name; /* NULL ends a list */
	struct slice text;
	bool is_printed;
};

static bool print_property(struct printer *, struct slice value);

static bool
needs_escape(uint32_t c)
{
	static const uint32_t ranges[][2] = {{0, 0x1f}, {'"', '"'}, {'<', '<'},
	    {'>', '>'}, {'\\', '\\'}, {0x7f, 0x9f}, {0xad, 0xad},
	    {0x600, 0x603}, {0x6dd, 0x6dd}, {0x70f, 0x70f}, {0x17b4, 0x17b5},
	    {0x200b, 0x200f}, {0x2028, 0x202e}, {0x2060, 0x2064},
	    {0x206a, 0x206f}, {0xfeff, 0xfeff}, {0xfff9, 0xfffb},
	    {0x10000, UINT32_MAX}};
	size_t i = 0;

	while (c > ranges[i][1])
		i++;
	return c >= ranges[i][0];
}

static void
print_escape(struct buf *b, uint32_t c)
{
	static const char plain[] = "\"\\\b\t\n\f\r", letters[] = "\"\\btnfr";
	const char *p = c > 0 && c < 0x80 ? strchr(plain, (int)c) : NULL;

	if (p != NULL)
		buf_printf(b, "\\%c", letters[p - plain]);
	else if (c < 0x10000)
		buf_printf(b, "\\u%04x", c);
	else
		buf_printf(b, "\\u%04x\\u%04x", 0xd800 + ((c - 0x10000) >> 10),
		    0xdc00 + (c & 0x3ff));
}

/* The first character of valid UTF-8; returns its length. */
static size_t
decode_character(const char *p, uint32_t *c)
{
	uint32_t lead = (unsigned char)p[0];
	size_t i, n = lead < 0x80 ? 1 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;

	*c = n == 1 ? lead : lead & (0x7fu >> n);
	for (i = 1; i < n; i++)
		*c = *c << 6 | ((unsigned char)p[i] & 0x3fu);
	return n;
}

static bool
print_quoted(struct buf *b, struct slice text)
{
	uint32_t c;
	size_t i, n;

	if (!json_utf8_valid(text))
		return false;
	buf_add_char(b, '"');
	for (i = 0; i < text.n; i += n) {
		n = decode_character(text.p + i, &c);
		if (needs_escape(c))
			print_escape(b, c);
		else
			buf_add(b, text.p + i, n);
	}
	buf_add_char(b, '"');
	return true;
}

/* The digits of text in the form %E, followed by zeros. */
static void
print_padded(struct buf *b, const char *text, int zeros)
{
	for (; *text != 'E'; text++)
		if (*text != '.')
			buf_add_char(b, *text);
	while (zeros-- > 0)
		buf_add_char(b, '0');
}

/* With the fewest digits that read back as the same number. */
static void
print_double(struct buf *b, double number)
{
	char text[NUMBER_SIZE];
	int decimals = -1, exponent;

	if (!isfinite(number)) {
		buf_add_str(b, isnan(number) ? "\"NaN\""
			       : number > 0  ? "\"Infinity\""
					     : "\"-Infinity\"");
		return;
	}
	do
		snprintf(text, sizeof(text), "%.*E", ++decimals, number);
	while (decimals < DBL_DECIMAL_DIG - 1 && strtod(text, NULL) != number);
	exponent = (int)strtol(text + strcspn(text, "E") + 1, NULL, 10);
	if (exponent < MIN_PLAIN || exponent > MAX_PLAIN)
		buf_add_str(b, text);
	else if (exponent >= decimals)
		print_padded(b, text, exponent - decimals);
	else
		buf_printf(b, "%.*f", decimals - exponent, number);
}

static bool
print_key(struct buf *b, struct slice name, size_t index)
{
	buf_add_str(b, index == 0 ? " " : ", ");
	if (!print_quoted(b, name))
		return false;
	buf_add_str(b, ": ");
	return true;
}

static bool
print_field(
    struct printer *p, const Pb__Property *m, struct added_member *added)
{
	for (; added->name != NULL; added++)
		if (slice_is(protobuf_text(m->name), added->name)) {
			added->is_printed = true;
			return print_quoted(p->json, added->text);
		}
	return print_property(p, protobuf_text(m->value));
}

static bool
print_struct(struct printer *p, struct slice bytes, struct added_member *added)
{
	const Pb__ValueObject *o =
	    protobuf_read(&pb__value_object__descriptor, bytes, p->page);
	bool ok = o != NULL;
	size_t i;

	buf_add_char(p->json, '{');
	for (i = 0; ok && i < o->n_members; i++)
		ok =
		    print_key(p->json, protobuf_text(o->members[i]->name), i) &&
		    print_field(p, o->members[i], added);
	for (; ok && added->name != NULL; added++)
		if (!added->is_printed)
			ok = print_key(p->json, slice_str(added->name), i++) &&
			     print_quoted(p->json, added->text);
	buf_add_str(p->json, " }");
	return ok;
}

static bool
print_array(struct printer *p, struct slice bytes)
{
	const Pb__ValueList *l =
	    protobuf_read(&pb__value_list__descriptor, bytes, p->page);
	bool ok = l != NULL;
	size_t i;

	buf_add_char(p->json, '[');
	for (i = 0; ok && i < l->n_values; i++) {
		buf_add_str(p->json, i == 0 ? " " : ", ");
		ok = print_property(p, protobuf_text(l->values[i]));
	}
	buf_add_str(p->json, " ]");
	return ok;
}

static bool
print_decoded(struct printer *p, const Pb__Value *v)
{
	struct added_member none = {0};

	if (v->kind_case == PB__VALUE__KIND_OBJECT)
		return print_struct(p, protobuf_text(v->object), &none);
	if (v->kind_case == PB__VALUE__KIND_LIST)
		return print_array(p, protobuf_text(v->list));
	if (v->kind_case == PB__VALUE__KIND_TEXT)
		return print_quoted(p->json, protobuf_text(v->text));
	if (v->kind_case == PB__VALUE__KIND_NUMBER)
		print_double(p->json, v->number);
	else if (v->kind_case == PB__VALUE__KIND_TRUTH)
		buf_add_str(p->json, v->truth ? "true" : "false");
	else
		buf_add_str(p->json, "null");
	return true;
}

static bool
print_property(struct printer *p, struct slice value)
{
	size_t used = page_bytes(p->page);
	const Pb__Value *v =
	    protobuf_read(&pb__value__descriptor, value, p->page);
	bool ok;

	p->depth++;
	ok = v != NULL && p->depth <= MAX_DEPTH && print_decoded(p, v);
	p->depth--;
	page_rewind(p->page, used);
	return ok;
}

/* A list of small values needs more than protobuf_read() allows by default. */
static bool
fits_page(void *arg, size_t bytes)
{
	(void)arg;
	return bytes <= PAGE_MAX_BYTES;
}

bool
properties_to_json(struct buf *json, const struct event *ev, bool is_json)
{
	struct added_member added[] = {{"$schema.name", ev->type, false},
	    {is_json ? "$schema.format" : NULL, slice_str("Json"), false}, {0}};
	struct printer p = {.json = json, .page = page_new()};
	bool ok;

	page_meter(p.page, fits_page, NULL);
	ok = print_struct(&p, ev->metadata, added);
	page_free(&p.page);
	return ok;
}
