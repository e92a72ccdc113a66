/*
 * projection_runtime - /projection-runtime/screen: rill-projector asks which
 * streams a projection may read, and is signed in with its rights.
 *
 *   {"streams": ["pay-1"], "since": 17}
 *   {"rights": ["lost"], "since": 17, "isLimited": true}
 *
 * "since" is as in store/access/own_rights.h; by default, now.
 */
#include "config.h"

#include <stdlib.h>

#include "fcgi/auth/projector.h"
#include "fcgi/http/formats/document.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/alloc.h"
#include "lib/identity.h"
#include "lib/json/object.h"
#include "store/access/own_rights.h"
#include "store/events/name.h"
#include "store/process/transaction.h"

#define MAX_STREAMS    500
#define MAX_BODY_BYTES ((size_t)2 << 20)

struct screening {
	struct own_rights rights; /* its identity is the request's */
	struct own_question questions[MAX_STREAMS];
	size_t n;
};

static bool
read_questions(struct request *r, struct screening *s, const json_t *names)
{
	const json_t *name;
	struct slice stream;

	if (!json_is_array(names) || json_array_size(names) > MAX_STREAMS)
		return fail_because(r, ERR_INVALID,
		    "\"streams\" must be an array of at most 500 names.");
	while ((name = json_array_get(names, s->n)) != NULL) {
		stream =
		    slice(json_string_value(name), json_string_length(name));
		if (stream.n == 0 ||
		    stream.n > (name_is_meta(stream) ? STREAM_MAX_META_NAME
						     : STREAM_MAX_NAME))
			return fail_because(r, ERR_INVALID,
			    "One of \"streams\" is not a stream's name.");
		s->questions[s->n++].stream = stream;
	}
	return true;
}

/* A transaction_f. */
static enum err
judge_streams(struct txn *tx, void *arg)
{
	struct screening *s = arg;

	return own_rights_judge(tx, &s->rights, s->questions, s->n);
}

static json_t *
describe_answers(const struct screening *s)
{
	static const char *const words[] = {[OWN_RIGHT_HELD] = "held",
	    [OWN_RIGHT_NEVER_HELD] = "neverHeld",
	    [OWN_RIGHT_LOST] = "lost"};
	json_t *answers = json_array();
	size_t i;

	for (i = 0; i < s->n; i++)
		json_array_append_new(
		    answers, json_string(words[s->questions[i].right]));
	return json_pack("{so sI sb}", "rights", answers, "since",
	    (json_int_t)s->rights.since, "isLimited",
	    !identity_is_admin(s->rights.who));
}

static void
answer_questions(struct request *r, struct screening *s, const json_t *body)
{
	struct store *st = r->server->store;
	enum err e = ERR_OK;

	s->rights =
	    (struct own_rights){r->who, (uint64_t)object_int(body, "since")};
	if (!json_is_integer(json_object_get(body, "since")))
		e = transaction_read_end(st, &s->rights.since);
	if (e == ERR_OK &&
	    (e = transaction_read(st, judge_streams, s)) == ERR_OK)
		document_reply(r, describe_answers(s));
	else
		fail_with(r, e);
}

static void
screen_streams(struct request *r)
{
	struct screening *s;
	json_t *body;

	if (!projector_is_caller(r)) {
		fail_because(r, ERR_DENIED,
		    "This path is only for rill-projector; see /projections.");
		return;
	}
	if ((body = document_read(r, MAX_BODY_BYTES)) == NULL)
		return;
	s = xcalloc(1, sizeof(*s));
	if (read_questions(r, s, json_object_get(body, "streams")))
		answer_questions(r, s, body);
	free(s);
	json_decref(body);
}

const struct resource http_projection_runtime_routes[] = {
    {"/projection-runtime/screen", CALLERS_USUAL, "POST, OPTIONS",
	{POST(NULL, NULL, screen_streams)}},
    {.path = NULL},
};
