#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/aside_folder.h"
#include "lib/files/files.h"
#include "lib/files/lease.h"
#include "lib/files/owner.h"
#include "lib/spawn.h"
#include "lib/terminal/text.h"
#include "rillctl/client/stopped_store.h"
#include "store/bdb/env.h"
#include "store/bdb/layout2/layout2.h"
#include "store/bdb/tables/counters.h"
#include "store/events/block.h"
#include "store/maintenance/backup/restore.h"
#include "store/maintenance/continuous_backup/fetcher.h"
#include "store/maintenance/export/event_line.h"
#include "store/maintenance/stray_segments.h"
#include "store/maintenance/verify.h"
#include "store/process/custody.h"
#include "store/read/stream.h"

#define CACHE_BYTES ((size_t)64 << 20)
#define GRACE_MS    1000
#define PAGE_EVENTS 256

/* In the pipe, before the stream's name and the event's record. */
struct piped_event {
	int64_t number;
	uint64_t name_bytes, record_bytes;
};

struct folder_reader {
	FILE *pipe;
	struct page *page;
	uint64_t position;
	size_t page_events;
};

/* A txn_body_f. */
static enum err
read_next_page(struct txn *tx, void *arg)
{
	struct folder_reader *r = arg;

	page_reset(r->page);
	return stream_all(tx, r->position, r->page_events, r->page);
}

static enum err
pipe_record(FILE *out, const struct block_record *r)
{
	const struct piped_event head = {r->number, r->stream.n, r->event.n};

	fwrite(&head, sizeof(head), 1, out);
	fwrite(r->stream.p, 1, r->stream.n, out);
	fwrite(r->event.p, 1, r->event.n, out);
	return ferror(out) ? ERR_IO : ERR_OK;
}

/* An event_line_f, for a FILE. */
static enum err
pipe_event(void *out, const struct event_line *l)
{
	const struct event *ev = &l->event;
	struct new_event encoded;
	enum err e = new_event_init(&encoded, ev);

	if (e != ERR_OK)
		return e;
	new_event_place(&encoded, ev->position, ev->created);
	e = pipe_record(
	    out, &(struct block_record){.number = ev->number,
		     .stream = l->stream,
		     .event = slice(encoded.record, encoded.record_len)});
	new_event_fini(&encoded);
	return e;
}

static enum err
pipe_entry(struct folder_reader *r, const struct entry *entry)
{
	r->position = entry->event.position + 1;
	return pipe_event(r->pipe, &(struct event_line){.stream = entry->stream,
				       .event = entry->event});
}

static enum err
pipe_all_events(struct env *env, FILE *out)
{
	struct folder_reader r = {out, page_new(), 0, PAGE_EVENTS};
	enum err e;
	size_t i;

	do {
		while ((e = txn_run_once(env, TXN_READ, read_next_page, &r)) ==
			   ERR_TOO_LARGE &&
		       r.page_events > 1)
			r.page_events /= 2;
		for (i = 0; e == ERR_OK && i < page_count(r.page); i++)
			e = pipe_entry(&r, page_entry(r.page, i));
	} while (e == ERR_OK && page_count(r.page) > 0);
	page_free(&r.page);
	return e;
}

static enum err
pipe_with_backup(struct env *env, const struct conf *conf, FILE *out)
{
	char why[BUCKET_WHY_SIZE];
	struct fetcher *fetcher;
	enum err e;

	if (fetcher_open(&fetcher, env_dir(env), conf, why) != ERR_OK)
		ctl_text_complain(why);
	if (fetcher != NULL)
		fetcher_attach(fetcher, env, NULL);
	e = pipe_all_events(env, out);
	fetcher_stop(&fetcher);
	return e;
}

static void
report_missing_table(void *arg, const char *sentence)
{
	(void)arg;
	ctl_text_fail(0, "%s", sentence);
}

static bool
pipe_store(const char *dir, const struct conf *conf, FILE *out)
{
	const struct env_options options = {.dir = dir,
	    .cache_bytes = CACHE_BYTES,
	    .recover = true,
	    .sync = true};
	struct verify check = {.on_fault = report_missing_table};
	char why[STRAY_WHY_SIZE];
	struct env *env = NULL;
	uint64_t end;
	enum err e;

	if (!verify_tables_exist(dir, &check))
		return false;
	if ((e = env_open(&env, &options)) == ERR_OK &&
	    (e = tbl_counters_check(env, &end)) == ERR_OK &&
	    (e = stray_segments_check(env, why)) == ERR_CORRUPT)
		ctl_text_fail(0, "%s", why);
	if (e == ERR_OK)
		e = pipe_with_backup(env, conf, out);
	env_close(&env);
	if (e != ERR_OK && !ferror(out))
		ctl_text_fail(0, "cannot read %s: %s", dir, err_text(e));
	return e == ERR_OK;
}

