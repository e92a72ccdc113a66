#include "config.h"

#include "fcgi/http/formats/append_list.h"
#include "fcgi/http/formats/append_body.h"
#include "fcgi/server/header.h"
#include "lib/alloc.h"
#include "lib/json/json.h"
#include "lib/json/line_column.h"
#include "lib/json/string.h"
#include "store/events/query.h"
#include "store/write/condition.h"

#define MAX_GROUPS 100 /* whose messages a request may ack or nack */

/* The document while it is read. */
struct parser {
	struct append_list *list;
	struct new_events *body;
	struct slice text;
	struct append **next;   /* where one more item goes */
	size_t nitems, ngroups; /* that there are */
	bool has_done;
	struct json_value after; /* without text: there is none */
};

/* Refuse the document, naming the location of the error. */
static enum err
refuse_at(struct parser *rd, struct slice at, const char *why)
{
	struct line_column p =
	    line_column_of(rd->text, (size_t)(at.p - rd->text.p));
	enum err e = new_events_refuse(rd->body, "%s", why);

	body_refuse_at(rd->body, &p);
	return e;
}

static enum err
read_events(struct parser *rd, struct append *a, struct json_value v)
{
	size_t before = rd->body->n;
	enum err e;

	if (v.kind != JSON_KIND_ARRAY)
		return refuse_at(rd, v.text, "\"events\" must be an array.");
	if (a->n > 0)
		return refuse_at(
		    rd, v.text, "\"events\" appears twice in this item.");
	e = body_add_array(rd->body, rd->text, v);
	a->n = rd->body->n - before;
	return e;
}

static enum err
read_member(
    struct parser *rd, struct append *a, struct slice name, struct json_value v)
{
	if (json_name_is(name, "events"))
		return read_events(rd, a, v);
	if (json_name_is(name, "stream")) {
		if (v.kind != JSON_KIND_STRING)
			return refuse_at(
			    rd, v.text, "\"stream\" must be a string.");
		a->stream = json_keep(&rd->list->names, v.text);
		return ERR_OK;
	}
	if (!json_name_is(name, "expectedversion"))
		return refuse_at(rd, name,
		    "An item can only have the members \"stream\", "
		    "\"expectedVersion\" and \"events\".");
	if (v.kind == JSON_KIND_NUMBER && header_version(v.text, &a->expected))
		return ERR_OK;
	return refuse_at(rd, v.text,
	    "\"expectedVersion\" must be an integer: an event number, or -1 "
	    "(no stream), -2 (any) or -4 (the stream exists).");
}

static enum err
read_item(struct parser *rd, struct json_value item)
{
	struct json_iter it;
	struct json_value v;
	struct slice name;
	struct append *a;
	enum err e = ERR_OK;

	if (item.kind != JSON_KIND_OBJECT)
		return refuse_at(rd, item.text,
		    "An item must be an object: {\"stream\": ..., "
		    "\"expectedVersion\": ..., \"events\": [...]}.");
	if (rd->nitems++ == NEW_EVENTS_MAX_STREAMS)
		return new_events_too_many(rd->body, "streams");
	a = *rd->next = xcalloc(1, sizeof(*a));
	a->expected = EXPECT_ANY;
	rd->next = &a->next;
	json_iter_init(&it, item);
	while (e == ERR_OK && json_iter_member(&it, &name, &v))
		e = read_member(rd, a, name, v);
	if (e != ERR_OK)
		return e;
	if (a->stream.p == NULL)
		return refuse_at(rd, item.text, "This item has no \"stream\".");
	if (a->n == 0 && a->expected == EXPECT_ANY)
		return refuse_at(rd, item.text,
		    "This item needs events, or an \"expectedVersion\" that "
		    "makes it a condition.");
	a->kind = a->n > 0 ? APPEND_EVENTS : APPEND_CONDITION;
	return ERR_OK;
}

static enum err
read_items(struct parser *rd, struct json_value array)
{
	struct json_iter it;
	struct json_value item;
	enum err e = ERR_OK;

	if (array.kind != JSON_KIND_ARRAY)
		return refuse_at(
		    rd, array.text, "\"append\" must be an array of items.");
	json_iter_init(&it, array);
	while (e == ERR_OK && json_iter_next(&it, &item))
		e = read_item(rd, item);
	return e;
}

static enum err
read_ids(struct parser *rd, struct task *t, struct json_value array)
{
	struct json_value v;
	struct json_iter it;
	struct guid *ids;

	if (array.kind != JSON_KIND_ARRAY || t->ids != NULL)
		return refuse_at(rd, array.text,
		    "\"events\" must be an array of ids and must appear only "
		    "once.");
	ids = xcalloc(TASK_MAX_IDS, sizeof(*ids));
	t->ids = ids;
	json_iter_init(&it, array);
	while (json_iter_next(&it, &v)) {
		if (t->nids == TASK_MAX_IDS)
			return refuse_at(rd, v.text,
			    "There are too many ids: the limit is 4096 per "
			    "item.");
		if (v.kind != JSON_KIND_STRING ||
		    !guid_parse(
			&ids[t->nids++], slice(v.text.p + 1, v.text.n - 2)))
			return refuse_at(
			    rd, v.text, "A message's id must be a GUID.");
	}
	if (t->nids == 0)
		return refuse_at(rd, array.text,
		    "\"events\" must list at least one message id.");
	return ERR_OK;
}

