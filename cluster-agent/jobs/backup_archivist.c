#include "config.h"

#include <assert.h>
#include <jansson.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "cluster-agent/jobs/backup_archivist.h"
#include "cluster-agent/mark.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/logging/log.h"
#include "lib/mutex.h"
#include "store/maintenance/backup/backup.h"
#include "store/maintenance/checkpoint_keeper.h"
#include "store/process/background_job.h"
#include "store/process/store.h"

struct archivist {
	const struct conf *conf;
	struct env *env;
	struct store *store; /* NULL: alone */
	struct keeper *keeper;
	struct mutex inside; /* held while the store is visited */
	atomic_bool is_stopping, has_finished;
	struct mutex mutex; /* guards what follows */
	pthread_cond_t changed;
	bool is_yielded;
	bool is_running; /* or just asked for */
	bool full;
	int64_t begun; /* ticks */
	bool is_increment;
	uint64_t bytes, all;
	json_t *last; /* NULL: there was none */
};

static json_t *
time_text(int64_t ticks)
{
	char text[CLOCK_TEXT_SIZE];

	clock_print(text, ticks);
	return json_string(text);
}

static void
read_last(struct archivist *a)
{
	char *path = xasprintf("%s/" DATA_BACKED_UP, a->conf->data);

	a->last = json_load_file(path, JSON_REJECT_DUPLICATES, NULL);
	if (!json_is_object(a->last)) {
		json_decref(a->last);
		a->last = NULL;
	}
	free(path);
}

/* A backup_progress_f. */
static bool
show_progress(void *arg, const struct backup *b)
{
	struct archivist *a = arg;
	bool go_on;

	mutex_lock(&a->mutex);
	a->is_increment = b->is_increment;
	a->bytes = b->bytes;
	a->all = b->all;
	go_on = !a->is_stopping;
	mutex_unlock(&a->mutex);
	return go_on && (a->store == NULL || store_is_open(a->store));
}

/* A backup_enter_f.  It lets nobody in once the archivist is stopping. */
static enum err
enter_store(void *arg, struct env **env)
{
	struct archivist *a = arg;
	struct store *st = a->store;
	enum err e = ERR_OK;

	mutex_lock(&a->inside);
	*env = a->env;
	if (a->is_stopping)
		e = ERR_UNAVAILABLE;
	else if (st != NULL)
		e = store_enter(st, store_deadline(st), env);
	if (e != ERR_OK)
		mutex_unlock(&a->inside);
	return e;
}

/* A backup_leave_f. */
static void
leave_store(void *arg, enum err e)
{
	struct archivist *a = arg;

	if (a->store != NULL)
		store_exit(a->store, e);
	mutex_unlock(&a->inside);
}

/* When this is stopping, the keeper may be gone, and removes no logs. */
static void
release_logs(struct archivist *a)
{
	mutex_lock(&a->inside);
	if (!a->is_stopping)
		keeper_release_logs(a->keeper);
	mutex_unlock(&a->inside);
}

static void
log_backup(const struct backup *b, enum err e)
{
	if (e == ERR_OK)
		log_info("backup", "%s: %s, bytes=%llu%s%s", b->dir,
		    b->is_increment ? "increment" : "full",
		    (unsigned long long)b->bytes, b->why[0] == '\0' ? "" : ": ",
		    b->why);
	else
		log_warn(
		    "backup", "%s%s", b->is_damaged ? "" : "aborted: ", b->why);
}

static void
log_damage(void *arg, const char *sentence)
{
	(void)arg;
	log_error("backup", "%s", sentence);
}

/* For /metrics: a failure must not hide how old the last good backup is. */
static void
keep_last_success(struct archivist *a, json_t *failure)
{
	bool had_failed;

	mutex_lock(&a->mutex);
	had_failed = json_is_string(json_object_get(a->last, "error"));
	json_object_set(failure, "lastSuccessAt",
	    json_object_get(a->last, had_failed ? "lastSuccessAt" : "endedAt"));
	mutex_unlock(&a->mutex);
}

/*
 * A backup has ended now, our own or another's, which may do so while ours goes
 * on.  Takes why over: null, or a sentence.
 */
static void
conclude(struct archivist *a, const struct archivist_note *n, json_t *why,
    bool is_own)
{
	json_t *last = json_pack("{s:o, s:o, s:b, s:I, s:o}", "begunAt",
	    time_text(n->begun), "endedAt", time_text(clock_now_ticks()),
	    "isIncrement", n->is_increment, "bytes", (json_int_t)n->bytes,
	    "error", why);

	if (json_is_string(why))
		keep_last_success(a, last);
	mark_note(a->conf->data, DATA_BACKED_UP, json_incref(last), "backup");
	mutex_lock(&a->mutex);
	json_decref(a->last);
	a->last = last;
	a->is_running = a->is_running && !is_own;
	mutex_unlock(&a->mutex);
}

