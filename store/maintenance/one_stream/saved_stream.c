#include "config.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/maintenance/one_stream/saved_stream.h"
#include "store/maintenance/one_stream/stored_events.h"
#include "store/maintenance/scratch/scratch_store.h"
#include "store/read/stream.h"

#define FILE_NAME "stream"

#define EVENTS_PER_CHECK 64 /* of the disk's room */

/*
 * The file has this head, and then parts: the metadata, the two lists of roles
 * of each right, and the events' records.
 */
struct head {
	struct saved_facts facts;
	struct stream_terms terms; /* its pointers mean nothing */
};

/* It precedes each part. */
struct part {
	int64_t number; /* of an event */
	uint64_t bytes;
};

struct saving {
	const struct scratch_store *scratch;
	struct head head;
	FILE *file;
};

static void
put_part(FILE *file, int64_t number, struct slice bytes)
{
	const struct part part = {number, bytes.n};

	fwrite(&part, sizeof(part), 1, file);
	if (bytes.n > 0)
		fwrite(bytes.p, 1, bytes.n, file);
}

/* A position stands for the time of its event. */
static int64_t
choose_moment(const struct scratch_store *s, const struct event *last)
{
	if (s->request.repository == NULL)
		return s->request.restore.at;
	if (s->plan.target.kind == RESTORE_LATEST)
		return clock_now_ticks();
	return s->plan.target.kind == RESTORE_TIME ? s->plan.target.value
						   : last->created;
}

/* A txn_body_f.  A rewind may have added events beyond the restored ones. */
static enum err
read_head(struct txn *tx, void *arg)
{
	struct saving *s = arg;
	const uint64_t end = s->scratch->request.end;
	const struct stream_walk back = {
	    .from = end > 0 ? end : EVENT_POSITION_END,
	    .n = 1,
	    .is_back = true};
	struct saved_facts *f = &s->head.facts;
	struct backup_state backup;
	struct page *pg = page_new();
	enum err e = stream_walk(tx, &back, pg);

	if (e == ERR_OK && page_count(pg) > 0) {
		f->end = page_entry(pg, 0)->event.position + 1;
		f->moment =
		    choose_moment(s->scratch, &page_entry(pg, 0)->event);
	}
	page_free(&pg);
	if (e != ERR_OK || (e = tbl_backup_get(tx, &backup)) != ERR_OK)
		return e;
	f->lists_erasures = backup.store != 0;
	f->keeps_erasures = backup.location != 0; /* 0.5 has neither */
	if (s->scratch->request.repository != NULL)
		f->reach = backup_reach_of(&s->scratch->request.followed);
	return stream_terms_read(tx, &s->head.terms);
}

static enum err
put_terms(struct saving *s)
{
	const struct stream_terms *t = &s->head.terms;
	json_t *lists;
	char *text;
	int i;

	put_part(s->file, 0, buf_slice(&t->document));
	for (i = 0; i < RIGHTS; i++) {
		lists = json_pack("[O, O*]", t->roles[i], t->policy_roles[i]);
		text = json_dumps(lists, JSON_COMPACT);
		json_decref(lists);
		if (text == NULL)
			return ERR_NO_MEMORY;
		put_part(s->file, 0, slice_str(text));
		free(text);
	}
	return ERR_OK;
}

static enum err
put_event(struct saving *s, const struct event *ev)
{
	struct saved_facts *f = &s->head.facts;
	struct new_event ne;
	const enum err e = new_event_init(&ne, ev);

	if (e != ERR_OK)
		return e;
	new_event_place(&ne, ev->position, ev->created);
	put_part(s->file, ev->number, slice(ne.record, ne.record_len));
	new_event_fini(&ne);
	if (f->events == 0)
		f->first = ev->number;
	f->oldest = f->events == 0 ? ev->created : MIN(f->oldest, ev->created);
	return ++f->events % EVENTS_PER_CHECK != 0 ||
		       scratch_folder_has_room(&s->scratch->folder)
		   ? ERR_OK
		   : ERR_DISK_FULL;
}

