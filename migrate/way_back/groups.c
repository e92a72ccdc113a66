#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/identity.h"
#include "lib/logging/log.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "migrate/groups/streams.h"
#include "migrate/sources/requests.h"
#include "migrate/way_back/groups.h"
#include "migrate/way_back/parked.h"
#include "migrate/way_back/peer_groups.h"
#include "migrate/way_back/turn.h"
#include "store/events/index_name.h"
#include "store/groups/checkpoint.h"
#include "store/groups/group.h"
#include "store/groups/parked/parked.h"
#include "store/process/transaction.h"

/* One pass over the groups here, or there. */
struct pass {
	struct turn *turn;
	const struct groups_creation *creation;
	json_t *there; /* as remote_groups() lists them */
	size_t count;
	struct name_list deleted, foreign, in_use;

	/* The current group. */
	struct open_group group;
	int64_t place; /* the first that is not done */
	char title[2 * LOG_QUOTE_SIZE + 20];
	bool is_here, was_deleted;
	bool has_consumers; /* there */
};

typedef enum err visit_f(struct pass *);

static enum err
fail_here(enum err e)
{
	if (e != ERR_OK)
		ctl_text_fail(0, "the groups cannot be read: %s", err_text(e));
	return e;
}

static enum err
list_there(struct pass *p)
{
	struct ctl_call call;
	enum err e;

	json_decref(p->there);
	e = remote_groups(
	    p->turn->context.http, &call, &p->there, REMOTE_TIMEOUT_MS);
	if (e != ERR_OK) {
		ctl_http_complain(&call);
		ctl_text_fail(0, "the old server did not list its groups.  In "
				 "a cluster only the leader does");
	}
	return e;
}

/* Whether an array has an object that names the current group. */
static bool
is_listed(const struct pass *p, const json_t *list, const char *stream,
    const char *name)
{
	const struct group_key *k = &p->group.key;
	const json_t *g;
	size_t i;

	json_array_foreach(list, i, g) {
		if (slice_is(group_key_name(k), ctl_text_of(g, name)) &&
		    slice_is(group_key_stream(k), ctl_text_of(g, stream)))
			return true;
	}
	return false;
}

static bool
is_there(const struct pass *p)
{
	return is_listed(p, p->there, "eventStreamId", "groupName");
}

static void
set_title(struct pass *p)
{
	char quoted[2][LOG_QUOTE_SIZE];

	snprintf(p->title, sizeof(p->title), "group %s of %s",
	    log_quote(quoted[0], group_key_name(&p->group.key)),
	    log_quote(quoted[1], group_key_stream(&p->group.key)));
}

static enum err
read_next(struct txn *tx, void *arg)
{
	struct pass *p = arg;
	struct group_key key = p->group.key;
	const enum err e =
	    tbl_groups_next(tx, slice("", 0), &key, &p->group.rec);

	if (e == ERR_OK)
		p->group.key = key;
	return e;
}

/* Those with a filter come last.  Connectors' groups are left out. */
static enum err
visit_here(struct pass *p, visit_f *visit)
{
	const struct group_key *k = &p->group.key;
	enum err e;

	p->group.key = (struct group_key){.n = 0};
	while ((e = transaction_read(p->turn->context.store, read_next, p)) ==
	       ERR_OK) {
		if (ctl_progress_is_to_stop())
			return ERR_UNAVAILABLE;
		set_title(p);
		if (!name_is_connector_group(
			group_key_stream(k), group_key_name(k)) &&
		    (e = visit(p)) != ERR_OK)
			return e;
	}
	return e == ERR_NO_EVENT ? ERR_OK : fail_here(e);
}

static enum err
note_deletion(struct txn *tx, struct pass *p, struct slice stream)
{
	struct stream s;
	const enum err e =
	    stream.n == 0 ? ERR_DELETED : stream_lookup(tx, stream, &s);

	p->was_deleted |=
	    e == ERR_NO_STREAM && settings_soft_deleted(&s.settings);
	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}

/* A deleted group leaves its streams deleted, if it had any. */
static enum err
look_up(struct txn *tx, void *arg)
{
	struct pass *p = arg;
	char name[STREAM_MAX_NAME];
	struct group_key key = p->group.key;
	enum err e = tbl_groups_get(tx, &key, &p->group.rec);

	p->is_here = e == ERR_OK;
	p->was_deleted = false;
	if (e != ERR_NO_EVENT)
		return e == ERR_TAKEN ? ERR_OK : e;
	e = note_deletion(tx, p, checkpoint_stream(name, &key));
	return e == ERR_OK ? note_deletion(tx, p, parked_stream(name, &key))
			   : e;
}

