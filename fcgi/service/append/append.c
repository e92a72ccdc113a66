#include "config.h"

#include <stdlib.h>

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/append/append.h"
#include "lib/identity.h"
#include "store/events/index_name.h"
#include "store/process/release_check.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/write/refusal.h"

#define INVALID_BODY "Write request body invalid."

bool
append_name_is_valid(struct slice stream, const char **why)
{
	*why = "The stream name is empty.";
	return stream.n > 0 && name_check(stream, why);
}

bool
append_check_name(struct request *r, struct slice stream)
{
	const char *why;

	if (stream.n == 0)
		return fail_titled(r, ERR_INVALID,
		    "Invalid request. Stream must be non-empty string", NULL);
	return append_name_is_valid(stream, &why) ||
	       fail_titled(r, ERR_INVALID, "Invalid stream name", why);
}

bool
append_check_list_name(struct request *r, struct slice stream)
{
	if (slice_is(stream, "$all"))
		return fail_titled(r, ERR_INVALID, "Invalid stream name",
		    "$all combines the events of all streams: append to one of "
		    "those instead.");
	return append_check_name(r, stream);
}

bool
append_check_url_name(struct request *r, struct slice stream)
{
	struct slice name = name_is_meta(stream) ? name_base(stream) : stream;

	if (slice_is(name, ".") || slice_is(name, ".."))
		return fail_titled(r, ERR_INVALID, "Invalid stream name",
		    "A stream cannot be named . or .. because browsers and "
		    "proxies remove these from URLs.");
	return append_check_name(r, stream);
}

void
append_await_replica(struct request *r, const struct append *a)
{
	struct store *st = r->server->store;
	uint64_t end = 0;

	for (; a != NULL; a = a->next)
		if (a->has_position && a->position >= end)
			end = a->position + 1;
	/* If the wait times out, the append has succeeded all the same. */
	if (role_has_peers(store_role(st)) && role_acked(store_role(st)) < end)
		transaction_await_end(st, end);
}

static bool
is_admin_writing_index(const struct request *r, const struct append *a)
{
	struct index_name unused;

	return identity_has_role(r->who, slice_str(IDENTITY_ADMINS)) &&
	       index_name_parse(a->stream, &unused);
}

/* To KurrentDB, a known id is a wrong version like any other. */
static bool
is_duplicate(const struct append *a)
{
	return a->known > 0 && !a->as_kurrentdb;
}

void
append_explain_conflict(
    struct buf *out, const struct request *r, const struct append *a)
{
	char *why = release_refuse_appends(store_role(r->server->store), a);

	buf_add_str(out, why != NULL ? why
				     : "A member was being upgraded. Nothing "
				       "was written; it is safe to retry.");
	free(why);
}

void
append_fail(struct request *r, const struct append *a, enum err e)
{
	bool is_explained =
	    e == ERR_INVALID || e == ERR_TOO_LARGE || e == ERR_WRONG_VERSION;

	if (e == ERR_DELETED)
		fail_titled(r, e, "Stream deleted",
		    "It was permanently deleted; use another name.");
	else if (e == ERR_DENIED && is_admin_writing_index(r, a))
		fail_because(
		    r, e, "An index is read-only: the server maintains it.");
	else if (e == ERR_DENIED && slice_is(a->stream, NAME_OF_AUDIT_LOG))
		fail_because(r, e, "Nobody can change the audit log.");
	else if (e == ERR_WRONG_VERSION && is_duplicate(a))
		fail_titled(r, ERR_DUPLICATE_EVENT, "Known event id", NULL);
	else if (e == ERR_NO_MASTER &&
		 (role_flags(store_role(r->server->store)) &
		     ROLE_CANNOT_FORWARD))
		fail_because(r, e,
		    "This node cannot pass writes on to the master, and "
		    "`rillctl status` says why. Nothing was written; send it "
		    "to the master.");
	else if (e == ERR_INVALID || e == ERR_TOO_LARGE)
		fail_titled(r, ERR_INVALID, INVALID_BODY, NULL);
	else
		fail_with(r, e);
	if (is_explained)
		refusal_explain(&r->failure.sentence, a, e);
	if (e == ERR_CONFLICT)
		append_explain_conflict(&r->failure.sentence, r, a);
	r->failure.stream = a->stream;
	r->failure.expected = a->expected;
	r->failure.actual = a->current;
}

/* The error of an append whose stream is not in the expected state. */
static enum err
conflict_of(const struct append *a)
{
	if (is_duplicate(a))
		return ERR_DUPLICATE_EVENT;
	if (a->outcome != ERR_DELETED)
		return ERR_WRONG_VERSION;
	return a->expected == EXPECT_STREAM ? ERR_SOFT_DELETED : ERR_DELETED;
}

const struct append *
append_fail_list(struct request *r, const struct append *a, enum err e)
{
	struct buf *why = &r->failure.sentence;
	const struct append *again;

	if (e == ERR_INVALID) {
		again = refusal_find_same_stream(a);
		fail_titled(r, again != NULL ? ERR_STREAM_TWICE : e,
		    INVALID_BODY, NULL);
		refusal_explain_list(why, a);
		return again;
	}
	if (e != ERR_WRONG_VERSION && e != ERR_DELETED) {
		fail_with(r, e);
		if (e == ERR_CONFLICT)
			append_explain_conflict(why, r, a);
		return NULL;
	}
	while (a->next != NULL && a->outcome == ERR_OK)
		a = a->next;
	fail_titled(r, conflict_of(a), NULL, "Stream ");
	buf_add_slice(why, a->stream);
	buf_add_str(why, ": ");
	if (a->outcome == ERR_DELETED)
		buf_add_str(why, "The stream was deleted.");
	else
		refusal_explain(why, a, a->outcome);
	return a;
}
