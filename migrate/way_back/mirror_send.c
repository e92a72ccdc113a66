#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/json/json.h"
#include "migrate/way_back/mirror_documents.h"
#include "migrate/way_back/mirror_send.h"
#include "store/access/defaults.h"
#include "store/accounts/account.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"

#define AS_JSON (EVENT_DATA_IS_JSON | EVENT_SENT_AS_JSON)

#define TYPE_SCAVENGED "$scavenged"
#define TYPE_TOO_LARGE "$tooLarge"

/* The newest event of one of the peer's streams. */
struct newest {
	struct event_page page;
	struct event event; /* all zero but its number, if there is none */
	struct settings settings; /* that it sets, if it is metadata */
	struct slice document;    /* empty unless that is valid */
};

/* The same event of this store. */
struct counterpart {
	struct slice stream;
	struct event event;
	struct page *page;
};

/* The caller frees the page either way. */
static enum err
read_newest(struct mirror_queue *q, struct slice stream, struct newest *n)
{
	const bool is_meta = name_is_meta(stream);
	struct json_fault fault;
	enum err e =
	    mirror_queue_settle(q, is_meta ? name_base(stream) : stream);

	*n = (struct newest){.event.number = PEER_NO_STREAM};
	if (e == ERR_OK)
		e = mirror_state_check(q->state,
		    peer_read_newest(&q->state->peer, stream, &n->page));
	if (n->page.n == 0)
		return e;
	n->event = n->page.events[0].line.event;
	if (is_meta && settings_read(&n->settings, &n->event, &fault) &&
	    (n->event.flags & EVENT_IGNORED) == 0)
		n->document = n->event.data;
	return e;
}

static enum err
ask_last_number(struct mirror_queue *q, struct slice stream, int64_t *last)
{
	const enum err e = mirror_queue_settle(q, stream);

	return e != ERR_OK
		   ? e
		   : mirror_state_check(q->state,
			 peer_last_number(&q->state->peer, stream, last));
}

static struct buf *
begin_data(struct mirror_queue *q)
{
	buf_reset(&q->draft);
	return &q->draft;
}

/* What was printed there becomes the event's data, until the next flush. */
static enum err
set_data(struct mirror_queue *q, struct event *ev)
{
	enum err e = buf_error(&q->draft);

	if (e == ERR_OK)
		e = page_copy(q->texts, buf_slice(&q->draft), &ev->data);
	if (e != ERR_OK)
		snprintf(q->state->why, sizeof(q->state->why), "out of memory");
	ev->flags = AS_JSON;
	return e;
}

/* Empty data that claims to be JSON stays out of KurrentDB's indexes. */
static struct event
make_event(const struct mirror_item *it, const char *type, int64_t number)
{
	return (struct event){.number = number,
	    .position = it->event.position,
	    .id = mirror_new_id(),
	    .flags = AS_JSON,
	    .type = slice_str(type)};
}

/*
 * Give a stream its ACL, and hide its numbers below "hidden".  If that revives
 * it, the peer sets $tb itself, and it has to be set again.
 */
static enum err
close_stream(
    struct mirror_queue *q, const struct mirror_item *it, int64_t hidden)
{
	char raw[STREAM_MAX_META_NAME];
	const struct slice meta = name_meta(raw, it->stream);
	struct newest theirs;
	enum err e = read_newest(q, meta, &theirs);
	const bool is_deleted = settings_soft_deleted(&theirs.settings);
	struct document_changes c = {
	    .is_peer_closed = q->state->rules.is_peer_closed,
	    .sets_truncation =
		hidden > 0 &&
		(is_deleted || theirs.settings.truncate_before < hidden),
	    .truncate_before = hidden};
	struct event ev = make_event(it, "$metadata", theirs.event.number + 1);
	struct buf *text = begin_data(q);

