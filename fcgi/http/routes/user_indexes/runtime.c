/*
 * runtime - /index-runtime: how rill-projector fills computed indexes.
 *
 * It gets events, and posts what the functions have made of a range of them.
 * That is accepted only if the range begins where the index ends.
 */
#include "config.h"

#include <inttypes.h>

#include "fcgi/auth/projector.h"
#include "fcgi/http/formats/document.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/user_indexes.h"
#include "lib/clock.h"
#include "lib/identity.h"
#include "lib/json/object.h"
#include "store/index/user/screen.h"
#include "store/maintenance/user_indexes/batch.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/process/wakeup.h"
#include "store/read/stream.h"

#define POLL_S         20
#define PAGE_BYTES     ((size_t)1 << 20)
#define PAGE_EVENTS    4096
#define MAX_BODY_BYTES ((size_t)8 << 20)

static bool
check_caller(struct request *r)
{
	return projector_is_caller(r) ||
	       fail_because(r, ERR_DENIED,
		   "This path is only for rill-projector; see /v2/indexes.");
}

static bool
read_number(struct request *r, const char *name, uint64_t *number)
{
	int64_t n;

	if (!header_number(request_query(r, name), &n) || n < 0)
		return fail_format(
		    r, ERR_INVALID, "%s must be a number, 0 or more.", name);
	*number = (uint64_t)n;
	return true;
}

static json_t *
describe_tasks(struct user_index_state *s)
{
	const struct user_index *x;
	json_t *tasks = json_array();

	for (x = s->indexes->all; x < s->indexes->all + s->indexes->n; x++)
		if (x->is_started && !x->is_compiled)
			json_array_append_new(tasks,
			    json_pack("{sb sI sI so}", "countsFailures", true,
				"id", (json_int_t)x->id, "position",
				(json_int_t)index_progress_of(
				    &s->progress, x->id),
				"definition", json_deep_copy(x->definition)));
	return tasks;
}

static void
list_tasks(struct request *r)
{
	struct user_index_state s = {.indexes = NULL};

	if (check_caller(r) && user_indexes_list(r, &s))
		document_reply(r, describe_tasks(&s));
	user_indexes_release(&s.indexes);
}

struct record_page {
	struct buf *lines;
	uint64_t id, from, next, end;
	uint64_t filled; /* of the index */
};

/* $all seems to end where the index has lost a right. */
static enum err
print_screened(
    struct txn *tx, struct record_page *p, const struct user_index *x)
{
	struct index_screen screen = {.tx = tx};
	enum index_verdict verdict;
	struct index_record record;
	struct scanned_event found;
	size_t n = 0;
	enum err e = ERR_OK;

	while (
	    n++ < PAGE_EVENTS && p->lines->n < PAGE_BYTES &&
	    (e = index_record_scan(tx, p->next, p->end, &found)) == ERR_OK &&
	    (e = index_screen_judge(&screen, x, &found, &verdict)) == ERR_OK) {
		if (verdict == INDEX_HAS_LOST_RIGHT) {
			p->next = p->end = found.event.position;
			break;
		}
		p->next = found.event.position + 1;
		if (verdict == INDEX_SEES &&
		    index_record_init(&record, &found.of)) {
			index_record_print(p->lines, &record);
			index_record_fini(&record);
		}
	}
	if (e == ERR_NO_EVENT && p->next < p->end)
		p->next = p->end;
	return e == ERR_OK || e == ERR_NO_EVENT ? buf_error(p->lines) : e;
}

/* A transaction_f.  ERR_CONFLICT: the index has gone. */
static enum err
print_records(struct txn *tx, void *arg)
{
	struct user_index_state s = {.indexes = NULL};
	struct record_page *p = arg;
	const struct user_index *x;
	enum err e = user_index_state_read(tx, &s);

	buf_reset(p->lines);
	p->filled = index_progress_of(&s.progress, p->id);
	p->end = s.end;
	p->next = p->from;
	if (e == ERR_OK)
		e = (x = user_indexes_find_id(s.indexes, p->id)) != NULL
			? print_screened(tx, p, x)
			: ERR_CONFLICT;
	user_indexes_release(&s.indexes);
	return e;
}

/*
 * The projector says how far it has filled the index.  A crash may have lost
 * that, and without new events nothing else would tell it.
 */
