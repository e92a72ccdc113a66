#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/encoding.h"
#include "lib/json/line_column.h"
#include "lib/logging/log.h"
#include "store/events/derived_name.h"
#include "store/events/name.h"
#include "store/groups/export.h"
#include "store/maintenance/export/event_line.h"
#include "store/maintenance/export/numbering.h"
#include "store/maintenance/import/batch.h"
#include "store/maintenance/import/emptied.h"
#include "store/maintenance/import/first_events.h"
#include "store/maintenance/import/import.h"
#include "store/maintenance/import/positions.h"
#include "store/maintenance/import/surplus.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/process/wakeup.h"
#include "store/write/erasure.h"
#include "store/write/erasure_list.h"
#include "store/write/rows.h"

#define TELL_AFTER  4 /* pauses */
#define PAUSE_MS    500
#define INDEX_TRIES 600
#define MOST_SHOWN  300 /* of a line */
#define READ_BYTES  65536
#define MOST_GROUPS ((size_t)256 << 20) /* bytes of their lines */
#define BEGIN_BYTES 4                   /* so many bytes show the encoding */

static bool (*is_stopped)(void);

void
import_heed(bool (*is_wanted)(void))
{
	is_stopped = is_wanted;
}

/* Pause before the ith try, and say what is waited for.  False: stop. */
static bool
may_wait(int i, const char *what)
{
	if (is_stopped != NULL && is_stopped())
		return false;
	if (i == TELL_AFTER)
		log_warn("import", "waiting until %s", what);
	clock_sleep_ms(PAUSE_MS);
	return true;
}

static enum err
fail_writing(struct store *st, enum err e, char why[IMPORT_WHY_SIZE])
{
	struct role_view view;

	role_look(store_role(st), &view);
	if (e == ERR_NOT_MASTER && view.url[0] != '\0')
		snprintf(why, IMPORT_WHY_SIZE,
		    "This node is a replica; import on the master, %s.",
		    view.url);
	else if (e == ERR_NOT_ACKED)
		snprintf(why, IMPORT_WHY_SIZE,
		    "The cluster did not confirm the last events; run the "
		    "import again.");
	else if (e == ERR_CONFLICT)
		snprintf(why, IMPORT_WHY_SIZE,
		    "This store has lost events that were just copied, in a "
		    "failover or a recovery.  The next run copies them again.");
	else
		snprintf(why, IMPORT_WHY_SIZE, "Nothing more was written: %s.",
		    err_text(e));
	return e;
}

enum err
import_begin(struct store *st, char why[IMPORT_WHY_SIZE])
{
	enum err e = store_await(st, store_deadline(st));

	return e == ERR_OK ? e : fail_writing(st, e, why);
}

enum err
import_write(struct store *st, struct import_batch *b,
    struct import_counts *counts, char why[IMPORT_WHY_SIZE])
{
	struct import_counts now;
	const char *fault;
	struct role *role = store_role(st);
	enum err e;
	int i = 0;

	if (!role_is_master(role, NULL) && role_has_peers(role))
		return fail_writing(st, ERR_NOT_MASTER, why);
	do
		e = import_batch_write(b, st, &now, &fault);
	while ((e == ERR_BEHIND && may_wait(i++, "the indexes are complete")) ||
	       (e == ERR_BUSY && may_wait(i++, "the store is no longer busy")));
	if (e == ERR_OK)
		role_raise_acked(role, now.end);
	wakeup_bump_all(store_wakeup(st));
	if (e != ERR_OK)
		return fail_writing(st, e, why);
	counts->written += now.written;
	counts->skipped += now.skipped;
	counts->missing += now.missing;
	counts->left_out += now.left_out;
	counts->has_connectors |= now.has_connectors;
	counts->displaced += now.displaced;
	counts->lost += now.lost;
	counts->spared += now.spared;
	counts->damaged += now.damaged;
	counts->erased += now.erased;
	counts->postponed += now.postponed;
	if (!counts->has_parted && (now.is_related || now.has_parted)) {
		counts->is_related |= now.is_related;
		counts->has_parted = now.has_parted;
		counts->shared_end = now.shared_end;
	}
	if (fault == NULL)
		return ERR_OK;
	snprintf(why, IMPORT_WHY_SIZE, "%s", fault);
	return ERR_INVALID;
}

static enum err
read_mark(struct txn *tx, void *mark)
{
	return tbl_move_get_mark(tx, mark);
}

enum err
import_check_mark(
    struct store *st, const struct move_mark *mark, char why[IMPORT_WHY_SIZE])
{
	struct move_mark stored = {.source = mark->source};
	enum err e = transaction_read(st, read_mark, &stored);