static void
make_backup(struct archivist *a)
{
	struct backup b = {.enter = enter_store,
	    .leave = leave_store,
	    .data = a->conf->data,
	    .dir = a->conf->backup_folder,
	    .full = a->full,
	    .may_replace = true,
	    .on_progress = show_progress,
	    .on_damage = log_damage,
	    .arg = a};
	json_t *why = json_null();
	enum err e;

	keeper_hold_logs(a->keeper);
	e = backup_run(&b);
	release_logs(a);
	log_backup(&b, e);
	/* What was cut off within a character is no string. */
	if (e != ERR_OK && (why = json_string(b.why)) == NULL)
		why = json_string(err_text(e));
	conclude(a,
	    &(struct archivist_note){.begun = a->begun,
		.is_increment = b.is_increment,
		.bytes = b.bytes},
	    why, true);
}

enum err
archivist_step(struct background_job *job)
{
	struct archivist *a = job->arg;

	mutex_lock(&a->mutex);
	while (!a->is_stopping && !a->is_running)
		mutex_wait(&a->mutex, &a->changed);
	mutex_unlock(&a->mutex);
	if (!a->is_stopping)
		make_backup(a);
	return ERR_OK;
}

void
archivist_interrupt(void *archivist)
{
	struct archivist *a = archivist;

	mutex_lock(&a->mutex);
	a->is_stopping = true;
	pthread_cond_broadcast(&a->changed);
	mutex_unlock(&a->mutex);
}

void
archivist_finish(struct background_job *job)
{
	((struct archivist *)job->arg)->has_finished = true;
}

struct archivist *
archivist_new(const struct conf *conf, struct env *env, struct store *store,
    struct keeper *keeper)
{
	struct archivist *a = xcalloc(1, sizeof(*a));

	a->conf = conf;
	a->env = env;
	a->store = store;
	a->keeper = keeper;
	read_last(a);
	mutex_init(&a->inside);
	mutex_init(&a->mutex);
	clock_cond_init(&a->changed);
	return a;
}

void
archivist_free(struct archivist **ap)
{
	struct archivist *a = *ap;

	if (a == NULL)
		return;
	*ap = NULL;
	if (a->has_finished) {
		pthread_cond_destroy(&a->changed);
		mutex_fini(&a->mutex);
		mutex_fini(&a->inside);
		json_decref(a->last);
		free(a);
		return;
	}
	/* It is left to hang; enter_store() keeps it from the store. */
	log_warn("backup", "%s is not responding; abandoning the backup",
	    a->conf->backup_folder);
	mutex_lock(&a->inside);
	mutex_unlock(&a->inside);
}

enum err
archivist_ask(struct archivist *a, bool full)
{
	enum err e = ERR_OK;

	if (a->conf->backup_folder == NULL)
		return ERR_INVALID;
	mutex_lock(&a->mutex);
	if (a->is_running) {
		e = ERR_TAKEN;
	} else if (a->is_yielded) {
		e = ERR_BUSY;
	} else {
		a->is_running = true;
		a->full = full;
		a->begun = clock_now_ticks();
		a->is_increment = false;
		a->bytes = a->all = 0;
		pthread_cond_broadcast(&a->changed);
	}
	mutex_unlock(&a->mutex);
	return e;
}

static json_t *
describe_running(const struct archivist *a)
{
	json_t *all =
	    a->all > 0 ? json_integer((json_int_t)a->all) : json_null();

	assert(mutex_is_held(&a->mutex));
	return json_pack("{s:o, s:b, s:I, s:o}", "begunAt", time_text(a->begun),
	    "isIncrement", a->is_increment, "bytes", (json_int_t)a->bytes,
	    "bytesExpected", all);
}

json_t *
archivist_report(struct archivist *a)
{
	json_t *report;

	mutex_lock(&a->mutex);
	report = json_pack("{s:s?, s:o, s:O?}", "folder",
	    a->conf->backup_folder, "running",
	    a->is_running ? describe_running(a) : json_null(), "last", a->last);
	mutex_unlock(&a->mutex);
	return report;
}

bool
archivist_yield(struct archivist *a)
{
	bool yields;

	mutex_lock(&a->mutex);
	if ((yields = !a->is_running && !a->is_yielded))
		a->is_yielded = true;
	mutex_unlock(&a->mutex);
	return yields;
}

void
archivist_resume(struct archivist *a)
{
	mutex_lock(&a->mutex);
	assert(a->is_yielded);
	a->is_yielded = false;
	mutex_unlock(&a->mutex);
}

void
archivist_note(struct archivist *a, const struct archivist_note *n)
{
	conclude(a, n, n->error != NULL ? json_string(n->error) : json_null(),
	    false);
}
