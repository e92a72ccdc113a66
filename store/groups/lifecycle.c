#include "config.h"

#include "lib/identity.h"
#include "store/access/access.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/groups/checkpoint.h"
#include "store/groups/delivery/consumers.h"
#include "store/groups/disclosure.h"
#include "store/groups/group.h"
#include "store/groups/lifecycle.h"
#include "store/groups/reposition.h"

/*
 * An acl opens the stream's events to those it names, so being in $ops is not
 * enough to set one.  before: the acl that the group has, or empty.
 */
static enum err
check_new_acl(const struct open_group *g, struct slice before)
{
	const struct group_settings *s = &g->task->settings;

	return s->acl_len == 0 || slice_eq(slice(s->acl, s->acl_len), before)
		   ? ERR_OK
		   : access_check_settings(g->tx, g->task->who);
}

/*
 * Where the task's settings start.  A stream's numbers are known in advance,
 * but a position that $all has not reached is one of another store.
 */
static enum err
find_start(const struct open_group *g, int64_t *start)
{
	int64_t end = group_feed_end(&g->feed);

	*start = g->task->settings.numbers[GROUP_START];
	if (*start < 0)
		*start = end;
	else if (*start > 0 && g->feed.source.is_all &&
		 *start > g->feed.source.beyond -
			      g->task->settings.numbers[GROUP_AS_KURRENTDB])
		return ERR_GROUP_SETTINGS;
	if (g->feed.source.is_all && *start > end)
		*start = end; /* it was a position of a move's source */
	return *start < end ? group_feed_check_start(&g->feed, *start) : ERR_OK;
}

static enum err
start_group(struct open_group *g)
{
	int64_t *numbers = g->rec.settings.numbers;
	enum err e = find_start(g, &g->rec.start);

	if (e != ERR_OK)
		return e;
	if (numbers[GROUP_RESOLVES_LINKS] == GROUP_AS_STREAM)
		numbers[GROUP_RESOLVES_LINKS] = group_feed_is_index(&g->feed);
	g->key.is_filtered = g->rec.settings.filter_len > 0;
	if (g->feed.has_tombstone) /* only earlier groups get it */
		g->rec.start = group_feed_end(&g->feed);
	g->rec.next = g->rec.checkpoint = g->rec.start;
	g->rec.created = g->now;
	g->rec.has_progress = g->task->has_progress;
	g->is_changed = true;
	/* As in KurrentDB, a new group at the end starts on a system event. */
	return g->feed.as_kurrentdb && g->feed.source.is_all
		   ? checkpoint_prepare(g)
		   : ERR_OK;
}

/* Whether the group was created with these settings, and still has them. */
static bool
is_created_as(const struct group_record *rec, const struct group_settings *s)
{
	const struct group_settings *has = &rec->settings;
	unsigned int i;

	for (i = 0; i < GROUP_SETTINGS; i++)
		if (has->numbers[i] != s->numbers[i] &&
		    (i != GROUP_RESOLVES_LINKS ||
			s->numbers[i] != GROUP_AS_STREAM))
			return false;
	return rec->changes == 0 && has->strategy == s->strategy &&
	       slice_eq(
		   slice(has->acl, has->acl_len), slice(s->acl, s->acl_len)) &&
	       slice_eq(group_settings_filter(has), group_settings_filter(s));
}

enum err
lifecycle_create(struct open_group *g)
{
	const char *why;
	enum err e = tbl_groups_get(g->tx, &g->key, &g->rec);

	g->task->is_repeat =
	    e == ERR_OK && is_created_as(&g->rec, &g->task->settings);
	if (e != ERR_NO_EVENT)
		return e == ERR_OK ? ERR_TAKEN : e;
	if (!name_check(g->task->stream, &why) ||
	    !name_check(g->task->name, &why) ||
	    (g->task->settings.filter_len > 0 &&
		!slice_is(g->task->stream, "$all")))
		return ERR_INVALID;
	g->rec = (struct group_record){.settings = g->task->settings};
	if ((e = check_new_acl(g, slice("", 0))) == ERR_OK)
		e = group_open(g, g->task->stream, g->task->who, true);
	if (e == ERR_OK)
		e = disclosure_check(&g->feed);
	return e == ERR_OK ? start_group(g) : e;
}

/* A group_visit_f: it waits, as if it had never been delivered. */
static enum err
reset_message(struct open_group *g, struct message *m, bool *stays)
{
	group_postpone(g, m, 0);
	m->retries = 0;
	m->is_restricted = false;
	*stays = true;
	return ERR_OK;
}

/* A group_visit_f: the same where its order key may have changed. */
static enum err
reload_message(struct open_group *g, struct message *m, bool *stays)
{
	struct page *pg = page_new();
	enum err e = group_feed_read_one(&g->feed, m->place, pg);

	if (e == ERR_OK)
		m->source = group_feed_order_key(&g->feed, page_entry(pg, 0));
	page_free(&pg);
	return e == ERR_OK || e == ERR_NO_EVENT ? reset_message(g, m, stays)
						: e;
}

