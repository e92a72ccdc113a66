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
	struct handling *h;
	const struct status_query *query;
	struct status *status;
	struct page *texts;
	struct message chosen[STATUS_MOST_MESSAGES];
	size_t n;
	bool may_consume; /* else the caller learns nothing of events */
};

static enum err
read_holder(const struct listing *l, uint32_t holder, struct consumer_record *c)
{
	struct consumer_profile *p = &c->profile;
	enum err e = tbl_consumers_get(l->h->tx, &l->h->key, holder, c);

	if (e == ERR_OK && p->login[0] != '\0' &&
	    !identity_is_signed_in(l->query->who))
		p->login[0] = p->name[0] = p->from[0] = '\0';
	return e;
}

static enum err
list_consumers(struct listing *l)
{
	const struct roster *r = &l->h->roster;
	struct status *st = l->status;
	struct consumer_record c;
	const struct seat *s;
	enum err e = handling_load(l->h);

	if (e != ERR_OK || r->n == 0)
		return e;
	st->consumers = xcalloc(r->n, sizeof(*st->consumers));
	for (s = r->seats; s < r->seats + r->n; s++) {
		if ((e = read_holder(l, s->number, &c)) == ERR_NO_EVENT)
			continue; /* it has just left */
		if (e != ERR_OK)
			return e;
		st->consumers[st->nconsumers++] =
		    (struct status_consumer){.profile = c.profile,
			.since = c.since,
			.delivered = c.delivered,
			.out = s->out,
			.free = s->buffer - s->out,
			.recent = rate_read(c.rate, c.since, l->h->now)};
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

	while (met < l->h->sub.out && l->status->next_message == 0) {
		e = tbl_messages_next(l->h->tx, &l->h->key, number, &b);
		if (e != ERR_OK)
			return e == ERR_NO_EVENT ? ERR_OK : e;
		for (i = 0; i < b.n; i++)
			if (b.messages[i].state == MESSAGE_OUT) {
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
	const struct subscription_settings *s = &l->h->sub.settings;
	struct access_subject subject = {
	    .name = l->status->stream, .acl = slice(s->acl, s->acl_len)};
	const struct identity *who = l->query->who;
	enum err e = s->acl_len > 0
			 ? access_check_alone(l->h->tx, &subject, who)
			 : ERR_OK;

	l->h->keeps_links = true;
	if (e == ERR_OK)
		e = handling_open(l->h, subject.name, who, s->acl_len > 0);
	l->may_consume = e == ERR_OK;
	return e == ERR_DENIED || e == ERR_BEHIND ? ERR_OK : e;
}

static enum err
describe_event(struct listing *l, struct status_message *m)
{
	struct page *pg = page_new();
	const struct entry *entry;
	enum err e = origin_read_one(&l->h->origin, m->place, pg);

	if (e == ERR_OK &&
	    (e = origin_lets(&l->h->origin, page_entry(pg, 0))) == ERR_OK) {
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
	const struct origin *o = &l->h->origin;
	struct consumer_record c;
	enum err e = read_holder(l, m->holder, &c);

	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	if ((out->has_holder = e == ERR_OK))
		out->holder = c.profile;
	out->place = m->place;
	out->retries = m->retries;
	out->id = origin_gives_ids(o) ? origin_given_id(o, m->place) : m->id;
	if (m->due != INT64_MAX)
		out->since = m->due - expiry_timeout(l->h);
	return l->may_consume ? describe_event(l, out) : ERR_OK;
}

enum err
holders_read(struct handling *h, const struct status_query *q,
    struct status *st, struct page *pg)
{
	struct listing l = {.h = h, .query = q, .status = st, .texts = pg};
	enum err e = list_consumers(&l);
	size_t i;

	assert(q->messages <= STATUS_MOST_MESSAGES);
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
