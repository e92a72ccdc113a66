/*
 * groups - /subscriptions/<stream>/<name>: consumer groups, and the messages
 * that their consumers fetch and acknowledge.
 */
#include "config.h"

#include "fcgi/http/caching.h"
#include "fcgi/http/errors.h"
#include "fcgi/http/formats/feed_doc.h"
#include "fcgi/http/formats/group_doc.h"
#include "fcgi/http/formats/json_line.h"
#include "fcgi/http/formats/xml/tree.h"
#include "fcgi/http/options.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/group_reply.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/callers.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/server/waiting/poll.h"
#include "fcgi/service/groups.h"
#include "fcgi/service/pending_write.h"
#include "lib/alloc.h"
#include "lib/json/json.h"
#include "store/events/name.h"
#include "store/process/consume.h"
#include "store/process/writer/submit.h"
#include "store/read/source.h"

#define MAX_SETTINGS 65536 /* bytes */

/*
 * How long a thread searches for a message when the group's filter skips many
 * events: for a client that does not wait, and for one that does.
 */
#define SEARCH_MS       1000
#define SHORT_SEARCH_MS 100
#define MAX_AFTER_S     (TASK_MAX_MS / 1000)

/* mod_fcgid makes a redirect of a 200 with Location, so it names another. */
static void
add_location(struct request *r)
{
	struct slice name = request_header(r, HEADER_LOCATION_NAME);
	struct buf *h = &r->reply.headers;

	if (name.n == 0)
		name = slice_str("Location");
	buf_add_slice(h, name);
	buf_add_str(h, ": ");
	group_doc_url(h, buf_slice(&r->base), r->args[0], r->args[1]);
	buf_add_str(h, "\r\n");
}

/* False: the reply says so. */
static bool
check_filter(struct request *r, const struct group_settings *s)
{
	return s->filter_len == 0 || slice_is(r->args[0], "$all") ||
	       fail_because(r, ERR_INVALID,
		   "Only groups on $all can have a \"filter\". For events "
		   "of one type, use an index such as $et-order-placed.");
}

/* False: it would open nothing, and the reply says so. */
static bool
check_acl(struct request *r, const struct group_settings *s)
{
	return s->acl_len == 0 || !name_is_trusted(r->args[0]) ||
	       fail_because(r, ERR_INVALID,
		   "Only $admins can read this stream, so its "
		   "groups cannot have an \"acl\".");
}

/* False: the reply says what is wrong. */
static bool
read_settings(struct request *r, struct task *task)
{
	struct group_settings *s = &task->settings;
	struct group_json t = {.was_xml = r->http->sent == MEDIA_TEXT_XML};
	char why[XML_WHY_SIZE];
	struct buf json = {0};
	enum err e = ERR_OK;

	if (!http_read_body(r, MAX_SETTINGS))
		return false;
	t.json = buf_slice(&r->body);
	if (t.was_xml && slice_trim(t.json).n > 0) {
		e = xml_tree_read(&json, t.json, why);
		if (e == ERR_OK && buf_failed(&json))
			e = ERR_NO_MEMORY;
		t.json = buf_slice(&json);
	}
	if (e == ERR_INVALID)
		fail_because(r, ERR_INVALID, why);
	else if (e == ERR_OK &&
		 (e = group_settings_parse(s, &t)) == ERR_INVALID)
		fail_because(r, ERR_INVALID, t.why);
	else if (e != ERR_OK)
		fail_with(r, e);
	buf_fini(&json);
	if (r->as_kurrentdb)
		s->numbers[GROUP_AS_KURRENTDB] = 1;
	task->named = t.named;
	task->removes_acl = t.has_acl && s->acl_len == 0;
	return e == ERR_OK && check_acl(r, s) && check_filter(r, s);
}

static void
create_group(struct request *r)
{
	struct task t = {.kind = TASK_CREATE};
	enum err e;

	if (!read_settings(r, &t))
		return;
	if ((e = group_reply_run(r, &t)) == ERR_INVALID) {
		fail_because(r, ERR_INVALID,
		    "The names of a group and its stream must be UTF-8 without "
		    "control characters, and at most 966 bytes together.");
		return;
	}
	group_reply_result(r, e);
	if (e == ERR_OK)
		http_set_status(r, 201, "Created");
	add_location(r);
}

static void
change_group(struct request *r)
{
	struct task t = {.kind = TASK_CHANGE};
	enum err e;

	if (!read_settings(r, &t))
		return;
	if ((e = group_reply_run(r, &t)) == ERR_INVALID) {
		fail_because(r, ERR_INVALID,
		    "A group's filter cannot be changed. Create "
		    "another group.");
		return;
	}
	group_reply_result(r, e);
	add_location(r);
}

