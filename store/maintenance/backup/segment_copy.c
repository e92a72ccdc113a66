#include "config.h"

#include <errno.h>
#include <jansson.h>
#include <nettle/sha2.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/files.h"
#include "store/bdb/segments/segment_file.h"
#include "store/maintenance/backup/backup.h"
#include "store/maintenance/backup/manifest.h"
#include "store/maintenance/backup/segment_copy.h"

#define CHECK_STEP_BYTES                                    \
	((uint64_t)1 << 20) /* between calls of on_progress \
			     */

/* One segment on its way. */
struct segment_transfer {
	struct backup *b;
	const char *name;
	char *from, *to;
	uint64_t bytes;
	uint64_t checked; /* bytes of it, when progress was last reported */
	struct sha256_ctx sum;
	char *damage; /* the first that was found; or NULL */
};

static bool
report_progress(struct backup *b)
{
	return b->on_progress == NULL || b->on_progress(b->arg, b);
}

/* A files_step_f. */
static bool
sum_read(void *arg, const void *bytes, size_t n)
{
	struct segment_transfer *t = arg;

	sha256_update(&t->sum, n, bytes);
	return report_progress(t->b);
}

/* A files_step_f. */
static bool
sum_copied(void *arg, const void *bytes, size_t n)
{
	struct segment_transfer *t = arg;

	t->b->bytes += n;
	return sum_read(t, bytes, n);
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
 * Whether the previous backup's file serves.  An increment trusts its length,
 * as with the tables.  A full backup links it into the new folder, and reads
 * it.
 */
static bool
reuse_old(const struct segment_copy *c, struct segment_transfer *t)
{
	char *folder, *path;
	bool is_reused;
	uint64_t n;

	if (c->old == NULL ||
	    (t->bytes = manifest_length(c->old->segments, t->name)) == 0)
		return false;
	if (c->old->folder == c->next->folder)
		return files_size(t->to, &n) == 0 && n == t->bytes;
	folder = manifest_folder(c->old, t->b->dir);
	path = xasprintf("%s/%s", folder, t->name);
	is_reused = link(path, t->to) == 0 && read_back(t, c->old) == 0;
	if (!is_reused)
		unlink(t->to);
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

	if (bytes_read - t->checked < CHECK_STEP_BYTES)
		return true;
	t->checked = bytes_read;
	return report_progress(t->b);
}

static enum err
check_source(struct segment_transfer *t)
{
	const struct segment_check check = {
	    .on_damage = note_damage, .proceed = keep_checking, .arg = t};
	struct backup *b = t->b;
	struct segment s;
	enum err e;

	if ((e = segment_file_describe(b->data, t->name, &s)) == ERR_OK)
		e = segment_file_check(b->data, &s, &check);
	if (t->damage != NULL)
		snprintf(b->why, sizeof(b->why), "The store is damaged: %s",
		    t->damage);
	else if (e == ERR_CORRUPT)
		snprintf(b->why, sizeof(b->why),
		    "The store is damaged: %s is missing, or has no valid "
		    "header.",
		    t->from);
	else if (e != ERR_OK)
		snprintf(b->why, sizeof(b->why), "%s cannot be checked: %s.",
		    t->from, err_text(e));
	return e;
}

static enum err
copy_segment(struct segment_transfer *t, struct manifest *next)
{
	struct files_part part = {.from = t->from,
	    .to = t->to,
	    .step = sum_copied,
	    .arg = t,
	    .fault = t->from};
	struct backup *b = t->b;
	int r;

	sha256_init(&t->sum);
	if ((r = files_size(t->from, &part.end)) != 0 ||
	    (r = files_copy(&part)) != 0)
		return files_explain(b->why, sizeof(b->why), part.fault, r);
	t->bytes = part.end;
	manifest_set_sum(next, t->name, &t->sum);
	if ((r = read_back(t, next)) == 0)
		return ERR_OK;
	if (r != EBADMSG)
		return files_explain(b->why, sizeof(b->why), t->to, r);
	snprintf(b->why, sizeof(b->why),
	    "The copy failed verification: %s differs from what was written.",
	    t->to);
	return ERR_CORRUPT;
}

enum err
segment_copy_one(const struct segment_copy *c, const char *name)
{
	struct segment_transfer t = {.b = c->backup, .name = name};
	enum err e = ERR_OK;
	char *folder;

	if (manifest_length(c->next->segments, name) > 0)
		return ERR_OK;
	folder = manifest_folder(c->next, t.b->dir);
	t.from = xasprintf("%s/%s", t.b->data, name);
	t.to = xasprintf("%s/%s", folder, name);
	if (reuse_old(c, &t))
		manifest_copy_sum(c->next, c->old, name);
	else if ((e = check_source(&t)) == ERR_OK)
		e = copy_segment(&t, c->next);
	if (e == ERR_OK)
		manifest_set_length(&c->next->segments, name, t.bytes);
	free(t.damage);
	free(t.from);
	free(t.to);
	free(folder);
	return e;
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

uint64_t
segment_copy_estimate(const struct segment_copy *c)
{
	json_t *names = json_array();
	uint64_t all = 0, n;
	const char *name;
	char *path;
	size_t i;

	files_each(c->backup->data, list_segment, names);
	for (i = 0; i < json_array_size(names); i++) {
		name = json_string_value(json_array_get(names, i));
		if (c->old != NULL &&
		    manifest_length(c->old->segments, name) > 0)
			continue;
		path = xasprintf("%s/%s", c->backup->data, name);
		if (files_size(path, &n) == 0)
			all += n;
		free(path);
	}
	json_decref(names);
	return all;
}

int
segment_copy_drop_others(const struct segment_copy *c)
{
	char *folder = manifest_folder(c->next, c->backup->dir);
	json_t *names = json_array();
	int r = files_each(folder, list_segment, names);
	const char *name;
	size_t i;

	for (i = 0; r == 0 && i < json_array_size(names); i++) {
		name = json_string_value(json_array_get(names, i));
		if (manifest_length(c->next->segments, name) == 0)
			r = files_remove(folder, name);
	}
	json_decref(names);
	free(folder);
	return r;
}
