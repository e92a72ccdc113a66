#include "config.h"

#include <jansson.h>
#include <signal.h>
#include <string.h>

#include "cluster-agent/continuous_backup/lone_start.h"
#include "cluster-agent/continuous_backup/start_gate.h"
#include "cluster-agent/control.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "store/bdb/env.h"
#include "store/maintenance/rewind/jump.h"
#include "store/problems/checks.h"
#include "store/problems/problems.h"

#define QUIET_MS 100     /* most starts are over by then, and need no socket */
#define QUICK_NS 1000000 /* between polls until then */
#define SLOW_NS  20000000

struct lone_start {
	struct start_gate *gate;
	const struct conf *conf;
};

static void
list_problems(struct control_client *cl, const json_t *request, void *arg)
{
	const struct lone_start *s = arg;
	struct problems list = {0};
	json_t *item;
	size_t i;

	(void)request;
	start_gate_report(s->gate, &list);
	problems_check_files(&list, s->conf, NULL);
	json_array_foreach(list.items, i, item) {
		control_progress(cl, json_incref(item));
	}
	problems_fini(&list);
	control_result(cl, json_object());
}

static void
choose(struct control_client *cl, const json_t *request, void *arg)
{
	start_gate_obey(((const struct lone_start *)arg)->gate, cl, request);
}

static const struct control_command commands[] = {
    {"catch_up", choose},
    {"keep_store", choose},
    {"problems", list_problems},
    {NULL, NULL},
};

/*
 * START_WAIT: a signal asks to stop.  After a refusal, a person can still keep
 * a store that is there.
 */
static enum start_step
await_step(struct lone_start *s, struct env *env)
{
	const struct start_scene scene = {.env = env};
	/* An empty folder's restore may log a failure at once. */
	const int64_t listen_ms = env == NULL ? 0 : clock_mono_ms() + QUIET_MS;
	struct timespec pause = {0, QUICK_NS};
	struct control *control = NULL;
	enum start_step step;
	sigset_t stop;

	sigemptyset(&stop);
	sigaddset(&stop, SIGTERM);
	sigaddset(&stop, SIGINT);
	do {
		step = start_gate_poll(s->gate, &scene);
		if (step == START_REFUSED && env != NULL)
			step = START_WAIT;
		if (pause.tv_nsec == QUICK_NS && clock_mono_ms() >= listen_ms) {
			control_start(&control, s->conf->data, commands, s);
			pause.tv_nsec = SLOW_NS;
		}
	} while (step == START_WAIT && sigtimedwait(&stop, NULL, &pause) < 0);
	control_stop(&control);
	return step;
}

/* Readers may hold checkpoints among the commits that the store lacks. */
static enum err
skip_lost_positions(struct env *env)
{
	const enum err e = txn_run_once(env, TXN_WRITE_LOCAL, jump_store, NULL);

	return e == ERR_OK ? env_flush(env) : e;
}

enum err
lone_start_await(struct start_gate *g, const struct conf *conf, struct env *env)
{
	const bool had_moved = files_have(conf->data, DATA_MOVE_RECORD);
	const enum start_step step =
	    await_step(&(struct lone_start){g, conf}, env);
	enum err e;

	if (step == START_SERVE)
		return ERR_OK;
	if (step == START_KEEP)
		return skip_lost_positions(env);
	if (step != START_INSTALL)
		return step == START_WAIT ? ERR_UNAVAILABLE : ERR_INVALID;
	if ((e = start_gate_install(g, NULL)) != ERR_OK)
		return e;
	if (conf->sign_in != CONF_SIGN_IN_OPTIONAL ||
	    (env != NULL && had_moved) ||
	    !files_have(conf->data, DATA_MOVE_RECORD))
		return ERR_TAKEN;
	log_error("restore",
	    "the restored store came from KurrentDB, which requires "
	    "sign-in; start the node again, so that it does too");
	return ERR_INVALID;
}

/* A files_each_f. */
static bool
note_store_file(void *has_store, const char *name)
{
	const char *suffix = strrchr(name, '.');

	*(bool *)has_store =
	    strcmp(name, DATA_COPY_FOLDER) == 0 ||
	    strcmp(name, DATA_CONVERT_FOLDER) == 0 ||
	    slice_starts(slice_str(name), DATA_LOG_PREFIX) ||
	    (suffix != NULL && strcmp(suffix, DATA_TABLE_SUFFIX) == 0);
	return !*(bool *)has_store;
}

enum err
lone_start_fill(struct start_gate *g, const struct conf *conf)
{
	bool has_store = false;
	enum err e;

	if (g == NULL ||
	    files_each(conf->data, note_store_file, &has_store) != 0 ||
	    has_store)
		return ERR_OK;
	start_gate_close(g);
	e = lone_start_await(g, conf, NULL);
	return e == ERR_TAKEN ? ERR_OK : e;
}
