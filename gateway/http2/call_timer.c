#include "config.h"

#include <stdlib.h>

#include "gateway/http2/call.h"
#include "gateway/http2/call_timer.h"
#include "gateway/http2/session.h"
#include "lib/alloc.h"

/* It is closed later than its call is freed. */
struct call_timer {
	uv_timer_t handle;
	struct call *call;
	void (*expire)(struct call *);
};

static void
on_expiry(uv_timer_t *handle)
{
	struct call_timer *t = handle->data;

	t->expire(t->call);
}

void
call_timer_start(struct call *c, uint64_t ms, void (*expire)(struct call *))
{
	struct call_timer *t = xcalloc(1, sizeof(*t));

	call_timer_stop(c);
	t->call = c;
	t->expire = expire;
	t->handle.data = t;
	uv_timer_init(&c->session->gateway->loop, &t->handle);
	uv_timer_start(&t->handle, on_expiry, ms, 0);
	c->timer = t;
}

static void
on_closed(uv_handle_t *handle)
{
	free(handle->data);
}

void
call_timer_stop(struct call *c)
{
	if (c->timer != NULL)
		uv_close((uv_handle_t *)&c->timer->handle, on_closed);
	c->timer = NULL;
}
