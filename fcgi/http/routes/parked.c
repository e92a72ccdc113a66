/*
 * parked - /subscriptions/<stream>/<name>/parked: the messages that a group
 * has parked, to be listed, replayed or discarded.
 */
#include "config.h"

#include "fcgi/http/caching.h"
#include "fcgi/http/errors.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/options.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/feed.h"
#include "fcgi/http/routes/group_reply.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/service/consistent_read.h"
#include "fcgi/service/groups.h"
#include "lib/clock.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "store/groups/parked/list.h"
#include "store/groups/parked/parked.h"
#include "store/groups/task.h"

#define DEFAULT_COUNT 20
#define MAX_COUNT     100
#define MAX_REASON    4096 /* bytes; administrators can write any metadata */

struct listing {
	struct request *request;
	struct json_out out;
};

static void
begin_list(void *arg)
{
	struct listing *l = arg;

	buf_reset(&l->request->reply.body);
	l->out = (struct json_out){.buf = &l->request->reply.body};
	json_out_open(&l->out, '{');
	json_out_open_member(&l->out, "parked", '[');
}

/* As JSON, from the metadata of the link. */
static struct slice
reason_of(const struct event *link)
{
	struct json_value v;
	struct json_iter it;
	struct slice name;

	if (!json_parse(&v, link->metadata, NULL))
		return slice_str("\"\"");
	for (json_iter_init(&it, v); json_iter_member(&it, &name, &v);)
		if (json_says(name, slice_str("reason")) &&
		    v.kind == JSON_KIND_STRING && v.text.n <= MAX_REASON)
			return v.text;
	return slice_str("\"\"");
}

static void
add_event(struct listing *l, const struct entry *e)
{
	struct buf uri = {0};

	json_out_string_member(&l->out, "streamId", e->target_stream);
	json_out_int_member(&l->out, "eventNumber", e->target_number);
	if (e->link != LINK_RESOLVED)
		return;
	json_out_string_member(&l->out, "eventType", e->target.type);
	uri_add_stream(&uri, buf_slice(&l->request->base), e->target_stream);
	buf_add_char(&uri, '/');
	buf_add_int(&uri, e->target_number);
	json_out_string_member(&l->out, "uri", buf_slice(&uri));
	buf_fini_part(&uri, l->out.buf);
}

static void
add_message(void *arg, const struct entry *e)
{
	struct listing *l = arg;
	char added[CLOCK_TEXT_SIZE];

	clock_print(added, e->event.created);
	json_out_open_item(&l->out, '{');
	json_out_int_member(&l->out, "number", e->event.number);
	json_out_plain_member(&l->out, "added", slice_str(added));
	json_out_name(&l->out, "reason");
	buf_add_slice(l->out.buf, reason_of(&e->event));
	if (e->link != LINK_NONE)
		add_event(l, e);
	json_out_close(&l->out, '}');
}

/* False: the reply says what is wrong. */
static bool
read_page(struct request *r, struct parked_list *list)
{
	struct slice from = request_query(r, "from"),
		     count = request_query(r, "count");
	int64_t n = DEFAULT_COUNT;

	if (from.n > 0 && !header_number(from, &list->from))
		return fail_because(r, ERR_INVALID,
		    "\"from\" must be the number of a parked message.");
	if (count.n > 0 && !(header_positive(count, &n) && n <= MAX_COUNT))
		return fail_because(r, ERR_INVALID,
		    "\"count\" must be a number from 1 to 100.");
	list->n = (size_t)n;
	return true;
}

static void
list_parked(struct request *r)
{
	struct task group = {
	    .kind = TASK_REPLAY, .stream = r->args[0], .name = r->args[1]};
	struct listing l = {.request = r};
	struct parked_list list = {.stream = group.stream,
	    .name = group.name,
	    .who = r->who,
	    .begin = begin_list,
	    .each = add_message,
	    .arg = &l};
	struct read_options o;
	struct consistent_read read = {
	    .options = &o, .body = parked_list_read, .arg = &list};

	if (!read_page(r, &list) || !options_for_read(r, &o))
		return;
	groups_park_expired(r, task_parked_stream(&group));
	if (!read_consistently(r, &read))
		return;
	if (read.outcome != ERR_OK) {
		group_reply_error(r, read.outcome);
		return;
	}
	caching_never(r);
	r->http->content_type = media_content_type(r->http->wanted);
	json_out_close(&l.out, ']');
	if (list.next >= 0)
		json_out_int_member(&l.out, "next", list.next);
	json_out_close(&l.out, '}');
}