static void
delete_group(struct request *r)
{
	group_reply_result(
	    r, group_reply_run(r, &(struct task){.kind = TASK_DELETE}));
}

/* A read whose result is printed; it may run more than once. */
struct printer {
	struct request *request;
	struct group_doc doc;
	bool is_list;
};

static enum err
add_status(void *arg, const struct status *s)
{
	struct printer *sh = arg;

	if (sh->is_list)
		group_doc_add(&sh->doc, s);
	else
		group_doc_detail(&sh->doc, s);
	return ERR_OK;
}

static void
begin_document(void *arg)
{
	struct printer *sh = arg;

	buf_reset(&sh->request->reply.body);
	sh->doc = group_reply_document(sh->request);
	if (sh->is_list)
		group_doc_begin_list(&sh->doc);
}

/* Of the groups that the path names: one, those of a stream, or all. */
static void
show_status(struct request *r)
{
	struct printer sh = {.request = r, .is_list = r->args[1].n == 0};
	struct status_query q = {.stream = r->args[0],
	    .name = r->args[1],
	    .who = r->who,
	    .wants_oldest = !sh.is_list,
	    .wants_live = !sh.is_list,
	    .begin = begin_document,
	    .each = add_status,
	    .arg = &sh};
	enum err e;

	caching_never(r);
	e = submit_query(r->server->store, &q);
	if (sh.is_list && (e == ERR_OK || e == ERR_NO_EVENT))
		group_doc_end_list(&sh.doc);
	/* A list without groups is the body of a 404. */
	if (e == ERR_NO_EVENT && sh.is_list)
		http_set_status(r, 404, "Not Found");
	else if (e == ERR_NO_EVENT)
		group_reply_error(r, e);
	else if (e != ERR_OK)
		fail_with(r, e);
}

/* Groups come by stream, but those on $all with a filter come last. */
struct paging {
	struct request *request;
	struct group_doc doc;
	struct group_doc_page page;
	struct buf stream; /* of the last group */
	int64_t all_index; /* of $all among the streams; -1: none yet */
};

static void
begin_page(void *arg)
{
	struct paging *p = arg;

	buf_reset(&p->request->reply.body);
	buf_reset(&p->stream);
	p->page.total = 0;
	p->all_index = -1;
	p->doc = group_reply_document(p->request);
	group_doc_begin_page(&p->doc);
}

static enum err
add_to_page(void *arg, const struct status *s)
{
	struct paging *p = arg;
	int64_t index;

	if (slice_is(s->stream, "$all")) {
		if (p->all_index < 0)
			p->all_index = p->page.total++;
		index = p->all_index;
	} else {
		p->page.total += !slice_eq(s->stream, buf_slice(&p->stream));
		index = p->page.total - 1;
	}
	if (index >= p->page.offset && index - p->page.offset < p->page.count)
		group_doc_add(&p->doc, s);
	buf_reset(&p->stream);
	buf_add_slice(&p->stream, s->stream);
	return buf_error(&p->stream);
}

static void
list_groups(struct request *r)
{
	struct slice offset = request_query(r, "offset"),
		     count = request_query(r, "count");
	struct paging p = {.request = r};
	struct status_query q = {
	    .who = r->who, .begin = begin_page, .each = add_to_page, .arg = &p};
	enum err e;

	if (offset.n == 0 && count.n == 0) {
		show_status(r);
		return;
	}
	caching_never(r);
	if (offset.n > 0 && !header_number(offset, &p.page.offset))
		fail_because(r, ERR_INVALID, "\"offset\" must be 0 or more.");
	else if (!header_positive(count, &p.page.count))
		fail_because(r, ERR_INVALID, "\"count\" must be 1 or more.");
	else if ((e = submit_query(r->server->store, &q)) != ERR_OK)
		fail_with(r, e);
	else
		group_doc_end_page(&p.doc, &p.page);
	buf_fini(&p.stream);
}

static void
restart_groups(struct request *r)
{
	struct group_doc d;

	if (!groups_restart(r))
		return;
	caching_never(r);
	d = group_reply_document(r);
	group_doc_string(&d, "Restarting");
}

/* A stream may have that name. */
static void
list_groups_of_restart(struct request *r)
{
	r->args[0] = r->uri.segments[1];
	show_status(r);
}

/* The ids of all messages, in the order in which they are to be handled. */
static void
print_all(struct buf *b, const char *path, struct page *pg)
{
	char id[GUID_TEXT_LEN + 1];
	size_t i;

	buf_add_str(b, path);
	for (i = 0; i < page_count(pg); i++) {
		if (i > 0)
			buf_add_char(b, ',');
		guid_print(id, &page_entry(pg, i)->answer);
		buf_add(b, id, GUID_TEXT_LEN);
	}
	buf_add_char(b, '\0');
}