/* The group's name follows the last slash. */
static void
read_group(struct parser *rd, struct task *t, struct slice text)
{
	struct slice both = json_keep(&rd->list->names, text);
	const char *slash = memrchr(both.p, '/', both.n);

	t->stream = slice(both.p, (size_t)(slash - both.p));
	t->name = slice_from(both, t->stream.n + 1);
}

static enum err
read_ack(struct parser *rd, struct task *t, struct json_value item)
{
	struct json_iter it;
	struct json_value v;
	struct slice name;
	enum err e = ERR_OK;

	json_iter_init(&it, item);
	while (e == ERR_OK && item.kind == JSON_KIND_OBJECT &&
	       json_iter_member(&it, &name, &v)) {
		if (json_name_is(name, "events"))
			e = read_ids(rd, t, v);
		else if (json_name_is(name, "subscription") &&
			 v.kind == JSON_KIND_STRING &&
			 memchr(v.text.p, '/', v.text.n) != NULL)
			read_group(rd, t, v.text);
		else
			e = refuse_at(rd, name,
			    "An item of \"done\" can only have the members "
			    "\"subscription\" (as \"STREAM/GROUP\") and "
			    "\"events\".");
	}
	if (e == ERR_OK && (t->stream.p == NULL || t->nids == 0))
		return refuse_at(rd, item.text,
		    "An item of \"done\" must be an object: "
		    "{\"subscription\": \"STREAM/GROUP\", \"events\": "
		    "[ID, ...]}.");
	return e;
}

/* The messages of consumer groups that are done when all is written. */
static enum err
read_done(struct parser *rd, struct json_value array)
{
	struct task **next = &rd->list->tasks;
	struct json_value item;
	struct json_iter it;
	enum err e = ERR_OK;

	if (array.kind != JSON_KIND_ARRAY || rd->has_done)
		return refuse_at(rd, array.text,
		    "\"done\" must be an array and must appear only once.");
	rd->has_done = true;
	json_iter_init(&it, array);
	while (e == ERR_OK && json_iter_next(&it, &item)) {
		if (rd->ngroups++ == MAX_GROUPS)
			return refuse_at(rd, item.text,
			    "\"done\" names too many groups: the limit is "
			    "100.");
		*next = xcalloc(1, sizeof(struct task));
		(*next)->kind = TASK_ACK;
		e = read_ack(rd, *next, item);
		next = &(*next)->next;
	}
	return e;
}

static enum err
read_condition(struct parser *rd, struct json_value v)
{
	const char *why = "\"failIfEventsMatch\" must appear only once.";
	struct query *q;

	if (rd->list->condition != NULL || (q = query_read(v, &why)) == NULL)
		return refuse_at(rd, v.text, why);
	rd->list->condition = condition_new(q, -1);
	return ERR_OK;
}

static enum err
read_after(struct parser *rd)
{
	struct condition *c = rd->list->condition;

	if (rd->after.kind == JSON_KIND_NULL)
		return ERR_OK;
	if (c == NULL)
		return refuse_at(rd, rd->after.text,
		    "\"after\" needs a query in \"failIfEventsMatch\".");
	if (!json_int(rd->after.text, &c->after) || c->after < -1)
		return refuse_at(rd, rd->after.text,
		    "\"after\" must be a position in $all, or -1.");
	return ERR_OK;
}

static enum err
read_document(struct parser *rd, struct json_value document)
{
	struct json_iter it;
	struct json_value v;
	struct slice name;
	enum err e = ERR_OK;

	json_iter_init(&it, document);
	while (e == ERR_OK && json_iter_member(&it, &name, &v)) {
		if (json_name_is(name, "append"))
			e = read_items(rd, v);
		else if (json_name_is(name, "done"))
			e = read_done(rd, v);
		else if (json_name_is(name, "failifeventsmatch"))
			e = read_condition(rd, v);
		else if (json_name_is(name, "after"))
			rd->after = v;
		else
			e = refuse_at(rd, name,
			    "The document can only have the members "
			    "\"append\", "
			    "\"done\", \"failIfEventsMatch\" and \"after\".");
	}
	if (e == ERR_OK && rd->body->n == 0)
		e = refuse_at(rd, document.text,
		    "There are no events to append. The body must have the "
		    "form {\"append\": [{\"stream\": ..., \"events\": [...]}, "
		    "...]}.");
	return e == ERR_OK ? read_after(rd) : e;
}

enum err
append_list_read(struct append_list *l, struct new_events *b, struct slice text)
{
	struct parser rd = {
	    .list = l, .body = b, .text = text, .next = &l->appends};
	struct json_value document;
	struct new_event *next;
	struct append *a;
	enum err e;

	if ((e = body_parse(b, &rd.text, &document)) != ERR_OK)
		return e;
	if (!buf_reserve(&l->names, rd.text.n))
		return ERR_NO_MEMORY;
	if ((e = read_document(&rd, document)) != ERR_OK)
		return e;
	for (a = l->appends, next = b->events; a != NULL; a = a->next) {
		a->events = next;
		next += a->n;
	}
	return ERR_OK;
}
