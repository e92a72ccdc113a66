#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <nettle/sha2.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>
#include <zlib.h>

#include "lib/alloc.h"
#include "lib/background_task.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/check_ahead.h"
#include "store/bdb/segments/segment_stub.h"
#include "store/maintenance/backup/backup.h"
#include "store/maintenance/backup/manifest.h"
#include "store/maintenance/backup/segment_copy.h"

#define CHECK_STEP_BYTES                                    \
	((uint64_t)1 << 20) /* between calls of on_progress \
			     */

#define SECTOR_BYTES 4096 /* what a disk fails to read at once */

/* One segment on its way. */
struct segment_transfer {
	struct backup *b;
	const char *name;
	char *from, *to;
	uint64_t bytes;
	uint64_t checked; /* bytes of it, when progress was last reported */
	struct segment segment;
	char *damage; /* the first that was found; or NULL */
	uLong copy_crc;
	struct files_draft expanded; /* the copy of an offloaded one */
	int write_error;
	bool is_offloaded;

	/* Of the source, while hash_source() runs. */
	struct sha256_ctx sum;
	uLong crc;
	int hash_error;
	atomic_bool is_abandoned;
};

/* A files_step_f. */
static bool
sum_read(void *arg, const void *bytes, size_t n)
{
	struct segment_transfer *t = arg;

	sha256_update(&t->sum, n, bytes);
	return backup_advance(t->b, n);
}

/* A files_step_f. */
static bool
count_copied(void *arg, const void *bytes, size_t n)
{
	struct segment_transfer *t = arg;

	(void)bytes;
	t->b->bytes += n;
	return backup_advance(t->b, n);
}

/* A files_step_f. */
static bool
sum_copy(void *arg, const void *bytes, size_t n)
{
	struct segment_transfer *t = arg;

	t->copy_crc = crc32_z(t->copy_crc, bytes, n);
	return backup_advance(t->b, 0);
}

/* A files_step_f. */
static bool
sum_source(void *arg, const void *bytes, size_t n)
{
	struct segment_transfer *t = arg;

	sha256_update(&t->sum, n, bytes);
	t->crc = crc32_z(t->crc, bytes, n);
	return !atomic_load(&t->is_abandoned);
}

static void
hash_source(void *arg)
{
	struct segment_transfer *t = arg;
	struct files_part part = {
	    .from = t->from, .end = t->bytes, .step = sum_source, .arg = t};

	sha256_init(&t->sum);
	t->hash_error = files_read(&part);
}

/* Read the backup's file.  EBADMSG: it is not what the manifest says. */
static int
read_back(struct segment_transfer *t, const struct manifest *m)
{
	struct files_part part = {
	    .from = t->to, .end = t->bytes, .step = sum_read, .arg = t};
	int r;

	sha256_init(&t->sum);
	if ((r = files_read(&part)) != 0)
		return r;
	return manifest_has_sum(m, t->name, &t->sum) ? 0 : EBADMSG;
}

/*
 * Whether the previous backup's file serves.  An increment has read it already.
 * A full backup links it into the new folder, and reads it.
 */
static bool
reuse_old(const struct segment_copy *c, struct segment_transfer *t)
{
	char *folder, *path;
	bool is_reused;
	uint64_t n;

	/* A file that was damaged may have been mended since. */
	if (c->old == NULL ||
	    json_object_get(c->old->damaged, t->name) != NULL ||
	    (t->bytes = manifest_length(c->old->segments, t->name)) == 0)
		return false;
	if (c->old->folder == c->next->folder)
		return files_size(t->to, &n) == 0 && n == t->bytes;
	folder = manifest_folder(c->old, t->b->dir);
	path = xasprintf("%s/%s", folder, t->name);
	is_reused = link(path, t->to) == 0 && read_back(t, c->old) == 0;
	if (!is_reused)
		disposal_remove(t->to, PERMIT_DISPOSABLE);
	free(path);
	free(folder);
	return is_reused;
}