/* The newest comes first, so links to ack or nack all name them backwards. */
static void
print_feed(struct request *r, struct feed *f, const struct task *t)
{
	struct buf ack = {0}, nack = {0};
	char previous[BUF_INT_SIZE + 2] = "/";

	previous[1 + buf_print_int(previous + 1, (int64_t)t->n)] = '\0';
	if (page_count(t->page) > 0) {
		print_all(&ack, "/ack?ids=", t->page);
		print_all(&nack, "/nack?ids=", t->page);
	}
	if (ack.n > 0 && nack.n > 0) {
		feed_add_link(f, "ackAll", ack.p);
		feed_add_link(f, "nackAll", nack.p);
		f->updated =
		    entry_subject(page_entry(t->page, page_count(t->page) - 1))
			->created;
	}
	feed_add_link(f, "previous", previous);
	feed_add_link(f, "self", "");
	page_reverse(t->page);
	if (r->http->wanted.type == MEDIA_COMPETING_XML)
		feed_xml_print(&r->reply.body, f);
	else
		feed_json_print(http_json_body(r), f);
	buf_fini_part(&ack, &r->reply.body);
	buf_fini_part(&nack, &r->reply.body);
}

static void
print_messages(struct request *r, const struct task *t)
{
	struct buf url = {0}, title = {0};
	struct feed f = {.updated = FEED_NO_TIME, .page = t->page};

	group_doc_url(&url, buf_slice(&r->base), t->stream, t->name);
	buf_add_str(&title, "Messages for '");
	buf_add_slice(&title, t->stream);
	buf_add_char(&title, '/');
	buf_add_slice(&title, t->name);
	buf_add_char(&title, '\'');
	f.url = f.self = f.style.group = buf_slice(&url);
	f.title = buf_slice(&title);
	f.style.base = buf_slice(&r->base);
	f.style.embed = embed_parse(request_query(r, "embed"));
	print_feed(r, &f, t);
	buf_fini_part(&url, &r->reply.body);
	buf_fini_part(&title, &r->reply.body);
}

static void
print_lines(struct request *r, const struct task *t)
{
	const struct entry *e;
	size_t i;

	for (i = 0; i < page_count(t->page); i++) {
		e = page_entry(t->page, i);
		json_line_print_message(&r->reply.body, e,
		    slice_is(t->stream, "$all") ? (int64_t)e->event.position
						: e->event.number);
		buf_add_char(&r->reply.body, '\n');
	}
}

static void
fetch_messages(struct request *r, int64_t count)
{
	struct task t = {.kind = TASK_FETCH,
	    .stream = r->args[0],
	    .name = r->args[1],
	    .who = r->who,
	    .n = (size_t)count,
	    .page = r->page,
	    .keeps_order = header_is(request_query(r, "inOrder"), "true")};
	struct read_options o;
	enum err e;

	if (!options_for_poll(r, &o))
		return;
	if (r->as_kurrentdb)
		t.named = 1u << GROUP_AS_KURRENTDB;
	callers_describe(r, &t.consumer.profile);
	poll_look(r, source_wakes(t.stream));
	poll_look_also(r, task_parked_stream(&t));
	e = consume_fetch(
	    r->server->store, &t, o.poll_s > 0 ? SHORT_SEARCH_MS : SEARCH_MS);
	if (e == ERR_OK && page_count(t.page) == 0 && o.poll_s > 0 &&
	    poll_wait_or_look(r, o.poll_s, t.wait_ms))
		return;
	if (e != ERR_OK)
		group_reply_error(r, e);
	else if (r->http->wanted.type == MEDIA_NDJSON)
		print_lines(r, &t);
	else
		print_messages(r, &t);
}

/* HEAD must change nothing. */
static bool
check_method(struct request *r)
{
	return !http_is_head(r) ||
	       http_refuse(r, 405, "Method Not Allowed",
		   "HEAD is not supported here, because fetching messages "
		   "delivers them.");
}

static void
fetch_one(struct request *r)
{
	if (check_method(r))
		fetch_messages(r, 1);
}

static void
fetch_some(struct request *r)
{
	int64_t n;

	if (!check_method(r))
		return;
	if (header_positive(r->args[2], &n) && n <= TASK_MAX_MESSAGES)
		fetch_messages(r, n);
	else
		fail_because(r, ERR_INVALID,
		    "You can fetch 1 to 100 messages at a time.");
}

