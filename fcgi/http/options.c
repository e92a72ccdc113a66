#include "config.h"

#include "fcgi/http/errors.h"
#include "fcgi/http/etag.h"
#include "fcgi/http/media.h"
#include "fcgi/http/options.h"
#include "fcgi/http/response.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/master.h"
#include "lib/array_size.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/write/append.h"

#define MOST_TAGS 32 /* of If-Match: for each a write may be tried */

#define WRONG_FORMAT(older, newer)                              \
	{                                                       \
		"ES-" older " header in wrong format.",         \
		    "Kurrent-" newer " header in wrong format." \
	}

/* What a malformed header is called, under its older name and its newer one. */
static const char *const wrong_format[HEADERS][2] = {
    [HEADER_ES_EXPECTED_VERSION] =
	WRONG_FORMAT("ExpectedVersion", "ExpectedVersion"),
    [HEADER_ES_HARD_DELETE] = WRONG_FORMAT("HardDelete", "HardDelete"),
    [HEADER_ES_LONG_POLL] = WRONG_FORMAT("LongPoll", "LongPoll"),
    [HEADER_ES_MINIMUM_POSITION] =
	WRONG_FORMAT("MinimumPosition", "MinimumPosition"),
    [HEADER_ES_REQUIRE_LEADER] = WRONG_FORMAT("RequireMaster", "RequireLeader"),
    [HEADER_ES_REQUIRE_MASTER] = WRONG_FORMAT("RequireMaster", "RequireLeader"),
    [HEADER_ES_REQUIRES_MASTER] =
	WRONG_FORMAT("RequireMaster", "RequireLeader"),
    [HEADER_ES_RESOLVE_LINK_TO] =
	WRONG_FORMAT("ResolveLinkTos", "ResolveLinkTos"),
    [HEADER_ES_RESOLVE_LINK_TOS] =
	WRONG_FORMAT("ResolveLinkTos", "ResolveLinkTos"),
};

static bool
refuse_header(struct request *r, enum request_header h, const char *why)
{
	return fail_titled(
	    r, ERR_INVALID, wrong_format[h][request_is_newer(r, h)], why);
}

static bool
read_expected(struct request *r, struct write_options *o)
{
	if (!request_has(r, HEADER_ES_EXPECTED_VERSION) ||
	    header_version(
		request_header(r, HEADER_ES_EXPECTED_VERSION), &o->expected))
		return true;
	return refuse_header(r, HEADER_ES_EXPECTED_VERSION,
	    "It must be one integer: an event number, or -1 (no stream), "
	    "-2 (any) or -4 (the stream exists).");
}

/*
 * Whether the master is required.  Of the header's names that were sent, the
 * newest counts.
 */
static bool
read_require_master(struct request *r, bool *required)
{
	static const enum request_header names[] = {HEADER_ES_REQUIRE_LEADER,
	    HEADER_ES_REQUIRE_MASTER, HEADER_ES_REQUIRES_MASTER};
	bool wanted, is_decided = false;
	size_t i;

	*required = false;
	for (i = 0; i < ARRAY_SIZE(names) && !is_decided; i++) {
		if (!request_has(r, names[i]))
			continue;
		if (!header_bool(request_header(r, names[i]), &wanted))
			return refuse_header(
			    r, names[i], "It must be True or False.");
		is_decided = request_is_newer(r, names[i]);
		*required = *required || wanted;
	}
	return true;
}

static bool
check_master(struct request *r, bool *required)
{
	struct store *st = r->server->store;

	return read_require_master(r, required) &&
	       (!*required ||
		   (store_await(st, store_deadline(st)) == ERR_OK &&
		       role_is_master(store_role(st), NULL)) ||
		   master_redirect(r));
}

static bool
read_bool(struct request *r, enum request_header h, bool *value)
{
	if (!request_has(r, h) || header_bool(request_header(r, h), value))
		return true;
	return refuse_header(r, h, "It must be True or False.");
}

static bool
read_min_position(struct request *r, struct read_options *o)
{
	struct slice text = request_header(r, HEADER_ES_MINIMUM_POSITION);
	int64_t position;

	if (!request_has(r, HEADER_ES_MINIMUM_POSITION))
		return true;
	if (!header_int64(text, &position) || position < 0)
		return refuse_header(r, HEADER_ES_MINIMUM_POSITION,
		    "It must be a position, as returned in ES-Position.");
	o->min_position = position;
	return true;
}

/*
 * The least version above one that If-Match names, in a feed's ETag or by
 * itself: a write expects each in turn.  A weak tag, or one of something else,
 * never matches.  False: none.
 */
static bool
find_version(const struct request *r, int64_t above, int64_t *version)
{
	struct slice list = header_trim(request_header(r, HEADER_IF_MATCH));
	struct etag_item item;
	int64_t found;
	bool has_one = false;

	while (etag_next(&list, &item)) {
		if (item.is_weak ||
		    !header_number(slice_take(&item.text, ';'), &found) ||
		    found <= above || (has_one && found > *version))
			continue;
		*version = found;
		has_one = true;
	}
	return has_one;
}

