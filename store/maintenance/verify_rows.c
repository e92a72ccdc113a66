#include "config.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/logging/log.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/consumers.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/messages.h"
#include "store/bdb/tables/streams.h"
#include "store/maintenance/verify_rows.h"
#include "store/maintenance/verify_summary.h"
#include "store/process/transaction.h"

#define ROWS_AT_ONCE 2000

/* A row that the snapshot does not explain, perhaps because it is newer. */
struct row {
	uint64_t stream_id;
	int64_t number;
	struct guid id; /* for a row of event ids */
};

/* The count of the event ids of one stream. */
struct id_count {
	uint64_t stream_id; /* 0: no stream yet */
	int64_t last; /* ids of later events are not counted; -1: none is */
	bool is_deleted;
	uint64_t forgotten;
	uint64_t most; /* that there may be */
	uint64_t n;
};

struct search {
	struct verify *v;
	struct row doubts[ROWS_AT_ONCE];
	size_t ndoubts;
	size_t looked_at;
	uint64_t rows;     /* that were looked at so far */
	struct row last;   /* the last row that was looked at */
	struct row before; /* the same, before this snapshot */

	/* The stream of the last row. */
	uint64_t stream_id;
	struct stream_record stream;
	enum err found;       /* ERR_NO_STREAM: there is none */
	bool is_from_summary; /* and so older than the snapshot */
	struct id_count ids, ids_before;
	uint64_t next_id; /* no stream has that, or a later one */

	tbl_streams_each_name_f *on_name;
	struct txn *tx;
	const struct row *doubt; /* that is looked at again */
};

void
verify_fault(struct verify *v, const char *fmt, ...)
{
	char sentence[512];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(sentence, sizeof(sentence), fmt, ap);
	va_end(ap);
	if (v->unconfirmed != NULL) {
		buf_add(v->unconfirmed, sentence, strlen(sentence) + 1);
		return;
	}
	v->faults++;
	v->on_fault(v->arg, sentence);
}

bool
verify_believe_totals(struct verify *v)
{
	if (v->is_alone || v->faults > 0 || v->is_repeated)
		return true;
	v->has_doubt = true;
	return false;
}

struct look {
	struct verify *v;
	txn_body_f *body;
	void *arg;
	bool is_locked; /* it is to keep writers out */
	struct buf sentences;
};

/* A txn_body_f.  A read gets the lock once its snapshot has expired a few
 * times. */
static enum err
try_look(struct txn *tx, void *arg)
{
	struct look *l = arg;
	struct counters unused;
	enum err e = ERR_OK;

	buf_reset(&l->sentences);
	if (l->is_locked && tx->handle == NULL) {
		tx->expiries++;
		return ERR_DEADLOCK;
	}
	if (l->is_locked)
		e = tbl_counters_get(tx, &unused); /* takes the lock */
	if (e == ERR_OK)
		e = l->body(tx, l->arg);
	if (e != ERR_DEADLOCK && !l->is_locked && !l->v->is_alone &&
	    (l->sentences.n > 0 || e == ERR_CORRUPT)) {
		l->is_locked = true;
		tx->expiries++;
		e = ERR_DEADLOCK;
	}
	if (e == ERR_DEADLOCK)
		buf_reset(&l->sentences);
	return e;
}

static enum err
run_look(struct look l)
{
	struct verify *v = l.v;
	const char *sentence;
	size_t at;
	enum err e;

	v->unconfirmed = &l.sentences;
	e = v->store != NULL ? transaction_read(v->store, try_look, &l)
			     : txn_run_once(v->env, TXN_READ, try_look, &l);
	v->unconfirmed = NULL;
	if (buf_failed(&l.sentences))
		e = ERR_NO_MEMORY;
	for (at = 0; e != ERR_NO_MEMORY && at < l.sentences.n;
	     at += strlen(sentence) + 1)
		verify_fault(v, "%s", sentence = l.sentences.p + at);
	buf_fini(&l.sentences);
	return e;
}

enum err
verify_run(struct verify *v, txn_body_f *body, void *arg)
{
	return run_look((struct look){.v = v, .body = body, .arg = arg});
}

enum err
verify_run_locked(struct verify *v, txn_body_f *body, void *arg)
{
	return run_look((struct look){
	    .v = v, .body = body, .arg = arg, .is_locked = !v->is_alone});
}

