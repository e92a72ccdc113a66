#include "config.h"

#include "fcgi/server/limits/input_budget.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/config/conf.h"

/* A request that holds more is a large one. */
#define SMALL_BYTES ((size_t)1 << 20)

/* One part is closed to large requests, and one to anonymous ones. */
#define PARTS 8

/* How full the budget may get through a request that would hold so much. */
static size_t
ceiling_for(const struct request *r, size_t bytes)
{
	size_t part = ((size_t)r->server->conf->max_input_mb << 20) / PARTS;

	return part *
	       (size_t)(PARTS - (bytes > SMALL_BYTES) - (r->who == NULL));
}

static bool
reserve_bytes(struct request *r, size_t n)
{
	size_t ceiling = ceiling_for(r, r->input.bytes + n),
	       held = atomic_load(&r->server->input_bytes);

	do
		if (n > ceiling || held > ceiling - n)
			return false;
	while (!atomic_compare_exchange_weak(
	    &r->server->input_bytes, &held, held + n));
	r->input.bytes += n;
	return true;
}

static void
release_bytes(struct request *r, size_t n)
{
	r->input.bytes -= n;
	atomic_fetch_sub(&r->server->input_bytes, n);
	if (n > SMALL_BYTES)
		atomic_store(&r->server->has_freed_much, true);
}

bool
input_budget_charge(struct input_cost *c, size_t bytes)
{
	struct request *r = c->request;

	if (r != NULL && bytes < c->bytes)
		release_bytes(r, c->bytes - bytes);
	if (r != NULL && bytes > c->bytes &&
	    !reserve_bytes(r, bytes - c->bytes)) {
		r->input.was_refused = true;
		return false;
	}
	c->bytes = bytes;
	return true;
}

/* A page_meter_f. */
static bool
charge_page(void *cost, size_t bytes)
{
	return input_budget_charge(cost, bytes);
}

void
input_budget_meter_page(struct request *r)
{
	page_meter(r->page, charge_page, &r->input.page);
}

bool
input_budget_hold_thread(struct request *r)
{
	unsigned int max = (r->server->conf->threads + 1) / 2;

	if (r->input.holds_thread)
		return true;
	r->input.holds_thread = true;
	return atomic_fetch_add(&r->server->held_threads, 1) < max ||
	       fail_format(r, ERR_OVER_LIMIT,
		   "The worker is already receiving %u large appends (half of "
		   "threads in rill.json). Nothing was written; it is safe to "
		   "retry.",
		   max);
}

void
input_budget_release(struct request *r)
{
	if (r->page != NULL)
		page_meter(r->page, NULL, NULL);
	input_budget_charge(&r->input.page, 0);
	input_budget_charge(&r->input.body, 0);
	if (r->input.holds_thread)
		atomic_fetch_sub(&r->server->held_threads, 1);
	r->input.holds_thread = false;
}

void
input_budget_explain(struct request *r)
{
	enum err e = r->page != NULL ? page_take_failure(r->page) : ERR_OK;

	if (r->failure.err == ERR_INVALID && e == ERR_TOO_LARGE)
		fail_because(
		    r, e, "A message has too many parts to be decoded.");
	else if (r->failure.err == ERR_INVALID && e != ERR_OK)
		fail_with(r, e);
	if (r->input.was_refused &&
	    (r->failure.err == ERR_NO_MEMORY || r->failure.err == ERR_INVALID))
		fail_because(r, ERR_OVER_LIMIT, INPUT_BUDGET_IS_FULL);
}
