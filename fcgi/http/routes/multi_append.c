#include "config.h"

#include "fcgi/auth/projector.h"
#include "fcgi/http/formats/append_list.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/options.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/multi_append.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/append/append.h"
#include "lib/config/conf.h"
#include "lib/identity.h"
#include "store/events/name.h"
#include "store/projections/projection.h"
#include "store/write/condition.h"
#include "store/write/refusal.h"

/* Whether projections have the stream, or its metadata, to themselves. */
static bool
is_of_projections(struct slice name)
{
	if (name_is_meta(name))
		name = name_base(name);
	return slice_starts(name, PROJECTION_STREAM) ||
	       slice_starts(name, PROJECTED_STREAM) ||
	       slice_starts(name, PROJECTION_OUTPUT);
}

/*
 * Whether it is written with the server's rights.  An empty list as a stream's
 * first metadata changes nobody's, and store/access/result_streams.h depends on
 * it.
 */
static bool
is_bookkeeping(const struct append *a)
{
	struct event ev;

	if (is_of_projections(a->stream))
		return true;
	return name_is_meta(a->stream) &&
	       !name_is_reserved(name_base(a->stream)) &&
	       a->kind == APPEND_EVENTS && a->expected == EXPECT_NO_STREAM &&
	       a->n == 1 &&
	       event_decode(&ev, slice((const char *)a->events->record,
				     a->events->record_len)) == ERR_OK &&
	       slice_is(ev.data, "{\"$acl\":{}}");
}

static bool
may_be_of_projection(const struct append *a)
{
	if (name_is_meta(a->stream) && !name_is_reserved(name_base(a->stream)))
		return a->expected == EXPECT_NO_STREAM;
	return !name_is_reserved(a->stream) || is_of_projections(a->stream);
}

static struct json_out
begin_document(struct request *r, int status, const char *reason)
{
	struct json_out o = {.buf = &r->reply.body};

	http_set_status(r, status, reason);
	r->http->content_type = media_content_type(r->http->wanted);
	json_out_open(&o, '{');
	return o;
}

static void
print_written(struct json_out *o, const struct append *a)
{
	json_out_open_item(o, '{');
	json_out_string_member(o, "stream", a->stream);
	json_out_int_member(o, "first", a->first);
	json_out_int_member(o, "currentVersion", a->last);
	json_out_close(o, '}');
}

/* What all appends of the request have in common. */
struct summary {
	bool is_retry;
	bool has_position; /* false: one of its last events was removed */
	uint64_t position; /* of the last event of all */
};

static struct summary
sum_up(const struct append *a)
{
	struct summary s = {.has_position = true};

	for (; a != NULL; a = a->next) {
		if (a->kind != APPEND_EVENTS)
			continue;
		s.is_retry = a->was_there;
		s.has_position = s.has_position && a->has_position;
		if (a->position > s.position)
			s.position = a->position;
	}
	return s;
}

/*
 * Reply with what was written.  A retry gets the first request's response, so
 * that a client that continues from those versions does not skip what others
 * wrote since.
 */
static void
reply_written(struct request *r, const struct append *a)
{
	struct json_out o = begin_document(r, 201, "Created");
	struct summary s = sum_up(a);

	if (s.has_position)
		json_out_int_member(&o, "position", (int64_t)s.position);
	json_out_bool_member(&o, "repeated", s.is_retry);
	json_out_open_member(&o, "streams", '[');
	for (; a != NULL; a = a->next)
		if (a->kind == APPEND_EVENTS)
			print_written(&o, a);
	json_out_close(&o, ']');
	json_out_close(&o, '}');
}

static void
print_known(struct json_out *o, const struct append *a)
{
	char text[GUID_TEXT_LEN + 1];

	guid_print(text, &a->events[a->known - 1].id);
	json_out_plain_member(o, "eventId", slice_str(text));
	json_out_int_member(o, "eventNumber", a->first);
}

/* A message that this consumer can no longer acknowledge. */
static void
print_missing(struct json_out *o, const struct task *t)
{
	char text[GUID_TEXT_LEN + 1];
	struct buf name = {0};

	buf_add_slice(&name, t->stream);
	buf_add_char(&name, '/');
	buf_add_slice(&name, t->name);
	json_out_open_item(o, '{');
	json_out_string_member(o, "subscription", buf_slice(&name));
	buf_fini_part(&name, o->buf);
	if (t->outcome == ERR_TAKEN) {
		guid_print(text, &t->missing);
		json_out_plain_member(o, "event", slice_str(text));
	}
	json_out_string_member(o, "reason",
	    slice_str(t->outcome == ERR_TAKEN
			  ? "This message was already acknowledged or "
			    "parked, or was never delivered."
			  : "There is no such consumer group."));
	json_out_close(o, '}');
}

