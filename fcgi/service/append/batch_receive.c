#include "config.h"

#include <stdio.h>
#include <sys/param.h>

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/append/admission.h"
#include "fcgi/service/append/append.h"
#include "fcgi/service/append/batch_call.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/identity.h"

#define MAX_OPEN 4096 /* incomplete appends of a call */

/* How long an incomplete append or message is kept while nothing is added. */
#define STALL_S  120
#define STALL_MS (STALL_S * 1000)

static void
list_add(struct batch_list *l, struct batch_append *a)
{
	a->next = NULL;
	*l->last = a;
	l->last = &a->next;
}

void
batch_list_remove(struct batch_list *l, struct batch_append *a)
{
	struct batch_append **at = &l->first;

	while (*at != a)
		at = &(*at)->next;
	if ((*at = a->next) == NULL)
		l->last = at;
}

bool
batch_has_space(const struct batch_call *b)
{
	return b->ncomplete < BATCH_MAX_APPENDS &&
	       b->complete_bytes < BATCH_MAX_BYTES;
}

static void
set_refusal(struct batch_append *a, enum err e, struct slice why)
{
	a->result = e;
	snprintf(
	    a->events.why, sizeof(a->events.why), "%.*s", (int)why.n, why.p);
}

void
batch_append_refuse(struct batch_append *a, const char *why)
{
	if (a->result == ERR_OK)
		set_refusal(a, ERR_INVALID, slice_str(why));
}

static void
refuse_size(struct batch_append *a)
{
	a->result = ERR_APPEND_TOO_LARGE;
	snprintf(a->events.why, sizeof(a->events.why), ADMISSION_TOO_LARGE,
	    admission_max_append(a->call->request));
}

struct batch_append *
batch_append_begin(struct batch_call *b, const struct identity *who,
    const struct guid *id, struct slice name)
{
	size_t size = b->codec->append_size,
	       all = size + MIN(name.n, STREAM_MAX_NAME);
	struct batch_append *a = xcalloc(1, all);
	const char *why;

	a->call = b;
	a->id = *id;
	a->until_ms = INT64_MAX;
	a->who = identity_keep(who);
	a->events = new_events_for(b->request);
	a->cost.request = b->request;
	a->append.who = a->who;
	a->append.as_kurrentdb = b->request->as_kurrentdb;
	a->change.appends = &a->append;
	if (append_name_is_valid(name, &why))
		a->append.stream =
		    slice(memcpy((char *)a + size, name.p, name.n), name.n);
	else
		batch_append_refuse(a, why);
	if (!input_budget_charge(&a->cost, all))
		a->result = ERR_NO_MEMORY;
	a->is_open = true;
	a->arrived_us = clock_mono_us();
	TAILQ_INSERT_TAIL(&b->all, a, link);
	list_add(&b->open, a);
	b->nopen++;
	return b->current = a;
}

struct batch_append *
batch_append_find(struct batch_call *b, const struct guid *id)
{
	struct batch_append *a = b->open.first;

	while (a != NULL && guid_cmp(&a->id, id) != 0)
		a = a->next;
	return b->current = a;
}

static void
skip_message(struct batch_call *b)
{
	b->request->protocol->skip(b->request);
	b->has_peeked = false;
}

void
batch_append_complete(struct batch_append *a)
{
	struct batch_call *b = a->call;

	/* A message that is still arriving must not begin it again. */
	if (b->has_peeked && b->current == a)
		skip_message(b);
	batch_list_remove(&b->open, a);
	b->nopen--;
	a->is_open = false;
	if (a->result != ERR_OK)
		new_events_fini(&a->events);
	a->bytes = a->events.cost.bytes;
	b->ncomplete++;
	b->complete_bytes += a->bytes;
	if (a->events.n == 0 && a->append.kind == APPEND_EVENTS)
		a->append.kind = APPEND_EMPTY;
	a->append.events = a->events.events;
	a->append.n = a->events.n;
	list_add(&b->ready, a);
}

/* An incomplete append is about to be kept until its next message. */
static void
admit_append(struct batch_call *b, struct batch_append *a)
{
	if (b->nopen > MAX_OPEN)
		set_refusal(a, ERR_OVER_LIMIT,
		    slice_str("A call may have at most 4096 appends that were "
			      "started but not finished."));
	else if (!a->is_admitted &&
		 admission_is_denied(b->request, a->append.stream))
		a->result = ERR_DENIED;
	a->is_admitted = true;
	a->received_ms = clock_mono_ms();
}

