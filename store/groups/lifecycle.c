#include "config.h"

#include "lib/identity.h"
#include "store/access/access.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/groups/checkpoint.h"
#include "store/groups/delivery/consumers.h"
#include "store/groups/group.h"
#include "store/groups/lifecycle.h"
#include "store/groups/reposition.h"

/*
 * An acl opens the stream's events to those it names, so being in $ops is not
 * enough to set one.  before: the acl that the group has, or empty.
 */
static enum err
check_new_acl(const struct handling *h, struct slice before)
{
	const struct subscription_settings *s = &h->task->settings;

	return s->acl_len == 0 || slice_eq(slice(s->acl, s->acl_len), before)
		   ? ERR_OK
		   : access_check_settings(h->tx, h->task->who);
}

/*
 * Where the task's settings start.  A stream's numbers are known in advance,
 * but a position that $all has not reached is one of another store.
 */
static enum err
find_start(const struct handling *h, int64_t *start)
{
	int64_t end = origin_end(&h->origin);

	*start = h->task->settings.numbers[SUBSCRIPTION_START];
	if (*start < 0)
		*start = end;
	else if (*start > 0 && h->origin.source.is_all &&
		 *start >
		     h->origin.source.beyond -
			 h->task->settings.numbers[SUBSCRIPTION_AS_KURRENTDB])
		return ERR_GROUP_SETTINGS;
	if (h->origin.source.is_all && *start > end)
		*start = end; /* it was a position of a move's source */
	return ERR_OK;
}

static enum err
start_group(struct handling *h)
{
	int64_t *numbers = h->sub.settings.numbers;
	enum err e = find_start(h, &h->sub.start);

	if (e != ERR_OK)
		return e;
	if (numbers[SUBSCRIPTION_RESOLVES_LINKS] == SUBSCRIPTION_AS_STREAM)
		numbers[SUBSCRIPTION_RESOLVES_LINKS] =
		    origin_is_index(&h->origin);
	h->key.is_filtered = h->sub.settings.filter_len > 0;
	if (h->origin.has_tombstone) /* only earlier groups get it */
		h->sub.start = origin_end(&h->origin);
	h->sub.next = h->sub.checkpoint = h->sub.start;
	h->sub.made = h->now;
	h->sub.has_progress = h->task->has_progress;
	h->is_changed = true;
	/* In KurrentDB too, a new group from the end begins with a system
	 * event. */
	return h->origin.as_kurrentdb && h->origin.source.is_all
		   ? checkpoint_prepare(h)
		   : ERR_OK;
}

enum err
managing_make(struct handling *h)
{
	const char *why;
	enum err e = tbl_subscriptions_get(h->tx, &h->key, &h->sub);

	if (e != ERR_NO_EVENT)
		return e == ERR_OK ? ERR_TAKEN : e;
	if (!name_check(h->task->stream, &why) ||
	    !name_check(h->task->name, &why) ||
	    (h->task->settings.filter_len > 0 &&
		!slice_is(h->task->stream, "$all")))
		return ERR_INVALID;
	h->sub = (struct subscription){.settings = h->task->settings};
	if ((e = check_new_acl(h, slice("", 0))) == ERR_OK)
		e = handling_open(h, h->task->stream, h->task->who, true);
	return e == ERR_OK ? start_group(h) : e;
}

/* A handling_visit_f: it waits, as if it had never been delivered. */
static enum err
begin_anew(struct handling *h, struct message *m, bool *stays)
{
	handling_postpone(h, m, 0);
	m->retries = 0;
	m->is_restricted = false;
	*stays = true;
	return ERR_OK;
}

/* A handling_visit_f: the same where its order key may have changed. */
static enum err
read_anew(struct handling *h, struct message *m, bool *stays)
{
	struct page *pg = page_new();
	enum err e = origin_read_one(&h->origin, m->place, pg);

	if (e == ERR_OK)
		m->source = origin_order_key(&h->origin, page_entry(pg, 0));
	page_free(&pg);
	return e == ERR_OK || e == ERR_NO_EVENT ? begin_anew(h, m, stays) : e;
}

/*
 * The filter stays as it was, since consumers may know what it leaves out: see
 * store/groups/delivery/filter_skip.h.  False: the change has another.
 */
static bool
keep_filter(struct handling *h, const struct subscription_settings *before)
{
	struct subscription_settings *s = &h->sub.settings;

	if (s->filter_len > 0)
		return slice_eq(subscription_settings_filter(s),
		    subscription_settings_filter(before));
	memcpy(s->filter, before->filter, before->filter_len);
	s->filter_len = before->filter_len;
	return true;
}