	if (e == ERR_OK && stored.serial < mark->serial)
		e = ERR_CONFLICT;
	return e == ERR_OK ? e : fail_writing(st, e, why);
}

static enum err
restore_group(struct txn *tx, void *arg)
{
	struct rows rows = {.indexing = NULL};
	enum err e = rows_begin(&rows, tx);

	return e == ERR_OK ? group_import(tx, *(struct slice *)arg) : e;
}

/* ERR_TAKEN: there is one of its name, which stays as it is. */
static enum err
import_group(struct store *st, struct slice line, char why[IMPORT_WHY_SIZE])
{
	enum err e;
	int i;

	for (i = 0; i < INDEX_TRIES; i++)
		if ((e = transaction_write(st, restore_group, &line)) !=
			ERR_BEHIND ||
		    !may_wait(i, "the index that a group reads is complete"))
			break;
	if (e == ERR_INVALID || e == ERR_NO_EVENT)
		snprintf(why, IMPORT_WHY_SIZE,
		    "A consumer group cannot be created because %s: %.*s",
		    e == ERR_INVALID
			? "its line is malformed"
			: "an event that it refers to does not exist",
		    (int)(line.n < MOST_SHOWN ? line.n : MOST_SHOWN), line.p);
	if (e == ERR_NO_EVENT)
		return ERR_INVALID;
	return e == ERR_OK || e == ERR_TAKEN || e == ERR_INVALID
		   ? e
		   : fail_writing(st, e, why);
}

/* Bytes that came, and the lines in them. */
struct input {
	struct import *im;
	struct buf bytes; /* bytes that are not converted yet */
	struct buf text;  /* UTF-8 */
	bool is_begun;    /* the encoding is known */
	enum encoding encoding;
	size_t at; /* where the next line begins */
	size_t searched;
	struct buf memory; /* what a line that was parsed may point to */
	bool is_over;

	bool has_event; /* one has been read */
	bool preserves;
	const char *warning;
	struct numbering_header header;
	struct numbering_block block;
	struct import_move move;
	struct emptied emptied;
	struct surplus surplus;
};

static enum err
refuse_line(struct import *im, uint64_t line, const char *why)
{
	snprintf(im->why, sizeof(im->why), "Line %" PRIu64 ": %s.", line, why);
	return ERR_INVALID;
}

static enum err
fail_reading(struct import *im, enum err e, const char *why)
{
	snprintf(
	    im->why, sizeof(im->why), "The input cannot be read: %s.", why);
	return e;
}

static void
drop_used(struct input *in)
{
	if (in->at > 0)
		memmove(in->text.p, in->text.p + in->at, in->text.n - in->at);
	in->text.n -= in->at;
	in->searched -= in->at;
	in->at = 0;
}

static enum err
read_bytes(struct input *in)
{
	ssize_t n;

	if (!buf_reserve(&in->bytes, READ_BYTES))
		return fail_reading(in->im, ERR_NO_MEMORY, "out of memory");
	n = read(in->im->fd, in->bytes.p + in->bytes.n, READ_BYTES);
	if (n < 0)
		return fail_reading(in->im, ERR_IO, strerror(errno));
	in->is_over = n == 0;
	in->bytes.n += (size_t)n;
	in->im->bytes += (uint64_t)n;
	return ERR_OK;
}

/* The beginning of a character that is not complete stays for the next time. */
static void
convert_bytes(struct input *in)
{
	struct slice bytes = buf_slice(&in->bytes);
	size_t used = bytes.n;

	if (in->encoding == ENCODING_UTF8)
		buf_add_slice(&in->text, bytes);
	else
		used = encoding_add_utf16(&in->text, bytes, in->encoding);
	in->bytes.n -= used;
	if (in->bytes.n > 0)
		memmove(in->bytes.p, in->bytes.p + used, in->bytes.n);
}

/* Find the encoding by the first bytes. */
static enum err
find_encoding(struct input *in)
{
	enum err e = ERR_OK;

	while (e == ERR_OK && !in->is_over && in->bytes.n < BEGIN_BYTES)
		e = read_bytes(in);
	if (e != ERR_OK)
		return e;
	in->is_begun = true;
	in->encoding = encoding_of(buf_slice(&in->bytes));
	if (in->encoding != ENCODING_UTF8 &&
	    in->encoding != ENCODING_UTF16_LE &&
	    in->encoding != ENCODING_UTF16_BE)
		return fail_reading(
		    in->im, ERR_INVALID, encoding_why(in->encoding));
	convert_bytes(in);
	in->at = in->text.n - encoding_skip_bom(buf_slice(&in->text)).n;
	in->searched = in->at;
	return ERR_OK;
}

