#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "cluster-agent/continuous_backup/recency_check.h"
#include "cluster-agent/continuous_backup/self_restore.h"
#include "cluster-agent/continuous_backup/start_gate.h"
#include "cluster-agent/control.h"
#include "cluster-agent/membership/store_copy.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/json/object.h"
#include "lib/logging/log.h"
#include "lib/mutex.h"
#include "store/maintenance/continuous_backup/holds.h"
#include "store/problems/problems.h"
#include "store/process/move_state.h"

#define TOPIC      "restore"
#define BUCKET_MS  5000 /* then a store with data serves unchecked */
#define RECHECK_MS 5000
#define FOLLOW_MS  3000 /* for a master to be heard, before a wait is logged */
#define CAUSE_SIZE (SELF_RESTORE_WHY_SIZE + 100)

#define CHOOSE                                                              \
	"On this node, `rillctl backup catch-up` restores the backup, and " \
	"sets "                                                             \
	"this store aside if it has other events. If the backup's last "    \
	"events "                                                           \
	"are a copy's, or not wanted, `rillctl backup keep-store` serves "  \
	"this "                                                             \
	"store as it is."
#define START_OTHERS                                                      \
	"Start the other nodes. If they are gone for good, run `rillctl " \
	"backup catch-up` on this one."
#define READ_LOG "The agent's log shows its progress."
#define RETRIES  "It tries again by itself once that is put right."
#define RESTART  "Put that right, and start the node again."
#define OR_KEEP  " Or `rillctl backup keep-store` serves this store as it is."

enum choice { CHOICE_NONE, CHOICE_CATCH_UP, CHOICE_KEEP };

struct start_gate {
	const struct conf *conf;
	struct start_memory *memory;
	bool may_have_staged; /* this custodian, or the last */

	/* Of one occasion. */
	uint64_t occasion;
	struct recency_check *running;
	struct recency_check *behind; /* the last that has found that */
	bool is_empty, is_behind, is_restoring, has_logged_wait;
	int64_t found_ms, check_due_ms;
	struct self_restore restore;

	struct mutex mutex;     /* guards the rest */
	char cause[CAUSE_SIZE]; /* why it waits; empty: it does not */
	const char *advice;
	int64_t since;
	bool may_keep, is_blocked;
	enum choice choice;
};

struct start_gate *
start_gate_new(const struct conf *conf, struct start_memory *memory)
{
	struct start_gate *g;

	if (conf->backup_url == NULL)
		return NULL;
	g = xcalloc(1, sizeof(*g));
	g->conf = conf;
	g->memory = memory;
	g->may_have_staged = true;
	mutex_init(&g->mutex);
	return g;
}

void
start_gate_pause(struct start_gate *g)
{
	if (g == NULL)
		return;
	recency_check_drop(&g->running);
	recency_check_drop(&g->behind);
	if (g->may_have_staged)
		self_restore_cancel(&g->restore, g->conf);
	g->is_empty = g->is_behind = g->is_restoring = false;
	g->may_have_staged = g->has_logged_wait = false;
	g->check_due_ms = 0;
	mutex_lock(&g->mutex);
	g->cause[0] = '\0';
	g->choice = CHOICE_NONE;
	mutex_unlock(&g->mutex);
}

void
start_gate_open(struct start_gate *g)
{
	start_gate_pause(g);
	if (g == NULL)
		return;
	g->memory->is_open = true;
	g->memory->is_kept = false;
}

void
start_gate_close(struct start_gate *g)
{
	if (g != NULL)
		g->memory->is_open = g->memory->is_kept;
}

bool
start_gate_is_open(const struct start_gate *g)
{
	return g == NULL || g->memory->is_open;
}

static enum start_step
serve(struct start_gate *g)
{
	start_gate_pause(g);
	if (g != NULL)
		g->memory->is_open = true;
	return START_SERVE;
}

