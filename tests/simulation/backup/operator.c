#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "store/maintenance/continuous_backup/main_line.h"
#include "store/maintenance/continuous_backup/sweep.h"
#include "tests/simulation/backup/operator.h"
#include "tests/simulation/backup/report.h"
#include "tests/simulation/backup/restoring.h"

#define PROGRAM "`rillctl backup "

static const char *const words[] = {[COMMAND_FORGET] = "forget ",
    [COMMAND_FORGET_BY_FORCE] = "forget --force ",
    [COMMAND_CHOOSE] = "choose ",
    [COMMAND_RELEASE_HOLD] = "release-hold "};

struct order {
	enum command command;
	uint64_t number;
};

static struct host host = {.name = "person"};
static struct thread thread;
static struct repository repository;
static struct connection connection;

static struct order order;
static bool follows_refusal;

static struct {
	struct store *store;
	struct restore_target target;
	bool starts;
} restore;

bool
operator_is_busy(void)
{
	return thread.wake_ms != 0;
}

/* A catalog_edit_f, as those of rillctl/commands/continuous_backup.c. */
static enum err
decide(struct catalog *c, void *unused)
{
	struct timeline *t = catalog_numbered(c, order.number);
	enum err e;

	if (order.command == COMMAND_RELEASE_HOLD) {
		for (size_t i = 0; i < c->nholders; i++)
			if (c->holders[i].timeline != 0 &&
			    holds_number(&c->holders[i]) == order.number)
				holds_release(c, &c->holders[i]);
		return ERR_OK;
	}
	if ((e = main_line_resolve(&repository, c)) != ERR_OK || t == NULL)
		return e;
	if (order.command != COMMAND_CHOOSE)
		return retention_forget(&repository, c, t->id,
		    order.command == COMMAND_FORGET_BY_FORCE);
	return catalog_newest(c, t->id) != NULL
		   ? main_line_choose(&repository, c, t)
		   : ERR_OK;
}

static bool
parse(struct order *o, const char *sentence)
{
	const char *text = strstr(sentence, PROGRAM);
	char *end;

	if (text == NULL)
		return false;
	text += strlen(PROGRAM);
	for (o->command = 0; o->command <= COMMAND_RELEASE_HOLD; o->command++) {
		if (!slice_starts(slice_str(text), words[o->command]))
			continue;
		o->number =
		    strtoull(text + strlen(words[o->command]), &end, 10);
		if (slice_starts(slice_str(end), " --force`"))
			o->command = COMMAND_FORGET_BY_FORCE;
		return o->number != 0;
	}
	return false;
}

static enum err
run_order(void)
{
	struct catalog c = {0};
	enum err e;

	report("runs backup %s%" PRIu64, words[order.command], order.number);
	totals->commands++;
	memory_bucket_open(&repository, &connection);
	connection.authority =
	    order.command == COMMAND_FORGET_BY_FORCE ? BY_FORCE : BY_PERSON;
	if ((e = catalog_update(&repository, &c, decide, NULL)) == ERR_OK &&
	    order.command <= COMMAND_FORGET_BY_FORCE) {
		connection.authority = BY_NODE;
		e = sweep_repository(&repository, &c, BUCKET_CURRENT);
	}
	if (e != ERR_OK)
		report("is told: %s", repository.bucket.why);
	catalog_fini(&c);
	return e;
}

static void
run_orders(void *unused)
{
	if (run_order() == ERR_INVALID && follows_refusal &&
	    parse(&order, repository.bucket.why))
		run_order();
}

bool
operator_command(enum command command, uint64_t number)
{
	if (operator_is_busy())
		return false;
	order = (struct order){command, number};
	follows_refusal = false;
	thread_start(&thread, &host, run_orders, NULL);
	return true;
}

bool
operator_understands(const char *sentence)
{
	struct order o;

	return parse(&o, sentence);
}

bool
operator_follow(const char *sentence)
{
	struct order o;

	if (!parse(&o, sentence) || !operator_command(o.command, o.number))
		return false;
	report("follows this advice: %s", sentence);
	follows_refusal = true;
	return true;
}

static void
run_restore(void *unused)
{
	struct store *s = restore.store;
	struct contents c;

	memory_bucket_open(&repository, &connection);
	if (restoring_run(&repository, restore.target, &c) != ERR_OK ||
	    s->n == 0)
		return;
	report("puts that into %s", s->nodes->host.name);
	store_kill(s);
	EACH_NODE(n, s)
		if (n != s->nodes)
			node_replace_disk(n, NULL);
	node_adopt(s->nodes, &c);
	if (restore.starts)
		store_start(s);
}

bool
operator_restore(struct store *s, struct restore_target target, bool starts)
{
	if (operator_is_busy())
		return false;
	restore.store = s;
	restore.target = target;
	restore.starts = starts;
	thread_start(&thread, &host, run_restore, NULL);
	return true;
}

void
operator_keep(struct node *n)
{
	struct commit *c = commit_new(n->disk.contents.last, &n->host);

	commit_fork(c, BACKUP_ORIGIN_KEPT);
	n->disk.contents.last = c;
	node_start(n);
}

void
operator_purge(struct store *s)
{
	struct commit *c = store_commit(s);

	c->state.purge_requested =
	    MAX(c->mark.time, c->state.purge_requested + 1);
	c->purged = c->erased;
	c->purge_ms = clock_mono_ms();
}
