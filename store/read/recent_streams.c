#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/index/merge.h"
#include "store/read/recent_streams.h"
#include "store/read/source.h"
#include "store/read/stream_list.h"

#define ROWS 512 /* at a time */

/* A power of 2, and more than the streams that are put there. */
#define SLOTS 4096

struct walk {
	struct txn *tx;
	struct recent_streams *request;
	struct page *page;
	bool is_later;            /* an earlier call has met newer events */
	struct index_merge index; /* none: all rows are scanned */
	bool of_category;
	uint64_t seen[SLOTS]; /* ids of streams that were scanned; 0: free */
	size_t nseen;
	struct all_row rows[ROWS];
};

/* False: the stream had been scanned before. */
static bool
is_first_visit(struct walk *w, uint64_t stream_id)
{
	size_t i = stream_id * UINT64_C(0x9e3779b97f4a7c15) >> 52;

	while (w->seen[i] != 0 && w->seen[i] != stream_id)
		i = (i + 1) % SLOTS;
	if (w->seen[i] == stream_id)
		return false;
	w->seen[i] = stream_id;
	w->nseen++;
	return true;
}

static bool
is_wanted(const struct recent_streams *asked, struct slice name)
{
	if (name_is_meta(name) && !name_is_meta(asked->prefix))
		return false;
	return slice_begins(name, asked->prefix) &&
	       !(asked->without_system && name_is_system(name));
}

static enum err
show_stream(struct walk *w, const struct all_row *row)
{
	char raw[STREAM_MAX_META_NAME];
	struct slice name;
	size_t n, shown = page_count(w->page);
	enum err e = tbl_streams_name(w->tx, row->stream_id, raw, &n);

	if (e != ERR_OK || !is_wanted(w->request, slice(raw, n)))
		return e;
	if ((e = page_copy(w->page, slice(raw, n), &name)) == ERR_OK)
		e = stream_list_show(w->tx, w->request->who, name, w->page);
	if (e == ERR_OK && w->is_later && w->index.n == 0 &&
	    page_count(w->page) > shown &&
	    page_entry(w->page, shown)->event.number > row->number)
		page_drop_last(w->page, 1);
	return e;
}

static void
choose(struct walk *w, enum index_kind kind, struct slice of)
{
	struct index_name name = {.kind = kind, .of = of};

	index_key_make(&w->index.keys[0], &name);
	w->index.n = 1;
	w->of_category = kind == INDEX_CATEGORY;
}

static enum err
choose_index(struct walk *w)
{
	const struct recent_streams *asked = w->request;
	const char *dash = NULL;
	struct indexed_position indexed;
	enum err e = source_indexed(w->tx, &indexed);

	if (asked->prefix.n > 0 && !name_is_system(asked->prefix))
		dash = memchr(asked->prefix.p, '-', asked->prefix.n);
	if (e != ERR_OK)
		return e;
	if (asked->type.n > 0)
		choose(w, INDEX_TYPE, asked->type);
	else if (dash != NULL && dash > asked->prefix.p &&
		 indexed.position >= indexed.end)
		choose(w, INDEX_CATEGORY,
		    slice(asked->prefix.p, (size_t)(dash - asked->prefix.p)));
	return asked->type.n > 0 && indexed.position < indexed.end ? ERR_BEHIND
								   : ERR_OK;
}

/*
 * The entry of a link in its category names the event that it leads to: see
 * which event stands at its position.  The stream's own row tells that for all
 * but links, and spares a block for each entry.
 */
static enum err
find_written(struct txn *tx, struct all_row *row)
{
	uint64_t position;
	enum err e =
	    tbl_events_position(tx, row->stream_id, row->number, &position);

	if (e == ERR_NO_EVENT || (e == ERR_OK && position != row->position))
		e = tbl_all_get(tx, row->position, row);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
read_rows(struct walk *w, size_t *n)
{
	struct index_merge_rows r = {.at = w->request->next,
	    .is_back = true,
	    .rows = w->rows,
	    .n = ROWS};
	enum err e;

	if (w->index.n > 0)
		e = index_merge_read(w->tx, &w->index, &r);
	else
		e = tbl_all_read_back(w->tx, r.at, r.rows, &r.n);
	*n = r.n;
	return e;
}

static enum err
scan_rows(struct walk *w)
{
	struct recent_streams *asked = w->request;
	size_t i, n = ROWS, rows = 0;
	enum err e = ERR_OK;

	while (e == ERR_OK && n == ROWS && rows < RECENT_MAX_ROWS) {
		e = read_rows(w, &n);
		for (i = 0; i < n && e == ERR_OK; i++) {
			if (page_count(w->page) == asked->n ||
			    w->nseen == RECENT_MAX_STREAMS)
				return ERR_OK;
			if (w->of_category)
				e = find_written(w->tx, &w->rows[i]);
			if (e == ERR_OK &&
			    is_first_visit(w, w->rows[i].stream_id))
				e = show_stream(w, &w->rows[i]);
			asked->next = w->rows[i].position;
		}
		rows += n;
	}
	if (n < ROWS)
		asked->next = 0;
	return e;
}

enum err
recent_streams_read(
    struct txn *tx, struct recent_streams *asked, struct page *pg)
{
	struct walk *w = xcalloc(1, sizeof(*w));
	enum err e;

	w->tx = tx;
	w->request = asked;
	w->page = pg;
	e = stream_end(tx, &asked->next);
	w->is_later = asked->before > 0 && asked->before < asked->next;
	if (w->is_later)
		asked->next = asked->before;
	if (e == ERR_OK)
		e = choose_index(w);
	if (e == ERR_OK)
		e = scan_rows(w);
	free(w);
	return e;
}