/* Each new reason is logged once.  A restore logs its own failures. */
static enum start_step __attribute__((format(printf, 3, 4)))
wait_because(struct start_gate *g, const char *advice, const char *format, ...)
{
	char cause[CAUSE_SIZE];
	va_list arguments;
	bool is_new;

	va_start(arguments, format);
	vsnprintf(cause, sizeof(cause), format, arguments);
	va_end(arguments);
	mutex_lock(&g->mutex);
	is_new = strcmp(cause, g->cause) != 0;
	if (g->cause[0] == '\0')
		g->since = clock_now_ticks();
	memcpy(g->cause, cause, sizeof(cause));
	g->advice = advice;
	g->may_keep = g->is_behind;
	g->is_blocked = g->restore.why[0] != '\0';
	mutex_unlock(&g->mutex);
	if (is_new && advice != NULL && g->restore.why[0] == '\0')
		log_warn(
		    TOPIC, "this node does not serve. %s %s", cause, advice);
	return START_WAIT;
}

static enum choice
read_choice(struct start_gate *g)
{
	enum choice choice;

	mutex_lock(&g->mutex);
	choice = g->choice;
	mutex_unlock(&g->mutex);
	return choice;
}

/* Comparing.  These return true if the store may serve. */

/* What is known to be behind does not serve because the bucket has gone. */
static bool
fail_check(struct start_gate *g, const char *why)
{
	if (g->is_behind && g->behind == NULL)
		log_warn(TOPIC, "this store is behind its backup: %s", why);
	else if (!g->is_behind)
		log_warn(TOPIC,
		    "serving this store, although it cannot be compared with "
		    "its backup: %s",
		    why);
	return !g->is_behind;
}

static bool
begin_check(struct start_gate *g, const struct start_scene *scene)
{
	struct recency_store store = {.is_pristine = true,
	    .is_rebuilt = scene->is_rebuilding && !scene->is_forced};
	struct env *env = scene->env;
	const enum err e = env == NULL ? ERR_OK
				       : txn_run_once(env, TXN_WRITE_LOCAL,
					     recency_read_store, &store);

	if (e != ERR_OK) {
		g->check_due_ms = clock_mono_ms() + RECHECK_MS;
		return fail_check(g, err_text(e));
	}
	g->is_empty = store.is_pristine && store.state.store == 0;
	if (g->is_empty)
		return false;
	if ((store.state.store == 0 && store.first_event == 0) ||
	    recency_is_rewound(&store))
		return true;
	g->running = recency_check_begin(g->conf, env, &store);
	return false;
}

static bool
end_check(struct start_gate *g)
{
	struct recency_check *c = g->running;
	bool may_serve = false;

	g->check_due_ms = clock_mono_ms() + RECHECK_MS;
	g->is_behind |= c->is_behind;
	if (c->error != ERR_OK) {
		may_serve = fail_check(g, c->repository.bucket.why);
	} else if (c->is_behind) {
		if (g->behind == NULL)
			g->found_ms = clock_mono_ms();
		g->running = g->behind;
		g->behind = c;
	} else {
		g->is_behind = false;
		g->is_empty = c->found.verdict == RECENCY_EMPTY;
		may_serve = !g->is_empty;
	}
	recency_check_drop(&g->running);
	return may_serve;
}

/* While it waits it looks again, since a person may change the catalog. */
static bool
compare(struct start_gate *g, const struct start_scene *scene)
{
	const struct recency_check *c = g->running;

	if (g->is_empty || g->is_restoring)
		return false;
	if (c == NULL)
		return clock_mono_ms() >= g->check_due_ms &&
		       begin_check(g, scene);
	if (c->is_done)
		return end_check(g);
	g->is_behind |= c->is_behind;
	return !g->is_behind && clock_mono_ms() - c->began_ms >= BUCKET_MS &&
	       fail_check(g, "The bucket does not answer.");
}

/* Deciding. */

