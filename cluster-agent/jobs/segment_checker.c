#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <sys/stat.h>

#include "cluster-agent/cluster.h"
#include "cluster-agent/jobs/segment_checker.h"
#include "cluster-agent/mark.h"
#include "lib/alloc.h"
#include "lib/backoff.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "lib/mutex.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/tables/segments.h"
#include "store/maintenance/mend.h"
#include "store/process/background_job.h"

#define TOPIC "check"

#define BYTES_PER_MS   8192 /* 700 GB a day */
#define MIN_PAUSE_MS   10
#define ROUND_MS       (INT64_C(24) * 60 * 60 * 1000)
#define NOTE_EVERY_MS  10000
#define FIRST_RETRY_MS 1000 /* of mending; it doubles */
#define MAX_RETRY_MS   60000
#define MAX_LINES      10 /* about one file */

/* Only the checker's thread adds and removes them, with the mutex. */
struct damaged {
	TAILQ_ENTRY(damaged) link;
	struct segment segment;
	struct timespec
	    changed; /* the file, before it was checked; 0: missing */
	bool has_lost_events, is_all_lost;

	/* The mending thread's, with the mutex. */
	int64_t mend_ms;
	unsigned int attempts;
};

struct segment_checker {
	struct env *env;
	const char *dir;
	struct cluster *cluster;
	uint64_t position; /* of the round */
	int64_t round_ms;  /* when it began, or begins */
	int64_t noted_ms;  /* when the position was last written down */
	atomic_uint mended;
	struct background_job *job; /* of the step in progress */
	struct mutex mutex;
	TAILQ_HEAD(damaged_list, damaged) damaged;
};

/* The check of one file. */
struct inspection {
	struct segment_checker *checker;
	struct damaged found;
	int64_t start_ms;
	char *sentences[MAX_LINES];
	size_t n;
};

struct lookup {
	uint64_t position;
	struct segment *segment;
};

static enum err
look_up(struct txn *tx, void *arg)
{
	const struct lookup *l = arg;

	return tbl_segments_find(tx, l->position, l->segment);
}

/* ERR_NO_EVENT: no closed segment has the position. */
static enum err
find_segment(struct segment_checker *c, uint64_t position, struct segment *s)
{
	return txn_run_once(
	    c->env, TXN_READ, look_up, &(struct lookup){position, s});
}

static struct timespec
find_change(const struct segment_checker *c, const struct segment *s)
{
	char name[SEGMENT_NAME_SIZE], *path;
	struct stat st;
	int r;

	segment_file_name(name, s);
	path = xasprintf("%s/%s", c->dir, name);
	r = stat(path, &st);
	free(path);
	return r == 0 ? st.st_ctim : (struct timespec){0};
}

static void
note_damaged(const struct segment_checker *c)
{
	char name[SEGMENT_NAME_SIZE];
	const struct damaged *d;
	json_t *list;

	if (TAILQ_EMPTY(&c->damaged)) {
		files_remove(c->dir, DATA_DAMAGED);
		return;
	}
	list = json_array();
	TAILQ_FOREACH(d, &c->damaged, link)
	{
		segment_file_name(name, &d->segment);
		json_array_append_new(
		    list, json_pack("{s:s, s:I}", "file", name, "position",
			      (json_int_t)d->segment.first));
	}
	mark_note(c->dir, DATA_DAMAGED, list, TOPIC);
}

static struct damaged *
find_damaged(const struct segment_checker *c, uint64_t position)
{
	struct damaged *d;

	TAILQ_FOREACH(d, &c->damaged, link)
	if (position >= d->segment.first && position < d->segment.end)
		break;
	return d;
}

static void
add_damaged(struct segment_checker *c, const struct damaged *found)
{
	struct damaged *d = xmalloc(sizeof(*d));

	*d = *found;
	mutex_lock(&c->mutex);
	TAILQ_INSERT_TAIL(&c->damaged, d, link);
	mutex_unlock(&c->mutex);
}

/* Forget those that begin at these positions.  False: there were none. */
static bool
forget_damaged(struct segment_checker *c, uint64_t first, uint64_t end)
{
	struct damaged *d, *next;
	bool has_forgotten = false;

	mutex_lock(&c->mutex);
	for (d = TAILQ_FIRST(&c->damaged); d != NULL; d = next) {
		next = TAILQ_NEXT(d, link);
		if (d->segment.first < first || d->segment.first >= end)
			continue;
		TAILQ_REMOVE(&c->damaged, d, link);
		free(d);
		has_forgotten = true;
	}
	mutex_unlock(&c->mutex);
	return has_forgotten;
}

static void
on_damage(void *arg, const struct segment_damage *damage)
{
	struct inspection *in = arg;
	const struct segment *s = &in->found.segment;

	in->found.has_lost_events |= damage->first < damage->end;
	in->found.is_all_lost |=
	    damage->first == s->first && damage->end == s->end;
	if (in->n < MAX_LINES)
		in->sentences[in->n++] = xstrdup(damage->sentence);
}

