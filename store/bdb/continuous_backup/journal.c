#include "config.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <nettle/umac.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "lib/files/lease_guard.h"
#include "lib/files/owner.h"
#include "lib/logging/log.h"
#include "store/bdb/continuous_backup/commit_mark.h"
#include "store/bdb/continuous_backup/journal.h"
#include "store/bdb/continuous_backup/packed_rows.h"
#include "store/bdb/handles.h"
#include "store/bdb/segments/event_log.h"

#define FILE_BYTES  ((uint64_t)4 << 20)
#define NAME_DIGITS 16

/* The write lock guards it. */
struct journal {
	int fd;
	uint64_t files_begun; /* when that was opened */
	int logged_error;
};

struct journal *
journal_open(const char *dir)
{
	struct journal *j;

	if (!files_have(dir, DATA_JOURNAL_FOLDER))
		return NULL;
	j = xcalloc(1, sizeof(*j));
	j->fd = -1;
	return j;
}

void
journal_close(struct journal **jp)
{
	if (*jp != NULL && (*jp)->fd >= 0)
		close((*jp)->fd);
	free(*jp);
	*jp = NULL;
}

char *
journal_path(const char *dir, uint64_t first)
{
	return xasprintf("%s/" DATA_JOURNAL_FOLDER "/%016" PRIx64, dir, first);
}

static bool
is_journal_file(const char *name)
{
	return strspn(name, "0123456789abcdef") == NAME_DIGITS &&
	       name[NAME_DIGITS] == '\0';
}

/* A files_each_f. */
static bool
list_file(void *arg, const char *name)
{
	struct journal_files *f = arg;

	if (is_journal_file(name)) {
		f->firsts =
		    xrealloc(f->firsts, (f->n + 1) * sizeof(*f->firsts));
		f->firsts[f->n++] = strtoull(name, NULL, 16);
	}
	return true;
}

static int
compare_sequences(const void *first, const void *second)
{
	const uint64_t *a = first, *b = second;

	return (*a > *b) - (*a < *b);
}

int
journal_list(const char *dir, struct journal_files *f)
{
	char *folder = xasprintf("%s/" DATA_JOURNAL_FOLDER, dir);
	int error;

	*f = (struct journal_files){0};
	error = files_each(folder, list_file, f);
	if (f->n > 1)
		qsort(f->firsts, f->n, sizeof(*f->firsts), compare_sequences);
	free(folder);
	return error;
}

/* A process that still has it open must not keep its data. */
static int
remove_file(const char *dir, uint64_t first)
{
	char *path = journal_path(dir, first);
	const int fd = open(path, O_WRONLY | O_CLOEXEC);
	int error = fd >= 0 ? disposal_remove(path, PERMIT_JOURNAL) : errno;

	if (error == 0)
		error = disposal_truncate(fd, path, 0, PERMIT_JOURNAL);
	if (fd >= 0)
		close(fd);
	free(path);
	return error == ENOENT ? 0 : error;
}

static int
remove_superseded(const char *dir, uint64_t sequence)
{
	struct journal_files f;
	int error = journal_list(dir, &f);

	while (error == 0 && f.n > 0 && f.firsts[--f.n] >= sequence)
		error = remove_file(dir, f.firsts[f.n]);
	free(f.firsts);
	return error;
}

static int
open_current(struct env *env)
{
	const struct journal_end *end = &env->shared->journal;
	struct journal *j = env->journal;
	char *path;
	int error;

	if (j->fd >= 0 && j->files_begun == end->files_begun)
		return 0;
	if (j->fd >= 0)
		close(j->fd);
	path = journal_path(env->dir, end->file);
	j->fd = file_owner_open(path, O_WRONLY | O_CREAT, 0600);
	j->files_begun = end->files_begun;
	error = j->fd < 0 ? errno : 0;
	free(path);
	return error;
}

static int
begin_file(struct env *env, uint64_t sequence)
{
	struct journal_end *end = &env->shared->journal;
	const int error =
	    end->next == sequence ? 0 : remove_superseded(env->dir, sequence);

	if (error != 0)
		return error;
	end->next = end->file = sequence;
	end->offset = 0;
	end->files_begun++;
	return open_current(env);
}

