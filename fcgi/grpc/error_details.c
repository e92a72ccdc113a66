#include "config.h"

#include "fcgi/grpc/error_details.h"
#include "fcgi/grpc/errors.h"
#include "fcgi/server/request.h"
#include "store/events/message.h"

/* States of streams that no append expects. */
#define STATE_DELETED    (-5)
#define STATE_TOMBSTONED (-6)

/*
 * Clients accept only a few thousand bytes of trailers, so violations are
 * listed until their stream names have this many.
 */
#define MOST_NAMES      1500
#define MOST_VIOLATIONS 50

/* The stream's state, as clients number it. */
static int64_t
state_of(const struct append *a)
{
	if (a->outcome != ERR_DELETED)
		return a->current;
	return a->expected == EXPECT_STREAM ? STATE_DELETED : STATE_TOMBSTONED;
}

static Pb__ConflictDetails
conflict_of(const struct append *a)
{
	Pb__ConflictDetails d = PB__CONFLICT_DETAILS__INIT;

	d.stream = message_bytes(a->stream);
	d.expected = a->expected;
	d.actual = state_of(a);
	return d;
}

static bool
is_checked(const struct append *a)
{
	return ((const struct recorded_append *)a)->check != RECORDED_UNCHECKED;
}

/* Name the checks that were not met. */
static void
report_violations(struct request *r, const struct append *a)
{
	Pb__ViolationDetails m = PB__VIOLATION_DETAILS__INIT;
	Pb__Violation all[MOST_VIOLATIONS], *list[MOST_VIOLATIONS];
	Pb__ConflictDetails streams[MOST_VIOLATIONS];
	size_t bytes = 0, i = 0;

	for (; a != NULL && i < MOST_VIOLATIONS && bytes <= MOST_NAMES;
	     a = a->next) {
		if (a->outcome == ERR_OK || !is_checked(a))
			continue;
		streams[i] = conflict_of(a);
		all[i] = (Pb__Violation)PB__VIOLATION__INIT;
		all[i].check =
		    (int32_t)((const struct recorded_append *)a)->check;
		all[i].type_case = PB__VIOLATION__TYPE_STREAM;
		all[i].stream = &streams[i];
		list[i] = &all[i];
		bytes += a->stream.n;
		i++;
	}
	m.violations = list;
	m.n_violations = i;
	r->failure.err = ERR_CHECK_FAILED;
	grpc_report_details(r, &m.base);
}

void
error_details_of_append(struct request *r, const struct append *a)
{
	Pb__StreamDetails stream = PB__STREAM_DETAILS__INIT;
	Pb__ConflictDetails conflict = conflict_of(a);
	enum err e = r->failure.err;

	stream.stream = conflict.stream;
	if (e != ERR_STREAM_TWICE && e != ERR_DUPLICATE_EVENT && is_checked(a))
		report_violations(r, a);
	else
		grpc_report_details(
		    r, e == ERR_WRONG_VERSION ? &conflict.base : &stream.base);
}

static int32_t
clamp_size(size_t n)
{
	return n < INT32_MAX ? (int32_t)n : INT32_MAX;
}

void
error_details_of_record(struct request *r, const Pb__Record *m)
{
	Pb__LargeRecordDetails d = PB__LARGE_RECORD_DETAILS__INIT;

	d.stream = message_bytes(r->failure.stream);
	d.id = m->id;
	d.size = clamp_size(r->failure.size);
	d.most = clamp_size(r->failure.limit);
	grpc_report_details(r, &d.base);
}

void
error_details_of_call(struct request *r)
{
	Pb__LargeCallDetails d = PB__LARGE_CALL_DETAILS__INIT;

	d.size = clamp_size(r->failure.size);
	d.most = clamp_size(r->failure.limit);
	grpc_report_details(r, &d.base);
}