/* Whether nobody but this folder's last run, or its cluster, has shipped. */
static bool
is_own_timeline(const struct start_gate *g, const struct start_scene *scene)
{
	const struct recency *r = &g->behind->found;
	const struct catalog *c = &r->catalog;
	const struct holder *h, *own;
	struct run_ids ids;

	run_ids_read(&ids, g->conf->data);
	own = holds_find(
	    c, &(struct claimant){
		   .ids = &ids, .state = &r->store.state, .url = g->conf->url});
	for (h = c->holders; h < c->holders + c->nholders; h++)
		if (h->timeline == r->store.state.timeline && h != own &&
		    (scene->is_member == NULL ||
			!scene->is_member(scene->arg, h->url)))
			return false;
	return own != NULL || scene->is_member != NULL;
}

/*
 * Why a store that is behind does not catch up by itself, or NULL.  Whose the
 * holds are shows only when all nodes are heard.
 */
static const char *
find_doubt(const struct start_gate *g, const struct start_scene *scene)
{
	const struct recency *r = &g->behind->found;

	if (r->store.state.store == 0)
		return "This store is from before that backup began.";
	if (r->store.state.timeline == 0)
		return "This store was restored from an older state.";
	if (r->timeline == NULL)
		return "Another store has taken over from it since.";
	if (r->relation == HISTORY_DIVERGED)
		return "This store has other commits in their place.";
	if (!scene->misses_nodes && !is_own_timeline(g, scene))
		return "Another run has shipped them: this disk was rolled "
		       "back, or a clone of it has run.";
	if (r->timeline->number != r->source)
		return "Another store has continued that timeline since.";
	if (!r->continues)
		return "They cannot be restored: see `rillctl backup list`.";
	if (scene->is_forced)
		return "This store was chosen with --force.";
	return g->conf->backup_restore ? NULL : "\"backup_restore\" is false.";
}

static enum start_step
explain_failure(struct start_gate *g)
{
	const bool is_final = g->restore.state == SELF_RESTORE_REFUSED;
	const char *advice = is_final ? RESTART : RETRIES;

	if (g->is_behind)
		advice = is_final ? RESTART OR_KEEP : RETRIES OR_KEEP;
	wait_because(
	    g, advice, "Its backup cannot be restored. %s", g->restore.why);
	return is_final ? START_REFUSED : START_WAIT;
}

static enum start_step
restore(struct start_gate *g, const struct start_scene *scene)
{
	if (!g->is_restoring)
		g->found_ms = clock_mono_ms();
	g->is_restoring = g->may_have_staged = true;
	self_restore_poll(&g->restore);
	if (g->restore.state == SELF_RESTORE_NO_BACKUP)
		return serve(g);
	if (g->restore.state == SELF_RESTORE_REFUSED ||
	    g->restore.why[0] != '\0')
		return explain_failure(g);
	if (g->restore.state == SELF_RESTORE_PENDING)
		return wait_because(g, NULL, "It is restoring its backup.");
	if (scene->misses_nodes && read_choice(g) != CHOICE_CATCH_UP)
		return wait_because(g, START_OTHERS,
		    "It waits for all nodes: the restored backup is used only "
		    "if none has a store that is newer.");
	return clock_mono_ms() - g->found_ms >= scene->age_ms ? START_INSTALL
							      : START_WAIT;
}

static enum start_step
catch_up(struct start_gate *g, const struct start_scene *scene)
{
	const struct recency *r = &g->behind->found;
	const enum choice choice = read_choice(g);
	const char *doubt;

	if (choice == CHOICE_KEEP) {
		g->memory->is_kept = true;
		serve(g);
		return START_KEEP;
	}
	if (choice == CHOICE_NONE && scene->rival != NULL &&
	    scene->rival_position > r->end && r->continues)
		return wait_because(g,
		    "On that node, `rillctl rebuild-cluster --force` makes its "
		    "store the cluster's. On this one, `rillctl backup "
		    "catch-up` takes the backup instead.",
		    "The backup has commits that this store lacks, and the "
		    "node at %.100s has even more events.",
		    scene->rival);
	if (choice == CHOICE_NONE && (doubt = find_doubt(g, scene)) != NULL)
		return wait_because(g, CHOOSE,
		    "The backup has commits that this store lacks. %s", doubt);
	g->restore.timeline = r->source;
	return restore(g, scene);
}

