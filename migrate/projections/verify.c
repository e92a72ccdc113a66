/*
 * verify - whether projections resume as the source left them.
 *
 * The events that hold states and places have been compared like all others.
 * What remains is whether they count here, and agree with what the server says.
 */
#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/identity.h"
#include "lib/logging/log.h"
#include "lib/node_client/http.h"
#include "lib/terminal/text.h"
#include "migrate/context.h"
#include "migrate/projections/copy.h"
#include "migrate/projections/definitions.h"
#include "store/process/transaction.h"
#include "store/projections/migrated.h"
#include "store/projections/progress.h"
#include "store/projections/projection.h"
#include "store/read/source.h"

#define TIMEOUT_SECONDS 10

struct comparison {
	const struct migrate_context *context;
	uint64_t compared, differ;
	enum err outcome;
};

/* ERR_NO_EVENT: the stream ends before this number. */
static enum err
check_place(struct txn *tx, const char *stream, int64_t number)
{
	struct source s = {.name = slice_str(stream),
	    .who = identity_server(),
	    .follows_any_link = true};
	const char *why;
	enum err e;

	if (!name_check(s.name, &why))
		return ERR_NO_EVENT;
	e = source_open(tx, &s);
	if (e == ERR_OK || e == ERR_NO_STREAM)
		return s.stream.last < number ? ERR_NO_EVENT : ERR_OK;
	return e == ERR_DELETED || e == ERR_BEHIND ? ERR_OK : e;
}

/* A transaction_f. */
static enum err
check_places(struct txn *tx, void *tag)
{
	const char *stream;
	json_t *number;
	enum err e = ERR_OK;

	json_object_foreach(json_object_get(tag, "$s"), stream, number)
		if (e == ERR_OK)
			e = check_place(tx, stream, json_integer_value(number));
	return e;
}

/* Drops the text.  NULL: there is no state. */
static json_t *
parse_state(struct buf *text)
{
	json_t *state = buf_failed(text)
			    ? NULL
			    : json_loadb(text->p, text->n,
				  JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL |
				      JSON_ALLOW_NUL,
				  NULL);

	buf_fini(text);
	return state;
}

/* ERR_INVALID: the server answers with another state than Rill does. */
static enum err
check_state(const struct migrate_context *c, struct slice name,
    const json_t *definition)
{
	const struct progress_query query = {
	    .run = projection_text(definition, "run"),
	    .source = migrated_source(definition)};
	char *escaped = ctl_http_escape(name),
	     *path = xasprintf("/projection/%s/state", escaped);
	struct buf ours = {0}, theirs = {0};
	struct ctl_call call = {
	    .path = path, .text = &theirs, .seconds = TIMEOUT_SECONDS};
	const bool has_response = ctl_http_call(c->http, &call) == ERR_OK;
	enum err e = progress_read_state(c->store, &query, &ours);
	json_t *here = parse_state(&ours), *there = parse_state(&theirs);

	if (e == ERR_OK && has_response && there != NULL &&
	    !json_equal(here, there) &&
	    (here != NULL || json_object_size(there) > 0))
		e = ERR_INVALID;
	json_decref(here);
	json_decref(there);
	free(path);
	free(escaped);
	return e;
}

static enum err
find_difference(const struct migrate_context *c, struct slice name,
    const struct projection *p, const char **difference)
{
	const json_t *source = migrated_source(p->definition);
	json_t *translated =
	    json_object_get(json_object_get(source, "translated"), "tag");
	struct migrated_checkpoint checkpoint;
	enum err e;

	if (json_is_true(json_object_get(source, "recomputes"))) {
		*difference = "it starts over instead of at its checkpoint";
		return ERR_OK;
	}
	if ((e = migrated_checkpoint(c->store, source, &checkpoint)) == ERR_OK)
		e = transaction_read(c->store, check_places,
		    translated != NULL ? translated : checkpoint.tag);
	json_decref(checkpoint.tag);
	/* The state of one that runs, here or there, changes at any time. */
	if (e == ERR_OK && c->http != NULL && !c->is_rill &&
	    definitions_is_waiting(p) &&
	    json_is_true(json_object_get(p->definition, "wasStopped")))
		e = check_state(c, name, p->definition);
	if (e == ERR_NO_EVENT)
		*difference = "its checkpoint is beyond the end of its input";
	else if (e == ERR_INVALID)
		*difference = "the source has another state";
	return *difference != NULL ? ERR_OK : e;
}

/* A projection_each_f. */
static void
compare_one(void *arg, struct slice name, const struct projection *p)
{
	struct comparison *all = arg;
	char quoted[LOG_QUOTE_SIZE];
	const char *difference = NULL;

	if (all->outcome != ERR_OK || migrated_source(p->definition) == NULL)
		return;
	all->compared++;
	all->outcome = find_difference(all->context, name, p, &difference);
	if (difference == NULL)
		return;
	all->differ++;
	printf(
	    "projection %s differs: %s\n", log_quote(quoted, name), difference);
}

enum err
migrate_projections_compare(const struct migrate_context *c, uint64_t *differ)
{
	struct comparison all = {.context = c};
	enum err e = projection_list(c->store, compare_one, &all);

	if (e == ERR_OK)
		e = all.outcome;
	if (e != ERR_OK)
		ctl_text_fail(0, "the store cannot be read: %s", err_text(e));
	else if (all.compared > 0)
		printf("%" PRIu64 " of %" PRIu64
		       " projections match the source in state and position\n",
		    all.compared - all.differ, all.compared);
	*differ += all.differ;
	return e;
}
