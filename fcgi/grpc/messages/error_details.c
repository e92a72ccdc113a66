#include "config.h"

#include <inttypes.h>
#include <stdlib.h>

#include "fcgi/grpc/messages/error_details.h"
#include "fcgi/grpc/errors.h"
#include "fcgi/server/request.h"
#include "lib/alloc.h"
#include "lib/json/json.h"
#include "store/events/protobuf.h"

/*
 * Bytes of violations, before Base64.  Most clients fail a call whose trailers
 * exceed 8 KiB.  Some accept more, but HAProxy passes no more than 16 KiB.
 */
#define DEFAULT_LIMIT 4500
#define LARGE_LIMIT   10000

#define MESSAGE_BYTES  800
#define SENTENCE_BYTES 70 /* about a violation, without the stream's name */

#define ITEM_HEAD 3 /* bytes in front of each violation: a tag and a length */

static bool
is_client(const struct request *r, const char *user_agent)
{
	return slice_starts(request_header(r, HEADER_USER_AGENT), user_agent);
}

static size_t
trailer_limit(const struct request *r)
{
	return is_client(r, "grpc-dotnet") || is_client(r, "grpc-go") ||
		       is_client(r, "grpc-node")
		   ? LARGE_LIMIT
		   : DEFAULT_LIMIT;
}

/* The stream's state, in the numbers by which one is expected. */
static int64_t
state_of(const struct append *a)
{
	if (a->finds_soft_deleted)
		return EXPECT_SOFT_DELETED;
	return a->outcome == ERR_DELETED ? EXPECT_TOMBSTONED : a->current;
}

static Pb__ConflictDetails
conflict_of(const struct append *a, int64_t actual)
{
	Pb__ConflictDetails d = PB__CONFLICT_DETAILS__INIT;

	d.stream = protobuf_bytes(a->stream);
	d.expected = a->expected;
	d.actual = actual;
	return d;
}

/* Clients compare these sentences, and Python's rewrites their words. */
static void
explain_conflict(struct request *r, const struct append *a)
{
	struct buf *why = &r->failure.sentence;

	if (r->failure.err == ERR_WRONG_VERSION) {
		buf_reset(why);
		buf_printf(why,
		    "Append failed due to a revision conflict on stream "
		    "'%.*s'. "
		    "Expected revision: %" PRId64 ". Actual revision: %" PRId64
		    ".",
		    (int)a->stream.n, a->stream.p, a->expected, a->current);
	} else if (r->failure.err == ERR_DELETED) {
		buf_reset(why);
		buf_printf(why, "Stream '%.*s' has been tombstoned.",
		    (int)a->stream.n, a->stream.p);
	}
}

/* A session calls any deleted stream tombstoned, as KurrentDB's does. */
void
error_details_of_append(struct request *r, const struct append *a)
{
	Pb__StreamDetails stream = PB__STREAM_DETAILS__INIT;
	Pb__ConflictDetails conflict = conflict_of(a, a->current);

	explain_conflict(r, a);
	if (r->failure.err == ERR_SOFT_DELETED)
		r->failure.err = ERR_DELETED;
	stream.stream = conflict.stream;
	grpc_report_details(r, r->failure.err == ERR_WRONG_VERSION
				   ? &conflict.base
				   : &stream.base);
}

/* A violation, with the parts of its message. */
struct violation {
	const struct recorded_append *of;
	Pb__Violation message;
	Pb__ConflictDetails stream;
};

static int
compare_checks(const void *a, const void *b)
{
	const struct violation *x = a, *y = b;

	return (x->of->check > y->of->check) - (x->of->check < y->of->check);
}

/* The appends that were refused, by their index.  The caller frees them. */
static struct violation *
find_violations(const struct append *first, size_t *n)
{
	const struct append *a;
	struct violation *all;

	for (*n = 0, a = first; a != NULL; a = a->next)
		*n += a->outcome != ERR_OK;
	all = xcalloc(*n + 1, sizeof(*all));
	for (*n = 0, a = first; a != NULL; a = a->next)
		if (a->outcome != ERR_OK)
			all[(*n)++].of = (const struct recorded_append *)a;
	qsort(all, *n, sizeof(*all), compare_checks);
	return all;
}

/*
 * Java's client knows no deleted states: given one, it never completes the
 * call.  It is told that there is no stream.
 */
