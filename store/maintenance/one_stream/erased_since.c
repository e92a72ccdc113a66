#include "config.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/json/string.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/maintenance/continuous_backup/main_line.h"
#include "store/maintenance/one_stream/erased_since.h"
#include "store/maintenance/one_stream/saved_stream.h"
#include "store/maintenance/one_stream/stored_events.h"
#include "store/process/transaction.h"
#include "store/write/erasure.h"

/* Ids and numbers are only compared for equality, so any order will do. */
static int
compare_ids(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct guid));
}

static int
compare_numbers(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(int64_t));
}

/* *kept counts those of the saved stream's numbers that are still there. */
static enum err
add_stored(struct erased_since *x, struct slice stream, uint64_t *kept)
{
	struct stored_events w = {.store = x->store, .stream = stream};
	const struct event *ev;
	enum err e;

	*kept = 0;
	while ((e = stored_events_next(&w, &ev)) == ERR_OK) {
		if ((ev->flags & EVENT_ERASED) != 0)
			buf_add(&x->ids, &ev->id, sizeof(ev->id));
		*kept += ev->number >= x->saved->facts.first &&
			 ev->number <= x->saved->terms.last;
	}
	stored_events_fini(&w);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* False: the record does not say which events of the stream it is about. */
static bool
add_record(struct erased_since *x, const struct event *ev)
{
	struct json_value record, stream, number;
	int64_t n;

	if (!json_parse(&record, ev->data, NULL))
		return false;
	stream = json_member(record, "stream");
	if (stream.kind != JSON_KIND_STRING)
		return json_member(record, "streamCategory").kind ==
		       JSON_KIND_STRING;
	if (!json_says(slice(stream.text.p + 1, stream.text.n - 2), x->source))
		return true;
	number = json_member(record, "number");
	if (number.kind != JSON_KIND_NUMBER || !json_int(number.text, &n)) {
		x->all_before = MAX(x->all_before, ev->position);
		return true;
	}
	buf_add(&x->numbers, &n, sizeof(n));
	return n <= x->saved->terms.last; /* a later one may be a copy */
}

static enum err
add_records(struct erased_since *x, bool *are_clear)
{
	struct stored_events w = {
	    .store = x->store, .stream = slice_str(ERASURE_STREAM)};
	const struct event *ev;
	enum err e;

	*are_clear = true;
	while ((e = stored_events_next(&w, &ev)) == ERR_OK)
		if (!add_record(x, ev) && ev->position >= x->saved->facts.end)
			*are_clear = false;
	stored_events_fini(&w);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

struct shipped {
	struct catalog catalog;
	struct buf *ids;
};

static void
name_list(void *arg, uint64_t index, char key[REPOSITORY_KEY_SIZE])
{
	const struct shipped *s = arg;

	blob_key(key, s->catalog.erasures[index].blob.id, 0);
}

/* A record ends with the id. */
static enum err
take_list(void *arg, uint64_t index, struct slice records)
{
	const struct shipped *s = arg;
	size_t end;

	(void)index;
	for (end = BACKUP_ERASURE_SIZE; end <= records.n;
	     end += BACKUP_ERASURE_SIZE)
		buf_add(s->ids, records.p + end - sizeof(struct guid),
		    sizeof(struct guid));
	return ERR_OK;
}

/* What a side line has erased does not concern this node. */
static enum err
add_shipped(struct erased_since *x, struct repository *r)
{
	struct shipped s = {.ids = &x->ids};
	const struct timeline *own;
	struct backup_state state;
	enum err e = transaction_read(x->store, tbl_backup_get, &state);

	if (e != ERR_OK)
		return e;
	e = catalog_load(r, &s.catalog);
	own = catalog_timeline(
	    &s.catalog, state.timeline != 0 ? state.timeline : state.parent);
	if (own != NULL)
		main_line_select_erasures(&s.catalog, own, own);
	if (e == ERR_OK)
		e = repository_download(
		    r, &(struct download){0, s.catalog.nerasures,
			   BLOB_MAX_CHUNK_BYTES, name_list, take_list, &s});
	catalog_fini(&s.catalog);
	if (e == ERR_OK)
		r->bucket.why[0] = '\0';
	return e;
}

/*
 * The lists add what 0.5 has erased, or a former main line.  They expire with
 * their snapshots, so they cover only a moment of the node's own backup.
 */
static enum err
add_listed(struct erased_since *x, bool *are_all)
{
	const struct saved_facts *f = &x->saved->facts;
	enum err e =
	    transaction_read(x->store, tbl_backup_add_erased_ids, &x->ids);

	*are_all = f->keeps_erasures ||
		   (f->lists_erasures && x->backup != NULL && x->own == NULL);
	if (e == ERR_OK && x->backup != NULL &&
	    (e = add_shipped(x, x->backup)) == ERR_CORRUPT) {
		x->backup->bucket.why[0] = '\0';
		*are_all = f->keeps_erasures;
		e = ERR_OK;
	}
	if (e == ERR_OK && x->own != NULL)
		add_shipped(x, x->own);
	return e;
}

enum err
erased_since_load(struct erased_since *x)
{
	bool are_clear = false, are_listed = false;
	uint64_t kept, unused;
	enum err e;

	erased_since_fini(x);
	if (x->backup != NULL)
		x->backup->bucket.why[0] = '\0';
	if ((e = add_stored(x, x->source, &kept)) != ERR_OK ||
	    (!slice_eq(x->source, x->target) &&
		(e = add_stored(x, x->target, &unused)) != ERR_OK) ||
	    (e = add_records(x, &are_clear)) != ERR_OK ||
	    (e = add_listed(x, &are_listed)) != ERR_OK ||
	    (e = buf_error(&x->ids)) != ERR_OK ||
	    (e = buf_error(&x->numbers)) != ERR_OK)
		return e;
	x->is_in_doubt =
	    !are_clear && !are_listed && kept < x->saved->facts.events;
	if (x->ids.n > 0)
		qsort(x->ids.p, x->ids.n / sizeof(struct guid),
		    sizeof(struct guid), compare_ids);
	if (x->numbers.n > 0)
		qsort(x->numbers.p, x->numbers.n / sizeof(int64_t),
		    sizeof(int64_t), compare_numbers);
	return ERR_OK;
}

bool
erased_since_has(const struct erased_since *x, const struct event *ev)
{
	return (ev->flags & EVENT_ERASED) != 0 ||
	       ev->position < x->all_before ||
	       (x->ids.n > 0 &&
		   bsearch(&ev->id, x->ids.p, x->ids.n / sizeof(ev->id),
		       sizeof(ev->id), compare_ids) != NULL) ||
	       (x->numbers.n > 0 &&
		   bsearch(&ev->number, x->numbers.p,
		       x->numbers.n / sizeof(ev->number), sizeof(ev->number),
		       compare_numbers) != NULL);
}

void
erased_since_fini(struct erased_since *x)
{
	buf_fini(&x->ids);
	buf_fini(&x->numbers);
	x->ids = x->numbers = (struct buf){0};
	x->all_before = 0;
}