/*
 * The filter stays as it was, since consumers may know what it leaves out: see
 * store/process/consume.h.  False: the change has another.
 */
static bool
keep_filter(struct open_group *g, const struct group_settings *before)
{
	struct group_settings *s = &g->rec.settings;

	if (s->filter_len > 0)
		return slice_eq(
		    group_settings_filter(s), group_settings_filter(before));
	memcpy(s->filter, before->filter, before->filter_len);
	s->filter_len = before->filter_len;
	return true;
}

/* The acl stays as it was, unless the change says otherwise. */
static void
keep_acl(struct open_group *g, const struct group_settings *before)
{
	struct group_settings *s = &g->rec.settings;

	if (g->task->removes_acl) {
		s->acl_len = 0;
	} else if (s->acl_len == 0) {
		memcpy(s->acl, before->acl, before->acl_len);
		s->acl_len = before->acl_len;
	}
}

static bool
is_named(const struct open_group *g, enum group_setting i)
{
	return (g->task->named >> i & 1) != 0;
}

/* A start that is merely left out must not bring back the whole stream. */
static void
keep_numbers(struct open_group *g, const int64_t *before)
{
	int64_t *n = g->rec.settings.numbers;
	unsigned int i;

	for (i = GROUP_FIRST_OWN; i < GROUP_SETTINGS; i++)
		if (!is_named(g, i) || i == GROUP_AS_KURRENTDB)
			n[i] = before[i];
	if (g->rec.has_progress ||
	    (!is_named(g, GROUP_START) && g->feed.last >= 0))
		n[GROUP_START] = before[GROUP_START];
	if (n[GROUP_RESOLVES_LINKS] == GROUP_AS_STREAM)
		n[GROUP_RESOLVES_LINKS] =
		    !g->feed.source.is_own && before[GROUP_RESOLVES_LINKS] != 0;
}

static enum err
redeliver_all(struct open_group *g, const struct group_settings *before)
{
	const struct group_settings *s = &g->rec.settings;
	bool has_same_keys = s->strategy == before->strategy &&
			     s->numbers[GROUP_RESOLVES_LINKS] ==
				 before->numbers[GROUP_RESOLVES_LINKS];
	enum err e = group_open(g, g->task->stream, identity_server(), true);

	if (e != ERR_OK)
		return e;
	return group_visit(
	    g, has_same_keys ? reset_message : reload_message, UINT64_MAX);
}

static bool
is_new_start(int64_t start, int64_t before)
{
	return start != before && (start >= 0 || before >= 0);
}

enum err
lifecycle_change(struct open_group *g)
{
	const struct group_settings before = g->rec.settings;
	const int64_t old = before.numbers[GROUP_START],
		      *n = g->rec.settings.numbers;
	int64_t start = 0;
	enum err e = check_new_acl(g, slice(before.acl, before.acl_len));

	g->rec.settings = g->task->settings;
	if (e == ERR_OK && is_new_start(n[GROUP_START], old))
		e = find_start(g, &start);
	if (e != ERR_OK)
		return e;
	if (!keep_filter(g, &before))
		return ERR_INVALID;
	keep_acl(g, &before);
	keep_numbers(g, before.numbers);
	g->rec.changes++;
	if (is_new_start(n[GROUP_START], old)) {
		g->rec.start = start;
		e = reposition_at(g, start);
	} else {
		e = redeliver_all(g, &before);
	}
	return e == ERR_OK ? consumers_drop(g) : e;
}

enum err
lifecycle_delete(struct open_group *g)
{
	enum err e;

	if ((e = reposition_at(g, 0)) != ERR_OK ||
	    (e = consumers_drop(g)) != ERR_OK ||
	    (e = checkpoint_delete(g)) != ERR_OK ||
	    (e = tbl_groups_delete(g->tx, &g->key)) != ERR_OK)
		return e;
	g->is_changed = false;
	return group_delete_stream(g, task_parked_stream(g->task));
}

/* A group_visit_f.  A consumer may use a delay as a timer. */
static enum err
restart_message(struct open_group *g, struct message *m, bool *stays)
{
	int64_t due = m->state == MESSAGE_WAITING ? m->due : 0;
	enum err e = reset_message(g, m, stays);

	m->due = due;
	return e;
}

enum err
lifecycle_restart(struct open_group *g)
{
	enum err e = group_visit(g, restart_message, UINT64_MAX);

	g->rec.changes++;
	return e == ERR_OK ? consumers_drop(g) : e;
}

/* A group_visit_f. */
static enum err
cancel_reservation(struct open_group *g, struct message *m, bool *stays)
{
	*stays = true;
	if (m->state == MESSAGE_WAITING && m->assignee != 0)
		group_postpone(g, m, 0);
	return ERR_OK;
}

/*
 * Nobody can collect a reservation meanwhile, and would seem to have stalled.
 */
enum err
lifecycle_pause(struct open_group *g)
{
	g->rec.is_paused = g->task->kind == TASK_PAUSE;
	g->is_changed = g->task->wakes = true;
	return group_visit(g, cancel_reservation, group_count_held(g));
}