	if (theirs.settings.acl.n == 0 && (c.sets_truncation || !is_deleted))
		c.acl = it->late_acl;
	mirror_print_metadata(text, theirs.document, &c);
	event_page_fini(&theirs.page);
	if (e != ERR_OK || (c.acl.n == 0 && !c.sets_truncation))
		return e == ERR_DELETED ? ERR_OK : e;
	if ((e = set_data(q, &ev)) == ERR_OK &&
	    (e = mirror_queue_add(q, meta, &ev)) == ERR_OK)
		e = mirror_queue_flush(q);
	return e == ERR_OK && is_deleted ? close_stream(q, it, hidden) : e;
}

/* $tb does not set the next number, so placeholders take up those under it. */
static enum err
prepare_stream(struct mirror_queue *q, const struct mirror_item *it)
{
	const int64_t next = it->event.number;
	int64_t last = next - 1;
	struct event placeholder;
	enum err e = ERR_OK;

	if (it->lacks_previous &&
	    (e = ask_last_number(q, it->stream, &last)) != ERR_OK)
		return e == ERR_DELETED ? ERR_OK : e;
	if (last < next - 1 && next > it->first)
		mirror_losses_add(&q->state->losses, CAUSE_GAP, it->stream,
		    it->event.position);
	if (last < next - 1 || (it->late_acl.n > 0 && !it->is_emptied) ||
	    it->begins_expired)
		e = close_stream(
		    q, it, MAX(last < it->first - 1 ? it->first : 0, it->live));
	while (e == ERR_OK && ++last < next) {
		placeholder = make_event(it, TYPE_SCAVENGED, last);
		e = mirror_queue_add(q, it->stream, &placeholder);
	}
	return e;
}

