#include "config.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "fcgi/grpc/messages/oneof.h"
#include "fcgi/grpc/messages/value.h"
#include "lib/alloc.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "store/events/protobuf.h"

#define NUMBER_SIZE 32 /* of a double's text */

/* Up to here a double has every integer. */
#define MAX_EXACT 9007199254740992.0

/* A text that is being made. */
struct printer {
	struct buf *json;
	struct page *page; /* for what is inside of what is printed */
	size_t depth;      /* of the objects and lists that are open */
};

static enum err print_value(struct printer *, struct slice value);

/* With 15 digits, if they give the same number. */
static void
print_number(struct buf *b, double number)
{
	char text[NUMBER_SIZE];

	if (!isfinite(number)) {
		buf_add_str(b, "null"); /* as JavaScript does */
		return;
	}
	if (number >= -MAX_EXACT && number <= MAX_EXACT &&
	    (double)(int64_t)number == number) {
		buf_add_int(b, (int64_t)number);
		return;
	}
	snprintf(text, sizeof(text), "%.15g", number);
	if (strtod(text, NULL) != number)
		snprintf(text, sizeof(text), "%.17g", number);
	buf_add_str(b, text);
}

static enum err
print_member(struct printer *p, const Pb__Property *member)
{
	json_quote(p->json, protobuf_text(member->name));
	buf_add_char(p->json, ':');
	return print_value(p, protobuf_text(member->value));
}

static enum err
print_members(struct printer *p, Pb__Property *const *members, size_t n)
{
	enum err e = ERR_OK;
	size_t i;

	buf_add_char(p->json, '{');
	for (i = 0; i < n && e == ERR_OK; i++) {
		if (i > 0)
			buf_add_char(p->json, ',');
		e = print_member(p, members[i]);
	}
	buf_add_char(p->json, '}');
	return e;
}

static enum err
print_object(struct printer *p, struct slice object)
{
	const Pb__ValueObject *o =
	    protobuf_read(&pb__value_object__descriptor, object, p->page);

	return o == NULL ? ERR_INVALID
			 : print_members(p, o->members, o->n_members);
}

static enum err
print_list(struct printer *p, struct slice list)
{
	const Pb__ValueList *l =
	    protobuf_read(&pb__value_list__descriptor, list, p->page);
	enum err e = l == NULL ? ERR_INVALID : ERR_OK;
	size_t i;

	buf_add_char(p->json, '[');
	for (i = 0; e == ERR_OK && i < l->n_values; i++) {
		if (i > 0)
			buf_add_char(p->json, ',');
		e = print_value(p, protobuf_text(l->values[i]));
	}
	buf_add_char(p->json, ']');
	return e;
}

static enum err
print_inside(struct printer *p, const Pb__Value *v)
{
	enum err e;

	if (p->depth == JSON_DEPTH_MAX)
		return ERR_INVALID;
	p->depth++;
	e = v->kind_case == PB__VALUE__KIND_OBJECT
		? print_object(p, protobuf_text(v->object))
		: print_list(p, protobuf_text(v->list));
	p->depth--;
	return e;
}

static enum err
print_value(struct printer *p, struct slice value)
{
	const Pb__Value *v =
	    protobuf_read(&pb__value__descriptor, value, p->page);

	if (v == NULL)
		return ERR_INVALID;
	switch (v->kind_case) {
	case PB__VALUE__KIND_OBJECT:
	case PB__VALUE__KIND_LIST:
		return print_inside(p, v);
	case PB__VALUE__KIND_NUMBER:
		print_number(p->json, v->number);
		break;
	case PB__VALUE__KIND_TEXT:
		json_quote(p->json, protobuf_text(v->text));
		break;
	case PB__VALUE__KIND_TRUTH:
		buf_add_str(p->json, v->truth ? "true" : "false");
		break;
	case PB__VALUE__KIND_NULL:
	case PB__VALUE__KIND__NOT_SET:
	case ONEOF_PADDING(PB__VALUE__KIND):
		buf_add_str(p->json, "null");
	}
	return ERR_OK;
}

enum err
value_print_object(struct buf *json, Pb__Property *const *properties, size_t n,
    struct page *pg)
{
	struct printer p = {json, pg, 1};

	return print_members(&p, properties, n);
}

enum err
value_print_member(struct buf *json, const Pb__Property *m, struct page *pg)
{
	struct printer p = {json, pg, 1};

	return print_member(&p, m);
}

/* Repeated members of a message may be added one after the other. */
static void
add_item(struct buf *b, struct json_value v)
{
	Pb__ValueList list = PB__VALUE_LIST__INIT;
	struct buf item = {0};
	ProtobufCBinaryData bytes;

	value_add(&item, v);
	bytes = protobuf_bytes(buf_slice(&item));
	list.values = &bytes;
	list.n_values = 1;
	protobuf_add_bare(b, &list.base);
	buf_fini_part(&item, b);
}

static void
add_member(struct buf *b, struct slice raw_name, struct json_value v)
{
	Pb__ValueObject object = PB__VALUE_OBJECT__INIT;
	Pb__Property p = PB__PROPERTY__INIT, *list = &p;
	struct buf name = {0}, item = {0};

	json_unescape(&name, slice(raw_name.p - 1, raw_name.n + 2));
	value_add(&item, v);
	p.name = protobuf_bytes(buf_slice(&name));
	p.value = protobuf_bytes(buf_slice(&item));
	object.members = &list;
	object.n_members = 1;
	protobuf_add_bare(b, &object.base);
	buf_fini_part(&name, b);
	buf_fini_part(&item, b);
}

static void
add_inside(struct buf *b, struct json_value container)
{
	struct json_iter it;
	struct json_value v;
	struct slice name;

	json_iter_init(&it, container);
	if (container.kind == JSON_KIND_ARRAY)
		while (json_iter_next(&it, &v))
			add_item(b, v);
	else
		while (json_iter_member(&it, &name, &v))
			add_member(b, name, v);
}

/* One beyond a double's range becomes infinite. */
static double
number_of(struct slice text)
{
	char *copy = xstrndup(text.p, text.n);
	double number = strtod(copy, NULL);

	free(copy);
	return number;
}

void
value_add(struct buf *b, struct json_value v)
{
	Pb__Value m = PB__VALUE__INIT;
	struct buf inside = {0};

	if (v.kind == JSON_KIND_STRING)
		json_unescape(&inside, v.text);
	else if (v.kind == JSON_KIND_ARRAY || v.kind == JSON_KIND_OBJECT)
		add_inside(&inside, v);
	switch (v.kind) {
	case JSON_KIND_NULL:
		m.kind_case = PB__VALUE__KIND_NULL;
		break;
	case JSON_KIND_BOOL:
		m.kind_case = PB__VALUE__KIND_TRUTH;
		m.truth = slice_is(v.text, "true");
		break;
	case JSON_KIND_NUMBER:
		m.kind_case = PB__VALUE__KIND_NUMBER;
		m.number = number_of(v.text);
		break;
	case JSON_KIND_STRING:
		m.kind_case = PB__VALUE__KIND_TEXT;
		m.text = protobuf_bytes(buf_slice(&inside));
		break;
	case JSON_KIND_ARRAY:
		m.kind_case = PB__VALUE__KIND_LIST;
		m.list = protobuf_bytes(buf_slice(&inside));
		break;
	case JSON_KIND_OBJECT:
		m.kind_case = PB__VALUE__KIND_OBJECT;
		m.object = protobuf_bytes(buf_slice(&inside));
		break;
	}
	protobuf_add_bare(b, &m.base);
	buf_fini_part(&inside, b);
}