/* The parked stream's feed under another path, with that stream's ACL. */
static void
view_page(struct request *r, struct feed_query q)
{
	struct group_key key;

	if (!group_key_make(&key, r->args[0], r->args[1])) {
		group_reply_error(r, ERR_NO_EVENT);
		return;
	}
	q.stream = parked_stream(r->meta_name, &key);
	groups_park_expired(r, q.stream);
	if (feed_read_from(r, &q, r->args[2]) &&
	    feed_read_count(r, &q.count, r->args[3]))
		feed_serve(r, &q);
}

static void
view_backward(struct request *r)
{
	view_page(r, (struct feed_query){.forward = false});
}

static void
view_forward(struct request *r)
{
	view_page(r, (struct feed_query){.forward = true});
}

/*
 * What is parked meanwhile stays there, and what has the number stopAt in the
 * stream of parked messages, or a higher one.
 */
static void
remove_all(struct request *r, enum task_kind kind)
{
	struct slice stop = request_query(r, "stopAt");
	struct task t = {.kind = kind};
	int64_t n;

	if (stop.n > 0 && !header_number(stop, &n)) {
		fail_because(r, ERR_INVALID,
		    "\"stopAt\" must be the number of a parked message.");
		return;
	}
	if (stop.n > 0 && n < TASK_MAX_MS)
		t.stay = n + 1;
	group_reply_result(r, group_reply_run(r, &t));
}

static void
replay_all(struct request *r)
{
	remove_all(r, TASK_REPLAY);
}

static void
discard_all(struct request *r)
{
	remove_all(r, TASK_DISCARD);
}

static void
remove_one(struct request *r, enum task_kind kind)
{
	struct task t = {.kind = kind};
	enum err e;

	if (!header_number(r->args[2], &t.parked))
		fail_because(r, ERR_INVALID,
		    "Name a parked message by its number, as listed by GET "
		    ".../parked.");
	else if ((e = group_reply_run(r, &t)) == ERR_TAKEN)
		http_refuse(r, 404, "Not Found",
		    "No parked message has this number. It may have been "
		    "replayed or discarded already.");
	else if (e == ERR_INVALID)
		fail_because(r, ERR_CONFLICT,
		    "The list of parked messages already has 1000 gaps. Replay "
		    "or discard the oldest messages first.");
	else
		group_reply_result(r, e);
}

static void
replay_one(struct request *r)
{
	remove_one(r, TASK_REPLAY_ONE);
}

static void
discard_one(struct request *r)
{
	remove_one(r, TASK_DISCARD_ONE);
}

/* 400 rather than 405, since the reference takes the word for a count. */
static void
refuse_get(struct request *r)
{
	fail_because(r, ERR_INVALID, "Use POST to replay parked messages.");
}

const struct resource http_parked_routes[] = {
    {"/subscriptions/*/*/replayParked", CALLERS_ACCOUNTS, "POST, GET, OPTIONS",
	{POST(NULL, &media_jx, replay_all), GET(&media_jx, refuse_get)}},
    {"/subscriptions/*/*/truncateParked", CALLERS_ACCOUNTS, "POST, OPTIONS",
	{POST(NULL, &media_jx, discard_all)}},
    {"/subscriptions/viewparkedmessages/*/*/*/backward/*", CALLERS_ACCOUNTS,
	"GET, OPTIONS", {GET(&media_parked, view_backward)}},
    {"/subscriptions/viewparkedmessages/*/*/*/forward/*", CALLERS_ACCOUNTS,
	"GET, OPTIONS", {GET(&media_parked, view_forward)}},
    {"/subscriptions/*/*/parked", CALLERS_ACCOUNTS, "GET, DELETE, OPTIONS",
	{ASK(&media_json, list_parked), DELETE(&media_jx, discard_all)}},
    {"/subscriptions/*/*/parked/*", CALLERS_ACCOUNTS, "DELETE, OPTIONS",
	{DELETE(&media_jx, discard_one)}},
    {"/subscriptions/*/*/parked/*/replay", CALLERS_ACCOUNTS, "POST, OPTIONS",
	{POST(NULL, &media_jx, replay_one)}},
    {.path = NULL},
};