static enum err
keep_config(void *arg, const struct event *ev)
{
	*(json_t **)arg = migrate_walk_parse(ev);
	return ERR_TAKEN;
}

/*
 * A group that is missing here counts as deleted only if it has been here: a
 * switch brings all that the old server had then.
 */
static enum err
visit_there(struct pass *p, visit_f *visit)
{
	json_t *config = NULL;
	struct migrate_walk w = {.stream = slice_str(GROUP_CONFIG_STREAM),
	    .each = keep_config,
	    .arg = &config};
	enum err e = fail_here(migrate_walk_copy(&p->turn->context, &w));
	const json_t *g;
	size_t i;

	for (i = 0; e == ERR_OK && i < json_array_size(p->there); i++) {
		g = json_array_get(p->there, i);
		if (!group_key_make(&p->group.key,
			slice_str(ctl_text_of(g, "eventStreamId")),
			slice_str(ctl_text_of(g, "groupName"))))
			continue;
		e = fail_here(
		    transaction_read(p->turn->context.store, look_up, p));
		if (!p->is_here && p->turn->has_switched)
			p->was_deleted |=
			    config == NULL ||
			    is_listed(p, json_object_get(config, "entries"),
				"stream", "group");
		p->has_consumers = ctl_text_number(g, "connectionCount") > 0;
		set_title(p);
		if (e == ERR_OK)
			e = visit(p);
	}
	json_decref(config);
	return e;
}

static struct pass *
pass_new(struct turn *t)
{
	struct pass *p = xcalloc(1, sizeof(*p));

	p->turn = t;
	return p;
}

static void
pass_free(struct pass *p)
{
	json_decref(p->there);
	free(p);
}

static enum err
survey_here(struct pass *p)
{
	const struct open_group *g = &p->group;
	const char *why = peer_groups_refuse(&g->key, &g->rec);

	if (why != NULL) {
		briefing_add(&p->turn->briefing, BRIEFING_NOTICE,
		    "%s stays behind: %s", p->title, why);
		return ERR_OK;
	}
	p->count++;
	peer_groups_describe(&g->key, &g->rec, p->title, &p->turn->briefing);
	return ERR_OK;
}

static enum err
survey_there(struct pass *p)
{
	const struct slice name = slice(p->group.key.raw, p->group.key.n);

	if (p->has_consumers)
		name_list_add(&p->in_use, name);
	else if (!p->is_here)
		name_list_add(p->was_deleted ? &p->deleted : &p->foreign, name);
	return ERR_OK;
}

enum err
way_back_groups_survey(struct turn *t, size_t *n)
{
	struct pass *p = pass_new(t);
	enum err e = list_there(p);

	if (e == ERR_OK && (e = visit_here(p, survey_here)) == ERR_OK)
		e = visit_there(p, survey_there);
	if ((*n = p->count) > 0)
		briefing_add(&t->briefing, BRIEFING_STEP,
		    "create %zu group%s anew there, with progress and parked "
		    "messages; some messages may come again",
		    *n, *n == 1 ? "" : "s");
	name_list_report(&p->deleted, &t->briefing, BRIEFING_STEP,
	    "delete the groups there that were deleted here");
	name_list_report(&p->foreign, &t->briefing, BRIEFING_NOTICE,
	    "these groups are only on the old server, and keep the progress "
	    "that they have there");
	name_list_report(&p->in_use, &t->briefing, BRIEFING_NOTICE,
	    "these groups keep the progress that they have on the old server, "
	    "unless you stop their consumers there first");
	pass_free(p);
	return e;
}

static enum err
leave_behind(struct pass *p)
{
	name_list_add(&p->foreign, slice(p->group.key.raw, p->group.key.n));
	return ERR_OK;
}

enum err
way_back_groups_leave(struct turn *t)
{
	struct pass *p = pass_new(t);
	const enum err e = visit_here(p, leave_behind);

	name_list_report(&p->foreign, &t->briefing, BRIEFING_NOTICE,
	    "groups do not go back by HTTP, so these have the settings, "
	    "progress "
	    "and parked messages that they had there, or are missing");
	pass_free(p);
	return e;
}

static enum err
clear_one(struct pass *p)
{
	const struct open_group *g = &p->group;
	enum err e;

	if (p->has_consumers ||
	    (p->is_here ? peer_groups_refuse(&g->key, &g->rec) != NULL
			: !p->was_deleted))
		return ERR_OK;
	if ((e = peer_groups_delete(p->turn->context.http, &g->key)) != ERR_OK)
		ctl_text_fail(0, "%s was not deleted there", p->title);
	else if (!p->is_here)
		printf("%s is deleted there too\n", p->title);
	return e;
}