/* wanted: what another header says; it is the one if the list has it. */
static bool
read_if_match(struct request *r, int64_t wanted, int64_t *version)
{
	struct slice list = header_trim(request_header(r, HEADER_IF_MATCH));
	struct etag_item item;
	size_t n = 0;

	*version = EXPECT_STREAM;
	if (slice_is(list, "*"))
		return true;
	while (etag_next(&list, &item))
		n++;
	if (n == 0 || n > MOST_TAGS)
		return fail_because(r, ERR_INVALID,
		    n == 0 ? "If-Match contains no ETag."
			   : "On a write, If-Match can have at most 32 ETags.");
	if (wanted >= 0 && find_version(r, wanted - 1, version) &&
	    *version == wanted)
		return true;
	return find_version(r, -1, version) ||
	       http_refuse(r, 412, "Precondition Failed",
		   "If-Match must be the ETag of a feed or the number of the "
		   "last event, such as \"5\"; a weak ETag (W/) never "
		   "matches.");
}

static bool
read_if_none_match(struct request *r, int64_t *version)
{
	*version = EXPECT_NO_STREAM;
	return slice_is(
		   header_trim(request_header(r, HEADER_IF_NONE_MATCH)), "*") ||
	       fail_because(r, ERR_INVALID,
		   "On a write, If-None-Match can only be *, which means that "
		   "the stream must not exist yet.");
}

/* Expect this version.  Several headers may ask for one, if they agree. */
static bool
expect(struct request *r, struct write_options *o, int64_t version)
{
	if (o->expected != EXPECT_ANY && o->expected != version)
		return fail_because(r, ERR_INVALID,
		    "ES-ExpectedVersion, If-Match and If-None-Match expect "
		    "different versions.");
	o->expected = version;
	return true;
}

static bool
read_conditions(struct request *r, struct write_options *o)
{
	int64_t version;

	if (request_has(r, HEADER_IF_MATCH) &&
	    !(read_if_match(r, o->expected, &version) && expect(r, o, version)))
		return false;
	return !request_has(r, HEADER_IF_NONE_MATCH) ||
	       (read_if_none_match(r, &version) && expect(r, o, version));
}

bool
options_next_version(const struct request *r, int64_t *expected)
{
	return *expected >= 0 && request_has(r, HEADER_IF_MATCH) &&
	       !request_has(r, HEADER_ES_EXPECTED_VERSION) &&
	       find_version(r, *expected, expected);
}

bool
options_is_conditional(const struct request *r)
{
	return request_has(r, HEADER_IF_MATCH) ||
	       request_has(r, HEADER_IF_NONE_MATCH);
}

bool
options_check_rules(struct request *r)
{
	return r->as_kurrentdb || request_query(r, "rules").n == 0 ||
	       fail_because(r, ERR_INVALID,
		   "rules can only be " OPTIONS_KURRENTDB_RULES ".");
}

bool
options_for_write(struct request *r, struct write_options *o)
{
	bool required;

	*o = (struct write_options){.expected = EXPECT_ANY};
	return read_expected(r, o) && read_conditions(r, o) &&
	       options_check_rules(r) && check_master(r, &required);
}

bool
options_for_delete(struct request *r, struct write_options *o)
{
	return options_for_write(r, o) &&
	       read_bool(r, HEADER_ES_HARD_DELETE, &o->hard_delete);
}

bool
options_for_all(struct request *r, struct read_options *o)
{
	*o = (struct read_options){.resolve_links = true, .min_position = -1};
	if (r->http->wanted.type ==
	    MEDIA_NDJSON) { /* what else they say is nothing */
		header_bool(request_header(r, HEADER_ES_RESOLVE_LINK_TO),
		    &o->resolve_links);
		header_bool(request_header(r, HEADER_ES_RESOLVE_LINK_TOS),
		    &o->resolve_links);
	}
	return check_master(r, &o->require_master) && read_min_position(r, o);
}

static bool
read_poll(struct request *r, struct read_options *o)
{
	if (!request_has(r, HEADER_ES_LONG_POLL))
		return true;
	if (!header_seconds(request_header(r, HEADER_ES_LONG_POLL), &o->poll_s))
		return refuse_header(r, HEADER_ES_LONG_POLL,
		    "It must be a number of seconds above 0.");
	if (o->poll_s > OPTIONS_MAX_POLL_S)
		o->poll_s = OPTIONS_MAX_POLL_S;
	return true;
}

bool
options_for_read(struct request *r, struct read_options *o)
{
	return options_for_all(r, o) &&
	       read_bool(r, HEADER_ES_RESOLVE_LINK_TO, &o->resolve_links) &&
	       read_bool(r, HEADER_ES_RESOLVE_LINK_TOS, &o->resolve_links);
}

bool
options_for_poll(struct request *r, struct read_options *o)
{
	return options_for_read(r, o) && read_poll(r, o);
}

bool
options_for_all_poll(struct request *r, struct read_options *o)
{
	return options_for_all(r, o) && read_poll(r, o);
}

bool
options_read_timeout(struct request *r, int64_t *ms, int64_t most)
{
	struct slice text = request_query(r, "timeout");

	if (text.n > 0 && !header_number(text, ms))
		return fail_because(r, ERR_INVALID,
		    "timeout must be a number of milliseconds.");
	if (*ms > most)
		*ms = most;
	return true;
}
