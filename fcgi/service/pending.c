#include "config.h"

#include <stdlib.h>

#include "fcgi/auth/auth.h"
#include "fcgi/server/intake.h"
#include "fcgi/server/parking.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/pending.h"
#include "store/base/alloc.h"
#include "store/base/log.h"
#include "store/node/role.h"
#include "store/node/store.h"
#include "store/node/submit.h"
#include "store/streams/condition.h"

/*
 * How long sending a reply may block, since other writes wait for this thread.
 * Such a reply fits into the socket's buffer.
 */
#define ANSWERING_MS 100

struct pending *
pending_begin(struct request *r)
{
	if (r->pending == NULL)
		r->pending = xcalloc(1, sizeof(*r->pending));
	r->pending->events = new_events_for(r);
	return r->pending;
}

void
pending_leave(struct request *r, pending_answer_f *answer)
{
	r->pending->answer = answer;
	request_step(r, REQUEST_WRITING);
}

void
pending_leave_append(
    struct request *r, const struct append *a, pending_answer_f *answer)
{
	r->pending->append = *a;
	r->pending->change = (struct change){.appends = &r->pending->append};
	pending_leave(r, answer);
}

void
pending_leave_task(
    struct request *r, const struct task *t, pending_answer_f *answer)
{
	r->pending->task = *t;
	r->pending->change = (struct change){.tasks = &r->pending->task};
	pending_leave(r, answer);
}

static void
free_list(struct append_list *l)
{
	struct append *a;
	struct task *t;

	while ((a = l->appends) != NULL) {
		l->appends = a->next;
		free(a);
	}
	while ((t = l->tasks) != NULL) {
		l->tasks = t->next;
		free((void *)(uintptr_t)t->ids); /* its own */
		free(t);
	}
	condition_free(&l->condition);
	buf_fini(&l->names);
}

void
pending_forget(struct request *r)
{
	struct pending *p = r->pending;

	free(p->ids);
	p->ids = NULL;
	free_list(&p->list);
	new_events_fini(&p->events);
	p->answers_slowly = false;
}

bool
pending_may_park(struct server *server)
{
	return !role_has_peers(store_role(server->store)) &&
	       parking_has_place(server->parking, PARKING_APPEND);
}

/* Called by the writer when it has finished the change. */
static void
note_result(void *arg, enum err e)
{
	struct request *r = arg;

	r->pending->result = e;
	parking_call(r);
}

/*
 * Hand the change to the writer.  True: another thread may answer the request
 * at any moment.  False: it is refused whatever is in the store.
 */
static bool
hand_over(struct request *r)
{
	request_step(r, REQUEST_PARKED);
	log_about(NULL);
	if (submit_change_later(r->server->store, &r->pending->change,
		note_result, r) == ERR_OK)
		return true;
	request_step(r, REQUEST_WRITING);
	log_about(r->id);
	return false;
}

/* Returns another request to go on with; NULL: this one is not parked. */
static struct request *
park_request(struct request *r)
{
	struct request *other;

	if (!submit_would_wait(r->server->store) ||
	    r->pending->answers_slowly || !intake_skip(r) ||
	    (other = parking_swap(r, PARKING_APPEND)) == NULL)
		return NULL;
	request_pass_on(r, other);
	if (hand_over(r))
		return other;
	parking_swap_back(r, other);
	return NULL;
}

struct request *
pending_carry_out(struct request *r)
{
	struct request *other;

	if (!auth_holds(r)) {
		pending_forget(r);
		return NULL;
	}
	if ((other = park_request(r)) != NULL)
		return other;
	r->pending->answer(
	    r, submit_change(r->server->store, &r->pending->change));
	pending_forget(r);
	return NULL;
}

void
pending_answer(struct request *r)
{
	r->answering_ms = ANSWERING_MS;
	r->pending->answer(r, r->pending->result);
	pending_forget(r);
}