/* The acl stays as it was, unless the change says otherwise. */
static void
keep_acl(struct handling *h, const struct subscription_settings *before)
{
	struct subscription_settings *s = &h->sub.settings;

	if (h->task->removes_acl) {
		s->acl_len = 0;
	} else if (s->acl_len == 0) {
		memcpy(s->acl, before->acl, before->acl_len);
		s->acl_len = before->acl_len;
	}
}

static bool
is_named(const struct handling *h, enum subscription_setting i)
{
	return (h->task->named >> i & 1) != 0;
}

/* A start that is merely left out must not bring back the whole stream. */
static void
keep_numbers(struct handling *h, const int64_t *before)
{
	int64_t *n = h->sub.settings.numbers;
	unsigned int i;

	for (i = SUBSCRIPTION_FIRST_OWN; i < SUBSCRIPTION_SETTINGS; i++)
		if (!is_named(h, i) || i == SUBSCRIPTION_AS_KURRENTDB)
			n[i] = before[i];
	if (h->sub.has_progress ||
	    (!is_named(h, SUBSCRIPTION_START) && h->origin.last >= 0))
		n[SUBSCRIPTION_START] = before[SUBSCRIPTION_START];
	if (n[SUBSCRIPTION_RESOLVES_LINKS] == SUBSCRIPTION_AS_STREAM)
		n[SUBSCRIPTION_RESOLVES_LINKS] =
		    origin_gives_ids(&h->origin) &&
		    before[SUBSCRIPTION_RESOLVES_LINKS] != 0;
}

static enum err
redeliver_all(struct handling *h, const struct subscription_settings *before)
{
	const struct subscription_settings *s = &h->sub.settings;
	bool has_same_keys = s->strategy == before->strategy &&
			     s->numbers[SUBSCRIPTION_RESOLVES_LINKS] ==
				 before->numbers[SUBSCRIPTION_RESOLVES_LINKS];
	enum err e = handling_open(h, h->task->stream, identity_server(), true);

	if (e != ERR_OK)
		return e;
	return handling_visit(
	    h, has_same_keys ? begin_anew : read_anew, UINT64_MAX);
}

static bool
is_new_start(int64_t start, int64_t before)
{
	return start != before && (start >= 0 || before >= 0);
}

enum err
managing_change(struct handling *h)
{
	const struct subscription_settings before = h->sub.settings;
	const int64_t old = before.numbers[SUBSCRIPTION_START],
		      *n = h->sub.settings.numbers;
	int64_t start = 0;
	enum err e = check_new_acl(h, slice(before.acl, before.acl_len));

	h->sub.settings = h->task->settings;
	if (e == ERR_OK && is_new_start(n[SUBSCRIPTION_START], old))
		e = find_start(h, &start);
	if (e != ERR_OK)
		return e;
	if (!keep_filter(h, &before))
		return ERR_INVALID;
	keep_acl(h, &before);
	keep_numbers(h, before.numbers);
	h->sub.changes++;
	if (is_new_start(n[SUBSCRIPTION_START], old)) {
		h->sub.start = start;
		e = reposition_at(h, start);
	} else {
		e = redeliver_all(h, &before);
	}
	return e == ERR_OK ? consumers_drop(h) : e;
}

enum err
managing_delete(struct handling *h)
{
	enum err e;

	if ((e = reposition_at(h, 0)) != ERR_OK ||
	    (e = consumers_drop(h)) != ERR_OK ||
	    (e = checkpoint_delete(h)) != ERR_OK ||
	    (e = tbl_subscriptions_delete(h->tx, &h->key)) != ERR_OK)
		return e;
	h->is_changed = false;
	return handling_delete_stream(h, task_parked_stream(h->task));
}

/* A handling_visit_f.  A consumer may use a delay as a timer. */
static enum err
restart_message(struct handling *h, struct message *m, bool *stays)
{
	int64_t due = m->state == MESSAGE_WAITS ? m->due : 0;
	enum err e = begin_anew(h, m, stays);

	m->due = due;
	return e;
}

enum err
managing_restart(struct handling *h)
{
	enum err e = handling_visit(h, restart_message, UINT64_MAX);

	h->sub.changes++;
	return e == ERR_OK ? consumers_drop(h) : e;
}

/* A handling_visit_f. */
static enum err
cancel_reservation(struct handling *h, struct message *m, bool *stays)
{
	*stays = true;
	if (m->state == MESSAGE_WAITS && m->holder != 0)
		handling_postpone(h, m, 0);
	return ERR_OK;
}

/*
 * Nobody can collect a reservation meanwhile, and would seem to have stalled.
 */
enum err
managing_pause(struct handling *h)
{
	h->sub.is_paused = h->task->kind == TASK_PAUSE;
	h->is_changed = h->task->wakes = true;
	return handling_visit(h, cancel_reservation, handling_count_held(h));
}
