#include "config.h"

#include "store/groups/delivery/timeouts.h"
#include "store/groups/group.h"

#define CLOCKS_DIFFER_MS 2000

/*
 * KurrentDB checks timeouts only this often, and its Python client relies on
 * that: it holds acknowledgements back for 200 ms, whatever the timeout.
 */
#define KURRENTDB_TICK_MS 1000

int64_t
expiry_timeout(const struct handling *h)
{
	const int64_t *n = h->sub.settings.numbers,
		      ms = n[SUBSCRIPTION_TIMEOUT];

	if (n[SUBSCRIPTION_AS_KURRENTDB] && ms > 0 && ms < KURRENTDB_TICK_MS)
		return KURRENTDB_TICK_MS;
	return ms;
}

/*
 * A time that is too far ahead was set before a clock jumped.  Those of nodes
 * differ a little, and who waited for the writer knows an earlier time.
 */
static bool
has_timed_out(const struct handling *h, int64_t due)
{
	int64_t timeout = expiry_timeout(h);

	return timeout > 0 &&
	       (due <= h->now || due - h->now > timeout + CLOCKS_DIFFER_MS);
}

bool
expiry_is_due(const struct handling *h)
{
	const struct subscription *s = &h->sub;

	if (s->out > 0 && has_timed_out(h, s->expires))
		return true;
	return s->expires <= h->now && (s->out > 0 || s->has_roster);
}

/* A handling_visit_f, which also counts what each seat has. */
static enum err
expire(struct handling *h, struct message *m, bool *stays)
{
	struct seat *seat = handling_seat(h, m->holder);

	*stays = true;
	if (m->state == MESSAGE_OUT) {
		if (seat != NULL)
			seat->out++;
		if (has_timed_out(h, m->due))
			return handling_give_back(h, m, stays);
		if (expiry_timeout(h) > 0)
			handling_expire_at(h, m->due);
	} else if (seat != NULL) {
		seat->reserved++;
		if (seat->is_stalled)
			handling_postpone(h, m, 0);
		else
			handling_expire_at(h, seat->collect_by);
	}
	return ERR_OK;
}

/* The seats' counts begin anew, since an older version does not keep them. */
enum err
expiry_run(struct handling *h)
{
	uint64_t held;
	struct seat *s;
	size_t i;

	if (!expiry_is_due(h))
		return ERR_OK;
	held = handling_count_held(h);
	for (i = 0; i < h->roster.n; i++) {
		s = &h->roster.seats[i];
		if (s->reserved > 0 && s->collect_by <= h->now)
			s->is_stalled = true;
		s->out = s->reserved = 0;
	}
	h->sub.expires = INT64_MAX;
	h->is_changed = true;
	return handling_visit(h, expire, held);
}

/* A handling_visit_f. */
static enum err
free_own(struct handling *h, struct message *m, bool *stays)
{
	*stays = true;
	if (m->holder == h->seat->number)
		handling_postpone(h, m, MESSAGE_AT_ONCE);
	return ERR_OK;
}

/* A handling_visit_f. */
static enum err
retry_own(struct handling *h, struct message *m, bool *stays)
{
	if (m->holder == h->seat->number && m->state == MESSAGE_OUT)
		return handling_give_back(h, m, stays);
	return free_own(h, m, stays);
}

enum err
expiry_take_back(struct handling *h, struct seat *seat, bool is_a_try)
{
	h->seat = seat;
	return handling_visit(
	    h, is_a_try ? retry_own : free_own, handling_count_held(h));
}
