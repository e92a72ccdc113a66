/*
 * erase - /admin/erase: removing the data from events.
 */
#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

#include "fcgi/http/formats/json_body_syntax.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/consistent_read.h"
#include "fcgi/service/members.h"
#include "lib/identity.h"
#include "lib/json/string.h"
#include "lib/logging/log.h"
#include "store/access/defaults.h"
#include "store/bdb/tables/switchover.h"
#include "store/events/derived_name.h"
#include "store/events/tag.h"
#include "store/maintenance/erasure/traced_erasure.h"
#include "store/process/transaction.h"
#include "store/process/writer/submit.h"

#define MAX_BODY   16384 /* bytes */
#define MAX_REASON 1000

/* Returns what is wrong with the member, or NULL. */
static const char *
read_member(struct erase *er, struct slice name, const json_t *v)
{
	const struct slice text =
	    slice(json_string_value(v), json_string_length(v));

	if (slice_is(name, "stream")) {
		er->choice.stream = text;
		return text.n > 0 ? NULL : "must be the name of a stream";
	}
	if (slice_is(name, "number")) {
		er->choice.number = json_integer_value(v);
		return json_is_integer(v) && er->choice.number >= 0
			   ? NULL
			   : "must be an event number";
	}
	if (slice_is(name, "tag")) {
		er->choice.tag = text;
		return text.n > 0 && text.n <= TAG_MAX_BYTES
			   ? NULL
			   : "must be a string of 1 to 255 bytes";
	}
	if (slice_is(name, "reason")) {
		er->reason = text;
		return json_is_string(v) && text.n <= MAX_REASON
			   ? NULL
			   : "must be a string of at most 1000 bytes";
	}
	if (slice_is(name, "dryRun")) {
		er->is_dry_run = json_is_true(v);
		return json_is_boolean(v) ? NULL : "must be true or false";
	}
	if (slice_is(name, "includingCopies")) {
		er->with_copies = json_is_true(v);
		return json_is_boolean(v) ? NULL : "must be true or false";
	}
	if (slice_is(name, "personal"))
		return json_is_true(v)
			   ? NULL
			   : "must be true, or be left out to erase more";
	if (slice_is(name, "fields"))
		return NULL; /* see read_fields() */
	return "is unknown: use \"stream\", \"number\", \"tag\", \"fields\", "
	       "\"personal\", \"dryRun\", \"includingCopies\" and \"reason\"";
}

static bool
check_choice(struct request *r, const struct erasure_choice *c)
{
	const bool has_number = c->number != EVENT_NUMBER_NONE;

	if ((c->stream.n > 0) == (c->tag.n > 0))
		return fail_because(
		    r, ERR_INVALID, "Give either \"stream\" or \"tag\".");
	if (c->tag.n > 0)
		return !has_number || fail_because(r, ERR_INVALID,
					  "\"number\" goes with \"stream\", "
					  "not with \"tag\".");
	return read_check_name(r, c->stream) &&
	       (erasure_is_allowed(c->stream, has_number ? c->number : 0) ||
		   fail_because(r, ERR_INVALID,
		       "Tombstones and events of streams that start with $ "
		       "cannot be erased, except for results and parked "
		       "messages."));
}

/*
 * Nothing but null is ignored, not even a query: a misspelt "dryRun" or
 * "number" would erase more than was meant.  The texts are borrowed from the
 * body.
 */
static bool
read_request(struct request *r, json_t *body, struct erase *er)
{
	char quoted[LOG_QUOTE_SIZE];
	const char *name, *why;
	json_t *value;

	if (r->uri.query.n > 0)
		return fail_because(r, ERR_INVALID,
		    "This path takes no query: put everything in the body.");
	if (!json_is_object(body))
		return fail_because(r, ERR_INVALID,
		    "The body must be a JSON object that names each member "
		    "once, such as {\"stream\": \"customer-17\"}.");
	json_object_foreach(body, name, value)
		if (!json_is_null(value) &&
		    (why = read_member(er, slice_str(name), value)) != NULL)
			return fail_format(r, ERR_INVALID, "%s %s.",
			    log_quote(quoted, slice_str(name)), why);
	if (er->choice.stream.n > 0 &&
	    json_is_null(json_object_get(body, "number")))
		return fail_because(r, ERR_INVALID,
		    "\"number\" must be an event number. To erase the whole "
		    "stream, leave it out.");
	return check_choice(r, &er->choice);
}

/* The list is taken as it was written, so that a value keeps its bytes. */
static bool
read_list(struct request *r, struct erase *er)
{
	struct json_value v = {0};
	struct json_fault fault;

	json_parse(&v, buf_slice(&r->body), NULL);
	v = json_member(v, "fields");
	er->fields = v.text;
	return field_list_check(v, &fault) ||
	       fail_format(
		   r, ERR_INVALID, "\"fields\" is wrong: %s.", fault.why);
}