static enum err
put_events(struct saving *s, struct env *env)
{
	const struct stream_terms *t = &s->head.terms;
	const struct settings_limits limits =
	    settings_limits(&t->real, t->last, s->head.facts.moment);
	struct stored_events w = {
	    .env = env, .stream = t->name, .from = limits.first};
	const struct event *ev;
	enum err e = t->is_tombstoned ? ERR_NO_EVENT : ERR_OK;

	while (e == ERR_OK && (e = stored_events_next(&w, &ev)) == ERR_OK)
		if (ev->created >= limits.oldest)
			e = put_event(s, ev);
	s->head.facts.stand_ins = w.stand_ins;
	stored_events_fini(&w);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* A scratch_read_f. */
static enum err
save_stream(struct env *env, void *arg)
{
	struct saving *s = arg;
	const int fd = files_open(s->scratch->folder.path, FILE_NAME);
	enum err e;

	if (fd < 0 || (s->file = fdopen(fd, "w")) == NULL) {
		if (fd >= 0)
			close(fd);
		return ERR_IO;
	}
	fseeko(s->file, sizeof(s->head), SEEK_SET);
	if ((e = txn_run_once(env, TXN_READ, read_head, s)) == ERR_OK &&
	    (e = put_terms(s)) == ERR_OK &&
	    (e = put_events(s, env)) == ERR_OK &&
	    (fseeko(s->file, 0, SEEK_SET) != 0 ||
		fwrite(&s->head, sizeof(s->head), 1, s->file) != 1 ||
		fflush(s->file) != 0 || ferror(s->file)))
		e = errno == ENOSPC ? ERR_DISK_FULL : ERR_IO;
	fclose(s->file);
	return e;
}

enum err
saved_stream_write(struct scratch_store *scratch, struct slice stream)
{
	struct saving s = {.scratch = scratch, .head.terms.name = stream};
	const enum err e = scratch_store_read(scratch, save_stream, &s);

	stream_terms_fini(&s.head.terms);
	return e;
}

static enum err
get_part(FILE *file, struct buf *bytes, int64_t *number)
{
	struct part part;
	char *room;

	buf_reset(bytes);
	if (fread(&part, sizeof(part), 1, file) != 1)
		return ferror(file) ? ERR_IO : ERR_NO_EVENT;
	*number = part.number;
	if (part.bytes == 0)
		return ERR_OK;
	if (part.bytes > PAGE_MAX_BYTES)
		return ERR_IO;
	if ((room = buf_room(bytes, part.bytes)) == NULL)
		return ERR_NO_MEMORY;
	if (fread(room, 1, part.bytes, file) != part.bytes)
		return ERR_IO;
	buf_end(bytes, room + part.bytes);
	return ERR_OK;
}

static bool
get_terms(struct saved_stream *s, const struct stream_terms *saved)
{
	struct stream_terms *t = &s->terms;
	int64_t unused;
	json_t *lists;
	int i;

	*t = (struct stream_terms){.is_tombstoned = saved->is_tombstoned,
	    .first = saved->first,
	    .last = saved->last,
	    .own = saved->own,
	    .real = saved->real};
	t->own.acl = t->real.acl = slice("", 0);
	memcpy(t->sources, saved->sources, sizeof(t->sources));
	if (get_part(s->file, &t->document, &unused) != ERR_OK)
		return false;
	for (i = 0; i < RIGHTS; i++) {
		if (get_part(s->file, &s->record, &unused) != ERR_OK ||
		    (lists = json_loadb(s->record.p, s->record.n, 0, NULL)) ==
			NULL)
			return false;
		t->roles[i] = json_incref(json_array_get(lists, 0));
		t->policy_roles[i] = json_incref(json_array_get(lists, 1));
		json_decref(lists);
	}
	return true;
}

enum err
saved_stream_open(struct saved_stream *s, const char *dir)
{
	char *path = xasprintf("%s/" FILE_NAME, dir);
	struct head head;

	*s = (struct saved_stream){.file = fopen(path, "re")};
	free(path);
	if (s->file == NULL || fread(&head, sizeof(head), 1, s->file) != 1 ||
	    !get_terms(s, &head.terms))
		return ERR_IO;
	s->facts = head.facts;
	s->events_at = ftello(s->file);
	return ERR_OK;
}

void
saved_stream_close(struct saved_stream *s)
{
	if (s->file != NULL)
		fclose(s->file);
	s->file = NULL;
	stream_terms_fini(&s->terms);
	buf_fini(&s->record);
}

enum err
saved_stream_first(struct saved_stream *s, struct event *ev)
{
	return fseeko(s->file, s->events_at, SEEK_SET) == 0
		   ? saved_stream_next(s, ev)
		   : ERR_IO;
}

enum err
saved_stream_next(struct saved_stream *s, struct event *ev)
{
	int64_t number = 0;
	enum err e = get_part(s->file, &s->record, &number);

	if (e == ERR_OK && event_decode(ev, buf_slice(&s->record)) != ERR_OK)
		e = ERR_IO;
	ev->number = number;
	return e;
}
