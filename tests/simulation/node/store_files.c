#include "config.h"

#include <inttypes.h>
#include <stdio.h>

#include "store/bdb/env_copy.h"
#include "tests/simulation/history.h"
#include "tests/simulation/node/store_files.h"
#include "tests/simulation/world/machine.h"
#include "tests/simulation/world/random.h"
#include "tests/simulation/world/replace.h"
#include "tests/simulation/world/trace.h"

#define MAX_COMMITS (1 << 20)

static struct row_set commits[MAX_COMMITS];
static uint64_t ncommits;

static uint64_t
read_number(const struct file *f)
{
	uint64_t n;

	if (f->bytes.n != sizeof(n))
		trace_fail("the store's file %s is incomplete", f->name);
	memcpy(&n, f->bytes.p, sizeof(n));
	return n;
}

static struct file *
find_table(struct file *folder, enum table t)
{
	return disk_find(folder, slice_str(tables_kind(t)->file));
}

struct file *
store_files_find(struct file *folder)
{
	for (enum table t = 0; t < TABLES; t++)
		if (find_table(folder, t) == NULL ||
		    read_number(find_table(folder, t)) !=
			read_number(find_table(folder, 0)))
			return NULL;
	return disk_find(folder, slice_str(STORE_LOG_FILE));
}

static struct file *
create_file(struct file *folder, const char *name, uint64_t number)
{
	struct file *f;

	if (disk_find(folder, slice_str(name)) != NULL)
		trace_fail("the data folder has only a part of a store");
	f = disk_create(folder, name, false);
	disk_write(f, 0, slice(&number, sizeof(number)));
	disk_flush(f, f->nchanges);
	disk_flush(folder, 0);
	return f;
}

static uint64_t
add_commit(const struct row_set *rows)
{
	assert(ncommits < MAX_COMMITS);
	commits[ncommits] = *rows;
	return ncommits++;
}

struct file *
store_files_open(struct file *folder)
{
	struct file *log = store_files_find(folder);
	const uint64_t id = random_next();

	if (log != NULL)
		return log;
	for (enum table t = 0; t < TABLES; t++)
		create_file(folder, tables_kind(t)->file, id);
	return create_file(folder, STORE_LOG_FILE,
	    add_commit(&(struct row_set){.head = history_find(0)}));
}

const struct row_set *
store_files_read(const struct file *log)
{
	return &commits[read_number(log)];
}

void
store_files_commit(struct file *log, const struct row_set *rows)
{
	const uint64_t number = add_commit(rows);

	disk_write(log, 0, slice(&number, sizeof(number)));
}

const struct write *
store_files_head(struct file *folder)
{
	const struct file *log = store_files_find(folder);

	return log == NULL ? history_find(0) : store_files_read(log)->head;
}

struct file *
store_files_set_aside(const struct disk *d)
{
	struct file *f = disk_find(d->root, slice_str(DATA_SET_ASIDE_FOLDER));

	return f == NULL ? NULL : f->children;
}

struct disk *
store_files_restore(const struct disk *d)
{
	const struct file *log = store_files_find(d->root);
	struct disk *restored = disk_new();

	if (log == NULL)
		return restored;
	for (enum table t = 0; t < TABLES; t++)
		disk_copy(find_table(d->root, t), restored->root);
	disk_copy(log, restored->root);
	return restored;
}

/* What store/bdb/env_copy.h tells about these files. */

static uint64_t
this_store_id(void)
{
	return read_number(find_table(this_machine()->disk->root, 0));
}

static enum err
sim_copy_id(struct env *env, char id[ENV_ID_SIZE])
{
	snprintf(id, ENV_ID_SIZE, "%040" PRIx64, this_store_id());
	return ERR_OK;
}
REPLACE(env_copy_id, sim_copy_id);

static enum err
sim_copy_pages(struct env *env, struct env_pages *pages)
{
	const uint64_t id = this_store_id();

	thread_sleep(random_magnitude(100, 50 * MS));
	pages->end = pages->n = sizeof(id);
	memcpy(pages->bytes, &id, sizeof(id));
	return ERR_OK;
}
REPLACE(env_copy_pages, sim_copy_pages);

static enum err
sim_first_log(struct env *env, uint32_t *file)
{
	*file = 1;
	return ERR_OK;
}
REPLACE(env_copy_first_log, sim_first_log);

static enum err
sim_log_end(struct env *env, uint32_t *file, uint64_t *bytes)
{
	*file = 1;
	*bytes = sizeof(uint64_t);
	return env_flush(env);
}
REPLACE(env_copy_log_end, sim_log_end);