static void
note_damage(void *arg, const struct segment_damage *damage)
{
	struct segment_transfer *t = arg;

	if (t->damage == NULL)
		t->damage = xstrdup(damage->sentence);
}

static bool
keep_checking(void *arg, uint64_t bytes_read)
{
	struct segment_transfer *t = arg;

	if (bytes_read > 0 && bytes_read - t->checked < CHECK_STEP_BYTES)
		return true;
	t->checked = bytes_read;
	return backup_advance(t->b, 0);
}

static enum err
explain_check(struct segment_transfer *t, enum err e)
{
	if (e == ERR_CORRUPT && t->damage == NULL)
		t->damage = xasprintf("%s is missing or damaged.", t->from);
	if (e != ERR_OK && e != ERR_CORRUPT)
		snprintf(t->b->why, sizeof(t->b->why),
		    "%s cannot be checked: %s.", t->from, err_text(e));
	return e;
}

/* A failure of the store's disk is damage. */
static enum err
explain_file(struct segment_transfer *t, const char *path, int error)
{
	if (path != t->from ||
	    (error != EIO && error != ENODATA && error != ENOENT))
		return files_explain(t->b->why, sizeof(t->b->why), path, error);
	if (t->damage == NULL)
		t->damage = xasprintf("%s: %s.", path, strerror(error));
	return ERR_CORRUPT;
}

static enum err
write_and_read_back(struct segment_transfer *t)
{
	struct files_part part = {.from = t->from,
	    .to = t->to,
	    .end = t->bytes,
	    .step = count_copied,
	    .arg = t};
	int r = files_copy(&part);

	if (r == 0) {
		part = (struct files_part){
		    .from = t->to, .end = t->bytes, .step = sum_copy, .arg = t};
		r = files_read(&part);
	}
	return r == 0 ? ERR_OK : explain_file(t, part.fault, r);
}

static enum err
copy_and_check(struct segment_transfer *t)
{
	const struct segment_check how = {
	    .on_damage = note_damage, .proceed = keep_checking, .arg = t};
	const struct planned_check plan = {.segment = t->segment};
	struct check_ahead *check = check_ahead_start(t->b->data, &plan, 1);
	struct background_task hashing = {.run = hash_source, .arg = t};
	enum err e;

	if (!background_task_offer(&hashing))
		hash_source(t);
	if ((e = write_and_read_back(t)) == ERR_OK)
		e = explain_check(
		    t, check_ahead_take(check, &t->segment, &how));
	atomic_store(&t->is_abandoned, e != ERR_OK);
	background_task_wait(&hashing);
	check_ahead_free(&check);
	return e;
}

/* A files_step_f. */
static bool
write_expanded(void *arg, const void *bytes, size_t n)
{
	struct segment_transfer *t = arg;

	sha256_update(&t->sum, n, bytes);
	t->write_error = files_add(&t->expanded, bytes, n);
	return t->write_error == 0 && count_copied(t, bytes, n);
}

static enum err
expand_and_check(struct segment_transfer *t, const struct segment_stub *stub,
    struct manifest *next)
{
	const struct segment_check how = {
	    .on_damage = note_damage, .proceed = keep_checking, .arg = t};
	enum err e = ERR_OK;
	char *folder;
	int r;

	t->is_offloaded = true;
	t->bytes = stub->file_bytes;
	t->expanded.path = t->to;
	sha256_init(&t->sum);
	if ((r = files_begin(&t->expanded)) == 0) {
		e = segment_stub_expand(t->b->data, stub, write_expanded, t);
		r = files_end(&t->expanded, e == ERR_OK);
	}
	if (r != 0 || (r = t->write_error) != 0)
		return files_explain(t->b->why, sizeof(t->b->why), t->to, r);
	manifest_set_sum(next, t->name, &t->sum);
	folder = manifest_folder(next, t->b->dir);
	if (e == ERR_OK)
		e = segment_file_check(folder, &t->segment, &how);
	free(folder);
	return explain_check(t, e);
}