/* Whether a projection is not to try again to write it. */
static bool
is_refused(const struct append *a)
{
	return a->outcome == ERR_DENIED || a->outcome == ERR_INVALID ||
	       a->outcome == ERR_DELETED;
}

static void
print_failed(struct json_out *o, const struct append *a, bool to_projection)
{
	struct buf reason = {0};

	if (a->outcome == ERR_DELETED)
		buf_add_str(&reason, "The stream was deleted.");
	else if (a->outcome == ERR_DENIED)
		buf_add_str(
		    &reason, may_be_of_projection(a)
				 ? "The projection's creator is not allowed to "
				   "write to this stream."
				 : "Projections cannot write to this stream.");
	else
		refusal_explain(&reason, a, a->outcome);
	json_out_open_item(o, '{');
	json_out_string_member(o, "stream", a->stream);
	json_out_int_member(o, "expectedVersion", a->expected);
	json_out_int_member(o, "currentVersion", a->current);
	if (a->known > 0)
		print_known(o, a);
	json_out_string_member(o, "reason", buf_slice(&reason));
	if (to_projection && is_refused(a))
		json_out_bool_member(o, "refused", true);
	json_out_close(o, '}');
	buf_fini_part(&reason, o->buf);
}

static void
print_matched(struct json_out *o, const struct condition *c)
{
	const struct condition_match *m = &c->match;
	char id[GUID_TEXT_LEN + 1];

	json_out_open_item(o, '{');
	json_out_open_member(o, "matched", '{');
	json_out_int_member(o, "position", (int64_t)m->position);
	if (m->stream_len > 0) {
		guid_print(id, &m->id);
		json_out_string_member(
		    o, "streamId", slice(m->stream, m->stream_len));
		json_out_int_member(o, "eventNumber", m->number);
		json_out_string_member(
		    o, "eventType", slice(m->type, m->type_len));
		json_out_plain_member(o, "eventId", slice_str(id));
	}
	json_out_close(o, '}');
	json_out_int_member(o, "after", c->after);
	json_out_plain_member(o, "reason",
	    slice_str("An event matches failIfEventsMatch: read the query "
		      "again, and decide again."));
	json_out_close(o, '}');
}

static void
reply_failed(struct request *r)
{
	const struct condition *c = r->pending->change.condition;
	struct json_out o = begin_document(r, 409, "Conflict");
	const struct append *a;
	const struct task *t;

	json_out_open_member(&o, "failed", '[');
	for (a = r->pending->change.appends; a != NULL; a = a->next)
		if (a->outcome != ERR_OK)
			print_failed(&o, a, identity_is_projection(r->who));
	for (t = r->pending->change.tasks; t != NULL; t = t->next)
		if (t->outcome != ERR_OK)
			print_missing(&o, t);
	if (c != NULL && c->outcome == ERR_WRONG_VERSION)
		print_matched(&o, c);
	json_out_close(&o, ']');
	json_out_close(&o, '}');
}

/*
 * A message to another node has one identity for all appends.  If this node was
 * not the master, that was the owner's, who may lack the right to streams that
 * projections have to themselves: nothing is wrong then with the others.
 */
static void
refuse_projection(struct request *r, enum err e, const struct append *first)
{
	const struct append *a;
	bool is_any = false;

	for (a = first; a != NULL; a = a->next) {
		is_any = is_any || is_refused(a);
		if (a->outcome == ERR_DENIED && is_bookkeeping(a)) {
			fail_with(r, ERR_NOT_MASTER);
			return;
		}
	}
	if (is_any)
		reply_failed(r);
	else if (e == ERR_INVALID || e == ERR_CONFLICT)
		append_fail_list(r, first, e);
	else
		fail_with(r, e);
}

