#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/node_client/address.h"
#include "lib/terminal/progress.h"
#include "migrate/sources/requests.h"
#include "migrate/way_back/mirror.h"
#include "migrate/way_back/mirror_send.h"
#include "migrate/way_back/mirror_watch.h"
#include "migrate/way_back/peer_atom.h"
#include "store/access/defaults.h"
#include "store/access/policies.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/move.h"
#include "store/bdb/tables/switchover.h"
#include "store/read/stream.h"

#define SAVE_MS    1000
#define STEP_MS    1000 /* pages shrink or grow, so that one takes less */
#define FRESH_MS   20   /* a look at the peer that is younger is not repeated */
#define CONFIRM_MS 5000 /* until the peer's $all shows what it has answered */
#define RETRY_MS   10

#define LAG_PARTS  16
#define LAG_SAMPLE 256 /* events of each part */

struct mirror {
	struct mirror_state state;
	struct mirror_watch watch;
	struct mirror_queue *queue;
	struct mirror_page *page;
	bool has_access_control; /* this node */
	bool has_probed;         /* since the peer last failed */
	bool accepts_listed;
	bool may_save; /* the state is about this peer, and may be stored */
	bool has_sent_rules, is_caught_up;
	int64_t saved_ms, looked_ms;
	uint64_t sent;
};

static enum err
interrupted(struct mirror *m)
{
	snprintf(m->state.why, sizeof(m->state.why), "it was interrupted");
	return ERR_UNAVAILABLE;
}

static enum err
look_to_end(struct mirror *m)
{
	enum err e;

	do
		e = ctl_progress_is_to_stop() ? interrupted(m)
					      : mirror_watch_look(&m->watch);
	while (e == ERR_OK && !m->watch.is_at_end);
	m->looked_ms = e == ERR_OK ? clock_mono_ms() : 0;
	return e;
}

static char *
name_peer(const struct ctl_address *a)
{
	struct buf text = {0};
	char *name;
	size_t i;

	for (i = 0; i < a->n; i++)
		buf_printf(&text, "%s%s", i > 0 ? "," : "", a->nodes[i]);
	name = text.n == 0 || buf_failed(&text) ? xstrdup("")
						: xstrndup(text.p, text.n);
	buf_fini(&text);
	return name;
}

static void
forget_peer(struct mirror_state *s, uint64_t opened_at)
{
	s->opened_at = opened_at;
	s->forgiven = 0;
	s->stop = CAUSE_NONE;
	s->losses.n = 0;
	memset(s->rules.is_decided, 0, sizeof(s->rules.is_decided));
}

/* A transaction_f.  While there was no switch, nothing held scavenges back. */
static enum err
renew_backlog(struct txn *tx, void *state)
{
	struct mirror_state *s = state;
	struct switchover switchover;
	const enum err e = tbl_switchover_get(tx, &switchover);

	if (e != ERR_OK || switchover.phase != SWITCH_NONE)
		return e;
	s->is_prepared = s->rules.is_filling = false;
	return stream_end(tx, &s->rules.backlog_end);
}

/* A peer that has the mark is the same one, whatever it is called now.  AtomPub
 * has no marks, so there it searches each time. */
static enum err
find_start(struct mirror *m, const struct mirror_options *o, const char *name)
{
	struct mirror_state *s = &m->state;
	const bool is_known = s->stored != NULL && s->opened_at == o->opened_at;
	const bool is_same = is_known && strcmp(s->peer_name, name) == 0;
	struct mirror_start start = {.expected = s->position,
	    .is_new = !is_same || s->rules.is_atom,
	    .force = o->force,
	    .dry_run = o->dry_run};
	enum err e = ERR_NO_EVENT;

	if (!s->rules.is_atom && is_known && s->mark.at.commit > 0)
		e = mirror_watch_resume(&m->watch);
	else if (!start.is_new && s->position == 0)
		e = mirror_watch_resume(&m->watch);
	if (e != ERR_NO_EVENT)
		return e;
	if (!is_same) {
		forget_peer(s, o->opened_at);
		start.expected = o->opened_at;
	}
	return mirror_watch_locate(&m->watch, &start);
}