/* It stays as it is, so that the old version can still open it. */
static bool
pipe_old_store(const char *dir, FILE *out)
{
	struct layout2 *old = layout2_new(dir);
	struct layout2_row row = {.table = LAYOUT2_ALL};
	struct block_record record;
	enum err e;

	if ((e = layout2_recover(old, CACHE_BYTES, false)) == ERR_OK &&
	    (e = layout2_open(old)) == ERR_OK)
		e = layout2_seek(old, &row, slice("", 0));
	while (e == ERR_OK &&
	       (e = layout2_read_event(old, &row, &record)) == ERR_OK &&
	       (e = pipe_record(out, &record)) == ERR_OK)
		e = layout2_next(old, &row);
	if (e != ERR_NO_EVENT && !ferror(out))
		ctl_text_complain(layout2_why(old));
	layout2_free(&old);
	return e == ERR_NO_EVENT;
}

/* Those that a member has set aside after a power failure. */
static bool
pipe_lone_events(const char *dir, FILE *out)
{
	char *path = xasprintf("%s/" SET_ASIDE_EVENTS, dir);
	struct buf lines = {0};
	const int error = files_load(path, &lines);
	const enum err e =
	    error == 0 ? event_line_each(buf_slice(&lines), pipe_event, out)
		       : ERR_IO;

	if (e != ERR_OK && !ferror(out))
		ctl_text_fail(0, "cannot read %s: %s", path,
		    error != 0 ? strerror(error) : err_text(e));
	buf_fini(&lines);
	free(path);
	return e == ERR_OK && fflush(out) == 0;
}

static bool
pipe_in_custody(struct custody *custody, const char *dir,
    const struct conf *conf, FILE *out)
{
	enum err e;

	if (custody_claim(custody) != ERR_OK)
		return ctl_text_fail(
		    false, "%s is in use; stop its node first", dir);
	if ((e = custody_seize(custody, GRACE_MS)) != ERR_OK)
		return ctl_text_fail(
		    false, "cannot read %s: %s", dir, err_text(e));
	return (layout2_is_in(dir) ? pipe_old_store(dir, out)
				   : pipe_store(dir, conf, out)) &&
	       fflush(out) == 0;
}

/* The child's work. */
static bool
pipe_folder(const char *dir, const struct conf *conf, FILE *out)
{
	struct custody *custody;
	bool is_piped;

	if (files_have(dir, SET_ASIDE_EVENTS))
		return pipe_lone_events(dir, out);
	if (restore_is_unfinished(dir))
		return ctl_text_fail(
		    false, "%s: a restore did not finish", dir);
	if (lease_needs_takeover(dir))
		return ctl_text_fail(false, LEASE_NEEDS_TAKEOVER, dir);
	file_owner_adopt(dir);
	if (custody_open(&custody, dir) != ERR_OK)
		return ctl_text_fail(false,
		    "%s: %s; the folder must be writable, since its store is "
		    "recovered first",
		    dir, strerror(errno));
	is_piped = pipe_in_custody(custody, dir, conf, out);
	custody_close(&custody);
	return is_piped;
}

bool
ctl_stopped_store_open(
    struct ctl_stopped_store *s, const char *dir, const struct conf *conf)
{
	FILE *out;
	int fds[2];

	if (pipe2(fds, O_CLOEXEC) != 0)
		return ctl_text_fail(false, "pipe: %s", strerror(errno));
	if ((s->child = spawn_fork(0)) == 0) {
		signal(SIGPIPE, SIG_IGN); /* so that it closes the store */
		close(fds[0]);
		out = fdopen(fds[1], "w");
		_exit(out != NULL && pipe_folder(dir, conf, out)
			  ? EXIT_SUCCESS
			  : EXIT_FAILURE);
	}
	if ((s->pipe = s->child < 0 ? NULL : fdopen(fds[0], "r")) == NULL) {
		ctl_text_fail(0, "cannot read %s: %s", dir, strerror(errno));
		close(fds[0]);
	}
	close(fds[1]);
	return s->pipe != NULL;
}

/* Returns whether the child has read all events. */
static bool
reap_reader(struct ctl_stopped_store *s)
{
	int status = 0;
	bool has_ended;

	fclose(s->pipe);
	has_ended = waitpid(s->child, &status, 0) == s->child;
	s->child = 0;
	if (WIFSIGNALED(status))
		ctl_text_fail(0, "the process that read the store died: %s",
		    strsignal(WTERMSIG(status)));
	return has_ended && status == 0;
}

enum err
ctl_stopped_store_next(
    struct ctl_stopped_store *s, struct event_line *l, struct buf *memory)
{
	struct piped_event head;
	char *bytes;
	size_t n;

	if (fread(&head, sizeof(head), 1, s->pipe) != 1)
		return reap_reader(s) ? ERR_NO_EVENT : ERR_IO;
	n = head.name_bytes + head.record_bytes;
	buf_reset(memory);
	if ((bytes = buf_room(memory, n)) == NULL) {
		ctl_text_fail(0, "out of memory");
		return ERR_IO;
	}
	*l = (struct event_line){.stream = slice(bytes, head.name_bytes)};
	if (fread(bytes, 1, n, s->pipe) != n ||
	    event_decode(&l->event,
		slice(bytes + head.name_bytes, head.record_bytes)) != ERR_OK)
		return ERR_IO;
	buf_end(memory, bytes + n);
	l->event.number = head.number;
	return ERR_OK;
}

void
ctl_stopped_store_close(struct ctl_stopped_store *s)
{
	if (s->child != 0)
		reap_reader(s);
}
