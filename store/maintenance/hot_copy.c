#include "config.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/files.h"
#include "store/maintenance/hot_copy.h"

#define WHOLE_FILE UINT64_MAX

static enum err
put_piece(struct hot_copy *c, size_t n, uint64_t end, bool is_table)
{
	const struct hot_copy_piece piece = {.file = c->file,
	    .at = c->at,
	    .bytes = slice(c->room, n),
	    .is_table = is_table,
	    .is_last = c->at + n >= end};

	assert(n <= c->size && (n > 0 || piece.is_last));
	c->at += n;
	return c->put(c, &piece);
}

static enum err
read_pages(struct hot_copy *c, struct env *env)
{
	c->pages.at = c->at;
	return env_copy_pages(env, &c->pages);
}

static enum err
copy_table(struct hot_copy *c, enum table t)
{
	struct env_pages *p = &c->pages;
	enum err e;

	snprintf(c->file, sizeof(c->file), "%s", tables_kind(t)->file);
	*p = (struct env_pages){.table = t, .bytes = c->room, .size = c->size};
	c->at = 0;
	do {
		if ((e = c->visit(c, read_pages)) != ERR_OK) {
			c->is_page_damaged = e == ERR_CORRUPT;
			c->at += p->n;
			return e;
		}
		/* A store of an earlier version lacks the later tables. */
		if (p->end > 0 || !tables_kind(t)->is_later)
			e = put_piece(c, p->n, p->end, true);
	} while (e == ERR_OK && c->at < p->end);
	return e;
}

enum err
hot_copy_tables(struct hot_copy *c)
{
	enum err e = ERR_OK;
	enum table t;

	assert(c->size > 0 && c->size % ENV_PAGE_BYTES == 0);
	c->error = 0;
	for (t = 0; e == ERR_OK && t < tables_count(); t++)
		e = copy_table(c, t);
	return e;
}

static enum err
copy_bytes(struct hot_copy *c, int fd, uint64_t end)
{
	enum err e;
	ssize_t n;

	do {
		n = TEMP_FAILURE_RETRY(pread(
		    fd, c->room, MIN(end - c->at, c->size), (off_t)c->at));
		if (n < 0 || (n == 0 && c->at < end)) {
			c->error = n < 0 ? errno : ENODATA;
			return ERR_IO;
		}
		e = put_piece(c, (size_t)n, end, false);
	} while (e == ERR_OK && c->at < end);
	return e;
}

static enum err
copy_file(struct hot_copy *c, const char *name, uint64_t end)
{
	char *path = xasprintf("%s/%s", c->dir, name);
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	enum err e = ERR_IO;

	c->error = fd < 0              ? errno
		   : end == WHOLE_FILE ? files_size(path, &end)
				       : 0;
	snprintf(c->file, sizeof(c->file), "%s", name);
	c->at = 0;
	if (fd >= 0 && c->error == 0)
		e = copy_bytes(c, fd, end);
	if (fd >= 0)
		close(fd);
	free(path);
	return e;
}

enum err
hot_copy_file(struct hot_copy *c, const char *name)
{
	return copy_file(c, name, WHOLE_FILE);
}

enum err
hot_copy_mark_end(struct hot_copy *c, struct env *env)
{
	return env_copy_log_end(env, &c->last_log, &c->last_bytes);
}

enum err
hot_copy_log(struct hot_copy *c, uint32_t first)
{
	char name[ENV_LOG_NAME_SIZE];
	enum err e;

	c->error = 0;
	c->first_log = first;
	e = c->visit(c, c->find_end);
	assert(e != ERR_OK || c->last_log > 0);
	for (; e == ERR_OK && first <= c->last_log; first++) {
		env_copy_log_name(name, first);
		e = copy_file(
		    c, name, first == c->last_log ? c->last_bytes : WHOLE_FILE);
	}
	return c->error == ENOENT ? ERR_DISK_FULL : e;
}

static enum err
find_first_log(struct hot_copy *c, struct env *env)
{
	return env_copy_first_log(env, &c->first_log);
}

enum err
hot_copy_run(struct hot_copy *c)
{
	enum err e;

	c->error = 0;
	if ((e = c->visit(c, find_first_log)) != ERR_OK ||
	    (e = hot_copy_tables(c)) != ERR_OK)
		return e;
	return hot_copy_log(c, c->first_log);
}