/* A decision about foreign writes covers only those that there are. */
static enum err
apply_decision(struct mirror *m, const struct mirror_options *o)
{
	struct mirror_state *s = &m->state;
	const enum mirror_cause stop = s->stop;

	m->accepts_listed = o->accepts_listed;
	if (o->force && stop >= CAUSE_CATEGORY_ACL && stop < CAUSE_FOREIGN)
		s->rules.is_decided[stop] = true;
	return o->force && stop == CAUSE_FOREIGN
		   ? mirror_watch_forgive(&m->watch)
		   : ERR_OK;
}

/* It may have been started again with other settings. */
static void
probe_access(struct mirror *m)
{
	struct mirror_state *s = &m->state;

	s->rules.is_peer_open = m->has_access_control &&
				!s->rules.is_decided[CAUSE_OPEN_PEER] &&
				remote_is_open(s->peer.http);
	m->has_probed = true;
}

/*
 * The server that the store was moved from may stay as open as the mirror first
 * finds it.  It has the events already, or `switch over` has begun the mirror.
 */
static enum err
accept_open_source(struct mirror_state *s)
{
	struct switchover now;
	const enum err e = mirror_state_read(s, tbl_switchover_get, &now);

	if (e == ERR_OK && (now.phase == SWITCH_MIRRORING ||
			       (s->position > 0 && !s->rules.is_filling)))
		s->rules.is_decided[CAUSE_OPEN_PEER] = true;
	return e;
}

static enum err
save(struct mirror *m)
{
	m->saved_ms = clock_mono_ms();
	return m->may_save ? mirror_state_save(&m->state) : ERR_OK;
}

/* A stop is stored at once, so that a person's decision finds its cause. */
static enum err
save_if_due(struct mirror *m, enum err e)
{
	enum err saving;

	if (e != ERR_CONFLICT &&
	    (e != ERR_OK || clock_mono_ms() - m->saved_ms < SAVE_MS))
		return e;
	return (saving = save(m)) != ERR_OK ? saving : e;
}

enum err
mirror_open(struct mirror **out, const struct mirror_options *o)
{
	struct mirror *m = *out = xcalloc(1, sizeof(*m));
	struct mirror_state *s = m->watch.state = &m->state;
	bool is_first;
	char *name;
	enum err e;

	s->store = o->store;
	s->peer.http = o->http;
	s->rules = (struct mirror_rules){.max_event_bytes = PEER_MAX_APPEND,
	    .requires_sign_in = o->conf->sign_in == CONF_SIGN_IN_REQUIRED,
	    .login = o->address->login,
	    .password = o->address->password};
	m->has_access_control = o->conf->sign_in != CONF_SIGN_IN_OFF;
	m->queue = mirror_queue_new(s);
	m->page = mirror_page_new(&s->rules);
	s->rules.is_atom = !ctl_http_is_grpc(o->http);
	if (s->rules.is_atom)
		s->rules.max_event_bytes = PEER_ATOM_MAX_EVENT;
	s->rules.is_peer_closed = o->closed && remote_requires_login(o->http);
	if ((e = mirror_state_load(s)) != ERR_OK ||
	    (e = mirror_state_read(s, renew_backlog, s)) != ERR_OK)
		return e;
	is_first = s->stored == NULL || s->opened_at != o->opened_at;
	name = name_peer(o->address);
	e = find_start(m, o, name);
	free(s->peer_name);
	s->peer_name = name;
	if (e != ERR_OK || (e = apply_decision(m, o)) != ERR_OK)
		return e;
	probe_access(m);
	if (is_first && s->rules.is_peer_open &&
	    (e = accept_open_source(s)) != ERR_OK)
		return e;
	m->may_save = !o->dry_run;
	if ((e = look_to_end(m)) == ERR_OK && o->force)
		s->stop = CAUSE_NONE;
	return e == ERR_OK ? save(m) : save_if_due(m, e);
}