static bool
keep_pace(void *arg, uint64_t bytes_read)
{
	const struct inspection *in = arg;
	const int64_t ahead_ms = in->start_ms +
				 (int64_t)(bytes_read / BYTES_PER_MS) -
				 clock_mono_ms();

	return background_job_sleep(
	    in->checker->job, ahead_ms >= MIN_PAUSE_MS ? ahead_ms : 0);
}

static void
record_damage(struct segment_checker *c, const struct inspection *in)
{
	const struct segment *s = &in->found.segment;
	char name[SEGMENT_NAME_SIZE];
	size_t i;

	for (i = 0; i < in->n; i++)
		log_error(TOPIC, "%s", in->sentences[i]);
	segment_file_name(name, s);
	if (in->found.has_lost_events && c->cluster == NULL)
		log_error(TOPIC,
		    "to recover, replace %s with the file of that name from a "
		    "backup, or else stop the node and run `rillctl repair`",
		    name);
	forget_damaged(c, s->first, s->end);
	add_damaged(c, &in->found);
	note_damaged(c);
}

static void
record_health(struct segment_checker *c, const struct segment *s)
{
	char name[SEGMENT_NAME_SIZE];

	if (!forget_damaged(c, s->first, s->end))
		return;
	atomic_fetch_add(&c->mended, 1);
	segment_file_name(name, s);
	log_info(TOPIC, "%s is sound", name);
	note_damaged(c);
}

/*
 * Check the segment with a position, and record the result.  ERR_NO_EVENT: no
 * closed one has it.  ERR_BUSY: it was replaced meanwhile, so the check says
 * nothing.  Nor does it after other errors.
 */
static enum err
check_segment(struct segment_checker *c, uint64_t position, uint64_t *end)
{
	struct inspection in = {.checker = c, .start_ms = clock_mono_ms()};
	const struct segment_check check = {
	    .on_damage = on_damage, .proceed = keep_pace, .arg = &in};
	struct segment *s = &in.found.segment, named;
	enum err e = find_segment(c, position, s);

	if (e != ERR_OK)
		return e;
	*end = s->end;
	in.found.changed = find_change(c, s);
	if ((e = segment_file_check(c->dir, s, &check)) == ERR_OK) {
		record_health(c, s);
	} else if (e == ERR_CORRUPT &&
		   (e = find_segment(c, position, &named)) == ERR_OK) {
		if (segment_eq(&named, s))
			record_damage(c, &in);
		else
			e = ERR_BUSY;
	}
	while (in.n > 0)
		free(in.sentences[--in.n]);
	return e;
}

static bool
has_changed(struct segment_checker *c, const struct damaged *d)
{
	const struct timespec changed = find_change(c, &d->segment);
	struct segment named;

	return changed.tv_sec != d->changed.tv_sec ||
	       changed.tv_nsec != d->changed.tv_nsec ||
	       find_segment(c, d->segment.first, &named) != ERR_OK ||
	       !segment_eq(&named, &d->segment);
}

/* Check those again that may have been mended, by the agent or by a person. */
static void
review_damaged(struct segment_checker *c)
{
	struct buf changed = {0};
	const struct damaged *d;
	uint64_t first, end;
	size_t at;

	TAILQ_FOREACH(d, &c->damaged, link)
	if (has_changed(c, d))
		buf_add(&changed, &d->segment.first, sizeof(first));
	for (at = 0; at < changed.n; at += sizeof(first)) {
		memcpy(&first, changed.p + at, sizeof(first));
		if (check_segment(c, first, &end) == ERR_NO_EVENT &&
		    forget_damaged(c, first, UINT64_MAX))
			note_damaged(c);
	}
	buf_fini(&changed);
}

static void
check_suspect(struct segment_checker *c)
{
	uint64_t position, end;

	if (block_reader_take_overflow(c->env)) { /* a round finds the rest */
		c->position = 0;
		c->round_ms = clock_mono_ms();
	}
	if (!block_reader_take_failure(c->env, &position))
		return;
	if (find_damaged(c, position) == NULL)
		check_segment(c, position, &end);
	c->job->pause_ms = MIN_PAUSE_MS; /* more may be waiting */
}

/* Check the round's next segment.  False: there is nothing to do just now. */
static bool
continue_round(struct segment_checker *c)
{
	uint64_t end;
	enum err e;

	if (clock_mono_ms() < c->round_ms)
		return false;
	if ((e = check_segment(c, c->position, &end)) == ERR_NO_EVENT) {
		c->position = 0;
		c->round_ms += ROUND_MS;
		files_remove(c->dir, DATA_CHECKED);
	}
	if (e != ERR_OK)
		return false;
	c->position = end;
	if (clock_mono_ms() >= MAX(c->noted_ms, c->round_ms) + NOTE_EVERY_MS) {
		mark_note(c->dir, DATA_CHECKED,
		    json_pack("{s:I}", "position", (json_int_t)end), TOPIC);
		c->noted_ms = clock_mono_ms();
	}
	return true;
}

