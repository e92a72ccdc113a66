#include "config.h"

#include <inttypes.h>
#include <stdio.h>

#include "fcgi/grpc/group_info.h"
#include "protocol/groups.pb-c.h"
#include "store/base/be.h"
#include "store/base/buf.h"
#include "store/base/clock.h"
#include "store/events/message.h"
#include "store/node/clients_list.h"
#include "store/subscriptions/status.h"

#define HEAD 5 /* of a message: see message.c */

#define CONSUMERS 100 /* of a group */

/* "C:", "/P:" and two numbers */
#define PLACE_SIZE (2 * BUF_INT_SIZE + 6)

void
group_info_begin(struct buf *b)
{
	buf_reset(b);
	buf_add(b, "\0\0\0\0", HEAD);
}

void
group_info_end(struct buf *b)
{
	if (!buf_failed(b))
		be_put32((unsigned char *)b->p + 1, (uint32_t)(b->n - HEAD));
}

/* Of $all it is a position, as clients have it. */
static char *
print_place(char out[PLACE_SIZE], const struct status *s, int64_t place)
{
	if (slice_is(s->stream, "$all"))
		snprintf(
		    out, PLACE_SIZE, "C:%" PRId64 "/P:%" PRId64, place, place);
	else
		snprintf(out, PLACE_SIZE, "%" PRId64, place);
	return out;
}

/* The beginning and the end are 0 and -1 everywhere. */
static char *
print_start(char out[PLACE_SIZE], const struct status *s)
{
	int64_t start = s->settings->numbers[SUBSCRIPTION_START];

	if (start > 0 && slice_is(s->stream, "$all"))
		start = (int64_t)MESSAGE_POSITION(start);
	return print_place(out, s, start < 0 ? -1 : start);
}

/* Empty: there is none yet. */
static char *
print_reached(char out[PLACE_SIZE], const struct status *s, int64_t place)
{
	out[0] = '\0';
	if (place < 0)
		return out;
	if (slice_is(s->stream, "$all"))
		place = (int64_t)MESSAGE_POSITION(place);
	return print_place(out, s, place);
}

static int32_t
fit(uint64_t n)
{
	return n > INT32_MAX ? INT32_MAX : (int32_t)n;
}

static void
set_settings(Pb__GroupInfo *m, const struct subscription_settings *s)
{
	const int64_t *n = s->numbers;

	m->resolve_links = n[SUBSCRIPTION_RESOLVES_LINKS] != 0;
	m->timeout_ms = (int32_t)n[SUBSCRIPTION_TIMEOUT];
	m->extra_statistics = n[SUBSCRIPTION_STATISTICS] != 0;
	m->retries = (int32_t)n[SUBSCRIPTION_RETRIES];
	m->live_buffer = (int32_t)n[SUBSCRIPTION_LIVE_BUFFER];
	m->buffer = (int32_t)n[SUBSCRIPTION_BUFFER];
	m->batch = (int32_t)n[SUBSCRIPTION_BATCH];
	m->stored_after_ms = (int32_t)n[SUBSCRIPTION_STORED_AFTER];
	m->stored_least = (int32_t)n[SUBSCRIPTION_STORED_LEAST];
	m->stored_most = (int32_t)n[SUBSCRIPTION_STORED_MOST];
	m->most_consumers = (int32_t)n[SUBSCRIPTION_CONSUMERS];
	m->strategy =
	    (char *)(uintptr_t)subscription_strategy_name(s->strategy);
}

static void
set_counts(Pb__GroupInfo *m, const struct status *s)
{
	uint64_t seconds = s->age_ms > 1000 ? (uint64_t)s->age_ms / 1000 : 1;

	m->status = (char *)(uintptr_t)status_word(s);
	m->per_second = fit(s->delivered / seconds);
	m->delivered = m->delivered_lately = (int64_t)s->delivered;
	m->behind = fit(s->behind);
	m->waiting = fit(s->waiting);
	m->out = fit(s->out);
	m->unanswered = fit(status_backlog(s) + s->out);
	m->parked = (int64_t)s->parked;
}

/* A consumer as it is told of, and where it comes from. */
struct consumer {
	Pb__GroupConsumer told;
	char from[CLIENTS_ADDRESS_SIZE + BUF_INT_SIZE + 1];
};

static void
set_consumer(struct consumer *c, const struct clients_call *call)
{
	uint64_t seconds =
	    (uint64_t)(clock_now_ticks() - call->since) / CLOCK_TICKS_PER_S + 1;
	Pb__GroupConsumer *m = &c->told;

	*m = (Pb__GroupConsumer)PB__GROUP_CONSUMER__INIT;
	snprintf(c->from, sizeof(c->from), "%s:%" PRIu32, call->who.address,
	    call->who.port);
	m->from = message_bytes(slice_str(c->from));
	m->login = message_bytes(slice_str(call->who.login));
	m->name = message_bytes(slice_str(call->who.name));
	m->delivered = m->delivered_lately = (int64_t)call->sent;
	m->per_second = fit(call->sent / seconds);
	m->out = fit(call->held);
}

/* Those beyond the first few are not told of. */
static void
set_consumers(Pb__GroupInfo *m, const struct clients_list *clients,
    struct consumer room[CONSUMERS], Pb__GroupConsumer *list[CONSUMERS])
{
	size_t i;

	m->consumers = list;
	for (i = 0; i < clients->ncalls && m->n_consumers < CONSUMERS; i++) {
		if (!clients_consumes(&clients->calls[i],
			message_text(m->stream), message_text(m->group)))
			continue;
		set_consumer(&room[m->n_consumers], &clients->calls[i]);
		list[m->n_consumers] = &room[m->n_consumers].told;
		m->n_consumers++;
	}
}

/* Each is added as a list of one, which one behind the other are a list. */
void
group_info_add(
    struct buf *b, const struct status *s, const struct clients_list *clients)
{
	Pb__GroupConsumer *consumers[CONSUMERS];
	struct consumer room[CONSUMERS];
	char start[PLACE_SIZE], processed[PLACE_SIZE], known[PLACE_SIZE];
	Pb__GroupsAnswer list = PB__GROUPS_ANSWER__INIT;
	Pb__GroupInfo m = PB__GROUP_INFO__INIT, *one = &m;
	uint8_t *to;
	size_t n;

	m.stream = message_bytes(s->stream);
	m.group = message_bytes(s->name);
	m.start = print_start(start, s);
	m.processed = print_reached(processed, s, s->processed);
	m.known = print_reached(known, s, s->known);
	set_settings(&m, s->settings);
	set_counts(&m, s);
	set_consumers(&m, clients, room, consumers);
	list.n_groups = 1;
	list.groups = &one;
	n = protobuf_c_message_get_packed_size(&list.base);
	if ((to = (uint8_t *)buf_room(b, n)) == NULL)
		return;
	protobuf_c_message_pack(&list.base, to);
	buf_end(b, (char *)to + n);
}