void
mirror_close(struct mirror **mp)
{
	struct mirror *m = *mp;

	if (m == NULL)
		return;
	save(m);
	mirror_page_free(&m->page);
	mirror_queue_free(&m->queue);
	mirror_watch_fini(&m->watch);
	mirror_state_fini(&m->state);
	free(m);
	*mp = NULL;
}

/*
 * Send the page's items.  *done gets how many were confirmed: all, or those
 * before a stop.
 */
static enum err
send_items(struct mirror *m, size_t *done)
{
	const struct mirror_page *p = m->page;
	const struct mirror_item *it;
	enum err e = ERR_OK, flushing;
	size_t i;

	*done = 0;
	for (i = 0; i < p->n && e == ERR_OK; i += e == ERR_OK) {
		it = &p->items[i];
		e = mirror_send(m->queue, it,
		    !it->is_emptied && mirror_watch_has_seen(&m->watch,
					   it->stream, it->event.position));
	}
	if (e != ERR_OK && e != ERR_CONFLICT) {
		mirror_queue_discard(m->queue);
		return e;
	}
	if ((flushing = mirror_queue_flush(m->queue)) != ERR_OK)
		return flushing;
	*done = i;
	return e;
}

/*
 * The mark must lie after all that counts as sent, or a rollback could take
 * that away unnoticed.
 */
static enum err
await_answers(struct mirror *m)
{
	const int64_t deadline = clock_mono_ms() + CONFIRM_MS;
	enum err e;

	while ((e = look_to_end(m)) == ERR_OK &&
	       m->watch.cursor.at.commit < m->queue->commit) {
		if (clock_mono_ms() > deadline) {
			snprintf(m->state.why, sizeof(m->state.why),
			    "%s does not show the events that it has confirmed",
			    ctl_http_node(m->state.peer.http));
			return ERR_UNAVAILABLE;
		}
		ctl_progress_sleep(RETRY_MS);
	}
	return e;
}

/*
 * $settings and the policies close streams whose events came before them.  Of
 * those that the peer has already, $categoryAcl has never had an effect there.
 */
static enum err
send_rules(struct mirror *m, const char *stream)
{
	struct mirror_page *p = m->page;
	const struct mirror_item *it = p->items;
	size_t done;
	enum err e;

	p->stream = slice_str(stream);
	p->next = 0;
	do {
		p->from = p->next;
		e = mirror_state_read(&m->state, mirror_page_read_stream, p);
		if (e == ERR_OK && p->n > 0 &&
		    (it->event.position >= m->state.position ||
			(p->is_last &&
			    it->verdict.cause == CAUSE_CATEGORY_ACL)))
			e = send_items(m, &done);
	} while (e == ERR_OK && !p->is_last);
	return e;
}

/* Part of what must precede the backlog. */
static enum err
prepare(struct mirror *m)
{
	static const char *const rules[] = {
	    POLICIES_STREAM, POLICIES_MODE_STREAM, DEFAULTS_STREAM};
	struct mirror_state *s = &m->state;
	struct mirror_page *p = m->page;
	enum err e = ERR_OK;
	size_t i, done;

	for (i = 0; i < ARRAY_SIZE(rules) && !m->has_sent_rules; i++)
		if ((e = send_rules(m, rules[i])) != ERR_OK)
			return e;
	if (m->queue->commit > 0 && (e = await_answers(m)) != ERR_OK)
		return e;
	m->has_sent_rules = true;
	if (s->position < s->rules.backlog_end &&
	    ((e = mirror_state_read(s, mirror_page_read_emptied, p)) !=
		    ERR_OK ||
		(e = send_items(m, &done)) != ERR_OK))
		return e;
	s->is_prepared = s->position >= s->rules.backlog_end || p->is_last;
	buf_reset(&p->after);
	if (!s->is_prepared)
		buf_add_slice(&p->after, buf_slice(&p->last_name));
	return ERR_OK;
}