/* ERR_NO_STREAM: the id leads to no name, or the name to no record. */
static enum err
find_stream_by_id(struct txn *tx, uint64_t id, struct stream_record *s)
{
	char name[STREAM_MAX_META_NAME];
	size_t n;
	enum err e = tbl_streams_name(tx, id, name, &n);

	if (e == ERR_OK)
		e = tbl_streams_get(tx, slice(name, n), s);
	return e == ERR_CORRUPT ? ERR_NO_STREAM : e;
}

static bool
has_number(const struct stream_record *s, int64_t number, int64_t first)
{
	if (number == EVENT_NUMBER_TOMB)
		return s->is_deleted;
	return number >= first && number <= s->last;
}

/* r->found tells whether there is such a stream; other errors are returned. */
static enum err
go_to_stream(struct search *r, uint64_t stream_id, int64_t number)
{
	const bool is_new = stream_id != r->stream_id;

	if (is_new) {
		r->stream_id = stream_id;
		r->found = ERR_OK;
		r->is_from_summary =
		    verify_summary_get(r->v->summary, stream_id, &r->stream);
	}
	if (r->is_from_summary ? has_number(&r->stream, number, 0) : !is_new)
		return ERR_OK;
	r->is_from_summary = false;
	r->found = find_stream_by_id(r->tx, stream_id, &r->stream);
	return r->found == ERR_NO_STREAM ? ERR_OK : r->found;
}

static enum err
look_at_event(struct search *r, const struct all_row *row)
{
	const enum err e = go_to_stream(r, row->stream_id, row->number);

	verify_summary_subtract_position(r->v->summary, row);
	r->last =
	    (struct row){.stream_id = row->stream_id, .number = row->number};
	if (e == ERR_OK &&
	    (r->found == ERR_NO_STREAM ||
		!has_number(&r->stream, row->number, r->stream.first)))
		r->doubts[r->ndoubts++] = r->last;
	r->looked_at++;
	return e;
}

/* Begin the snapshot by a first read, before any rows are looked at. */
static enum err
begin(struct search *r, struct txn *tx)
{
	struct counters counters;

	r->tx = tx;
	r->ndoubts = r->looked_at = 0;
	verify_summary_begin(r->v->summary);
	return tbl_counters_get(tx, &counters);
}

/* Look at the next events that streams list. */
static enum err
look_at_events(struct txn *tx, void *arg)
{
	struct search *r = arg;
	const bool is_tomb = r->before.number == EVENT_NUMBER_TOMB;
	const struct all_row from = {.stream_id = r->before.stream_id + is_tomb,
	    .number = is_tomb ? 0 : r->before.number + 1};
	struct all_row *rows = xmalloc(ROWS_AT_ONCE * sizeof(*rows));
	size_t i, n = ROWS_AT_ONCE;
	enum err e = begin(r, tx);

	r->stream_id = 0; /* the record is from an older snapshot */
	if (e == ERR_OK)
		e = tbl_events_list(tx, from, rows, &n);
	for (i = 0; e == ERR_OK && i < n; i++)
		e = look_at_event(r, &rows[i]);
	free(rows);
	return e;
}

static void
report_doubt(const struct search *r, const char *what)
{
	verify_fault(r->v,
	    "There is %s with number %" PRId64 " in stream %" PRIu64
	    ", but the stream has no such number.",
	    what, r->doubt->number, r->doubt->stream_id);
}

static enum err
look_at_event_again(struct txn *tx, void *arg)
{
	const struct search *r = arg;
	const struct row *row = r->doubt;
	struct stream_record s = {.first = 0};
	uint64_t position;
	enum err e;

	e = tbl_events_position(tx, row->stream_id, row->number, &position);
	if (e == ERR_OK)
		e = find_stream_by_id(tx, row->stream_id, &s);
	if (e == ERR_NO_STREAM || e == ERR_CORRUPT ||
	    (e == ERR_OK && !has_number(&s, row->number, s.first)))
		report_doubt(r, "an event");
	return e == ERR_NO_EVENT || e == ERR_NO_STREAM || e == ERR_CORRUPT
		   ? ERR_OK
		   : e;
}

static enum err
look_at_id_again(struct txn *tx, void *arg)
{
	const struct search *r = arg;
	const struct row *row = r->doubt;
	struct stream_record s;
	int64_t number;
	enum err e = tbl_event_ids_get(tx, row->stream_id, &row->id, &number);

	if (e == ERR_OK)
		e = find_stream_by_id(tx, row->stream_id, &s);
	if (e == ERR_NO_STREAM || (e == ERR_OK && !has_number(&s, number, 0)))
		report_doubt(r, "an event id");
	return e == ERR_NO_EVENT || e == ERR_NO_STREAM ? ERR_OK : e;
}