static enum err
read_more(struct input *in)
{
	enum err e;

	drop_used(in);
	e = in->is_begun ? read_bytes(in) : find_encoding(in);
	if (e != ERR_OK)
		return e;
	convert_bytes(in);
	if (buf_error(&in->text) == ERR_TOO_LARGE)
		return refuse_line(in->im, in->im->lines + 1,
		    "it exceeds the maximum size of an event; see "
		    "max_event_bytes");
	if (buf_failed(&in->text))
		return fail_reading(in->im, ERR_NO_MEMORY, "out of memory");
	if (in->is_over && in->bytes.n > 0)
		return fail_reading(in->im, ERR_INVALID,
		    "it ends in the middle of a character and may be "
		    "truncated");
	return ERR_OK;
}

/* Read the next line, without its end.  ERR_NO_EVENT: there is none. */
static enum err
next_line(struct input *in, struct slice *line)
{
	const char *end = NULL;
	enum err e;

	for (;;) {
		if (in->text.n > in->searched)
			end = memchr(in->text.p + in->searched, '\n',
			    in->text.n - in->searched);
		in->searched = in->text.n;
		if (end != NULL || in->is_over)
			break;
		if ((e = read_more(in)) != ERR_OK)
			return e;
	}
	if (end == NULL && in->at == in->text.n)
		return ERR_NO_EVENT;
	*line = slice_from(buf_slice(&in->text), in->at);
	if (end != NULL)
		line->n = (size_t)(end - line->p);
	in->at += line->n + (end != NULL);
	in->searched = in->at;
	in->im->lines++;
	return ERR_OK;
}

/* A group whose acl stood on several lines was exported on as many. */
static enum err
add_group_line(struct import *im, struct slice line)
{
	if (group_export_add_line(&im->group, line)) {
		buf_add_slice(&im->groups, buf_slice(&im->group));
		buf_add_char(&im->groups, '\n');
		buf_reset(&im->group);
	}
	return buf_error(&im->groups);
}

/* ERR_TAKEN: the store cannot keep the export's numbers. */
static enum err
check_target(struct txn *tx, void *arg)
{
	struct input *in = arg;
	struct counters counters;
	struct move move;
	enum err e = tbl_move_get(tx, &move);

	in->warning = NULL;
	if (e == ERR_OK && (e = tbl_counters_get(tx, &counters)) == ERR_OK)
		return counters.floor != 0 &&
			       strcmp(move.source, in->move.move.source) == 0
			   ? ERR_OK
			   : ERR_TAKEN;
	if (e != ERR_NO_EVENT ||
	    (e = import_positions_check_empty(tx)) != ERR_OK)
		return e;
	if ((e = first_events_are_alone(tx)) == ERR_TAKEN)
		in->warning = "This node has events of its own.  Events whose "
			      "positions they take will be renumbered in $all.";
	return e == ERR_TAKEN ? ERR_OK : e;
}

static enum err
take_header(struct input *in, struct slice document)
{
	struct import *im = in->im;
	enum err e;

	if (!numbering_parse_header(&in->header, document))
		return refuse_line(
		    im, im->lines, "the export's header is malformed");
	numbering_describe(&in->header, &in->move);
	in->move.may_be_old = true;
	guid_print(in->move.move.source, &in->header.store);
	if ((e = transaction_read(im->store, check_target, in)) == ERR_TAKEN)
		in->warning =
		    "This store is not empty, so the events that it lacks will "
		    "be renumbered in $all and in the indexes.  To keep their "
		    "numbers, import into an empty store.";
	else if (e != ERR_OK)
		return fail_writing(im->store, e, im->why);
	in->preserves = e == ERR_OK;
	if (in->warning != NULL && im->on_warning != NULL)
		im->on_warning(in->warning);
	return ERR_OK;
}

static enum err
add_links(struct import_batch *b, struct input *in, const struct event *ev)
{
	struct numbering_block *block = &in->block;
	enum err e = ERR_OK;
	size_t i;

	if (!numbering_parse_block(block, ev->data) ||
	    block->links[block->n - 1].position > ev->position)
		return refuse_line(in->im, in->im->lines,
		    "its index entries are malformed or out of order");
	for (i = 0; i < block->n && e == ERR_OK; i++)
		e = import_batch_add_link(b, &block->links[i]);
	return e;
}