/* A backup must not depend on the bucket.  Damage may be only the cache's. */
static enum err
copy_offloaded(struct segment_transfer *t, const struct segment_stub *stub,
    struct manifest *next)
{
	const uint64_t copied = t->b->bytes;
	const enum err e = expand_and_check(t, stub, next);

	if ((e != ERR_CORRUPT && e != ERR_IO) || t->write_error != 0)
		return e;
	segment_stub_drop_cached(t->b->data, stub);
	free(t->damage);
	t->damage = NULL;
	t->b->why[0] = '\0';
	t->b->bytes = copied;
	return expand_and_check(t, stub, next);
}

static enum err
copy_segment(struct segment_transfer *t, struct manifest *next)
{
	struct backup *b = t->b;
	enum err e = segment_file_describe(b->data, t->name, &t->segment);
	struct segment_stub stub;
	int r;

	if (e != ERR_OK)
		return explain_check(t, e == ERR_IO ? ERR_CORRUPT : e);
	if (segment_stub_find(b->data, &t->segment, &stub))
		return copy_offloaded(t, &stub, next);
	if ((r = files_size(t->from, &t->bytes)) == 0 &&
	    (e = copy_and_check(t)) != ERR_OK)
		return e;
	if (r != 0 || (r = t->hash_error) != 0)
		return explain_file(t, t->from, r);
	manifest_set_sum(next, t->name, &t->sum);
	if (t->copy_crc == t->crc)
		return ERR_OK;
	snprintf(b->why, sizeof(b->why),
	    "The copy failed verification: %s differs from what was written.",
	    t->to);
	return ERR_CORRUPT;
}

/* What the disk cannot read becomes zeros, so that the rest keeps its place. */
static int
add_readable(struct segment_transfer *t, int from, struct files_draft *f)
{
	char sector[SECTOR_BYTES];
	size_t n;
	int r = 0;

	while (r == 0 && f->n < t->bytes) {
		n = MIN(sizeof(sector), t->bytes - f->n);
		if (pread(from, sector, n, (off_t)f->n) != (ssize_t)n)
			memset(sector, 0, n);
		if ((r = files_add(f, sector, n)) == 0 &&
		    f->n % CHECK_STEP_BYTES == 0 && !backup_advance(t->b, 0))
			r = ECANCELED;
	}
	return r;
}

static enum err
copy_readable(struct segment_transfer *t)
{
	const int from = open(t->from, O_RDONLY | O_CLOEXEC);
	struct files_draft f = {.path = t->to};
	int r, ended;
	enum err e;

	if (from < 0) {
		e = explain_file(t, t->from, errno);
		return e == ERR_CORRUPT ? ERR_OK : e;
	}
	if (files_size(t->from, &t->bytes) != 0)
		t->bytes = 0;
	if ((r = files_begin(&f)) == 0) {
		r = add_readable(t, from, &f);
		ended = files_end(&f, r == 0);
		r = r == 0 ? ended : r;
	}
	close(from);
	return r == 0 ? ERR_OK : explain_file(t, t->to, r);
}

/* Of an offloaded one, the copy has what the bucket gave. */
static enum err
copy_remains(struct segment_transfer *t, struct manifest *next)
{
	struct files_part part = {.from = t->to, .step = sum_read, .arg = t};
	const enum err e = t->is_offloaded ? ERR_OK : copy_readable(t);
	int r;

	t->bytes = 0;
	if (e != ERR_OK || files_size(t->to, &t->bytes) != 0 || t->bytes == 0)
		return e;
	part.end = t->bytes;
	sha256_init(&t->sum);
	if ((r = files_read(&part)) != 0)
		return explain_file(t, t->to, r);
	manifest_set_sum(next, t->name, &t->sum);
	return ERR_OK;
}