/* A peer that times out gets less at once, until a page succeeds. */
static void
adapt_page(struct mirror_page *p, int64_t ms, enum err e)
{
	if (ms > STEP_MS || e == ERR_UNAVAILABLE)
		p->want = MAX(p->want / 4, 1);
	else if (ms < STEP_MS / 2)
		p->want = MIN(p->want * 2, MIRROR_PAGE_EVENTS);
}

static enum err
send_page(struct mirror *m)
{
	const int64_t begun_ms = clock_mono_ms();
	struct mirror_page *p = m->page;
	size_t done = 0, i, sent = 0;
	enum err e, looking = ERR_OK;

	p->from = m->state.position;
	if ((e = mirror_state_read(&m->state, mirror_page_read_all, p)) !=
	    ERR_OK)
		return e;
	e = send_items(m, &done);
	adapt_page(p, clock_mono_ms() - begun_ms, e);
	if (e != ERR_OK && e != ERR_CONFLICT)
		return e;
	for (i = 0; i < done; i++)
		sent += p->items[i].verdict.is_sent;
	if (sent > 0 && (looking = await_answers(m)) != ERR_OK)
		return looking;
	mirror_watch_advance(
	    &m->watch, done < p->n ? p->items[done].event.position : p->next);
	m->sent += sent;
	m->is_caught_up = e == ERR_OK && p->is_last;
	return e;
}

enum err
mirror_step(struct mirror *m)
{
	struct mirror_state *s = &m->state;
	enum err e = ERR_OK;

	m->is_caught_up = false;
	m->queue->commit = 0;
	if (clock_mono_ms() - m->looked_ms >= FRESH_MS)
		e = look_to_end(m);
	if (e == ERR_OK && !m->has_probed)
		probe_access(m);
	if (e == ERR_OK)
		e = s->is_prepared ? send_page(m) : prepare(m);
	if (e != ERR_OK)
		m->looked_ms = 0;
	else if (s->is_prepared)
		s->stop = CAUSE_NONE;
	/* Of several nodes, the next call goes to another. */
	if (e == ERR_UNAVAILABLE) {
		ctl_http_retry(s->peer.http, &s->peer.call, 0);
		m->has_probed = false;
	}
	return save_if_due(m, e == ERR_BUSY ? ERR_OK : e);
}

const char *
mirror_why(const struct mirror *m)
{
	return m->state.why;
}

enum err
mirror_save(struct mirror *m)
{
	return save(m);
}

enum mirror_cause
mirror_stop(const struct mirror *m)
{
	return m->state.stop;
}

bool
mirror_is_caught_up(const struct mirror *m)
{
	return m->is_caught_up;
}

uint64_t
mirror_position(const struct mirror *m)
{
	return m->state.position;
}

enum err
mirror_read_position(struct store *store, uint64_t *position)
{
	struct mirror_state *s = xcalloc(1, sizeof(*s));
	enum err e;

	s->store = store;
	if ((e = mirror_state_load(s)) == ERR_OK && s->stored != NULL)
		*position = s->position;
	mirror_state_fini(s);
	free(s);
	return e;
}

uint64_t
mirror_sent(const struct mirror *m)
{
	return m->sent;
}

static uint64_t
count_events(const struct mirror_loss_list *l)
{
	uint64_t events = 0;
	size_t i;

	for (i = 0; i < l->n; i++)
		events += l->all[i].events;
	return events;
}

uint64_t
mirror_lost(const struct mirror *m)
{
	return count_events(&m->state.losses);
}

const struct mirror_rules *
mirror_rules(const struct mirror *m)
{
	return &m->state.rules;
}

/*
 * Add the events of a range, as if all were as far apart as the first ones.
 * Whatever is unused at either end does not count.
 */