/* Look at all rows, some in each snapshot. */
struct walk {
	txn_body_f *look, *look_again;
};

static enum err
walk_over_rows(struct search *r, const struct walk *walk)
{
	size_t i;
	enum err e;

	do {
		r->before = r->last;
		r->ids_before = r->ids;
		e = verify_run(r->v, walk->look, r);
		if (e == ERR_OK)
			e = verify_summary_commit(r->v->summary);
		for (i = 0; e == ERR_OK && i < r->ndoubts; i++) {
			r->doubt = &r->doubts[i];
			e = verify_run(r->v, walk->look_again, r);
		}
		r->rows += r->looked_at;
		verify_add(r->v, r->looked_at * VERIFY_COST_ROW);
	} while (e == ERR_OK && r->looked_at == ROWS_AT_ONCE);
	return e;
}

static struct search *
search_new(struct verify *v)
{
	struct search *r = xcalloc(1, sizeof(*r));

	r->v = v;
	return r;
}

enum err
verify_events(struct verify *v, uint64_t *n)
{
	static const struct walk walk = {look_at_events, look_at_event_again};
	struct search *r = search_new(v);
	enum err e = walk_over_rows(r, &walk);

	*n = r->rows;
	free(r);
	return e;
}

enum err
verify_sum_gaps(struct txn *tx, uint64_t *n)
{
	struct events_gap gap = {.to = -1};
	uint64_t stream_id = 0;
	enum err e;

	for (*n = 0; (e = tbl_events_next_gap(
			  tx, &stream_id, gap.to + 1, &gap)) == ERR_OK;) {
		if (gap.to == EVENT_NUMBER_TOMB)
			return ERR_CORRUPT;
		*n += (uint64_t)(gap.to - gap.from) + 1;
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* Find out how many ids the stream that is looked at must have. */
static void
begin_count(struct search *r)
{
	const struct stream_record *s = &r->stream;

	r->ids = (struct id_count){.stream_id = r->stream_id, .last = -1};
	if (r->found == ERR_OK) {
		r->ids.last = s->last;
		r->ids.is_deleted = s->is_deleted;
		r->ids.forgotten = s->forgotten;
		r->ids.most =
		    (uint64_t)s->last + 1 - s->forgotten + s->is_deleted;
	} else if (r->stream_id < r->next_id) {
		verify_fault(r->v,
		    "There are event ids for stream %" PRIu64
		    ", which does not exist.",
		    r->stream_id);
	}
}

/*
 * Compare the count with what must be.  Since the record was read, scavenging
 * may have removed some ids, and a move may have added those that it deferred.
 */
static enum err
end_count(struct search *r)
{
	const struct id_count *ids = &r->ids;
	const uint64_t numbers = (uint64_t)ids->last + 1 + ids->is_deleted;
	struct stream_record s;
	uint64_t least, most = ids->most;
	enum err e;

	if (ids->stream_id == 0 || ids->n == most)
		return ERR_OK;
	tbl_streams_init(&s);
	e = find_stream_by_id(r->tx, ids->stream_id, &s);
	if (e != ERR_OK && e != ERR_NO_STREAM)
		return e;
	least = numbers - s.forgotten;
	if (s.last != ids->last || s.forgotten != ids->forgotten) {
		least =
		    numbers - MIN(numbers, MAX(s.forgotten, ids->forgotten));
		most = numbers;
	}
	if (ids->n < least || ids->n > most)
		verify_fault(r->v,
		    "Stream %" PRIu64 " has %" PRIu64
		    " event ids, but there should be %" PRIu64 ".",
		    ids->stream_id, ids->n, least);
	return ERR_OK;
}

static enum err
look_at_id(struct search *r, const struct id_row *row)
{
	enum err e = go_to_stream(r, row->stream_id, row->number);

	verify_summary_subtract_id(r->v->summary, row);
	if (e == ERR_OK && row->stream_id != r->ids.stream_id &&
	    (e = end_count(r)) == ERR_OK)
		begin_count(r);
	if (e != ERR_OK)
		return e;
	/* Ids that were added since are not counted. */
	r->ids.n += row->number <= r->ids.last ||
		    (r->ids.is_deleted && row->number == EVENT_NUMBER_TOMB);
	if (r->found == ERR_NO_STREAM ||
	    !has_number(&r->stream, row->number, 0))
		r->doubts[r->ndoubts++] =
		    (struct row){row->stream_id, row->number, row->id};
	return ERR_OK;
}

static enum err
look_at_ids(struct txn *tx, void *arg)
{
	struct search *r = arg;
	struct id_row *rows = xmalloc(ROWS_AT_ONCE * sizeof(*rows));
	struct id_row last = {r->before.stream_id, r->before.id, 0};
	size_t i, n = ROWS_AT_ONCE;
	enum err e = begin(r, tx);

	r->stream_id = 0;
	r->ids = r->ids_before;
	if (e == ERR_OK)
		e = tbl_event_ids_read(tx, &last, rows, &n);
	for (i = 0; e == ERR_OK && i < n; i++)
		e = look_at_id(r, &rows[i]);
	if (e == ERR_OK && n < ROWS_AT_ONCE)
		e = end_count(r);
	if (e == ERR_OK) {
		r->last = (struct row){last.stream_id, 0, last.id};
		r->looked_at = n;
	}
	free(rows);
	return e;
}

enum err
verify_ids(struct verify *v, uint64_t next_id, uint64_t *n)
{
	static const struct walk walk = {look_at_ids, look_at_id_again};
	struct search *r = search_new(v);
	enum err e;

	r->next_id = next_id;
	e = walk_over_rows(r, &walk);
	*n = r->rows;
	free(r);
	return e;
}

/* A tbl_streams_each_name_f. */
static enum err
check_name(void *arg, uint64_t id, struct slice name)
{
	struct search *r = arg;
	char quoted[LOG_QUOTE_SIZE];
	struct stream_record s;
	enum err e;

	if (verify_summary_has_stream(r->v->summary, id, name))
		return ERR_OK;
	e = tbl_streams_get(r->tx, name, &s);
	if (e != ERR_OK && e != ERR_NO_STREAM && e != ERR_CORRUPT)
		return e;
	if (e != ERR_OK || s.id != id)
		verify_fault(r->v,
		    "The id %" PRIu64 " maps to the name %s, but no stream "
		    "with that name has this id.",
		    id, log_quote(quoted, name));
	return ERR_OK;
}

/* A tbl_streams_each_name_f. */
static enum err
collect_name(void *arg, uint64_t id, struct slice name)
{
	const struct search *r = arg;

	verify_summary_add_name(r->v->summary, id, name);
	return ERR_OK;
}

/* A tbl_streams_each_name_f.  ERR_TOO_LARGE: enough for one snapshot. */
static enum err
look_at_name(void *arg, uint64_t id, struct slice name)
{
	struct search *r = arg;
	const enum err e = r->on_name(r, id, name);

	if (e != ERR_OK)
		return e;
	r->last.stream_id = id;
	return ++r->looked_at < ROWS_AT_ONCE ? ERR_OK : ERR_TOO_LARGE;
}

static enum err
look_at_names(struct txn *tx, void *arg)
{
	struct search *r = arg;
	struct tbl_streams_name_walk walk = {
	    .after = r->before.stream_id, .each = look_at_name, .arg = r};
	enum err e = begin(r, tx);

	if (e == ERR_OK)
		e = tbl_streams_each_name(tx, &walk);
	return e == ERR_TOO_LARGE ? ERR_OK : e;
}

static enum err
walk_over_names(struct verify *v, tbl_streams_each_name_f *on_name)
{
	struct search *r = search_new(v);
	enum err e;

	r->on_name = on_name;
	do {
		r->before = r->last;
		e = verify_run(v, look_at_names, r);
		verify_add(v, r->looked_at * VERIFY_COST_NAME);
	} while (e == ERR_OK && r->looked_at == ROWS_AT_ONCE);
	free(r);
	return e;
}

/* A damaged row is left to the checks, which can name its stream. */
enum err
verify_collect_names(struct verify *v)
{
	const enum err e = walk_over_names(v, collect_name);

	return e == ERR_CORRUPT ? ERR_OK : e;
}

enum err
verify_names(struct verify *v)
{
	return walk_over_names(v, check_name);
}

/* What the ends of tables say. */
struct ends {
	struct counters next;
	struct all_row last; /* in $all */
	size_t n;            /* 0: nothing is there */
	uint64_t counters;   /* rows */
};

static enum err
look_at_ends(struct txn *tx, void *arg)
{
	struct ends *ends = arg;
	enum err e;

	ends->n = 1;
	if ((e = tbl_counters_count(tx, &ends->counters)) != ERR_OK ||
	    (e = tbl_counters_get(tx, &ends->next)) != ERR_OK)
		return e;
	return tbl_all_read_back(tx, UINT64_MAX, &ends->last, &ends->n);
}

enum err
verify_counters(struct verify *v)
{
	struct ends ends;
	enum err e = verify_run(v, look_at_ends, &ends);

	if (e != ERR_OK)
		return e;
	if (ends.counters > 1)
		verify_fault(v,
		    "There are %" PRIu64
		    " rows of counters, but there should be only one.",
		    ends.counters);
	/* Rows are written before the counters. */
	if (v->is_alone && ends.n > 0 &&
	    ends.last.position >= ends.next.position)
		verify_fault(v,
		    "Position %" PRIu64 " is past the last position.",
		    ends.last.position);
	return ERR_OK;
}

/* What the blocks of a group have. */
struct sum {
	uint64_t blocks, out, waiting;
	int64_t last; /* place */
};

static enum err
add_up(struct txn *tx, const struct group_key *k, struct sum *sum)
{
	struct message_block b;
	uint64_t number = 0;
	unsigned int i;
	enum err e;

	*sum = (struct sum){.last = -1};
	while ((e = tbl_messages_next(tx, k, number, &b)) == ERR_OK) {
		for (i = 0; i < b.n; i++)
			if (b.messages[i].state == MESSAGE_IN_FLIGHT)
				sum->out++;
			else
				sum->waiting++;
		sum->last = b.messages[b.n - 1].place;
		number = b.number + 1;
		sum->blocks++;
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static void
compare_group(struct verify *v, const struct group_key *k,
    const struct group_record *s, const struct sum *sum)
{
	char quoted[LOG_QUOTE_SIZE];

	log_quote(quoted, slice(k->raw, k->n));
	if (sum->out != s->in_flight || sum->waiting != s->waiting)
		verify_fault(v,
		    "The group %s has %" PRIu64
		    " messages in flight and %" PRIu64
		    " waiting, but its counters say %" PRIu32 " and %" PRIu32
		    ".",
		    quoted, sum->out, sum->waiting, s->in_flight, s->waiting);
	if (sum->last >= s->next)
		verify_fault(v,
		    "The group %s has a message at position %" PRId64
		    ", but has only read up to %" PRId64 ".",
		    quoted, sum->last, s->next);
}

/* ERR_CORRUPT: a row of the connected consumers is missing or malformed. */
static enum err
check_roster(struct txn *tx, const struct group_key *k)
{
	struct consumer_record unused;
	struct consumer_list r;
	enum err e = tbl_consumer_list_get(tx, k, &r);
	size_t i;

	for (i = 0; i < r.n && e == ERR_OK; i++)
		e = tbl_consumers_get(tx, k, r.slots[i].number, &unused);
	free(r.slots);
	return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
}

static enum err
check_groups(struct txn *tx, void *arg)
{
	struct verify *v = arg;
	struct group_key k = {.n = 0};
	struct group_record s;
	struct sum sum;
	uint64_t n, blocks = 0;
	enum err e;

	while ((e = tbl_groups_next(tx, slice("", 0), &k, &s)) == ERR_OK) {
		if (tx->handle ==
		    NULL) /* writers must not wait for a terminal */
			verify_add(v, 0);
		if ((e = add_up(tx, &k, &sum)) != ERR_OK ||
		    (v->is_alone && s.has_consumers &&
			(e = check_roster(tx, &k)) != ERR_OK))
			return e;
		blocks += sum.blocks;
		if (v->is_alone)
			compare_group(v, &k, &s, &sum);
	}
	if (e != ERR_NO_EVENT || (e = tbl_messages_count(tx, &n)) != ERR_OK)
		return e;
	if (v->is_alone && n != blocks)
		verify_fault(v,
		    "There are %" PRIu64
		    " blocks of messages, but groups have %" PRIu64 ".",
		    n, blocks);
	return ERR_OK;
}

enum err
verify_subscriptions(struct verify *v)
{
	enum err e = verify_run(v, check_groups, v);

	if (e == ERR_CORRUPT) {
		verify_fault(v, "A row of the consumer groups is damaged.");
		return ERR_OK;
	}
	return e == ERR_UNAVAILABLE ? ERR_OK : e;
}