/* A replica that lags would erase by older settings. */
static bool
read_personal(struct request *r, struct erase *er, struct buf *lists)
{
	struct store *st = r->server->store;
	enum err e;

	if ((e = submit_catch_up(st)) != ERR_OK ||
	    (e = transaction_read(st, defaults_copy_personal_fields, lists)) !=
		ERR_OK)
		return fail_with(r, e);
	er->fields = buf_slice(lists);
	return lists->n > 0 ||
	       fail_because(r, ERR_INVALID,
		   "$settings names no personal fields. Give it a member such "
		   "as \"" PERSONAL_FIELDS_MEMBER
		   "\": {\"order-placed\": [\"/customer/address\"]}.");
}

/* Here null is not ignored, since whole events would be erased. */
static bool
read_fields(
    struct request *r, json_t *body, struct erase *er, struct buf *lists)
{
	const bool has_list = json_object_get(body, "fields") != NULL;
	const json_t *personal = json_object_get(body, "personal");

	if (!has_list && personal == NULL)
		return true;
	if (personal != NULL && (has_list || json_is_null(personal)))
		return fail_because(r, ERR_INVALID,
		    "Give either \"fields\" or \"personal\": true.");
	if (derived_name_is_parked(er->choice.stream))
		return fail_because(r, ERR_INVALID,
		    "A parked message loses only its reason, so name no "
		    "fields.");
	return has_list ? read_list(r, er) : read_personal(r, er, lists);
}

static void
fail_erasure(struct request *r, const struct erase *er, enum err e)
{
	if (e == ERR_DELETED)
		fail_because(r, ERR_CONFLICT,
		    "The stream $erasures has been permanently deleted, so an "
		    "erasure cannot be recorded.");
	else if (e == ERR_TOO_LARGE && er->fields.n > 0 &&
		 er->counts.events == 0)
		fail_because(r, ERR_INVALID,
		    "The value would make an event too large, or nest it too "
		    "deeply. Use a smaller one.");
	else if (!er->is_dry_run &&
		 (er->counts.events > 0 || e == ERR_NOT_ACKED))
		fail_format(r, e,
		    "The erasure was interrupted (%s) after at least %" PRIu64
		    " events. Send the request again to complete it.",
		    err_text(e), er->counts.events);
	else
		fail_with(r, e);
}

static void
print_copy(struct json_out *o, const struct traced_erasure *f, size_t i)
{
	const struct traces_copy *copy = &f->traces.copies[i];

	json_out_open_item(o, '{');
	json_out_string_member(o, "stream", slice_str(copy->stream));
	json_out_int_member(o, "number", copy->number);
	json_out_name(o, "projection");
	if (copy->projection == NULL)
		buf_add_str(o->buf, "null");
	else
		json_out_string(o, slice_str(copy->projection));
	if (f->erase->with_copies)
		json_out_bool_member(o, "erased",
		    erasure_is_allowed(slice_str(copy->stream), copy->number));
	if (f->erase->fields.n > 0)
		json_out_bool_member(
		    o, "onlyFields", f->copies[i].fields.n > 0);
	json_out_close(o, '}');
}

static void
print_traces(struct json_out *o, const struct traced_erasure *f)
{
	const struct traces *t = &f->traces;
	size_t i;

	json_out_open_member(o, "projections", '[');
	for (i = 0; i < t->readers.n; i++)
		if (t->readers.all[i].has_read) {
			json_out_item(o);
			json_out_string(o, slice_str(t->readers.all[i].name));
		}
	json_out_close(o, ']');
	json_out_open_member(o, "copies", '[');
	for (i = 0; i < t->ncopies; i++)
		if (f->copies[i].stream.n > 0)
			print_copy(o, f, i);
	json_out_close(o, ']');
	json_out_open_member(o, "spared", '[');
	for (i = 0; i < t->nspared; i++) {
		json_out_open_item(o, '{');
		json_out_string_member(
		    o, "stream", slice_str(t->spared[i].stream));
		json_out_int_member(o, "number", t->spared[i].number);
		json_out_close(o, '}');
	}
	json_out_close(o, ']');
}

static void
print_partitions(struct json_out *o, const struct partition_scan *s)
{
	size_t i;

	json_out_open_member(o, "partitions", '[');
	for (i = 0; i < s->n; i++) {
		json_out_open_item(o, '{');
		json_out_string_member(
		    o, "projection", slice_str(s->found[i].projection));
		json_out_string_member(
		    o, "partition", slice_str(s->found[i].name));
		json_out_close(o, '}');
	}
	json_out_close(o, ']');
}

static void
print_parked(struct json_out *o, const struct parked_scan *s)
{
	size_t i;

	json_out_open_member(o, "parked", '[');
	for (i = 0; i < s->n; i++) {
		json_out_open_item(o, '{');
		json_out_string_member(o, "stream", s->found[i].stream);
		json_out_int_member(o, "number", s->found[i].number);
		json_out_close(o, '}');
	}
	json_out_close(o, ']');
}

