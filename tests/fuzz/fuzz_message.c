#include "config.h"

#include <assert.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/identity.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/process/ipc/forward_msg.h"
#include "store/process/ipc/forward_reply.h"
#include "store/write/condition.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void
expect_same(struct buf *made, struct slice message)
{
	assert(!buf_failed(made) && slice_eq(buf_slice(made), message));
	buf_fini(made);
}

static void
check_append(const struct append *a)
{
	const char *why;

	assert(name_check(a->stream, &why));
	assert((a->kind == APPEND_EVENTS) == (a->n > 0));
}

/* False: the request is refused. */
static bool
encode_again(struct buf *again, struct slice message)
{
	struct forward_request *f;
	const bool is_taken = forward_msg_decode(&f, message) == ERR_OK;
	const struct append *a;
	size_t i;

	for (a = f->change.appends; a != NULL; a = a->next)
		check_append(a);
	for (i = 0; i < f->nbatch; i++)
		check_append(f->batch[i]);
	if (is_taken && f->is_query)
		forward_msg_encode_query(again, &f->query);
	else if (is_taken && f->nbatch > 0)
		forward_msg_encode_batch(again, f->batch, f->nbatch);
	else if (is_taken)
		forward_msg_encode(again, &f->change);
	forward_request_free(&f);
	return is_taken;
}

/* A request that is taken means one that a node could have sent. */
static void
check_request(struct slice message)
{
	struct buf once = {0}, twice = {0};

	if (!encode_again(&once, message))
		return;
	encode_again(&twice, buf_slice(&once));
	expect_same(&twice, buf_slice(&once));
	buf_fini(&once);
}

static void
check_answer(struct slice message, const struct change *asked)
{
	struct buf again = {0};
	enum err e;

	if (forward_reply_decode(message, asked, &e) == ERR_OK && e == ERR_OK) {
		forward_reply_encode(&again, asked, e);
		assert(forward_reply_decode(buf_slice(&again), asked, &e) ==
		       ERR_OK);
	}
	buf_fini(&again);
}

static void
check_answers(struct slice message)
{
	struct task take = {.kind = TASK_FETCH, .page = page_new()},
		    done = {.kind = TASK_ACK};
	struct append a = {.kind = APPEND_EVENTS};
	struct condition c = {0};

	check_answer(message, &(struct change){.appends = &a, .condition = &c});
	check_answer(message, &(struct change){.appends = &a});
	check_answer(message, &(struct change){.tasks = &take});
	check_answer(message, &(struct change){.appends = &a, .tasks = &done});
	page_free(&take.page);
}

static void
check_outcomes(struct slice message)
{
	struct append a = {.kind = APPEND_EVENTS}, b = a, *batch[] = {&a, &b};
	struct buf again = {0};

	if (forward_reply_decode_batch(message, batch, 2) != ERR_OK)
		return;
	forward_reply_encode_batch(&again, batch, 2);
	assert(
	    forward_reply_decode_batch(buf_slice(&again), batch, 2) == ERR_OK);
	buf_fini(&again);
}

static void
begin_status(void *arg)
{
	buf_reset(arg);
}

static enum err
print_status(void *arg, const struct status *s)
{
	group_settings_print(arg, s->settings);
	return ERR_OK;
}

static void
check_status(struct slice message)
{
	struct buf text = {0};
	struct status_query q = {
	    .begin = begin_status, .each = print_status, .arg = &text};

	forward_reply_decode_groups(message, &q);
	buf_fini(&text);
}

static void
check_identity(struct slice text)
{
	struct identity *who = NULL;
	struct buf again = {0};

	if (identity_decode(&who, text) != ERR_OK)
		return;
	identity_encode(&again, who);
	expect_same(&again, text);
	identity_free(&who);
}

/* What agents send each other, who is no more trusted than a client is. */
int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct slice message = slice(data, n);

	check_request(message);
	check_answers(message);
	check_outcomes(message);
	check_status(message);
	check_identity(message);
	return 0;
}
