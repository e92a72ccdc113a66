#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/mapped.h"
#include "lib/logging/log.h"
#include "store/bdb/env.h"
#include "store/bdb/handles.h"
#include "store/bdb/recovery/flush_mark.h"

/* A record's text is this, and the LSN in hexadecimal. */
#define PREFIX     "flushed "
#define LSN_DIGITS 16

/* Each number is there twice, so that no flipped bit can stop a sound store. */
struct flush_mark {
	_Atomic uint64_t lsn, copy; /* the lower one counts */
	_Atomic uint64_t events, inverted_events;
};

static uint64_t
lower_lsn(uint64_t a, uint64_t b)
{
	return MAX(LSN_OFFSET(a), LSN_OFFSET(b)) > ENV_LOG_FILE_BYTES
		   ? 0
		   : MIN(a, b);
}

struct flush_mark *
flush_mark_open(const char *dir)
{
	struct flush_mark *m = mapped_open(dir, DATA_FLUSHED, sizeof(*m), NULL);

	if (m == NULL)
		log_warn("store",
		    "%s/" DATA_FLUSHED
		    ": %s; damage to the log's end may go unnoticed",
		    dir, strerror(errno));
	return m;
}

void
flush_mark_close(struct flush_mark **mp)
{
	if (*mp != NULL)
		munmap(*mp, sizeof(**mp));
	*mp = NULL;
}

/* Where the next record will begin; 0: unknown. */
static uint64_t
find_next_lsn(DB_ENV *h)
{
	DB_LOG_STAT *stat;
	uint64_t lsn;

	if (h->log_stat(h, &stat, 0) != 0)
		return 0;
	lsn = LSN(stat->st_cur_file, stat->st_cur_offset);
	free(stat);
	return lsn;
}

/* A later flush may have raised it further already. */
static void
raise_lsn(_Atomic uint64_t *word, uint64_t lsn, DB_ENV *h)
{
	uint64_t before = atomic_load(word);

	/* Only damage puts it beyond the log's end. */
	while ((before < lsn || (before > lsn && before > find_next_lsn(h))) &&
	       !atomic_compare_exchange_weak(word, &before, lsn))
		continue;
}

int
flush_mark_flush(struct env *env)
{
	struct flush_mark *m = env->flush_mark;
	DB_ENV *h = env->handle;
	const uint64_t lsn = m != NULL ? find_next_lsn(h) : 0;
	const int r = h->log_flush(h, NULL);

	/* After another process's failed flush, this one proves nothing. */
	if (r != 0 || lsn == 0 || !env_is_sound(env))
		return r;
	raise_lsn(&m->copy, lsn, h);
	raise_lsn(&m->lsn, lsn, h);
	return 0;
}

/* A log that is flushed to its end gets no record, or it would never idle. */
void
flush_mark_log(struct env *env)
{
	const struct flush_mark *m = env->flush_mark;
	const uint64_t lsn = m != NULL ? lower_lsn(m->lsn, m->copy) : 0;

	if (lsn == env->logged_mark || lsn >= find_next_lsn(env->handle))
		return;
	env->logged_mark = lsn;
	env->handle->log_printf(env->handle, NULL, PREFIX "%016" PRIx64, lsn);
}

#define WORDS (sizeof(struct flush_mark) / sizeof(uint64_t))

/* They stay as they are if the file cannot be read. */
static void
load_words(const char *dir, uint64_t words[WORDS])
{
	char *path = xasprintf("%s/" DATA_FLUSHED, dir);
	struct buf file = {.limit = sizeof(struct flush_mark)};

	if (files_load(path, &file) == 0 && !buf_failed(&file) &&
	    file.n == file.limit)
		memcpy(words, file.p, file.n);
	buf_fini(&file);
	free(path);
}

uint64_t
flush_mark_read(const char *dir)
{
	uint64_t words[WORDS] = {0};

	load_words(dir, words);
	return lower_lsn(words[0], words[1]);
}

uint64_t
flush_mark_read_events(const char *dir)
{
	uint64_t words[WORDS] = {0};

	load_words(dir, words);
	return words[3] == ~words[2] ? words[2] : 0;
}

uint64_t
flush_mark_parse(struct slice record)
{
	const size_t n = strlen(PREFIX);
	const char *text = memmem(record.p, record.n, PREFIX, n);
	char digits[LSN_DIGITS + 1] = "";

	if (text != NULL &&
	    (size_t)(text - record.p) + n + LSN_DIGITS <= record.n)
		memcpy(digits, text + n, LSN_DIGITS);
	return strtoull(digits, NULL, 16);
}

uint64_t
flush_mark_events(const struct env *env)
{
	const struct flush_mark *m = env->flush_mark;
	const uint64_t events = m != NULL ? m->events : 0;

	return m != NULL && m->inverted_events == ~events ? events : 0;
}

void
flush_mark_set_events(struct env *env, uint64_t events)
{
	if (env->flush_mark == NULL)
		return;
	env->flush_mark->events = events;
	env->flush_mark->inverted_events = ~events;
}
