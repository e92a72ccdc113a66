#include "config.h"

#include "gateway/tcp/reservation.h"
#include "gateway/tcp/session.h"

#define STANDSTILL_MS 500

static struct reservations *
all_of(const struct tcp_call *c)
{
	return &c->session->gateway->reservations;
}

/* One that exceeds the limit by itself fits when there is no other. */
static bool
fits(const struct tcp_call *c, size_t bytes)
{
	uint64_t granted = all_of(c)->bytes;

	return granted == 0 ||
	       granted + bytes <= c->session->gateway->max_unread;
}

/* A client that has not read what it was sent keeps nobody waiting. */
static struct tcp_call *
first_queued(const struct reservations *all)
{
	struct tcp_call *c = TAILQ_FIRST(&all->queue);

	while (c != NULL && output_buffer_is_full(&c->session->output))
		c = TAILQ_NEXT(c, reservation.link);
	return c;
}

static void
grant(struct tcp_call *c, size_t bytes)
{
	reservation_cancel(c);
	c->reservation.bytes = bytes;
	all_of(c)->bytes += bytes;
	all_of(c)->moved_ms = (int64_t)uv_now(&c->session->gateway->loop);
}

bool
reservation_try(struct tcp_call *c, size_t bytes)
{
	const struct reservation *r = &c->reservation;

	if (r->is_queued ||
	    (r->bytes == 0 &&
		(!fits(c, bytes) || first_queued(all_of(c)) != NULL)))
		return false;
	if (r->bytes < bytes)
		grant(c, bytes);
	return true;
}

void
reservation_await(struct tcp_call *c, size_t bytes)
{
	if (c->reservation.is_queued)
		return;
	c->reservation =
	    (struct reservation){.bytes = bytes, .is_queued = true};
	TAILQ_INSERT_TAIL(&all_of(c)->queue, c, reservation.link);
}

void
reservation_hand_over(struct tcp_call *c)
{
	if (c->reservation.is_queued)
		return;
	c->session->reserved += c->reservation.bytes;
	c->reservation.bytes = 0;
}

void
reservation_cancel(struct tcp_call *c)
{
	if (c->reservation.is_queued)
		TAILQ_REMOVE(&all_of(c)->queue, c, reservation.link);
	else
		all_of(c)->bytes -= c->reservation.bytes;
	c->reservation = (struct reservation){0};
}

void
reservations_release(struct tcp_session *s)
{
	s->gateway->reservations.bytes -= s->reserved;
	s->reserved = 0;
}

struct tcp_call *
reservations_grant(struct reservations *all)
{
	struct tcp_call *c = first_queued(all);

	if (c == NULL || !fits(c, c->reservation.bytes))
		return NULL;
	grant(c, c->reservation.bytes);
	return c;
}

bool
reservations_are_stalled(const struct reservations *all, int64_t now)
{
	return first_queued(all) != NULL &&
	       now - all->moved_ms >= STANDSTILL_MS;
}
