#include "config.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/bdb/env_copy.h"
#include "lib/files/data_folder.h"
#include "store/bdb/env_log.h"
#include "store/bdb/handles.h"

/*
 * Not DB_ENV->dbbackup(): 5.3.28 reads from the file, and after a read that was
 * short, since the file has grown meanwhile, goes on one page too far and at a
 * wrong offset (__memp_backup_mpf); and it keeps checkpoints from ending while
 * its callback runs.  A page of the cache is latched while it changes.
 * DB_PRIORITY_VERY_LOW: the next page may take its place.
 */
static int
copy_page(DB_MPOOLFILE *file, uint64_t at, char *to)
{
	db_pgno_t number = (db_pgno_t)(at / ENV_PAGE_BYTES);
	void *page;
	int r = file->get(file, &number, NULL, 0, &page);

	if (r != 0)
		return r;
	memcpy(to, page, ENV_PAGE_BYTES);
	return file->put(file, page, DB_PRIORITY_VERY_LOW, 0);
}

/* Find where the table ends; what is added later is in the log. */
static int
find_end(DB *db, uint64_t *end)
{
	DB_BTREE_STAT *stat;
	int r;

	if ((r = db->stat(db, NULL, &stat, DB_FAST_STAT)) != 0)
		return r;
	*end = (uint64_t)stat->bt_pagecnt * ENV_PAGE_BYTES;
	free(stat);
	return 0;
}

enum err
env_copy_pages(struct env *env, struct env_pages *p)
{
	DB *db = env_table(env, p->table);
	DB_MPOOLFILE *file = db->get_mpf(db);
	uint64_t at = p->at;
	int r = 0;

	assert(p->size % ENV_PAGE_BYTES == 0);
	if (p->end == 0)
		r = find_end(db, &p->end);
	p->n = 0;
	for (; r == 0 && p->n < p->size && at < p->end; at += ENV_PAGE_BYTES)
		if ((r = copy_page(file, at, p->bytes + p->n)) == 0)
			p->n += ENV_PAGE_BYTES;
	/* The file may have become shorter meanwhile. */
	if (r == DB_PAGE_NOTFOUND) {
		p->end = p->at + p->n;
		r = 0;
	}
	return env_err(r);
}

enum err
env_copy_id(struct env *env, char id[ENV_ID_SIZE])
{
	DB *db = env_table(env, TABLE_STREAMS);
	DB_MPOOLFILE *file = db->get_mpf(db);
	uint8_t bytes[DB_FILE_ID_LEN];
	int r = file->get_fileid(file, bytes);
	size_t i;

	for (i = 0; r == 0 && i < sizeof(bytes); i++)
		snprintf(id + 2 * i, 3, "%02x", bytes[i]);
	return env_err(r);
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
