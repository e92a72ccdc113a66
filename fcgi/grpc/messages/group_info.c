#include "config.h"

#include <stdlib.h>

#include "fcgi/grpc/messages/group_info.h"
#include "fcgi/service/consumer_timings.h"
#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/buf.h"
#include "protocol/groups.pb-c.h"
#include "store/events/protobuf.h"
#include "store/groups/status.h"

#define HEAD 5 /* of a message: see store/events/protobuf.c */

void
group_info_begin(void *b)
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

static int32_t
clamp32(uint64_t n)
{
	return n > INT32_MAX ? INT32_MAX : (int32_t)n;
}

static int32_t
per_second(struct rate_sample s)
{
	return clamp32((uint64_t)(rate_per_second(s) + 0.5));
}

static void
set_settings(Pb__GroupInfo *m, const struct group_settings *s)
{
	const int64_t *n = s->numbers;

	m->resolve_links = n[GROUP_RESOLVES_LINKS] != 0;
	m->timeout_ms = (int32_t)n[GROUP_TIMEOUT];
	m->extra_statistics = n[GROUP_STATISTICS] != 0;
	m->retries = (int32_t)n[GROUP_RETRIES];
	m->live_buffer = (int32_t)n[GROUP_LIVE_BUFFER];
	m->buffer = (int32_t)n[GROUP_BUFFER];
	m->batch = (int32_t)n[GROUP_BATCH];
	m->stored_after_ms = (int32_t)n[GROUP_CHECKPOINT_AFTER];
	m->stored_least = (int32_t)n[GROUP_CHECKPOINT_MIN];
	m->stored_most = (int32_t)n[GROUP_CHECKPOINT_MAX];
	m->most_consumers = (int32_t)n[GROUP_CONSUMERS];
	m->strategy = (char *)(uintptr_t)group_strategy_name(s->strategy);
}

static void
set_counts(Pb__GroupInfo *m, const struct status *s)
{
	m->status = (char *)(uintptr_t)status_word(s);
	m->per_second = per_second(s->recent);
	m->delivered = (int64_t)s->delivered;
	m->delivered_lately = s->recent.count;
	m->behind = clamp32(s->behind);
	m->behind_live = s->live;
	m->waiting = clamp32(s->waiting);
	m->out = clamp32(s->in_flight);
	m->unanswered = m->out;
	m->parked = (int64_t)s->parked;
}

/* A consumer's message, with the memory of its parts. */
struct consumer {
	Pb__GroupConsumer message;
	Pb__GroupTiming timings[CONSUMER_TIMINGS], *list[CONSUMER_TIMINGS];
};

static Pb__GroupConsumer *
set_consumer(struct consumer *out, const struct status_consumer *c)
{
	Pb__GroupConsumer *m = &out->message;
	size_t i;

	pb__group_consumer__init(m);
	m->from = protobuf_bytes(slice_str(c->profile.from));
	m->login = protobuf_bytes(slice_str(c->profile.login));
	m->name = protobuf_bytes(slice_str(c->profile.name));
	m->delivered = c->delivered;
	m->delivered_lately = c->recent.count;
	m->per_second = per_second(c->recent);
	m->out = (int32_t)c->in_flight;
	m->free = (int32_t)c->free;
	m->timings = out->list;
	m->n_timings = c->profile.has_timings ? CONSUMER_TIMINGS : 0;
	for (i = 0; i < m->n_timings; i++) {
		out->list[i] = &out->timings[i];
		pb__group_timing__init(out->list[i]);
		out->list[i]->name = protobuf_bytes(slice_str(timings_name(i)));
		out->list[i]->ms = c->profile.timings[i];
	}
	return m;
}

/* Each is added as a list of one; concatenated, these are one list. */
static void
add_group(struct buf *b, const struct status *s, Pb__GroupConsumer **consumers)
{
	char start[CHECKPOINT_TEXT_SIZE], processed[CHECKPOINT_TEXT_SIZE],
	    known[CHECKPOINT_TEXT_SIZE];
	Pb__GroupsAnswer list = PB__GROUPS_ANSWER__INIT;
	Pb__GroupInfo m = PB__GROUP_INFO__INIT, *one = &m;

	m.stream = protobuf_bytes(s->stream);
	m.group = protobuf_bytes(s->name);
	m.start = (char *)(uintptr_t)status_start(start, s);
	if (s->processed >= 0)
		m.processed =
		    checkpoint_print(processed, s->stream, s->processed);
	if (s->known >= 0)
		m.known = checkpoint_print(known, s->stream, s->known);
	set_settings(&m, s->settings);
	set_counts(&m, s);
	m.consumers = consumers;
	m.n_consumers = s->nconsumers;
	list.n_groups = 1;
	list.groups = &one;
	protobuf_add_bare(b, &list.base);
}

enum err
group_info_add(void *b, const struct status *s)
{
	struct consumer *scratch = calloc(s->nconsumers + 1, sizeof(*scratch));
	Pb__GroupConsumer **list;
	size_t i;

	if (scratch == NULL)
		return ERR_NO_MEMORY;
	list = xcalloc(s->nconsumers + 1, sizeof(Pb__GroupConsumer *));
	for (i = 0; i < s->nconsumers; i++)
		list[i] = set_consumer(&scratch[i], &s->consumers[i]);
	add_group(b, s, list);
	free(list);
	free(scratch);
	return ERR_OK;
}
