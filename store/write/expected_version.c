#include "config.h"

#include "store/access/access.h"
#include "store/access/defaults.h"
#include "store/access/login_conflict.h"
#include "store/bdb/tables/event_ids.h"
#include "store/events/index_name.h"
#include "store/events/name.h"
#include "store/events/tag_rule.h"
#include "store/index/indexing.h"
#include "store/settings/stream.h"
#include "store/write/expected_version.h"
#include "store/write/idempotency.h"
#include "store/write/metadata.h"
#include "store/write/rows.h"

static bool
is_soft_deleted(const struct target *t)
{
	return settings_soft_deleted(&t->record.settings);
}

/* Whether the stream or its metastream has ever had an event. */
static enum err
has_existed(struct work *w, bool *has)
{
	char raw[STREAM_MAX_META_NAME];
	struct stream_record meta;
	struct slice name;
	enum err e;

	*has = w->stream.record.last != EVENT_NUMBER_NONE;
	if (*has || name_is_meta(w->stream.name))
		return ERR_OK;
	name = name_meta(raw, w->stream.name);
	e = tbl_streams_get(w->tx, name, &meta);
	*has = e == ERR_OK && meta.last >= 0;
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/* Refuse the request if it needs a stream, and there is none. */
static enum err
check_existence(struct work *w)
{
	bool is_expected = w->a->expected == EXPECT_STREAM, has = true;
	enum err e = ERR_OK;

	if (is_expected && is_soft_deleted(&w->stream)) {
		w->a->outcome = ERR_DELETED;
		return ERR_OK;
	}
	if (is_expected || w->a->must_have_existed)
		e = has_existed(w, &has);
	w->a->outcome = has ? ERR_OK : ERR_WRONG_VERSION;
	return e;
}

/*
 * Whether the expected version is the one that the stream has.  A soft-deleted
 * stream counts as one that does not exist, but not for an empty append.
 */
static bool
is_as_expected(const struct work *w)
{
	int64_t expected = w->a->expected;

	if (expected == EXPECT_ANY || expected == EXPECT_STREAM ||
	    expected == w->stream.record.last)
		return true;
	return (expected == EXPECT_NO_STREAM ||
		   expected == EXPECT_SOFT_DELETED) &&
	       is_soft_deleted(&w->stream) && w->a->kind != APPEND_EMPTY;
}

/*
 * Refuse to create an account whose login conflicts with another, whose rights
 * it would have.  The account that the server makes for itself at first is
 * excepted (it has must_live): without it nobody could sign in.
 */
static enum err
check_beginning(struct work *w)
{
	const struct target *t = &w->stream;
	char why[LOGIN_CONFLICT_WHY_SIZE];
	enum err e;

	w->a->outcome = ERR_OK;
	if (!name_is_account(t->name) || w->a->must_live ||
	    (t->record.last != EVENT_NUMBER_NONE && !is_soft_deleted(t)))
		return ERR_OK;
	if ((e = login_conflict_check(w->tx, t->name, why)) == ERR_TAKEN)
		w->a->outcome = ERR_INVALID;
	return e == ERR_TAKEN ? ERR_OK : e;
}

/* ERR_TOO_LARGE: the event at *i would get too many tags. */
static enum err
check_tag_counts(const struct work *w, size_t *i)
{
	const struct indexing *ix = w->batch->rows->indexing;
	const struct tag_rules *rules;
	const struct new_event *ne;
	struct event ev;
	const struct tagged_event te = {.stream = w->stream.name, .event = &ev};
	enum err e = defaults_get_tag_rules(w->tx, &rules);

	if (e == ERR_CORRUPT) /* as for events that are older than a rule */
		return ERR_OK;
	for (*i = 0; e == ERR_OK && rules != NULL && *i < w->a->n; (*i)++) {
		ne = &w->a->events[*i];
		if (ix != NULL && indexing_accepts(ix, ne->keys))
			continue;
		if ((e = event_decode(
			 &ev, slice(ne->record, ne->record_len))) != ERR_OK ||
		    (e = tag_rules_check_count(rules, &te)) != ERR_OK)
			break;
	}
	return e;
}

/* A retry succeeds even if a rule has since given its events too many tags. */
static enum err
check_expected(struct work *w)
{
	size_t i = 0;
	enum err e =
	    name_is_system(w->stream.name) ? ERR_OK : check_tag_counts(w, &i);

	if (e != ERR_TOO_LARGE)
		return e == ERR_OK ? idempotency_check_expected(w) : e;
	w->is_part = true; /* so that no id is written */
	e = idempotency_check_expected(w);
	if (w->a->outcome == ERR_OK && !w->is_retry) {
		w->a->outcome = ERR_INVALID;
		w->a->first = (int64_t)i;
	}
	return e;
}

static enum err
check_events(struct work *w)
{
	int64_t expected = w->a->expected;
	enum err e;

	w->a->outcome = ERR_DELETED;
	if (w->a->must_live && is_soft_deleted(&w->stream))
		return ERR_OK;
	if (is_as_expected(w)) {
		if ((e = check_beginning(w)) != ERR_OK ||
		    w->a->outcome != ERR_OK)
			return e;
		return check_expected(w);
	}
	if (expected == EXPECT_SOFT_DELETED ||
	    (expected >= EXPECT_NO_STREAM && expected < w->stream.record.last))
		return idempotency_check_behind(w);
	w->a->outcome = ERR_WRONG_VERSION;
	return ERR_OK;
}

/*
 * Whether this very deletion was committed before.  If a recovery left the
 * outcome of a transaction unknown, it is run again.
 */
static enum err
was_committed(struct work *w, bool *was)
{
	char raw[STREAM_MAX_META_NAME];
	struct slice name = w->stream.name;
	struct stream_record s;
	int64_t number;
	enum err e;

	*was = false;
	if (!append_is_deletion(w->a))
		return ERR_OK;
	if (w->a->kind == APPEND_SOFT_DELETE)
		name = name_meta(raw, name);
	e = tbl_streams_get(w->tx, name, &s);
	if (e == ERR_OK)
		e = tbl_event_ids_get(w->tx, s.id, &w->a->deletion, &number);
	*was = e == ERR_OK;
	return e == ERR_NO_STREAM || e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * A tombstone ends the stream's metastream too.  KurrentDB still appends to one
 * that has events, though nobody can read it.
 */
static bool
is_tombstoned(const struct work *w)
{
	const struct stream_record *r = &w->stream.record;

	if (w->base.name.n == 0 || !w->base.record.is_deleted)
		return r->is_deleted;
	return r->is_deleted || !w->a->as_kurrentdb || r->last < r->first;
}

/* To KurrentDB's checks, a tombstoned stream is one that does not exist. */
static bool
accepts_tombstone(const struct append *a)
{
	return a->kind == APPEND_CONDITION && a->as_kurrentdb &&
	       (a->expected == EXPECT_TOMBSTONED || a->expected == EXPECT_ANY ||
		   a->expected == EXPECT_NO_STREAM);
}

static enum err
check_allowed(struct work *w)
{
	bool was;
	enum err e;

	if ((e = was_committed(w, &was)) != ERR_OK)
		return e;
	if (was) {
		w->a->outcome = ERR_OK;
		w->is_retry = true;
		return ERR_OK;
	}
	if (is_tombstoned(w)) {
		w->a->outcome = accepts_tombstone(w->a) ? ERR_OK : ERR_DELETED;
		return ERR_OK;
	}
	if ((e = check_existence(w)) != ERR_OK || w->a->outcome != ERR_OK)
		return e;
	if (w->a->kind == APPEND_EVENTS)
		return check_events(w);
	/* Others are checked like an event with a new id. */
	w->a->outcome = is_as_expected(w) ? ERR_OK : ERR_WRONG_VERSION;
	return ERR_OK;
}

/* Whether metadata and settings among the events can be used. */
static bool
are_usable(const struct append *a)
{
	size_t i;

	for (i = 0; i < a->n; i++)
		if (!metadata_fits(a, i))
			return false;
	return true;
}

/* A stream of such a name may be older than indexes. */
static bool
is_index(const struct target *t, struct index_name *name)
{
	return t->record.last == EVENT_NUMBER_NONE && !t->record.is_deleted &&
	       index_name_parse(t->name, name);
}

/*
 * Nobody writes to an index.  A condition on one is checked against its newest
 * entry.
 */
static enum err
check_index_version(struct work *w, const struct access_subject *s,
    const struct index_name *name)
{
	struct indexing *indexing = w->batch->rows->indexing;

	if (w->a->kind != APPEND_CONDITION ||
	    access_check(w->tx, s, w->a->who, ACCESS_READ) != ERR_OK)
		return ERR_DENIED;
	return indexing == NULL ? ERR_BEHIND
				: indexing_last(indexing, name, w->a->expected,
				      &w->stream.record.last);
}

/*
 * Check the user's right, and remember that it was granted.
 *
 * If a recovery left the outcome unknown, the request is checked a second time.
 * It may itself have taken the right away meanwhile, as one that writes
 * metadata can: see check_denied().
 */
static enum err
check_right(struct work *w)
{
	struct access_subject s = {w->stream.name,
	    name_is_meta(w->stream.name) ? w->base.record.settings.acl
					 : w->stream.record.settings.acl};
	static const enum access_right rights[] = {
	    [APPEND_EVENTS] = ACCESS_WRITE,
	    [APPEND_SOFT_DELETE] = ACCESS_DELETE,
	    [APPEND_HARD_DELETE] = ACCESS_DELETE,
	    [APPEND_CONDITION] = ACCESS_READ,
	    [APPEND_EMPTY] = ACCESS_WRITE,
	};
	struct index_name index;
	enum err e =
	    is_index(&w->stream, &index)
		? check_index_version(w, &s, &index)
		: access_check(w->tx, &s, w->a->who, rights[w->a->kind]);

	if (e == ERR_OK)
		w->a->was_allowed = true;
	return e;
}

static enum err
check_denied(struct work *w)
{
	enum err e = w->a->was_allowed ? check_allowed(w) : ERR_OK;

	if (!w->is_retry)
		w->a->outcome = ERR_DENIED;
	return e;
}

enum err
expected_version_check(struct work *w, enum judgement *j)
{
	struct append *a = w->a;
	bool was_tried = a->was_allowed;
	enum err e;

	a->known = 0;
	w->is_retry = false;
	w->is_in_doubt = was_tried || a->is_in_doubt;
	if ((e = check_right(w)) == ERR_DENIED) {
		e = check_denied(w);
	} else if (e == ERR_BEHIND) {
		a->outcome = e;
		e = ERR_OK;
	} else if (e == ERR_OK) {
		a->outcome = ERR_INVALID;
		if (are_usable(a))
			e = check_allowed(w);
	}
	if (e != ERR_OK)
		return e;
	a->was_there = w->is_retry && (!was_tried || a->was_there);
	*j = w->is_retry            ? JUDGE_REPEAT
	     : a->outcome == ERR_OK ? JUDGE_WRITE
				    : JUDGE_REFUSE;
	return ERR_OK;
}