/* It may just not have heard the master yet. */
static enum start_step
await_master(struct start_gate *g)
{
	if (g->behind != NULL && !g->has_logged_wait &&
	    clock_mono_ms() - g->found_ms >= FOLLOW_MS) {
		log_warn(TOPIC, "the backup has commits that this store lacks, "
				"so it serves only once there is a master");
		g->has_logged_wait = true;
	}
	return START_WAIT;
}

/* A move from KurrentDB brings its own store.  A copy may be of any age. */
static bool
is_exempt(const struct conf *conf, const struct start_scene *scene)
{
	return move_state_has(conf->data, MOVE_PENDING) ||
	       move_state_has(conf->data, MOVE_UNREADY) ||
	       (conf->copy && scene->env != NULL);
}

enum start_step
start_gate_poll(struct start_gate *g, const struct start_scene *scene)
{
	if (start_gate_is_open(g) || is_exempt(g->conf, scene))
		return serve(g);
	if (g->occasion != 0 && g->occasion != scene->occasion)
		start_gate_pause(g);
	g->occasion = scene->occasion;
	if (compare(g, scene) || (g->is_empty && !g->conf->backup_restore))
		return serve(g);
	if (scene->follows)
		return await_master(g);
	if (g->is_empty)
		return restore(g, scene);
	return g->behind != NULL ? catch_up(g, scene) : START_WAIT;
}

/* Only a proof that the restored store has all its commits lets the old go. */
enum err
start_gate_install(struct start_gate *g, const struct founding *founding)
{
	const bool is_covered =
	    g->is_empty || (g->behind->found.relation == HISTORY_EARLIER &&
			       g->behind->found.continues &&
			       g->restore.state == SELF_RESTORE_STAGED);
	const enum err e = self_restore_adopt(
	    g->conf, &(struct adoption){!is_covered, founding});

	g->memory->is_open = e == ERR_OK;
	return e;
}

void
start_gate_report(struct start_gate *g, struct problems *list)
{
	if (g == NULL)
		return;
	mutex_lock(&g->mutex);
	if (g->cause[0] != '\0')
		problems_add(list,
		    &(struct problem){.kind = PROBLEM_NOT_SERVING,
			.since = g->since,
			.cause = slice_str(g->cause),
			.advice = g->advice != NULL ? g->advice : READ_LOG});
	mutex_unlock(&g->mutex);
}

/* A sentence that refuses it, which may be in the buffer, or NULL. */
static const char *
take_choice(struct start_gate *g, enum choice choice, char buffer[CAUSE_SIZE])
{
	const char *refusal =
	    "This node is not waiting for that choice; `rillctl status` shows "
	    "it on the node that is.";

	if (g == NULL)
		return refusal;
	mutex_lock(&g->mutex);
	if (g->cause[0] != '\0' && choice == CHOICE_KEEP && !g->may_keep) {
		refusal = "This store is empty. To serve it anyway, set "
			  "\"backup_restore\" to false.";
	} else if (g->cause[0] != '\0' && choice == CHOICE_CATCH_UP &&
		   g->is_blocked) {
		refusal = memcpy(buffer, g->cause, CAUSE_SIZE);
	} else if (g->cause[0] != '\0') {
		g->choice = choice;
		refusal = NULL;
	}
	mutex_unlock(&g->mutex);
	return refusal;
}

void
start_gate_obey(
    struct start_gate *g, struct control_client *cl, const json_t *request)
{
	const bool keeps = object_has_text(request, "command", "keep_store");
	char buffer[CAUSE_SIZE];
	const char *refusal =
	    json_object_size(request) != 1
		? "This command takes no members other than \"command\"."
		: take_choice(g, keeps ? CHOICE_KEEP : CHOICE_CATCH_UP, buffer);

	if (refusal != NULL) {
		control_refuse(cl, ERR_INVALID, refusal);
		return;
	}
	log_info(TOPIC, keeps ? "keeping this store, by command"
			      : "catching up with the backup, by command");
	control_result(cl, json_object());
}