/* A node writes these by itself, so the store may have gone on with them. */
static bool
is_nodes_record(struct slice stream)
{
	static const char *const names[] = {NAME_OF_AUDIT_LOG, ERASURE_STREAM,
	    ERASURE_LIST_STREAM, "$scavenges", "$$$scavenges",
	    "$auto-scavenges"};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(names); i++)
		if (slice_is(stream, names[i]))
			return true;
	return false;
}

/* A purge forgets the name of a partition, whose numbers then begin anew. */
static bool
is_of_partition(struct slice stream)
{
	const struct slice base =
	    name_is_meta(stream) ? name_base(stream) : stream;

	return derived_name_subject(base).n > 0 ||
	       (slice_starts(base, NAME_OF_STATES) &&
		   slice_find(base, '/') < base.n);
}

/* The numbering is never stored as events, and counts only after a header. */
static enum err
add_parsed(struct import_batch *b, struct input *in, const struct event_line *l)
{
	struct import *im = in->im;

	if (in->preserves && l->has_position &&
	    l->event.position >= in->header.end)
		return refuse_line(im, im->lines,
		    "its position is past the end that the header gives");
	if (slice_is(l->stream, NUMBERING_STREAM))
		return in->preserves && slice_is(l->event.type, NUMBERING_BLOCK)
			   ? add_links(b, in, &l->event)
			   : ERR_OK;
	if (l->event.data.n + l->event.metadata.n > im->max_event_bytes)
		return refuse_line(im, im->lines,
		    "its data and metadata exceed max_event_bytes");
	if (l->is_next &&
	    emptied_add(&in->emptied, l->stream, l->event.number) != ERR_OK)
		return ERR_NO_MEMORY;
	return import_batch_add(b, l, im->lines,
	    is_nodes_record(l->stream) || is_of_partition(l->stream));
}

static enum err
add_line(struct import_batch *b, struct input *in, struct slice line)
{
	struct import *im = in->im;
	struct event_line l = {.event.created = clock_now_ticks()};
	struct event_line_fault fault;
	enum err e;

	if (im->group.n > 0 || group_export_is_line(line))
		return add_group_line(im, line);
	if (!event_line_parse(&l, line, &in->memory, &fault)) {
		snprintf(im->why, sizeof(im->why),
		    "Line %" PRIu64 ", column %zu: %s.", im->lines,
		    line_column_of(line, fault.at).column, fault.why);
		return ERR_INVALID;
	}
	if (!in->has_event && !im->appends &&
	    slice_is(l.stream, NUMBERING_STREAM) &&
	    slice_is(l.event.type, NUMBERING_HEADER))
		return take_header(in, l.event.data);
	in->has_event = true;
	if ((e = add_parsed(b, in, &l)) != ERR_OK && e != ERR_INVALID)
		snprintf(im->why, sizeof(im->why), "Out of memory.");
	if (e == ERR_OK && l.has_position)
		in->move.move.end = l.event.position + 1;
	return e;
}

/* Fill a batch.  ERR_NO_EVENT: this is the last one. */
static enum err
fill_batch(struct import_batch *b, struct input *in)
{
	struct slice line;
	enum err e = ERR_OK;

	while (e == ERR_OK && !import_batch_is_full(b)) {
		e = next_line(in, &line);
		if (e == ERR_OK && slice_trim(line).n > 0)
			e = add_line(b, in, line);
	}
	return e;
}

