#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "migrate/history/removals.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/events.h"
#include "store/events/field_erasure.h"
#include "store/index/indexing.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/process/wakeup.h"
#include "store/read/stream.h"
#include "store/write/erasure.h"
#include "store/write/rows.h"

#define PER_TRANSACTION 1024

struct removal_batch {
	struct removal items[PER_TRANSACTION];
	size_t n;
	struct page *lists; /* has the fields of the items */
	struct removal_counts before, counts;
	struct rows rows;
	struct page *page; /* has the two below */
	struct target target;
	struct event event;
};

void
removals_fini(struct removals *r)
{
	if (r->file != NULL)
		fclose(r->file);
	r->file = NULL;
}

static enum err
report_file_error(const struct removals *r)
{
	ctl_text_fail(0, "cannot use a temporary file in %s: %s", r->dir,
	    strerror(errno));
	return ERR_IO;
}

static FILE *
open_unnamed(const char *dir)
{
	char *path = xasprintf("%s/removals-XXXXXX", dir);
	const int fd = mkostemp(path, O_CLOEXEC);
	FILE *file = NULL;

	if (fd >= 0 && (unlink(path) != 0 || (file = fdopen(fd, "w+")) == NULL))
		close(fd);
	free(path);
	return file;
}

enum err
removals_add(struct removals *r, struct removal item)
{
	if (r->file == NULL)
		r->file = open_unnamed(r->dir);
	if (r->file == NULL || fwrite(&item, sizeof(item), 1, r->file) != 1 ||
	    (item.fields.n > 0 &&
		fwrite(item.fields.p, item.fields.n, 1, r->file) != 1))
		return report_file_error(r);
	r->n++;
	return ERR_OK;
}

/* ERR_NO_EVENT: it is gone already. */
static enum err
load_copy(struct removal_batch *b, uint64_t position)
{
	struct txn *tx = b->rows.tx;
	struct block_record r;
	struct slice name;
	enum err e;

	page_reset(b->page);
	if ((e = event_log_get(tx, position, &r)) != ERR_OK ||
	    (e = page_copy(b->page, r.stream, &name)) != ERR_OK ||
	    (e = tbl_events_copy(tx, b->page, &r, &b->event)) != ERR_OK)
		return e;
	return target_load(tx, &b->target, name);
}

static enum err
redact_copy(struct removal_batch *b, unsigned int flags)
{
	struct event after = b->event;

	after.data = slice("", 0);
	after.flags = flags | (b->event.flags & EVENT_LINK_COUNTS);
	b->counts.redacted++;
	return rows_replace(&b->rows, &b->target, &b->event, &after);
}

static enum err
erase_copy(struct removal_batch *b, struct slice fields)
{
	struct page *pg;
	enum err e;

	if (erasure_is_done(b->target.name, &b->event))
		return ERR_OK;
	b->counts.erased++;
	pg = page_new();
	e = erasure_erase_event(&b->rows, &b->target,
	    &(struct erasure_item){b->target.name, b->event.number, fields},
	    pg);
	page_free(&pg);
	return e;
}

/* ERR_TAKEN: it can be read. */
static enum err
require_hidden(const struct removal_batch *b)
{
	const struct event *ev = &b->event;
	struct stream s;
	const enum err e = stream_lookup(b->rows.tx, b->target.name, &s);

	if (ev->number == EVENT_NUMBER_TOMB ||
	    (e == ERR_OK && ev->number >= s.first && ev->created >= s.oldest))
		return ERR_TAKEN;
	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}

/* KurrentDB skips chunks that gain little, so older events may outlive it. */
static enum err
remove_copy(struct removal_batch *b)
{
	const bool is_system = name_is_system(b->target.name);
	struct event erased = b->event;
	enum err e = is_system ? require_hidden(b) : ERR_OK;

	if (e == ERR_OK)
		e = rows_remove(&b->rows, &b->target, &b->event);
	b->counts.removed += e == ERR_OK;
	if (e != ERR_TAKEN || is_system)
		return e == ERR_TAKEN ? ERR_OK : e;
	b->counts.postponed += !b->target.record.is_deleted;
	erasure_blank(b->target.name, &erased);
	return rows_replace(&b->rows, &b->target, &b->event, &erased);
}

static enum err
apply_removal(struct removal_batch *b, const struct removal *item)
{
	enum err e = load_copy(b, item->position);

	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if (item->kind == REMOVAL_OF_EVENT)
		e = remove_copy(b);
	else if (item->kind == REMOVAL_OF_DATA)
		e = redact_copy(b, item->flags);
	else
		e = erase_copy(b, item->fields);
	return e == ERR_OK ? rows_save(&b->rows, &b->target) : e;
}

/* A transaction_f. */
static enum err
apply_batch(struct txn *tx, void *arg)
{
	struct removal_batch *b = arg;
	size_t i;
	enum err e = rows_begin(&b->rows, tx);

	b->counts = b->before;
	for (i = 0; i < b->n && e == ERR_OK; i++)
		e = apply_removal(b, &b->items[i]);
	return e == ERR_OK ? rows_end(&b->rows) : e;
}

/* In the file, an item's fields follow it. */
static bool
read_batch(struct removal_batch *b, FILE *file)
{
	struct removal *item = b->items;
	void *list;

	page_reset(b->lists);
	for (b->n = 0; b->n < PER_TRANSACTION &&
		       page_bytes(b->lists) < FIELD_LIST_MAX_BYTES &&
		       fread(item, sizeof(*item), 1, file) == 1;
	     b->n++, item++) {
		if (item->fields.n == 0)
			continue;
		if (page_alloc(b->lists, item->fields.n, &list) != ERR_OK ||
		    fread(list, item->fields.n, 1, file) != 1)
			return false;
		item->fields.p = list;
	}
	return b->n > 0 && !ferror(file);
}

static enum err
apply_next_batch(struct removals *r, struct store *st, struct removal_batch *b)
{
	enum err e;

	if (r->outlasts_interrupt ? ctl_progress_is_abandoned()
				  : ctl_progress_is_to_stop())
		return ERR_UNAVAILABLE;
	if (!read_batch(b, r->file))
		return report_file_error(r);
	b->before = r->counts;
	if ((e = transaction_write(st, apply_batch, b)) != ERR_OK) {
		ctl_text_fail(0,
		    "what the source has scavenged or erased cannot be removed "
		    "here: %s",
		    err_text(e));
		return e;
	}
	indexing_confirm(b->rows.indexing);
	wakeup_bump_all(store_wakeup(st));
	r->counts = b->counts;
	return ERR_OK;
}

enum err
removals_apply(
    struct removals *r, struct store *st, struct ctl_progress *progress)
{
	struct removal_batch *b;
	uint64_t done;
	enum err e = ERR_OK;

	if (r->n == 0)
		return ERR_OK;
	if (fseek(r->file, 0, SEEK_SET) != 0)
		return report_file_error(r);
	b = xcalloc(1, sizeof(*b));
	b->page = page_new();
	b->lists = page_new();
	b->rows.indexing = indexing_new();
	progress->what = "scavenged events removed";
	for (done = 0; done < r->n && e == ERR_OK; done += b->n) {
		ctl_progress_show(progress, done, r->n, r->counts.removed);
		e = apply_next_batch(r, st, b);
	}
	ctl_progress_end(progress);
	indexing_free(&b->rows.indexing);
	page_free(&b->page);
	page_free(&b->lists);
	free(b);
	return e;
}