enum err
way_back_groups_clear(struct turn *t)
{
	struct pass *p = pass_new(t);
	enum err e = list_there(p);

	if (e == ERR_OK)
		e = visit_there(p, clear_one);
	pass_free(p);
	return e;
}

/* In $all, what the group would pass over need not be looked at there. */
static enum err
find_place(struct txn *tx, void *arg)
{
	struct pass *p = arg;
	struct open_group *g = &p->group;
	struct group_feed_walk w = {.n = 1};
	struct page *pg;
	enum err e;

	g->tx = tx;
	if ((e = checkpoint_find(g, &p->place)) != ERR_OK ||
	    p->place < g->rec.next ||
	    !slice_is(group_key_stream(&g->key), "$all"))
		return e;
	w.from = p->place;
	pg = page_new();
	e = group_open(g, group_key_stream(&g->key), identity_server(), true);
	if (e == ERR_OK && w.from <= g->feed.last &&
	    (e = group_feed_read(&g->feed, &w, pg)) == ERR_OK)
		p->place = page_count(pg) > 0
			       ? group_feed_place(&g->feed, page_entry(pg, 0))
			       : w.next;
	group_close(g);
	page_free(&pg);
	return e;
}

static enum err
create_group(struct pass *p)
{
	const struct open_group *g = &p->group;
	const struct slice feed = group_key_stream(&g->key);
	char text[PEER_CHECKPOINT_SIZE];
	struct peer_checkpoint there;
	struct index_name unused;
	enum err e =
	    fail_here(transaction_read(p->turn->context.store, find_place, p));

	if (e == ERR_OK && (e = checkpoints_translate(&p->turn->checkpoints,
				feed, p->place, &there)) == ERR_OK)
		e = peer_groups_create(
		    p->turn->context.http, &g->key, &g->rec, &there);
	if (e == ERR_OK && there.has_progress)
		printf("%s resumes after %s\n", p->title,
		    checkpoints_print(text, feed, &there));
	else if (e == ERR_OK)
		printf("%s begins at the start\n", p->title);
	if (e == ERR_OK && !there.has_progress && p->place > 0 &&
	    index_name_parse(feed, &unused))
		briefing_add(&p->turn->briefing, BRIEFING_TASK,
		    "see that the old server's system projections run: %s "
		    "found none of its progress there, and starts over",
		    p->title);
	return e;
}

static enum err
create_one(struct pass *p)
{
	const struct open_group *g = &p->group;
	struct parked_counts parked = {0};
	enum err e = ERR_OK;

	if (peer_groups_refuse(&g->key, &g->rec) != NULL)
		return ERR_OK;
	if (!is_there(p))
		e = create_group(p);
	else
		printf("%s exists there, and keeps its progress\n", p->title);
	if (e == ERR_OK && (p->creation->is_cleared || !is_there(p)))
		e = way_back_parked_send(
		    p->turn, &g->key, &p->creation->attempt, &parked);
	if (parked.sent > 0)
		printf("  with %" PRIu64 " parked message%s\n", parked.sent,
		    parked.sent == 1 ? "" : "s");
	if (parked.left > 0)
		briefing_add(&p->turn->briefing, BRIEFING_TASK,
		    "see to %" PRIu64 " message%s that %s has parked here: the "
		    "old server has no such event",
		    parked.left, parked.left == 1 ? "" : "s", p->title);
	if (e != ERR_OK)
		ctl_text_fail(0, "%s has not gone back", p->title);
	return e == ERR_INVALID && p->creation->skips_failures ? ERR_OK : e;
}

static enum err
check_one(struct pass *p)
{
	if (is_there(p) ||
	    peer_groups_refuse(&p->group.key, &p->group.rec) != NULL)
		return ERR_OK;
	if (p->creation->skips_failures) {
		briefing_add(&p->turn->briefing, BRIEFING_TASK,
		    "create %s there, which the server has refused", p->title);
		return ERR_OK;
	}
	ctl_text_fail(0, "the old server does not list %s", p->title);
	return ERR_INVALID;
}

enum err
way_back_groups_create(struct turn *t, const struct groups_creation *c)
{
	struct pass *p = pass_new(t);
	enum err e = list_there(p);

	p->creation = c;
	if (e == ERR_OK && (e = visit_here(p, create_one)) == ERR_OK &&
	    (e = list_there(p)) == ERR_OK)
		e = visit_here(p, check_one);
	pass_free(p);
	return e;
}
