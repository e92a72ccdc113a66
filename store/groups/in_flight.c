#include "config.h"

#include <assert.h>

#include "lib/alloc.h"
#include "lib/identity.h"
#include "store/access/access.h"
#include "store/events/page.h"
#include "store/groups/delivery/timeouts.h"
#include "store/groups/group.h"
#include "store/groups/in_flight.h"

struct listing {
	struct open_group *g;
	const struct status_query *query;
	struct status *status;
	struct page *texts;
	struct message chosen[STATUS_MAX_MESSAGES];
	size_t n;
	bool may_consume; /* else the caller learns nothing of events */
};

static enum err
read_assignee(
    const struct listing *l, uint32_t assignee, struct consumer_record *c)
{
	struct consumer_profile *p = &c->profile;
	enum err e = tbl_consumers_get(l->g->tx, &l->g->key, assignee, c);

	if (e == ERR_OK && p->login[0] != '\0' &&
	    !identity_is_signed_in(l->query->who))
		p->login[0] = p->name[0] = p->from[0] = '\0';
	return e;
}

static enum err
list_consumers(struct listing *l)
{
	const struct consumer_list *r = &l->g->list;
	struct status *st = l->status;
	struct consumer_record c;
	const struct consumer_slot *s;
	enum err e = group_load(l->g);

	if (e != ERR_OK || r->n == 0)
		return e;
	st->consumers = xcalloc(r->n, sizeof(*st->consumers));
	for (s = r->slots; s < r->slots + r->n; s++) {
		if ((e = read_assignee(l, s->number, &c)) == ERR_NO_EVENT)
			continue; /* it has just left */
		if (e != ERR_OK)
			return e;
		st->consumers[st->nconsumers++] =
		    (struct status_consumer){.profile = c.profile,
			.since = c.since,
			.delivered = c.delivered,
			.in_flight = s->in_flight,
			.free = s->buffer - s->in_flight,
			.recent = rate_read(c.rate, c.since, l->g->now)};
	}
	return ERR_OK;
}

static void
consider(struct listing *l, const struct message *m)
{
	const struct status_query *q = l->query;

	if (q->wants_oldest) {
		if (l->n == 0 || m->due < l->chosen[0].due)
			l->chosen[0] = *m;
		l->n = 1;
	} else if (m->place >= q->messages_from) {
		if (l->n < (size_t)q->messages)
			l->chosen[l->n++] = *m;
		else if (l->status->next_message == 0)
			l->status->next_message = m->place;
	}
}

static enum err
choose_messages(struct listing *l)
{
	uint64_t number = (uint64_t)l->query->messages_from / MESSAGE_BLOCK;
	struct message_block b;
	uint32_t i, met = 0;
	enum err e;

	while (met < l->g->rec.in_flight && l->status->next_message == 0) {
		e = tbl_messages_next(l->g->tx, &l->g->key, number, &b);
		if (e != ERR_OK)
			return e == ERR_NO_EVENT ? ERR_OK : e;
		for (i = 0; i < b.n; i++)
			if (b.messages[i].state == MESSAGE_IN_FLIGHT) {
				consider(l, &b.messages[i]);
				met++;
			}
		number = b.number + 1;
	}
	return ERR_OK;
}

/* Managers see a group's status, but need not be allowed to see its events. */
static enum err
open_as_consumer(struct listing *l)
{
	const struct group_settings *s = &l->g->rec.settings;
	struct access_subject subject = {
	    .name = l->status->stream, .acl = slice(s->acl, s->acl_len)};
	const struct identity *who = l->query->who;
	enum err e = s->acl_len > 0
			 ? access_check_alone(l->g->tx, &subject, who)
			 : ERR_OK;

	l->g->keeps_links = true;
	if (e == ERR_OK)
		e = group_open(l->g, subject.name, who, s->acl_len > 0);
	l->may_consume = e == ERR_OK;
	return e == ERR_DENIED || e == ERR_BEHIND ? ERR_OK : e;
}

static enum err
describe_event(struct listing *l, struct status_message *m)
{
	struct page *pg = page_new();
	const struct entry *entry;
	enum err e = group_feed_read_one(&l->g->feed, m->place, pg);

	if (e == ERR_OK && (e = group_feed_check_right(
				&l->g->feed, page_entry(pg, 0))) == ERR_OK) {
		entry = page_entry(pg, 0);
		m->number = entry_subject(entry)->number;
		e = page_copy(
		    l->texts, entry_subject_stream(entry), &m->stream);
		if (e == ERR_OK)
			e = page_copy(
			    l->texts, entry_subject(entry)->type, &m->type);
	}
	page_free(&pg);
	return e == ERR_NO_EVENT || e == ERR_DENIED ? ERR_OK : e;
}

static enum err
add_message(struct listing *l, const struct message *m)
{
	struct status_message *out =
	    &l->status->messages[l->status->nmessages++];
	const struct group_feed *f = &l->g->feed;
	struct consumer_record c;
	enum err e = read_assignee(l, m->assignee, &c);

	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	if ((out->has_assignee = e == ERR_OK))
		out->assignee = c.profile;
	out->place = m->place;
	out->retries = m->retries;
	out->id =
	    group_feed_has_ack_ids(f) ? group_feed_ack_id(f, m->place) : m->id;
	if (m->due != INT64_MAX)
		out->since = m->due - timeouts_ms(l->g);
	return l->may_consume ? describe_event(l, out) : ERR_OK;
}

enum err
in_flight_read(struct open_group *g, const struct status_query *q,
    struct status *st, struct page *pg)
{
	struct listing l = {.g = g, .query = q, .status = st, .texts = pg};
	enum err e = list_consumers(&l);
	size_t i;

	assert(q->messages <= STATUS_MAX_MESSAGES);
	if (e == ERR_OK && (q->messages > 0 || q->wants_oldest))
		e = choose_messages(&l);
	if (e != ERR_OK || l.n == 0)
		return e;
	st->messages = xcalloc(l.n, sizeof(*st->messages));
	e = open_as_consumer(&l);
	for (i = 0; i < l.n && e == ERR_OK; i++)
		e = add_message(&l, &l.chosen[i]);
	return e;
}