enum err
segment_checker_step(struct background_job *job)
{
	struct segment_checker *c = job->arg;

	c->job = job;
	review_damaged(c);
	check_suspect(c);
	if (continue_round(c))
		job->pause_ms = MIN_PAUSE_MS;
	return ERR_OK;
}

static json_t *
load_mark(const char *dir, const char *name)
{
	char *path = xasprintf("%s/%s", dir, name);
	json_t *mark = json_load_file(path, 0, NULL);

	free(path);
	return mark;
}

static uint64_t
position_of(const json_t *mark)
{
	const json_int_t position =
	    json_integer_value(json_object_get(mark, "position"));

	return position < 0 ? 0 : (uint64_t)position;
}

/* These match no segment, so they are checked first, and not mended before. */
static void
load_damaged(struct segment_checker *c)
{
	json_t *list = load_mark(c->dir, DATA_DAMAGED), *entry;
	struct damaged *d;
	size_t i;

	json_array_foreach(list, i, entry) {
		d = xcalloc(1, sizeof(*d));
		d->segment.first = d->segment.end = position_of(entry);
		d->mend_ms = INT64_MAX;
		TAILQ_INSERT_TAIL(&c->damaged, d, link);
	}
	json_decref(list);
	if (TAILQ_EMPTY(&c->damaged))
		files_remove(c->dir, DATA_DAMAGED);
}

struct segment_checker *
segment_checker_new(struct env *env, struct cluster *cluster)
{
	struct segment_checker *c = xcalloc(1, sizeof(*c));
	json_t *checked = load_mark(env_dir(env), DATA_CHECKED);

	c->env = env;
	c->dir = env_dir(env);
	c->cluster = cluster;
	c->position = position_of(checked);
	c->round_ms = clock_mono_ms();
	json_decref(checked);
	TAILQ_INIT(&c->damaged);
	load_damaged(c);
	mutex_init(&c->mutex);
	return c;
}

void
segment_checker_free(struct segment_checker **cp)
{
	struct segment_checker *c = *cp;
	struct damaged *d;

	if (c == NULL)
		return;
	mutex_fini(&c->mutex);
	while ((d = TAILQ_FIRST(&c->damaged)) != NULL) {
		TAILQ_REMOVE(&c->damaged, d, link);
		free(d);
	}
	free(c);
	*cp = NULL;
}

unsigned int
segment_checker_count_mended(struct segment_checker *c)
{
	return atomic_load(&c->mended);
}

/* The mending of one segment. */
struct attempt {
	struct cluster *cluster;
	bool (*proceed)(void *arg);
	void *arg;
	char why[CONTROL_WHY_SIZE]; /* empty unless a fetch has failed */
};

static enum err
fetch_page(void *arg, struct mend_page *page)
{
	struct attempt *a = arg;
	const enum err e = cluster_fetch_events(a->cluster, page, a->why);

	if (e != ERR_BUSY)
		a->why[0] = '\0';
	return e;
}

static bool
may_mend(void *arg)
{
	const struct attempt *a = arg;

	return a->proceed(a->arg);
}

/* Copy one whose turn it is, and set its next turn.  False: there is none. */
static bool
take_turn(struct segment_checker *c, int64_t now, struct damaged *copy)
{
	struct damaged *d;

	mutex_lock(&c->mutex);
	d = TAILQ_FIRST(&c->damaged);
	while (d != NULL &&
	       (d->mend_ms > now || (c->cluster == NULL && d->has_lost_events)))
		d = TAILQ_NEXT(d, link);
	if (d != NULL) {
		d->mend_ms =
		    clock_mono_ms() +
		    backoff_ms(++d->attempts, FIRST_RETRY_MS, MAX_RETRY_MS);
		*copy = *d;
	}
	mutex_unlock(&c->mutex);
	return d != NULL;
}

static void
log_mending(const struct mend *mend, const struct attempt *a, enum err e)
{
	char name[SEGMENT_NAME_SIZE];

	segment_file_name(name, mend->segment);
	if (e == ERR_OK)
		log_info(TOPIC,
		    "mended %s, with %" PRIu64 " events from other nodes", name,
		    mend->fetched);
	else if (e != ERR_NO_EVENT && e != ERR_UNAVAILABLE)
		log_warn(TOPIC, "cannot mend %s yet: %s", name,
		    a->why[0] != '\0' ? a->why
		    : e == ERR_BEHIND ? "This node is behind."
				      : err_text(e));
}

bool
segment_checker_mend(
    struct segment_checker *c, bool (*proceed)(void *arg), void *arg)
{
	const int64_t now = clock_mono_ms();
	bool has_tried = false;
	struct attempt a;
	struct damaged d;
	struct mend mend;

	while (proceed(arg) && take_turn(c, now, &d)) {
		a = (struct attempt){c->cluster, proceed, arg, ""};
		mend = (struct mend){.segment = &d.segment,
		    .is_all_lost = d.is_all_lost,
		    .fetch = c->cluster != NULL ? fetch_page : NULL,
		    .proceed = may_mend,
		    .arg = &a};
		log_mending(&mend, &a, mend_segment(c->env, &mend));
		has_tried = true;
	}
	return has_tried;
}