/* Check the append that a message was for, once the codec is done with it. */
static void
check_append(struct batch_call *b, struct batch_append *a)
{
	const struct request *r = b->request;

	if (page_take_failure(r->page) != ERR_OK && a->result == ERR_INVALID)
		set_refusal(a, ERR_NO_MEMORY, slice_str(""));
	if (a->result != ERR_OK && r->input.was_refused)
		set_refusal(a, ERR_OVER_LIMIT, slice_str(INPUT_BUDGET_IS_FULL));
	else if (a->result == ERR_OK &&
		 a->events.bytes > admission_max_append(r))
		refuse_size(a);
	else if (a->result == ERR_OK && a->is_open)
		admit_append(b, a);
	if (a->until_ms < b->due_ms)
		b->due_ms = a->until_ms;
	if (a->result == ERR_OK || !a->is_open)
		return;
	if (b->codec->identify != NULL)
		batch_append_complete(a);
	else
		new_events_fini(&a->events);
}

/* Pass bytes to the codec.  b->current is then the append that they are for. */
static bool
call_codec(struct batch_call *b, batch_decode_f *decode, struct slice bytes)
{
	struct request *r = b->request;
	bool is_decoded;

	b->current = NULL;
	page_reset(r->page);
	input_budget_meter_page(r);
	is_decoded = decode(b, r, bytes);
	page_reset(r->page);
	buf_fini(&r->body); /* it has the message, if that was compressed */
	input_budget_release(r);
	return is_decoded;
}

static enum received
decode_message(struct batch_call *b, struct slice message)
{
	b->has_peeked = false;
	if (!call_codec(b, b->codec->decode, message))
		return RECEIVED_FAILURE;
	if (b->current != NULL)
		check_append(b, b->current);
	return RECEIVED_MESSAGE;
}

/* Do not wait for the rest of a long message whose append is refused. */
static enum received
screen_message(struct batch_call *b)
{
	struct request *r = b->request;
	struct slice head;

	if (b->has_peeked || b->codec->identify == NULL ||
	    r->protocol->peek(r, &head) <= ADMISSION_BYTES)
		return RECEIVED_NOTHING;
	b->has_peeked = true;
	if (!call_codec(b, b->codec->identify, head) || b->current == NULL)
		return RECEIVED_NOTHING;
	check_append(b, b->current);
	return b->current->is_open ? RECEIVED_NOTHING : RECEIVED_MESSAGE;
}

/*
 * A message could not be received, and the request has failed.  If it is known
 * which append the message is for, only that one fails.
 */
static enum received
drop_message(struct batch_call *b)
{
	const struct batch_codec *codec = b->codec;
	struct request *r = b->request;
	struct slice head;

	if (r->protocol->peek(r, &head) == 0 ||
	    !call_codec(b,
		codec->identify != NULL ? codec->identify : codec->decode,
		head))
		return RECEIVED_FAILURE;
	skip_message(b);
	if (b->current != NULL) {
		if (r->failure.limit > 0) /* the message is too long */
			refuse_size(b->current);
		else
			set_refusal(b->current, r->failure.err,
			    buf_slice(&r->failure.sentence));
		check_append(b, b->current);
	}
	failure_reset(&r->failure);
	return RECEIVED_MESSAGE;
}

/* RECEIVED_MESSAGE also for one that was dropped. */
static enum received
receive_message(struct batch_call *b)
{
	struct request *r = b->request;
	struct slice message;
	enum received got;

	r->input.was_refused = false;
	(void)page_take_failure(r->page);
	got = r->protocol->receive(r,
	    MAX(admission_max_message(r->server->conf),
		admission_max_append(r)),
	    &message);
	if (got == RECEIVED_FAILURE)
		return drop_message(b);
	r->input.was_refused = false; /* it only could not read ahead */
	if (got == RECEIVED_MESSAGE)
		return decode_message(b, message);
	return got == RECEIVED_NOTHING ? screen_message(b) : got;
}

/*
 * All that the client has sent has been consumed.  Give up what it has stopped
 * sending; a message that is on its way may be for any open append.  False: the
 * request has failed.
 */
static bool
drop_stalled(struct batch_call *b)
{
	const struct duplex *d = &b->request->duplex;
	int64_t now = clock_mono_ms();
	struct batch_append *a;

	if (d->input.n > d->consumed) {
		b->stalls_ms = d->received_ms + STALL_MS;
		return now < b->stalls_ms ||
		       fail_format(b->request, ERR_INVALID,
			   "The rest of a message did not arrive within %d "
			   "seconds.",
			   STALL_S);
	}
	b->stalls_ms = INT64_MAX;
	for (a = b->open.first; a != NULL; a = a->next) {
		if (now >= a->received_ms + STALL_MS)
			b->due_ms = a->until_ms = now;
		else if (a->received_ms + STALL_MS < b->stalls_ms)
			b->stalls_ms = a->received_ms + STALL_MS;
	}
	return true;
}

bool
batch_receive(struct batch_call *b)
{
	enum received got = RECEIVED_MESSAGE;

	while (got == RECEIVED_MESSAGE && batch_has_space(b))
		got = receive_message(b);
	return got == RECEIVED_MESSAGE ||
	       (got == RECEIVED_NOTHING && drop_stalled(b));
}
