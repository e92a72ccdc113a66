#include "config.h"

#include "fcgi/server/meter.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/clock.h"
#include "store/process/store.h"

static const char *const method_names[TALLY_METHODS] = {
    [TALLY_GET] = "GET",
    [TALLY_HEAD] = "HEAD",
    [TALLY_POST] = "POST",
    [TALLY_PUT] = "PUT",
    [TALLY_DELETE] = "DELETE",
    [TALLY_OPTIONS] = "OPTIONS",
    [TALLY_OTHER] = "other",
};

const char *
meter_method_name(enum tally_method m)
{
	return method_names[m];
}

enum tally_method
meter_method(const struct request *r)
{
	struct slice name = request_header(r, HEADER_METHOD);
	enum tally_method m = 0;

	while (m < TALLY_OTHER && !slice_is(name, method_names[m]))
		m++;
	return m;
}

void
meter_note(const struct request *r, enum tally_class class, bool is_read)
{
	struct tally *tally = store_tally(r->server->store);

	tally_request(tally, meter_method(r), class);
	if (is_read && class == TALLY_SUCCESS && r->poll.waited == 0)
		tally_time(tally, TALLY_READ,
		    (uint64_t)(clock_mono_us() - r->came_us));
}

void
meter_note_wait(const struct request *r)
{
	int64_t now = clock_mono_us();

	tally_peak(store_tally(r->server->store), TALLY_PEAK_THREAD_WAIT_US,
	    (uint64_t)(now - r->came_us), now);
}

void
meter_begin_call(struct request *r, enum tally_timed timed)
{
	if (r->meter.is_open)
		return;
	r->meter = (struct meter_call){.is_open = true, .timed = timed};
	tally_begin_call(store_tally(r->server->store));
}

void
meter_end_call(struct request *r)
{
	struct tally *tally;

	if (!r->meter.is_open)
		return;
	tally = store_tally(r->server->store);
	if (r->meter.timed != TALLY_TIMED)
		tally_time_call(tally, r->meter.timed,
		    r->meter.end != TALLY_CALL_OK,
		    (uint64_t)(clock_mono_us() - r->came_us));
	tally_end_call(tally, r->meter.end);
	r->meter.is_open = false;
}

static enum tally_result
result_of(enum err e)
{
	if (e == ERR_OK)
		return TALLY_WRITTEN;
	if (e == ERR_WRONG_VERSION)
		return TALLY_CONFLICT;
	return failure_is_servers(e) ? TALLY_FAILED : TALLY_REJECTED;
}

/* ERR_NOT_MASTER sends the client to the master, which counts the append. */
void
meter_note_append(const struct request *r, int64_t since_us, enum err e)
{
	struct tally *tally = store_tally(r->server->store);
	const uint64_t us = (uint64_t)(clock_mono_us() - since_us);

	if (r->meter.is_open)
		tally_time_call(tally, TALLY_APPEND, e != ERR_OK, us);
	if (e != ERR_NOT_MASTER)
		tally_append(tally, r->append.protocol, result_of(e), us);
}

void
meter_end_append(const struct request *r)
{
	const struct meter_append *a = &r->append;
	const enum err e = a->has_result ? a->result : r->failure.err;

	if (a->is_append && r->failure.err != ERR_REDIRECT &&
	    (a->has_result || e != ERR_OK))
		tally_append(store_tally(r->server->store), r->append.protocol,
		    result_of(e), (uint64_t)(clock_mono_us() - r->came_us));
}