static void
print_senders(struct json_out *o, const struct senders *s)
{
	const char *id;
	json_t *unused;

	json_out_open_member(o, "connectors", '[');
	json_object_foreach(s->ids, id, unused) {
		json_out_item(o);
		json_out_string(o, slice_str(id));
	}
	json_out_close(o, ']');
}

static void
print_old_server(struct json_out *o, struct store *st)
{
	struct switchover s;

	if (transaction_read(st, tbl_switchover_get, &s) == ERR_OK &&
	    switch_phase_has_mirrored(s.phase))
		json_out_string_member(o, "oldServer", slice_str(s.peer));
}

static void
print_findings(
    struct json_out *o, const char *name, const struct survey_findings *f)
{
	char *listed = json_dumps(f->listed, 0);

	json_out_open_member(o, name, '{');
	json_out_int_member(o, "count", (int64_t)f->n);
	json_out_name(o, "listed");
	buf_add_str(o->buf, listed != NULL ? listed : "[]");
	json_out_close(o, '}');
	free(listed);
}

/* See index_lookup_confirm(). */
static void
print_computed_indexes(struct json_out *o, const struct user_indexes *u)
{
	const struct user_index *x;

	json_out_open_member(o, "indexes", '[');
	for (x = u->all; x < u->all + u->n; x++)
		if (!x->is_compiled) {
			json_out_item(o);
			json_out_string(o, x->name);
		}
	json_out_close(o, ']');
}

static void
print_result(
    struct request *r, const struct erase *er, const struct traced_erasure *f)
{
	struct json_out o = {.buf = &r->reply.body};

	r->http->content_type = media_content_type(r->http->wanted);
	json_out_open(&o, '{');
	json_out_bool_member(&o, "dryRun", er->is_dry_run);
	json_out_int_member(&o, "events", (int64_t)er->counts.events);
	json_out_int_member(&o, "bytes", (int64_t)er->counts.bytes);
	json_out_int_member(&o, "streams", (int64_t)er->counts.streams);
	json_out_int_member(
	    &o, "alreadyErased", (int64_t)er->counts.already_erased);
	if (er->fields.n > 0) {
		print_findings(&o, "changes", &f->survey.changes);
		print_findings(&o, "skipped", &f->survey.skipped);
		print_findings(&o, "leftovers", &f->survey.leftovers);
		print_findings(&o, "unchecked", &f->survey.unchecked);
		json_out_bool_member(&o, "moreValues", f->survey.has_more);
		print_computed_indexes(&o, f->user.indexes);
	}
	print_traces(&o, f);
	print_partitions(&o, &f->partitions);
	print_parked(&o, &f->parked);
	print_senders(&o, &f->senders);
	print_old_server(&o, r->server->store);
	json_out_bool_member(&o, "moreCopies",
	    f->traces.has_more || f->partitions.has_more ||
		f->parked.n == PARKED_SCAN_MAX);
	json_out_close(&o, '}');
}

static void
run_erasure(struct request *r, struct erase er)
{
	struct traced_erasure t;
	const enum err e = traced_erasure_run(&t, r->server->store, &er);

	if (e == ERR_OK)
		print_result(r, &er, &t);
	else if (e == ERR_INVALID && t.survey.is_futile)
		fail_because(r, e,
		    "None of these events has any of these fields, so nothing "
		    "was erased. Capitals matter; a dry run says what each "
		    "event lacks.");
	else
		fail_erasure(r, &er, e);
	traced_erasure_fini(&t);
}

static void
serve_erasure(struct request *r)
{
	struct erase er = {.choice = {.number = EVENT_NUMBER_NONE},
	    .login = identity_login(r->who)};
	struct buf lists = {0};
	json_t *body;

	if (!identity_is_admin(r->who)) {
		fail_because(
		    r, ERR_DENIED, "Only members of $admins can erase events.");
		return;
	}
	if (!http_read_body(r, MAX_BODY) || !json_body_check(r))
		return;
	body = json_loadb(r->body.p, r->body.n, JSON_REJECT_DUPLICATES, NULL);
	if (read_request(r, body, &er) && read_fields(r, body, &er, &lists) &&
	    (er.is_dry_run ||
		(er.fields.n > 0
			? members_check_release(r, RELEASE_0_6, "erase fields")
			: members_check_release(
			      r, RELEASE_0_5, "erase events"))))
		run_erasure(r, er);
	buf_fini(&lists);
	json_decref(body);
}

const struct resource http_erase_routes[] = {
    {"/admin/erase", CALLERS_USUAL, "POST, OPTIONS",
	{POST(&media_json, &media_json, serve_erasure)}},
    {.path = NULL},
};
