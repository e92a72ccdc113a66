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

static enum tally_method
method_of(const struct request *r)
{
	struct slice name = request_header(r, HEADER_METHOD);
	enum tally_method m = 0;

	while (m < TALLY_OTHER && !slice_is(name, method_names[m]))
		m++;
	return m;
}

void
meter_note(
    const struct request *r, enum tally_class class, enum tally_timed timed)
{
	struct tally *tally = store_tally(r->server->store);

	tally_request(tally, method_of(r), class);
	if (timed != TALLY_TIMED && class == TALLY_SUCCESS &&
	    r->poll.waited == 0)
		tally_time(
		    tally, timed, (uint64_t)(clock_mono_us() - r->came_us));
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

void
meter_note_append(const struct request *r, int64_t since_us, bool failed)
{
	if (r->meter.is_open)
		tally_time_call(store_tally(r->server->store), TALLY_APPEND,
		    failed, (uint64_t)(clock_mono_us() - since_us));
}