static Pb__Violation *
set_violation(struct violation *v, const struct request *r)
{
	int64_t actual = state_of(&v->of->append);

	if (actual < EXPECT_NO_STREAM && is_client(r, "grpc-java"))
		actual = EXPECT_NO_STREAM;
	v->stream = conflict_of(&v->of->append, actual);
	v->message = (Pb__Violation)PB__VIOLATION__INIT;
	v->message.check = (int32_t)v->of->check;
	v->message.type_case = PB__VIOLATION__TYPE_STREAM;
	v->message.stream = &v->stream;
	return &v->message;
}

static void
print_state(struct buf *b, int64_t state)
{
	switch (state) {
	case EXPECT_NO_STREAM:
		buf_add_str(b, "absent");
		break;
	case EXPECT_ANY:
		buf_add_str(b, "writable");
		break;
	case EXPECT_STREAM:
		buf_add_str(b, "present");
		break;
	case EXPECT_SOFT_DELETED:
		buf_add_str(b, "deleted");
		break;
	case EXPECT_TOMBSTONED:
		buf_add_str(b, "tombstoned");
		break;
	default:
		buf_printf(b, "at revision %" PRId64, state);
	}
}

static void
explain_violation(struct buf *b, const struct append *a)
{
	buf_printf(b, "%sStream '%.*s'", b->n > 0 ? " " : "", (int)a->stream.n,
	    a->stream.p);
	if (a->known > 0) {
		buf_add_str(b, " already has some of the request's records.");
		return;
	}
	buf_add_str(b, " is ");
	print_state(b, state_of(a));
	buf_add_str(b, ", but must be ");
	print_state(b, state_of(a) == EXPECT_TOMBSTONED && a->n > 0
			   ? EXPECT_ANY
			   : a->expected);
	buf_add_char(b, '.');
}

/* Whether the message can name them all, without crowding out the details. */
static bool
is_brief(const struct violation *all, size_t n)
{
	size_t i, bytes = 0;

	for (i = 0; i < n && bytes <= MESSAGE_BYTES; i++)
		bytes += all[i].of->append.stream.n + SENTENCE_BYTES;
	return bytes <= MESSAGE_BYTES;
}

void
error_details_of_checks(struct request *r, const struct append *first)
{
	Pb__ViolationDetails m = PB__VIOLATION_DETAILS__INIT;
	struct buf *why = &r->failure.sentence;
	size_t n, used, i;
	struct violation *all = find_violations(first, &n);

	fail_titled(r, ERR_CHECK_FAILED, "A consistency check failed", NULL);
	for (i = 0; i < n && (i == 0 || is_brief(all, n)); i++)
		explain_violation(why, &all[i].of->append);
	used = 4 * why->n; /* it is sent twice, once of them escaped */
	m.violations = xcalloc(n + 1, sizeof(*m.violations));
	for (i = 0; i < n && (i == 0 || used < trailer_limit(r)); i++) {
		m.violations[m.n_violations++] = set_violation(&all[i], r);
		used +=
		    protobuf_c_message_get_packed_size(&all[i].message.base) +
		    ITEM_HEAD;
	}
	if (n > 1)
		buf_printf(why, " In all, %zu checks failed.", n);
	if (i < n)
		buf_printf(why, " Only the first %zu fit into the details.", i);
	grpc_report_details(r, &m.base);
	free(m.violations);
	free(all);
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
	struct slice id = json_utf8_prefix(protobuf_text(m->id), GUID_TEXT_LEN);

	buf_printf(&r->failure.sentence, " Record '%.*s' has %zu bytes.",
	    (int)id.n, id.p, r->failure.size);
	d.stream = protobuf_bytes(r->failure.stream);
	d.id = m->id;
	d.size = clamp_size(r->failure.size);
	d.most = clamp_size(r->failure.limit);
	grpc_report_details(r, &d.base);
}

void
error_details_of_call(struct request *r)
{
	Pb__LargeCallDetails d = PB__LARGE_CALL_DETAILS__INIT;

	buf_printf(&r->failure.sentence, " The call had reached %zu bytes.",
	    r->failure.size);
	d.size = clamp_size(r->failure.size);
	d.most = clamp_size(r->failure.limit);
	grpc_report_details(r, &d.base);
}