static void
reply_list(struct request *r, enum err e)
{
	const struct append *a = r->pending->change.appends;
	const struct condition *c = r->pending->change.condition;

	if (e == ERR_INVALID && c != NULL && c->outcome == ERR_INVALID) {
		fail_because(r, e,
		    "\"after\" is past the end of $all: it comes from another "
		    "server, or a backup was restored. Read the query again, "
		    "and decide again.");
		return;
	}
	if (identity_is_projection(r->who) &&
	    (e == ERR_DENIED || e == ERR_INVALID)) {
		refuse_projection(r, e, a);
		return;
	}
	if (e == ERR_OK)
		reply_written(r, a);
	else if (e == ERR_WRONG_VERSION || e == ERR_DELETED || e == ERR_TAKEN ||
		 e == ERR_NO_EVENT)
		reply_failed(r);
	else if (e == ERR_INVALID)
		append_fail_list(r, a, e);
	else if (e == ERR_TOO_COMPLEX)
		fail_because(r, e,
		    "The condition has too many events to check: read its "
		    "query first, and send the \"after\" that you get.");
	else
		fail_with(r, e);
}

static bool
check_names(struct request *r, const struct append *a)
{
	while (a != NULL && append_check_list_name(r, a->stream) &&
	       append_check_url_name(r, a->stream))
		a = a->next;
	return a == NULL;
}

static bool
check_headers(struct request *r, struct write_options *o)
{
	return options_for_write(r, o) &&
	       (o->expected == EXPECT_ANY ||
		   fail_because(r, ERR_INVALID,
		       "A header cannot set the expected version for several "
		       "streams: give each its own \"expectedVersion\" in the "
		       "body."));
}

/* Swap an append of a list with the first one. */
static void
put_first(struct append *first, struct append *a)
{
	struct append was = *first;

	if (a == first)
		return;
	*first = *a;
	first->next = was.next;
	was.next = a->next;
	*a = was;
}

/*
 * Give each append the rights that it is checked with.  False: some cannot be a
 * projection's, and the reply says so.
 */
static bool
assign_rights(struct request *r)
{
	struct append *a, *first = r->pending->change.appends,
			  *of_owner = first;
	struct task *t;
	bool may = true;

	for (a = first; a != NULL; a = a->next) {
		if (is_bookkeeping(a)) {
			a->who = identity_server();
			continue;
		}
		of_owner = a;
		if (!may_be_of_projection(a)) {
			a->outcome = ERR_DENIED;
			may = false;
		}
	}
	for (t = r->pending->change.tasks; t != NULL; t = t->next) {
		t->outcome = ERR_DENIED;
		may = false;
	}
	if (may)
		put_first(first, of_owner);
	else
		reply_failed(r);
	return may;
}

/*
 * Whether rill-projector wants to write a projection's events with its own
 * rights, as that of version 0.2 does: it is about to be replaced.
 */
static bool
is_of_older_projector(const struct request *r)
{
	const struct append *a = r->pending->change.appends;

	if (!slice_is(identity_login(r->who), IDENTITY_PROJECTOR))
		return false;
	while (a != NULL &&
	       (a->kind != APPEND_EVENTS || is_of_projections(a->stream)))
		a = a->next;
	return a != NULL;
}

static void
defer_list(struct request *r)
{
	struct pending *p = r->pending;
	struct append *a;
	struct task *t;

	p->change = (struct change){.appends = p->list.appends,
	    .tasks = p->list.tasks,
	    .condition = p->list.condition};
	for (a = p->list.appends; a != NULL; a = a->next) {
		a->who = r->who;
		a->as_kurrentdb = r->as_kurrentdb;
	}
	for (t = p->list.tasks; t != NULL; t = t->next)
		t->who = r->who;
	if (is_of_older_projector(r)) {
		fail_because(r, ERR_UNAVAILABLE,
		    "This rill-projector is older than the node: restart it.");
		pending_forget(r);
		return;
	}
	if (identity_is_projection(r->who) && !assign_rights(r)) {
		pending_forget(r);
		return;
	}
	pending_defer(r, reply_list);
}

void
multi_append_serve(struct request *r)
{
	const struct conf *c = r->server->conf;
	struct pending *p = pending_begin(r);
	struct write_options o;
	enum err e;

	if (!check_headers(r, &o) || !http_read_body(r, c->max_body_bytes))
		return;

	e = append_list_read(&p->list, &p->events, buf_slice(&r->body));
	if (e == ERR_OK && check_names(r, p->list.appends)) {
		defer_list(r);
		return;
	}
	if (e != ERR_OK)
		new_events_fail(r, &p->events, e);
	pending_forget(r);
}
