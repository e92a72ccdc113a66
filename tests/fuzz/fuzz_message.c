#include "config.h"

#include <assert.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/identity.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/process/ipc/forward_msg.h"
#include "store/process/ipc/status_msg.h"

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

/* A request that is taken is one that a node could have sent. */
static void
check_request(struct slice message)
{
	struct forward_request *f;
	struct buf again = {0};
	const struct append *a;
	size_t i;

	if (forward_msg_decode(&f, message) == ERR_OK) {
		for (a = f->change.appends; a != NULL; a = a->next)
			check_append(a);
		for (i = 0; i < f->nbatch; i++)
			check_append(f->batch[i]);
		if (f->is_query)
			status_msg_encode_query(&again, &f->query);
		else if (f->nbatch > 0)
			forward_msg_encode_batch(&again, f->batch, f->nbatch);
		else
			forward_msg_encode(&again, &f->change);
		expect_same(&again, message);
	}
	forward_request_free(&f);
}

static void
check_answer(struct slice message, const struct change *asked)
{
	struct buf again = {0};
	enum err e;

	if (forward_msg_decode_answer(message, asked, &e) == ERR_OK &&
	    e == ERR_OK) {
		forward_msg_encode_answer(&again, asked, e);
		assert(!buf_failed(&again) && again.n == message.n);
	}
	buf_fini(&again);
}

static void
check_answers(struct slice message)
{
	struct task take = {.kind = TASK_FETCH, .page = page_new()},
		    done = {.kind = TASK_ACK};
	struct append a = {.kind = APPEND_EVENTS};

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

	if (forward_msg_decode_outcomes(message, batch, 2) != ERR_OK)
		return;
	forward_msg_encode_outcomes(&again, batch, 2);
	assert(!buf_failed(&again) && again.n == message.n);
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

	status_msg_read(message, &q);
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