/* A transaction_f for the event with a number; its id is zero if it is gone. */
static enum err
read_by_number(struct txn *tx, void *counterpart)
{
	struct counterpart *c = counterpart;
	struct stream_record r;
	enum err e = tbl_streams_get(tx, c->stream, &r);

	page_reset(c->page);
	if (e == ERR_OK && c->event.number >= 0)
		e = tbl_events_get(tx, c->page, r.id, &c->event);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* Likewise for the number of an id, which stays as it is for an unknown one. */
static enum err
read_by_id(struct txn *tx, void *counterpart)
{
	struct counterpart *c = counterpart;
	struct stream_record r;
	enum err e = tbl_streams_get(tx, c->stream, &r);

	if (e == ERR_OK)
		e = tbl_event_ids_get(tx, r.id, &c->event.id, &c->event.number);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * Projections on both sides, which write at their own pace, explain why a
 * stream's numbers differ.  So does an earlier event that had another number.
 */
static enum err
check_renumbering(struct mirror_queue *q, const struct mirror_item *it)
{
	struct counterpart previous = {.stream = it->stream,
	    .event.number = it->event.number - 1,
	    .page = page_new()};
	struct newest theirs;
	enum err e = read_newest(q, it->stream, &theirs);

	if (e == ERR_OK)
		e = mirror_state_read(q->state, read_by_number, &previous);
	if (e == ERR_OK && !q->state->rules.is_decided[CAUSE_RENUMBERED] &&
	    mirror_copies(it->stream, &previous.event) &&
	    mirror_copies(it->stream, &theirs.event) &&
	    (theirs.page.n == 0 ||
		guid_cmp(&theirs.event.id, &previous.event.id) != 0))
		e = mirror_state_stop(q->state, CAUSE_RENUMBERED, it->stream);
	event_page_fini(&theirs.page);
	page_free(&previous.page);
	return e;
}

static bool
is_renumbered(const struct mirror_queue *q, struct slice stream)
{
	return json_object_size(q->renumbered) > 0 &&
	       json_object_getn(q->renumbered, stream.p, stream.n) != NULL;
}

/* Give the event the peer's next number, if that may differ from its own. */
static enum err
renumber(struct mirror_queue *q, const struct mirror_item *it, struct event *ev)
{
	int64_t last;
	enum err e = ask_last_number(q, it->stream, &last);

	if (e != ERR_OK || last == ev->number - 1)
		return e == ERR_DELETED ? ERR_OK : e;
	if (!is_renumbered(q, it->stream) &&
	    (e = check_renumbering(q, it)) != ERR_OK)
		return e;
	json_object_setn_new_nocheck(
	    q->renumbered, it->stream.p, it->stream.n, json_true());
	mirror_losses_add(
	    &q->state->losses, CAUSE_RENUMBERED, it->stream, ev->position);
	ev->number = last + 1;
	return ERR_OK;
}

/* The protocol wants a type of UTF-8, which older stores may lack. */
static enum err
repair_type(struct mirror_queue *q, struct event *ev)
{
	struct buf room = {0};
	const struct slice type = event_type_as_utf8(ev, &room);
	const enum err e = room.n > 0 ? page_copy(q->texts, type, &ev->type)
				      : buf_error(&room);

	buf_fini(&room);
	return e;
}

static enum err
send_event(struct mirror_queue *q, const struct mirror_item *it)
{
	struct event ev = it->event;
	enum err e = ERR_OK;

	if (peer_event_size(&ev) > q->state->rules.max_event_bytes) {
		ev = make_event(it, TYPE_TOO_LARGE, ev.number);
		ev.id = it->event.id;
	}
	if (!is_renumbered(q, it->stream) &&
	    (it->lacks_previous || it->late_acl.n > 0 || it->begins_expired))
		e = prepare_stream(q, it);
	if (e != ERR_OK || it->is_emptied)
		return e;
	if (is_renumbered(q, it->stream) ||
	    mirror_queue_had_conflict(q, ev.position))
		e = renumber(q, it, &ev);
	if (e == ERR_OK)
		e = repair_type(q, &ev);
	return e == ERR_OK ? mirror_queue_add(q, it->stream, &ev) : e;
}

/* KurrentDB goes on with what it remembers of an account until this comes. */
static enum err
notify(
    struct mirror_queue *q, const struct mirror_item *it, struct slice stream)
{
	const struct slice notifications = slice_str(MIRROR_NOTIFICATIONS);
	struct buf *text = begin_data(q);
	struct event ev;
	int64_t last;
	enum err e = mirror_queue_flush(q);

	if (e != ERR_OK ||
	    (e = ask_last_number(q, notifications, &last)) != ERR_OK)
		return e;
	ev = make_event(it, "$PasswordChanged", last + 1);
	buf_add_str(text, "{\"loginName\":");
	json_quote(text, slice_from(stream, strlen(NAME_OF_ACCOUNTS)));
	buf_add_char(text, '}');
	e = set_data(q, &ev);
	return e == ERR_OK ? mirror_queue_add(q, notifications, &ev) : e;
}

static bool
has_first_password(const struct account *a)
{
	return account_has_password(a, slice_str("changeit"), ACCOUNT_MIN_COST);
}

/*
 * Without a hash that KurrentDB can check, an account keeps the one that it has
 * there.  A new one gets that of a password that nobody knows, and so does one
 * that has the first password only there.
 */
static enum err
add_hash(struct mirror_queue *q, const struct mirror_item *it,
    const struct event *theirs, struct event *ev)
{
	const struct slice login =
	    slice_from(it->stream, strlen(NAME_OF_ACCOUNTS));
	char hash[ACCOUNT_HASH_SIZE], unknown[GUID_TEXT_LEN + 1];
	struct account *a = NULL, *old = NULL, changed;
	struct buf *text = begin_data(q);
	struct guid secret;

	if (account_record_has_kurrentdb_hash(ev->data) ||
	    account_parse(&a, login, ev) != ERR_OK)
		return ERR_OK;
	changed = *a;
	if (changed.kurrentdb_hash.n == 0 &&
	    account_parse(&old, login, theirs) == ERR_OK &&
	    (!has_first_password(old) || has_first_password(a)))
		changed.kurrentdb_hash = old->kurrentdb_hash;
	if (changed.kurrentdb_hash.n == 0) {
		guid_random(&secret);
		guid_print(unknown, &secret);
		account_hash_for_kurrentdb(hash,
		    slice_str(
			mirror_is_own_account(&q->state->rules, it->stream)
			    ? q->state->rules.password
			    : unknown));
		changed.kurrentdb_hash = slice_str(hash);
	}
	account_print(text, &changed);
	account_free(&a);
	account_free(&old);
	return set_data(q, ev);
}

static enum err
clean_settings(struct mirror_queue *q, struct event *ev)
{
	const struct document_changes c = {
	    .is_peer_closed = q->state->rules.is_peer_closed};
	struct json_fault fault;
	struct buf *text = begin_data(q);

	if (defaults_check(ev->data, &fault) &&
	    mirror_print_settings(text, ev->data, &c))
		return set_data(q, ev);
	return ERR_OK;
}

/* It goes alone, and to the stream's end, unless it or a later one is there. */
static enum err
send_shared(struct mirror_queue *q, const struct mirror_item *it)
{
	struct counterpart ours = {
	    .stream = it->stream, .event.number = EVENT_NUMBER_NONE};
	struct newest theirs = {0};
	struct event ev = it->event;
	int64_t last;
	enum err e = mirror_queue_flush(q);

	if (e == ERR_OK &&
	    (e = read_newest(q, it->stream, &theirs)) == ERR_OK) {
		ours.event.id = theirs.event.id;
		e = mirror_state_read(q->state, read_by_id, &ours);
	}
	if (e == ERR_OK && ours.event.number < ev.number &&
	    (e = ask_last_number(q, it->stream, &last)) == ERR_OK) {
		ev.number = last + 1;
		if (name_is_account(it->stream))
			e = add_hash(q, it, &theirs.event, &ev);
		else if (slice_is(it->stream, DEFAULTS_STREAM))
			e = clean_settings(q, &ev);
		if (e == ERR_OK &&
		    (e = mirror_queue_add(q, it->stream, &ev)) == ERR_OK)
			e = mirror_queue_flush(q);
	}
	event_page_fini(&theirs.page);
	return e;
}

/* A second deletion would revive the stream, and the peer has its revival. */
static bool
is_needless(const struct mirror_item *it, const struct settings *ours,
    const struct newest *theirs)
{
	const struct settings *s = &theirs->settings;

	if (theirs->page.n == 0)
		return false;
	if (guid_cmp(&theirs->event.id, &it->event.id) == 0)
		return true;
	if (settings_soft_deleted(ours) || settings_soft_deleted(s))
		return settings_soft_deleted(ours) && settings_soft_deleted(s);
	return mirror_is_revival(&it->event) &&
	       !mirror_has_made(&theirs->event.id) &&
	       it->live <= s->truncate_before &&
	       (s->truncate_before == ours->truncate_before ||
		   mirror_is_shared(name_base(it->stream))) &&
	       s->max_count == ours->max_count && s->max_age == ours->max_age &&
	       (s->acl.n > 0) == (ours->acl.n > 0);
}

/*
 * Placeholders, and what was scavenged here or has expired, stay hidden.  In a
 * shared stream, Rill's numbers mean nothing.
 */
static int64_t
choose_truncation(const struct mirror_queue *q, const struct mirror_item *it,
    const struct settings *ours, int64_t theirs)
{
	int64_t least = ours->truncate_before;

	if (settings_soft_deleted(ours))
		return SETTINGS_SOFT_DELETED;
	if (mirror_is_shared(name_base(it->stream)))
		return theirs == SETTINGS_SOFT_DELETED ? 0 : theirs;
	if (!is_renumbered(q, name_base(it->stream)))
		least = MAX(least, it->live);
	return MAX(least, MIN(theirs, it->first));
}

static enum err
queue_metadata(struct mirror_queue *q, const struct mirror_item *it,
    const struct newest *theirs)
{
	struct document_changes c = {
	    .is_peer_closed = q->state->rules.is_peer_closed,
	    .drops_own_members =
		peer_event_size(&it->event) > q->state->rules.max_event_bytes};
	struct event ev = it->event;
	struct json_fault fault;
	struct buf *text = begin_data(q);
	struct settings ours;
	const bool is_valid = settings_read(&ours, &ev, &fault) &&
			      (ev.flags & EVENT_IGNORED) == 0;
	enum err e = ERR_OK;

	if (is_needless(it, &ours, theirs))
		return ERR_OK;
	if (mirror_is_revival(&ev))
		ev.id = mirror_new_id();
	if (!slice_eq(it->late_acl, ours.acl))
		c.acl = it->late_acl;
	c.truncate_before =
	    choose_truncation(q, it, &ours, theirs->settings.truncate_before);
	c.sets_truncation = c.truncate_before != ours.truncate_before;
	if (c.drops_own_members)
		ev.metadata.n = 0;
	if (mirror_print_metadata(
		text, slice(ev.data.p, is_valid * ev.data.n), &c) ||
	    c.drops_own_members)
		e = set_data(q, &ev);
	else if (is_valid && ev.data.n > 0)
		ev.flags = AS_JSON;
	ev.number = theirs->event.number + 1;
	return e == ERR_OK ? mirror_queue_add(q, it->stream, &ev) : e;
}

/* The usual first metadata of a stream needs no question. */
static enum err
send_metadata(struct mirror_queue *q, const struct mirror_item *it)
{
	const struct slice base = name_base(it->stream);
	struct newest theirs = {.event.number = PEER_NO_STREAM};
	int64_t last;
	enum err e = ERR_OK;

	if (it->is_deleted)
		e = ask_last_number(q, base, &last);
	if (e == ERR_OK &&
	    (it->event.number > 0 || it->first > 0 || name_is_system(base) ||
		it->event.position < q->state->rules.backlog_end ||
		mirror_queue_had_conflict(q, it->event.position)))
		e = read_newest(q, it->stream, &theirs);
	if (e == ERR_OK)
		e = queue_metadata(q, it, &theirs);
	event_page_fini(&theirs.page);
	return e == ERR_DELETED && it->is_deleted ? ERR_OK : e;
}

static enum err
send_tombstone(struct mirror_queue *q, const struct mirror_item *it)
{
	const enum err e = mirror_queue_flush(q);

	return e != ERR_OK ? e
			   : mirror_state_check(q->state,
				 peer_tombstone(&q->state->peer, it->stream));
}

static enum err
send_item(struct mirror_queue *q, const struct mirror_item *it)
{
	if (it->event.number == EVENT_NUMBER_TOMB)
		return send_tombstone(q, it);
	if (name_is_meta(it->stream))
		return send_metadata(q, it);
	return mirror_is_shared(it->stream) ? send_shared(q, it)
					    : send_event(q, it);
}

static enum err
pass_refusal(struct mirror_state *s, const struct mirror_item *it)
{
	if (!s->rules.is_decided[CAUSE_REFUSED])
		return mirror_state_stop(s, CAUSE_REFUSED, it->stream);
	mirror_losses_add(
	    &s->losses, CAUSE_REFUSED, it->stream, it->event.position);
	return ERR_OK;
}

enum err
mirror_send(
    struct mirror_queue *q, const struct mirror_item *it, bool has_arrived)
{
	const struct slice base =
	    name_is_meta(it->stream) ? name_base(it->stream) : it->stream;
	const struct mirror_verdict *v = &it->verdict;
	struct mirror_state *s = q->state;
	enum err e = ERR_OK;

	if (v->fate == FATE_BLOCKED && !has_arrived)
		return mirror_state_stop(s, v->cause, it->stream);
	if (v->is_sent && !has_arrived)
		e = mirror_queue_had_refusal(q, it->event.position)
			? pass_refusal(s, it)
			: send_item(q, it);
	if (e == ERR_DELETED)
		return pass_refusal(s, it);
	if (e == ERR_OK && v->is_sent && name_is_account(base))
		e = notify(q, it, base);
	if (e == ERR_OK && v->is_sent &&
	    (name_is_account(it->stream) ||
		slice_is(it->stream, DEFAULTS_STREAM)) &&
	    !mirror_queue_had_refusal(q, it->event.position))
		mirror_losses_remove(&s->losses, it->stream);
	if (e == ERR_OK && v->fate == FATE_LOST)
		mirror_losses_add(
		    &s->losses, v->cause, it->stream, it->event.position);
	return e;
}