/* UMAC is used for its speed under the write lock.  The key is no secret. */
uint32_t
journal_checksum(struct slice rows)
{
	static const uint8_t key[UMAC_KEY_SIZE];
	uint8_t digest[UMAC32_DIGEST_SIZE];
	struct umac32_ctx umac;

	umac32_set_key(&umac, key);
	umac32_update(&umac, rows.n, (const uint8_t *)rows.p);
	umac32_digest(&umac, sizeof(digest), digest);
	return be_get32(digest);
}

static int
add_commit(struct env *env, const struct marked_commit *c)
{
	struct journal_end *end = &env->shared->journal;
	unsigned char head[JOURNAL_HEAD_SIZE];
	const struct iovec parts[] = {
	    {head, sizeof(head)}, {(void *)(uintptr_t)c->rows.p, c->rows.n}};
	const int error =
	    end->next != c->mark.sequence || end->offset >= FILE_BYTES
		? begin_file(env, c->mark.sequence)
		: open_current(env);
	ssize_t n;

	if (error != 0) {
		end->next = 0;
		return error;
	}
	be_put32(head, (uint32_t)c->rows.n);
	be_put32(head + 4, journal_checksum(c->rows));
	/* Even if it fails, or a full disk would get a file per commit. */
	end->next++;
	lease_check();
	if ((n = pwritev(env->journal->fd, parts, 2, (off_t)end->offset)) < 0)
		return errno;
	if ((size_t)n < sizeof(head) + c->rows.n)
		return ENOSPC;
	end->offset += (size_t)n;
	return 0;
}

/* Without memory to pack them, the plain rows will do. */
static int
add_packed(struct env *env, struct marked_commit c, const struct buf *blocks)
{
	struct buf packed = {0};
	int error;

	if (blocks->n > 0 && buf_reserve(&packed, c.rows.n))
		packed_rows_pack(&packed, c.rows, (const void *)blocks->p,
		    blocks->n / sizeof(struct packed_block));
	if (packed.n > 0 && !buf_failed(&packed))
		c.rows = buf_slice(&packed);
	error = add_commit(env, &c);
	buf_fini(&packed);
	return error;
}

enum err
journal_add(struct txn *tx, struct slice rows)
{
	struct journal *j = tx->env->journal;
	struct buf blocks = {0};
	struct marked_commit c;
	enum err e = ERR_OK;
	int error;

	if (j == NULL || (e = event_log_flush(tx)) != ERR_OK)
		return e;
	event_log_list_flushed(tx, &blocks);
	if (buf_failed(&blocks))
		buf_reset(&blocks);
	while (commit_mark_next(&rows, &c)) {
		assert(tx->kind != TXN_READ && tx->has_snapshot);
		if ((error = add_packed(tx->env, c, &blocks)) != 0 &&
		    error != j->logged_error)
			log_warn("backup", "writing the journal: %s",
			    strerror(error));
		j->logged_error = error;
	}
	buf_fini(&blocks);
	return ERR_OK;
}

enum err
journal_rotate(struct txn *tx, void *mark)
{
	const struct commit_mark *m = mark;
	const enum err e = commit_mark_get(tx, mark);

	assert(tx->kind == TXN_WRITE_LOCAL);
	if (e != ERR_OK)
		return e;
	return tx->env->journal != NULL &&
		       begin_file(tx->env, m->sequence + 1) == 0
		   ? ERR_OK
		   : ERR_IO;
}

void
journal_note_shipped(struct env *env, uint64_t sequence)
{
	env_pin(env);
	atomic_store(&env->shared->journal.shipped, sequence);
	env_unpin(env);
}

int
journal_trim(const char *dir, uint64_t sequence, uint64_t *bytes)
{
	struct journal_files f;
	int error = journal_list(dir, &f);
	uint64_t size;
	size_t i = 0;
	char *path;

	while (error == 0 && i + 1 < f.n && f.firsts[i + 1] <= sequence + 1)
		error = remove_file(dir, f.firsts[i++]);
	for (*bytes = 0; i < f.n; i++) {
		path = journal_path(dir, f.firsts[i]);
		if (files_size(path, &size) == 0)
			*bytes += size;
		free(path);
	}
	free(f.firsts);
	return error;
}

int
journal_remove(const char *dir)
{
	char *folder = xasprintf("%s/" DATA_JOURNAL_FOLDER, dir);
	const int error =
	    disposal_remove_dir(folder, is_journal_file, PERMIT_JOURNAL);

	free(folder);
	return error;
}