static enum err
estimate_part(struct txn *tx, uint64_t from, uint64_t end, uint64_t *events)
{
	struct all_row rows[LAG_SAMPLE], last;
	size_t n = LAG_SAMPLE, one = 1;
	enum err e = tbl_all_read(tx, from, rows, &n);

	while (e == ERR_OK && n > 0 && rows[n - 1].position >= end)
		n--;
	if (e != ERR_OK)
		return e;
	*events += n;
	if (n == LAG_SAMPLE &&
	    (e = tbl_all_read_back(tx, end, &last, &one)) == ERR_OK && one > 0)
		*events +=
		    (last.position - rows[n - 1].position) /
		    ((rows[n - 1].position - rows[0].position) / (n - 1));
	return e;
}

/* A jump of the positions is either smaller than a part, or ends one. */
static enum err
estimate_range(struct txn *tx, uint64_t from, uint64_t end, uint64_t *events)
{
	const uint64_t part = MAX((end - from) / LAG_PARTS + 1, LAG_SAMPLE);
	enum err e = ERR_OK;

	for (; e == ERR_OK && from < end; from += part)
		e = estimate_part(tx, from, MIN(from + part, end), events);
	return e;
}

/* Positions count events, except those of a move: offsets in another log. */
enum err
mirror_measure_lag(struct txn *tx, void *arg)
{
	struct mirror_lag *lag = arg;
	uint64_t first, moved, end;
	struct block_record r;
	struct move move;
	enum err e = stream_end(tx, &end);

	lag->events = 0;
	lag->ms = 0;
	if (e != ERR_OK ||
	    (e = event_log_next(tx, lag->position, &r)) != ERR_OK ||
	    (first = block_record_position(&r)) >= end)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	lag->ms =
	    MAX(0, clock_now_ticks() - event_created((const void *)r.event.p)) /
	    (CLOCK_TICKS_PER_S / 1000);
	if ((e = tbl_move_get(tx, &move)) != ERR_OK && e != ERR_NO_EVENT)
		return e;
	moved = MIN(MAX(first, move.end), end);
	e = estimate_range(tx, first, moved, &lag->events);
	return e == ERR_OK ? estimate_range(tx, moved, end, &lag->events) : e;
}

static void
print_loss(struct buf *lines, const struct mirror_loss *loss)
{
	buf_printf(lines, "%s %s (%" PRIu64 " event%s)\n",
	    loss->stream[0] != '\0' ? loss->stream : "another stream",
	    mirror_cause_text(loss->cause), loss->events,
	    loss->events == 1 ? "" : "s");
}

enum err
mirror_list_losses(
    struct mirror *m, struct buf *lines, struct mirror_losses *counts)
{
	struct mirror_loss_list *all = xmalloc(sizeof(*all));
	struct mirror_page *p = mirror_page_new(&m->state.rules);
	bool is_blocking[CAUSES] = {0};
	const struct mirror_item *it;
	enum err e;
	size_t i;

	*all = m->state.losses;
	*counts = (struct mirror_losses){0};
	p->next = m->state.position;
	do {
		p->from = p->next;
		e = mirror_state_read(&m->state, mirror_page_read_all, p);
		for (it = p->items; e == ERR_OK && it < p->items + p->n; it++) {
			is_blocking[it->verdict.cause] |=
			    it->verdict.fate == FATE_BLOCKED;
			counts->blocked += it->verdict.fate == FATE_BLOCKED;
			if (it->verdict.fate >= FATE_LOST)
				mirror_losses_add(all, it->verdict.cause,
				    it->stream, it->event.position);
		}
	} while (e == ERR_OK && !p->is_last);
	counts->lost = count_events(all);
	for (i = 0; i < all->n; i++) {
		print_loss(lines, &all->all[i]);
		if (m->accepts_listed && is_blocking[all->all[i].cause])
			m->state.rules.is_decided[all->all[i].cause] = true;
	}
	mirror_page_free(&p);
	free(all);
	return e;
}