/* One id, or a list with commas.  False: the reply says what is wrong. */
static bool
read_ids(struct request *r, struct task *t, struct slice text)
{
	pending_begin(r)->ids = xcalloc(TASK_MAX_IDS, sizeof(*r->pending->ids));
	t->ids = r->pending->ids;
	do {
		if (t->nids == TASK_MAX_IDS)
			return fail_because(r, ERR_INVALID,
			    "There are too many ids. Send "
			    "at most 4096 at a time.");
		if (!guid_parse(
			&r->pending->ids[t->nids++], slice_take(&text, ',')))
			return fail_because(r, ERR_INVALID,
			    "Message ids must be GUIDs: .../ack/ID or "
			    ".../ack?ids=ID,ID.");
	} while (text.p != NULL);
	return true;
}

/* Whatever became of the messages, unless the caller lacks the right. */
static void
reply_accepted(struct request *r, enum err e)
{
	if (e == ERR_OK || e == ERR_NO_EVENT)
		http_set_status(r, 202, "Accepted");
	else
		group_reply_error(r, e);
}

static void
defer_ack(struct request *r, enum ack_action what, int64_t after_ms)
{
	struct task t = {.kind = TASK_ACK,
	    .stream = r->args[0],
	    .name = r->args[1],
	    .who = r->who,
	    .action = what,
	    .after_ms = after_ms,
	    .reason =
		json_utf8_prefix(request_query(r, "reason"), ACK_MAX_REASON)};

	if (t.reason.n == 0 && what == ACK_PARK)
		t.reason = slice_str("Nacked from HTTP");
	if (read_ids(
		r, &t, r->args[2].n > 0 ? r->args[2] : request_query(r, "ids")))
		pending_defer_task(r, &t, reply_accepted);
	else
		pending_forget(r);
}

static void
ack_messages(struct request *r)
{
	defer_ack(r, ACK_DONE, 0);
}

/* An action that nobody knows is a retry. */
static void
nack_messages(struct request *r)
{
	struct slice action = request_query(r, "action"),
		     after = request_query(r, "after");
	int64_t s = 0;

	if (header_is(action, "skip"))
		defer_ack(r, ACK_DONE, 0);
	else if (header_is(action, "park"))
		defer_ack(r, ACK_PARK, 0);
	else if (after.n == 0)
		defer_ack(r, ACK_RETRY, 0);
	else if (header_number(after, &s) && s <= MAX_AFTER_S)
		defer_ack(r, ACK_LATER, s * 1000);
	else
		fail_because(
		    r, ERR_INVALID, "\"after\" must be a number of seconds.");
}

/* Another word instead of a number. */
static void
no_count(struct request *r)
{
	fail_because(
	    r, ERR_INVALID, "Use POST to acknowledge or reject messages.");
}

const struct resource http_groups_routes[] = {
    {"/subscriptions", CALLERS_ACCOUNTS, "GET, OPTIONS",
	{ASK(&media_jx, list_groups)}},
    {"/subscriptions/restart", CALLERS_ACCOUNTS, "GET, POST, OPTIONS",
	{ASK(&media_jx, list_groups_of_restart),
	    POST(NULL, &media_jx, restart_groups)}},
    {"/subscriptions/*", CALLERS_ACCOUNTS, "GET, OPTIONS",
	{ASK(&media_jx, show_status)}},
    {"/subscriptions/*/*", CALLERS_ACCOUNTS, "GET, PUT, POST, DELETE, OPTIONS",
	{ASK(&media_competing, fetch_one),
	    PUT(&media_jx, &media_jx, create_group),
	    POST(&media_jx, &media_jx, change_group),
	    DELETE(&media_jx, delete_group)}},
    {"/subscriptions/*/*/info", CALLERS_ACCOUNTS, "GET, OPTIONS",
	{ASK(&media_jx, show_status)}},
    {"/subscriptions/*/*/ack", CALLERS_ACCOUNTS, "POST, GET, OPTIONS",
	{POST(NULL, NULL, ack_messages), GET(&media_jx, no_count)}},
    {"/subscriptions/*/*/nack", CALLERS_ACCOUNTS, "POST, GET, OPTIONS",
	{POST(NULL, NULL, nack_messages), GET(&media_jx, no_count)}},
    {"/subscriptions/*/*/ack/*", CALLERS_ACCOUNTS, "POST, OPTIONS",
	{POST(NULL, NULL, ack_messages)}},
    {"/subscriptions/*/*/nack/*", CALLERS_ACCOUNTS, "POST, OPTIONS",
	{POST(NULL, NULL, nack_messages)}},
    {"/subscriptions/*/*/*", CALLERS_ACCOUNTS, "GET, OPTIONS",
	{ASK(&media_competing, fetch_some)}},
    {.path = NULL},
};