/* If a line is refused, those before it are written first. */
static enum err
copy_batches(struct input *in)
{
	struct import *im = in->im;
	struct import_batch *b;
	uint64_t postponed;
	size_t listed;
	enum err e, written;

	do {
		b = import_batch_new(false);
		import_batch_of_export(b, im->appends, &in->surplus);
		postponed = im->counts.postponed;
		listed = in->emptied.streams.n;
		e = fill_batch(b, in);
		written = ERR_OK;
		if (in->preserves)
			import_batch_preserve(b, &in->move);
		if (import_batch_count(b) > 0 ||
		    (in->preserves && in->move.move.end > 0))
			written =
			    import_write(im->store, b, &im->counts, im->why);
		if (im->counts.postponed == postponed)
			in->emptied.streams.n = listed;
		if (im->on_progress != NULL)
			im->on_progress(im->arg, im);
		import_batch_free(&b);
	} while (e == ERR_OK && written == ERR_OK);
	if (written != ERR_OK)
		return written;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* Groups name events, so they are made when these are there. */
static enum err
make_groups(struct import *im)
{
	struct slice rest = buf_slice(&im->groups), line;
	enum err e = ERR_OK;

	while (e == ERR_OK && rest.n > 0) {
		line = slice_take(&rest, '\n');
		e = import_group(im->store, line, im->why);
		if (e == ERR_TAKEN) {
			im->counts.skipped++;
			e = ERR_OK;
		}
	}
	return e;
}

static enum err
empty_streams(struct import *im, struct emptied *em)
{
	enum err e;

	em->shared_end = im->counts.is_related ? im->counts.shared_end : 0;
	e = emptied_apply(em, im->store);
	im->counts.removed = em->removed;
	return e == ERR_OK ? e : fail_writing(im->store, e, im->why);
}

/* Of events that are served here, while the other store may have removed them.
 */
static enum err
warn_of_surplus(struct import *im, struct surplus *s)
{
	char quoted[LOG_QUOTE_SIZE], text[IMPORT_WHY_SIZE];
	const enum err e = surplus_count(s, im->store);

	if (e != ERR_OK)
		return fail_writing(im->store, e, im->why);
	if (s->streams > 0 && im->on_warning != NULL) {
		snprintf(text, sizeof(text),
		    "%" PRIu64
		    " stream(s), such as %s, begin earlier here than in the "
		    "export.  If the other store has deleted or erased those "
		    "events, hide them here with $tb, and run `rillctl purge`.",
		    s->streams, log_quote(quoted, s->first));
		im->on_warning(text);
	}
	if (im->counts.spared > 0 && im->on_warning != NULL) {
		snprintf(text, sizeof(text),
		    "%" PRIu64
		    " event(s) that the other store has lost are still here.  "
		    "Whether it had erased any of them cannot be known.",
		    im->counts.spared);
		im->on_warning(text);
	}
	return ERR_OK;
}

/* All that could be written is.  ERR_INVALID: that is not all. */
static enum err
report_rest(struct import *im, const struct emptied *em)
{
	char quoted[LOG_QUOTE_SIZE];
	struct buf why = {0};

	if (im->counts.damaged > 0)
		buf_printf(&why,
		    "%" PRIu64 " skipped events are damaged or lost here, so "
		    "keep this export.  To get them back, import it into an "
		    "empty store, and then an export of this store over it; or "
		    "else stop the node, and run `rillctl repair`.  ",
		    im->counts.damaged);
	if (im->counts.lost > 0)
		buf_printf(&why,
		    "The export is of a damaged store, and lacks %" PRIu64
		    " events or runs of them%s: see its lines with "
		    "\"lost\":true.  If a backup has them, restore that, and "
		    "import this export over it.  ",
		    im->counts.lost,
		    im->appends ? "" : ", whose numbers now have stand-ins");
	if (em->kept > 0)
		buf_printf(&why,
		    "%" PRIu64
		    " streams, such as %s, have events here and none in the "
		    "export, where their numbers are higher.  They stay as "
		    "they are: delete them and import again, or remove their "
		    "lines with \"nextNumber\".  ",
		    em->kept, log_quote(quoted, em->first_kept));
	buf_add_str(&why, "All else was imported.");
	buf_add_char(&why, '\0');
	snprintf(im->why, sizeof(im->why), "%s",
	    buf_failed(&why) ? "Not all could be imported." : why.p);
	buf_fini(&why);
	return ERR_INVALID;
}

enum err
import_run(struct import *im)
{
	struct input in = {.im = im};
	enum err e;

	im->lines = im->bytes = 0;
	im->counts = (struct import_counts){0};
	im->why[0] = '\0';
	im->groups = im->group = (struct buf){.limit = MOST_GROUPS};
	in.text.limit = event_line_bound(im->max_event_bytes) + 2 * READ_BYTES;
	if ((e = import_begin(im->store, im->why)) == ERR_OK)
		e = copy_batches(&in);
	if (e == ERR_OK && im->group.n > 0)
		e = fail_reading(im, ERR_INVALID,
		    "its last line, a consumer group, is incomplete");
	if (e == ERR_OK && !im->appends &&
	    (e = empty_streams(im, &in.emptied)) == ERR_OK &&
	    (e = make_groups(im)) == ERR_OK)
		e = warn_of_surplus(im, &in.surplus);
	if (e == ERR_OK &&
	    im->counts.lost + im->counts.damaged + in.emptied.kept > 0)
		e = report_rest(im, &in.emptied);
	buf_fini(&in.emptied.streams);
	surplus_fini(&in.surplus);
	buf_fini(&im->groups);
	buf_fini(&im->group);
	buf_fini(&in.bytes);
	buf_fini(&in.text);
	buf_fini(&in.memory);
	buf_fini(&in.block.names);
	return e;
}