static void
serve_records(struct request *r)
{
	struct record_page p = {.lines = &r->reply.body};
	uint64_t filled = 0;
	enum err e;

	if (!check_caller(r) || !read_number(r, "id", &p.id) ||
	    !read_number(r, "from", &p.from) ||
	    !read_number(r, "filled", &filled))
		return;
	poll_look(r, slice_str("$all"));
	if ((e = transaction_read(r->server->store, print_records, &p)) !=
		ERR_OK ||
	    p.filled < filled) {
		fail_with(r, e != ERR_OK ? e : ERR_CONFLICT);
	} else if (p.next > p.from || !poll_wait(r, POLL_S)) {
		r->http->content_type = "text/plain; charset=utf-8";
		reply_header(&r->reply, "Cache-Control", "no-store");
		reply_header(&r->reply, "ES-Position", "%" PRIu64 "/%" PRIu64,
		    p.next, p.end);
	}
}

struct unreadable_scan {
	const struct user_index *index;
	struct posting_batch *batch;
	uint64_t next;
};

/* A transaction_f.  If it runs again, it goes on after the last event it took.
 */
static enum err
add_unreadable(struct txn *tx, void *arg)
{
	struct index_screen screen = {.tx = tx};
	struct unreadable_scan *s = arg;
	enum index_verdict verdict;
	struct scanned_event found;
	size_t n = 0;
	enum err e = ERR_OK;

	while (n++ < PAGE_EVENTS &&
	       (e = index_record_scan(tx, s->next, s->batch->end, &found)) ==
		   ERR_OK &&
	       (e = index_screen_judge(&screen, s->index, &found, &verdict)) ==
		   ERR_OK) {
		s->next = found.event.position + 1;
		if (verdict == INDEX_CANNOT_READ)
			postings_add_unreadable(
			    &s->batch->postings, s->index, &found.of);
	}
	if (e == ERR_NO_EVENT)
		s->next = s->batch->end;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* The projector has never heard of these events. */
static enum err
count_unreadable(
    struct store *st, struct posting_batch *b, const struct user_index *x)
{
	struct unreadable_scan s = {x, b, b->from.slots[0].position};
	enum err e = ERR_OK;

	while (user_index_is_limited(x) && s.next < b->end && e == ERR_OK)
		e = transaction_read(st, add_unreadable, &s);
	return e;
}

static enum err
read_results(struct store *st, struct posting_batch *b,
    const struct user_index *x, struct slice lines)
{
	uint64_t position;
	size_t i;
	enum err e;

	if (x == NULL || x->is_compiled)
		return ERR_CONFLICT;
	while (lines.n > 0)
		if (!postings_add_computed(
			&b->postings, x, slice_take(&lines, '\n')))
			return ERR_INVALID;
	for (i = 0; i < postings_count(&b->postings); i++) {
		position = postings_at(&b->postings, i)->entry.position;
		if (position < b->from.slots[0].position || position >= b->end)
			return ERR_INVALID;
	}
	if ((e = count_unreadable(st, b, x)) != ERR_OK)
		return e;
	postings_sort(&b->postings);
	return buf_error(&b->postings);
}

/* Appends get the writer for as long as each part has taken. */
static enum err
write_results(struct store *st, struct posting_batch *b)
{
	const struct slice woken = slice_str(NAME_OF_ALL_INDEXES);
	enum err e;

	while ((e = transaction_write(st, posting_batch_write, b)) == ERR_OK &&
	       b->reached < postings_count(&b->postings)) {
		b->written = b->reached;
		clock_sleep_ms(b->locked_ms);
	}
	if (e == ERR_OK)
		wakeup_bump(store_wakeup(st), &woken, 1);
	return e;
}

static void
accept_results(struct request *r)
{
	struct user_index_state s = {.indexes = NULL};
	struct posting_batch b = {.from.n = 1};
	struct index_slot *slot = b.from.slots;
	enum err e;

	if (check_caller(r) && read_number(r, "id", &slot->id) &&
	    read_number(r, "from", &slot->position) &&
	    read_number(r, "to", &b.end) && http_read_body(r, MAX_BODY_BYTES) &&
	    user_indexes_list(r, &s) &&
	    ((e = read_results(r->server->store, &b,
		  user_indexes_find_id(s.indexes, slot->id),
		  buf_slice(&r->body))) != ERR_OK ||
		(e = write_results(r->server->store, &b)) != ERR_OK))
		fail_with(r, e);
	user_indexes_release(&s.indexes);
	buf_fini(&b.postings);
}

const struct resource http_index_runtime_routes[] = {
    {"/index-runtime", CALLERS_USUAL, "GET, POST, OPTIONS",
	{GET(NULL, list_tasks), POST(NULL, NULL, accept_results)}},
    {"/index-runtime/events", CALLERS_USUAL, "GET, OPTIONS",
	{GET(NULL, serve_records)}},
    {.path = NULL},
};
