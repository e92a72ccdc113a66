#include "config.h"

#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/jobs/tidier.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/log.h"
#include "store/bdb/tables/move.h"

#define TIDY_MS       5000
#define NOTE_EVERY_MS 10000
#define IDLE_STEPS    5 /* until files are made smaller */

void
tidier_begin(struct tidier *t)
{
	char *path = xasprintf("%s/" DATA_TIDIED, t->dir);
	json_t *line = json_load_file(path, 0, NULL);
	json_int_t position = 0, pages = 0;

	if (line != NULL &&
	    json_unpack(line, "{s:I, s:I}", "position", &position, "pages",
		&pages) == 0 &&
	    position >= 0 && pages >= 0) {
		t->tidy.position = t->noted = (uint64_t)position;
		t->tidy.pages = (uint64_t)pages;
	}
	json_decref(line);
	free(path);
	t->noted_ms = clock_mono_ms();
}

static void
write_tidied(struct tidier *t)
{
	char *path = xasprintf("%s/" DATA_TIDIED, t->dir);
	json_t *line = json_pack("{s:I, s:I}", "position",
	    (json_int_t)t->tidy.position, "pages", (json_int_t)t->tidy.pages);

	if (json_dump_file(line, path, JSON_COMPACT) != 0)
		log_warn("tidy", "writing %s: %s", path, strerror(errno));
	json_decref(line);
	free(path);
	t->noted = t->tidy.position;
	t->noted_ms = clock_mono_ms();
}

/* Log what a step came to, but not the same thing each second. */
static void
log_tidying(struct tidier *t, enum err e)
{
	bool is_known = e == t->outcome;

	t->outcome = e;
	/* The agent stops, or somebody else says so. */
	if (!is_known && e != ERR_OK && e != ERR_UNAVAILABLE &&
	    e != ERR_RECOVERY && e != ERR_DISK_FULL && e != ERR_BUSY)
		log_warn("tidy", "aborted: %s", err_text(e));
}

/* Tidy what was appended since the last time, for at most TIDY_MS. */
static enum err
tidy_on(struct tidier *t)
{
	int64_t end = clock_mono_ms() + TIDY_MS;
	bool is_tidy = tbl_move_is_loading(t->env); /* then it can wait */
	enum err e = ERR_OK;

	while (e == ERR_OK && !is_tidy && clock_mono_ms() < end)
		e = tidy_run(t->env, &t->tidy, &is_tidy);
	log_tidying(t, e);
	return e;
}

void
tidier_step(struct tidier *t)
{
	uint64_t before = t->tidy.position, pages;
	enum err e = tidy_on(t);

	t->idle_steps = t->tidy.position == before ? t->idle_steps + 1 : 0;
	if (e == ERR_OK && t->idle_steps >= IDLE_STEPS &&
	    tidy_may_shrink(t->env, &t->tidy)) {
		pages = t->tidy.pages;
		e = tidy_shrink(t->env, &t->tidy);
		log_tidying(t, e);
		log_debug("tidy", "empty pages=%llu released: %s",
		    (unsigned long long)pages, err_text(e));
		write_tidied(t);
		t->idle_steps = 0;
	}
	if (t->tidy.position != t->noted &&
	    (t->idle_steps > 0 ||
		clock_mono_ms() >= t->noted_ms + NOTE_EVERY_MS))
		write_tidied(t);
}

void
tidier_end(struct tidier *t)
{
	if (t->tidy.position != t->noted)
		write_tidied(t);
}
