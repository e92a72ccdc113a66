#include "config.h"

#include <assert.h>
#include <inttypes.h>
#include <sys/param.h>

#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/continuous_backup/packed_rows.h"
#include "store/bdb/write_set.h"
#include "store/events/page.h"
#include "store/index/indexing.h"
#include "store/maintenance/continuous_backup/replay.h"
#include "store/maintenance/reclaim.h"
#include "store/write/erasure.h"
#include "store/write/rows.h"

#define TRANSACTION_BYTES ((size_t)512 << 10)

static void
name_batch(void *arg, uint64_t number, char key[REPOSITORY_KEY_SIZE])
{
	const struct replay *r = arg;

	batch_key(key, r->plan->timeline->id, number);
}

static enum err
apply_rows(struct txn *tx, void *rows)
{
	return write_set_apply(tx, buf_slice(rows));
}

static enum err
fail_broken(struct replay *r)
{
	return bucket_fail(&r->repository->bucket, ERR_CORRUPT,
	    "The backup lacks commit %" PRIu64
	    ", or has it from another store.",
	    r->mark.sequence + 1);
}

/* Consume the commits for one transaction, and fill a buf with their rows. */
static enum err
take_commits(struct replay *r, struct slice *rest, struct buf *rows)
{
	struct marked_commit c;
	enum err e = ERR_OK;

	buf_reset(rows);
	while (e == ERR_OK && rest->n > 0 && rows->n < TRANSACTION_BYTES &&
	       r->mark.sequence < r->plan->last.sequence) {
		if (!commit_mark_next(rest, &c))
			return fail_broken(r);
		if (c.mark.sequence <= r->mark.sequence && rows->n == 0)
			continue;
		if (!commit_mark_follows(&c.mark, &r->mark))
			return fail_broken(r);
		e = packed_rows_unpack(rows, c.rows);
		r->mark = c.mark;
	}
	return e == ERR_OK ? e
			   : bucket_fail(&r->repository->bucket, e,
				 "Commit %" PRIu64 " cannot be unpacked: %s.",
				 r->mark.sequence, err_text(e));
}

static enum err
apply_batch(void *arg, uint64_t number, struct slice batch)
{
	struct slice rest = slice_from(batch, MIN(batch.n, BATCH_HEAD_SIZE));
	struct reclaim full = {.scope = RECLAIM_FULL_SEGMENT};
	struct buf rows = {.limit = BATCH_MAX_BYTES};
	struct replay *r = arg;
	enum err e = ERR_OK;

	(void)number;
	while (e == ERR_OK && (e = take_commits(r, &rest, &rows)) == ERR_OK &&
	       rows.n > 0) {
		assert(!buf_failed(&rows));
		e = repository_blame_store(r->repository,
		    txn_run_once(r->env, TXN_WRITE_LOCAL, apply_rows, &rows));
	}
	buf_fini(&rows);
	if (e != ERR_OK)
		return e;
	r->on_batch(r->arg, batch.n);
	return repository_blame_store(
	    r->repository, reclaim_run(r->env, &full));
}

enum err
replay_commits(struct replay *r)
{
	const struct restore_plan *p = r->plan;
	enum err e = repository_blame_store(r->repository,
	    txn_run_once(r->env, TXN_READ, commit_mark_get, &r->mark));

	if (e == ERR_OK && r->mark.sequence < p->last.sequence)
		e = repository_download(r->repository,
		    &(struct download){p->batch_first, p->batch_end,
			BATCH_MAX_BYTES, name_batch, apply_batch, r});
	if (e == ERR_OK && (r->mark.sequence != p->last.sequence ||
			       r->mark.time != p->last.time))
		return fail_broken(r);
	return e;
}

struct eraser {
	struct replay *replay;
	struct backup_erasure record;
	struct rows rows;
	struct page *page;
	uint64_t next; /* the first list that is not applied yet */
	bool has_store_failed;
};

static void
name_erasures(void *arg, uint64_t index, char key[REPOSITORY_KEY_SIZE])
{
	const struct eraser *er = arg;

	blob_key(key, er->replay->plan->catalog.erasures[index].blob.id, 0);
}

/* A txn_body_f.  ERR_NO_EVENT: this store does not have the event. */
static enum err
erase_recorded(struct txn *tx, void *arg)
{
	struct eraser *er = arg;
	enum err e;

	if ((e = rows_begin(&er->rows, tx)) != ERR_OK ||
	    (e = erasure_repeat(&er->rows, &er->record, er->page)) != ERR_OK)
		return e;
	return rows_end(&er->rows);
}

static enum err
apply_erasures(void *arg, uint64_t index, struct slice records)
{
	struct eraser *er = arg;
	enum err e;

	while (backup_erasure_next(&records, &er->record)) {
		e = txn_run_once(
		    er->replay->env, TXN_WRITE_LOCAL, erase_recorded, er);
		/* Its segment is lost, but a repair may find it elsewhere. */
		if (e == ERR_CORRUPT && er->replay->plan->spares_segments) {
			er->replay->plan->unerases = true;
			continue;
		}
		if (e != ERR_OK && e != ERR_NO_EVENT) {
			er->has_store_failed = true;
			return repository_blame_store(
			    er->replay->repository, e);
		}
	}
	er->next = index + 1;
	return ERR_OK;
}

enum err
replay_erasures(struct replay *r)
{
	struct eraser er = {
	    .replay = r, .rows.indexing = indexing_new(), .page = page_new()};
	struct download d = {0, r->plan->catalog.nerasures,
	    BLOB_MAX_CHUNK_BYTES, name_erasures, apply_erasures, &er};
	enum err e;

	while ((e = repository_download(r->repository, &d)) == ERR_CORRUPT &&
	       !er.has_store_failed &&
	       (e = restore_plan_spare_list(r->repository, r->plan, er.next)) ==
		   ERR_OK)
		d.first = ++er.next;
	indexing_free(&er.rows.indexing);
	page_free(&er.page);
	return e;
}