static enum err
pass_damage(const struct segment_copy *c, struct segment_transfer *t)
{
	json_t *sentence = json_string(t->damage);
	struct env *env;

	/* The agent's segment checker may be able to mend it. */
	if (t->b->enter(t->b->arg, &env) == ERR_OK) {
		block_reader_put_failure(env, t->segment.first);
		t->b->leave(t->b->arg, ERR_OK);
	}
	if (c->next->damaged == NULL)
		c->next->damaged = json_object();
	json_object_set_new(c->next->damaged, t->name,
	    sentence != NULL ? sentence : json_string(t->name));
	return t->b->is_increment ? ERR_CORRUPT : copy_remains(t, c->next);
}

enum err
segment_copy_one(const struct segment_copy *c, const char *name)
{
	struct segment_transfer t = {.b = c->backup, .name = name};
	enum err e = ERR_OK;
	char *folder;

	if (manifest_length(c->next->segments, name) > 0 ||
	    json_object_get(c->next->damaged, name) != NULL)
		return ERR_OK;
	folder = manifest_folder(c->next, t.b->dir);
	t.from = xasprintf("%s/%s", t.b->data, name);
	t.to = xasprintf("%s/%s", folder, name);
	if (reuse_old(c, &t))
		manifest_copy_sum(c->next, c->old, name);
	else if ((e = copy_segment(&t, c->next)) == ERR_CORRUPT &&
		 t.damage != NULL)
		e = pass_damage(c, &t);
	if (e == ERR_OK && t.bytes > 0)
		manifest_set_length(&c->next->segments, name, t.bytes);
	free(t.damage);
	free(t.from);
	free(t.to);
	free(folder);
	return e;
}

bool
segment_copy_has_new_damage(const struct segment_copy *c)
{
	const json_t *before, *now;
	const char *name;
	json_t *sentence;

	if (c->old == NULL)
		return false;
	json_object_foreach(c->next->damaged, name, sentence) {
		before = json_object_get(c->old->sums, name);
		now = json_object_get(c->next->sums, name);
		if (json_object_get(c->old->damaged, name) == NULL ||
		    (before != NULL && !json_equal(before, now)))
			return true;
	}
	return false;
}

/* A files_each_f. */
static bool
list_segment(void *arg, const char *name)
{
	if (segment_file_is_named(name))
		json_array_append_new(arg, json_string(name));
	return true;
}

/* The names come first, since a busy store adds segments all the time. */
enum err
segment_copy_all(const struct segment_copy *c)
{
	struct backup *b = c->backup;
	json_t *names = json_array(), *name;
	const int r = files_each(b->data, list_segment, names);
	enum err e =
	    r == 0 ? ERR_OK : files_explain(b->why, sizeof(b->why), b->data, r);
	size_t i;

	for (i = 0; e == ERR_OK && (name = json_array_get(names, i)) != NULL;
	     i++)
		e = segment_copy_one(c, json_string_value(name));
	json_decref(names);
	return e;
}

void
segment_copy_estimate(const struct segment_copy *c)
{
	struct backup *b = c->backup;
	json_t *names = json_array();
	const char *name;
	bool is_new;
	uint64_t n;
	char *path;
	size_t i;

	files_each(b->data, list_segment, names);
	for (i = 0; i < json_array_size(names); i++) {
		name = json_string_value(json_array_get(names, i));
		is_new = c->old == NULL ||
			 manifest_length(c->old->segments, name) == 0;
		path = xasprintf("%s/%s", b->data, name);
		if ((is_new || !b->is_increment) && files_size(path, &n) == 0) {
			b->all += is_new ? n : 0;
			b->total += n;
		}
		free(path);
	}
	json_decref(names);
}

int
segment_copy_drop_others(const struct segment_copy *c)
{
	char *folder = manifest_folder(c->next, c->backup->dir);
	json_t *names = json_array();
	int r = files_each(folder, list_segment, names);
	const char *name;
	char *path;
	size_t i;

	for (i = 0; r == 0 && i < json_array_size(names); i++) {
		name = json_string_value(json_array_get(names, i));
		path = xasprintf("%s/%s", folder, name);
		if (manifest_length(c->next->segments, name) == 0)
			r = disposal_remove(path, PERMIT_INCREMENT);
		free(path);
	}
	json_decref(names);
	free(folder);
	return r;
}
