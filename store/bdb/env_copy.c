#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "lib/files/data_folder.h"
#include "lib/logging/log.h"
#include "store/bdb/env_copy.h"
#include "store/bdb/env_log.h"
#include "store/bdb/handles.h"
#include "store/bdb/layout2/conversion.h"
#include "store/bdb/page_check.h"
#include "store/bdb/purge/table_rewrite.h"
#include "store/bdb/tables/tbl.h"

/*
 * The pages come from the file, since only there do they have a checksum.  Not
 * by DB_ENV->dbbackup(): after a read that was short, 5.3.28 goes on at a wrong
 * offset if the file has grown meanwhile (__memp_backup_mpf); and it keeps
 * checkpoints from ending while its callback runs.
 */
enum err
env_copy_pages(struct env *env, struct env_pages *p)
{
	DB *db = env_table(env, p->table);
	const char *name = tables_kind(p->table)->file;
	struct page_read pages = {
	    .is_in_use = true, .at = p->at, .bytes = p->bytes};
	struct stat st;
	enum err e;

	p->n = 0;
	if (db == NULL)
		return ERR_OK;
	if ((e = env_err(db->fd(db, &pages.fd))) != ERR_OK)
		return e;
	/* What is added to the file later is in the log. */
	if (p->end == 0 && fstat(pages.fd, &st) != 0)
		return ERR_IO;
	if (p->end == 0)
		p->end = (uint64_t)st.st_size / ENV_PAGE_BYTES * ENV_PAGE_BYTES;
	pages.size = p->at < p->end ? MIN(p->size, p->end - p->at) : 0;
	e = page_check_read(&pages);
	p->n = pages.n;
	if (e == ERR_CORRUPT)
		log_error("store", PAGE_CHECK_DAMAGE, name,
		    (p->at + p->n) / ENV_PAGE_BYTES);
	else if (e != ERR_OK)
		log_error("store", "reading %s: %s", name, strerror(errno));
	else if (pages.size > 0 && p->n == 0) /* the file has become shorter */
		p->end = p->at;
	return e;
}

enum err
env_copy_id(struct env *env, char id[ENV_ID_SIZE])
{
	DB *db = env_table(env, TABLE_STREAMS);
	DB_MPOOLFILE *file = db->get_mpf(db);
	uint8_t bytes[DB_FILE_ID_LEN];
	struct conversion from;
	const enum err e = txn_run_once(env, TXN_READ, conversion_get, &from);
	size_t i;
	int r;

	if (e == ERR_OK)
		memcpy(id, from.id, ENV_ID_SIZE);
	if (e != ERR_NO_EVENT)
		return e;
	r = file->get_fileid(file, bytes);
	for (i = 0; r == 0 && i < sizeof(bytes); i++)
		snprintf(id + 2 * i, 3, "%02x", bytes[i]);
	return env_err(r);
}

static enum err
put_id_if_needed(struct txn *tx, void *conversion)
{
	struct conversion stored;
	struct tbl_value none = {0};
	enum err e =
	    tbl_get(tx, TABLE_PROJECTION_STREAMS, TABLE_REWRITE_MARK, &none);

	if (e == ERR_OK && (e = conversion_get(tx, &stored)) == ERR_NO_EVENT)
		e = conversion_put(tx, conversion);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
env_copy_keep_id(struct env *env)
{
	struct conversion done = {.step = UCHAR_MAX};
	const enum err e = env_copy_id(env, done.id);

	return e == ERR_OK
		   ? txn_run_once(env, TXN_WRITE_LOCAL, put_id_if_needed, &done)
		   : e;
}

/* The library lists the files before the first one that is needed. */
enum err
env_copy_first_log(struct env *env, uint32_t *file)
{
	DB_ENV *h = env->handle;
	char **names = NULL;
	int r = h->log_archive(h, &names, 0);

	*file = 0;
	if (r == 0 && names != NULL)
		for (; names[*file] != NULL; ++*file)
			continue;
	if (r == 0 && *file > 0) {
		*file = env_log_number(names[*file - 1]) + 1;
	} else if (r == 0 &&
		   (r = h->log_archive(h, &names, DB_ARCH_LOG)) == 0) {
		*file = names == NULL ? 0 : env_log_number(names[0]);
	}
	free(names);
	return env_err(r);
}

enum err
env_copy_log_end(struct env *env, uint32_t *file, uint64_t *bytes)
{
	DB_ENV *h = env->handle;
	DB_LOG_STAT *stat;
	int r;

	/* Of a log file just begun there may be nothing on the disk yet. */
	do {
		if ((r = h->log_flush(h, NULL)) != 0 ||
		    (r = h->log_stat(h, &stat, 0)) != 0)
			return env_err(r);
		/* The end of the last record that is completely on the disk. */
		*file = stat->st_disk_file;
		*bytes = stat->st_disk_offset;
		free(stat);
	} while (*bytes == 0);
	return ERR_OK;
}

void
env_copy_log_name(char name[ENV_LOG_NAME_SIZE], uint32_t file)
{
	snprintf(name, ENV_LOG_NAME_SIZE, DATA_LOG_PREFIX "%010" PRIu32, file);
}
