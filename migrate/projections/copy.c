#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/logging/log.h"
#include "lib/terminal/text.h"
#include "migrate/context.h"
#include "migrate/numbering/positions.h"
#include "migrate/numbering/reader_positions.h"
#include "migrate/projections/copy.h"
#include "migrate/projections/definitions.h"
#include "migrate/sources/requests.h"
#include "store/events/index_name.h"
#include "store/index/settings.h"
#include "store/projections/migrated.h"
#include "store/projections/projection.h"

enum list {
	ON_SOURCE,
	NOT_COPIED,
	ENABLED,
	WAITING,
	STOPPED,
	RESTARTING,
	LISTS
};

static const struct {
	const char *title, *advice;
} lists[LISTS] = {
    [ON_SOURCE] = {"projections on the source", ""},
    [NOT_COPIED] = {"projections not copied", ""},
    [ENABLED] = {MIGRATE_PROJECTIONS_ENABLED, ""},
    [WAITING] = {"projections copied, but disabled",
	"Stop them on the source server and migrate once more, then enable "
	"them here:\nin the web UI, or with POST "
	"/projection/NAME/command/enable.  Events that they\nemitted on the "
	"source are not emitted again.\n"},
    [STOPPED] = {"projections that were stopped on the source", ""},
    [RESTARTING] = {"projections that cannot resume where they were",
	"Once enabled, these start over, from the events that are left: their "
	"states may\ndiffer, and a query that was changed may emit events for "
	"old input.  To keep\ntheir places, migrate into an empty store, over "
	"gRPC or from the data folder.\n"},
};

struct summary {
	const struct migrate_context *context;
	struct buf names[LISTS];
	enum err outcome;
};

/* The built-in ones have indexes here, and need no checkpoints. */
bool
migrate_projections_wants(struct slice stream, const struct event *ev)
{
	if (index_settings_are_in(stream))
		return definitions_include(stream, ev);
	return slice_starts(name_is_meta(stream) ? name_base(stream) : stream,
	    PROJECTION_OUTPUT);
}

static void
list_name(struct summary *end, enum list list, struct slice name)
{
	char quoted[LOG_QUOTE_SIZE];
	struct buf *names = &end->names[list];

	buf_printf(
	    names, "%s%s", names->n > 0 ? ", " : "", log_quote(quoted, name));
}

static bool
is_here(struct store *st, const char *name)
{
	struct projection p;
	enum err e = projection_read(st, slice_str(name), &p);

	projection_fini(&p);
	return e == ERR_OK;
}

/* Find the server's projections that are not here. */
static void
fetch_missing(struct summary *end)
{
	const struct migrate_context *c = end->context;
	json_t *all = remote_projections(c->http), *projection;
	const char *name;
	size_t i;

	json_array_foreach(all, i, projection) {
		name = ctl_text_of(projection, "name");
		if (name[0] == '$' || name[0] == '\0')
			continue;
		if (c->store != NULL && !c->is_preserving &&
		    !is_here(c->store, name))
			definitions_fetch(c, name);
		if (c->store == NULL)
			list_name(end, ON_SOURCE, slice_str(name));
		else if (!is_here(c->store, name))
			list_name(end, NOT_COPIED, slice_str(name));
	}
	json_decref(all);
}

static enum err
translate_number(
    const struct reader_positions *r, const char *stream, json_t *value)
{
	int64_t number = json_integer_value(value);
	struct index_name index;
	char *place;
	enum err e;

	if (number < 0 || !index_name_parse(slice_str(stream), &index))
		return ERR_OK;
	if (r->http == NULL || index_lists_streams(index.kind))
		return ERR_NO_EVENT;
	place = xasprintf("%s/%" PRId64, stream, number);
	e = reader_positions_find(r, place, &number);
	free(place);
	json_integer_set(value, number);
	return e == ERR_NO_STREAM ? ERR_NO_EVENT : e;
}

static enum err
translate_position(const struct reader_positions *r, json_t *tag)
{
	int64_t commit = json_integer_value(json_object_get(tag, "$c")),
		prepare = json_integer_value(json_object_get(tag, "$p")),
		here = 0;
	enum err e;

	if (commit <= 0 || prepare < 0)
		return ERR_OK;
	if (r->http == NULL || !ctl_http_is_grpc(r->http))
		return ERR_NO_EVENT;
	e = positions_find(r,
	    (struct log_position){(uint64_t)commit, (uint64_t)prepare}, true,
	    &here);
	json_object_set_new(tag, "$c", json_integer(here));
	json_object_set_new(tag, "$p", json_integer(here));
	return e == ERR_INVALID ? ERR_NO_EVENT : e;
}

/* Record in "source" where its checkpoint is here, or that it is unknown. */
static enum err
translate(const struct migrate_context *c, json_t *source)
{
	const struct reader_positions r = {.http = c->http, .store = c->store};
	struct migrated_checkpoint checkpoint;
	const char *stream;
	json_t *number;
	enum err e = migrated_checkpoint(c->store, source, &checkpoint);

	if (e == ERR_OK)
		e = translate_position(&r, checkpoint.tag);
	json_object_foreach(
	    json_object_get(checkpoint.tag, "$s"), stream, number)
		if (e == ERR_OK)
			e = translate_number(&r, stream, number);
	json_object_del(source, "recomputes");
	json_object_set_new(source, "renumbered", json_true());
	if (e == ERR_NO_EVENT)
		json_object_set_new(source, "recomputes", json_true());
	else if (checkpoint.tag != NULL)
		json_object_set_new(source, "translated",
		    json_pack("{s:I, s:O}", "number",
			(json_int_t)checkpoint.number, "tag", checkpoint.tag));
	json_decref(checkpoint.tag);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* Unless it has run here.  A move may stop preserving in a later run. */
static enum err
translate_if_needed(
    const struct migrate_context *c, const struct projection *p, json_t *source)
{
	json_t *progress;
	enum err e;

	if (source == NULL || c->is_rill ||
	    (!projection_flag(source, "renumbered") &&
		(c->is_preserving || c->http == NULL)))
		return ERR_OK;
	e = projection_progress(c->store, p, &progress);
	if (e == ERR_OK && json_object_get(progress, "moved") == NULL &&
	    json_integer_value(json_object_get(progress, "handled")) == 0)
		e = translate(c, source);
	json_decref(progress);
	return e;
}

/* Where a projection is listed that waits to be enabled. */
static enum list
choose_list(const struct migrate_context *c, const json_t *definition)
{
	const json_t *source = migrated_source(definition);

	if (c->is_rill)
		return WAITING;
	if (source == NULL || projection_flag(source, "recomputes"))
		return RESTARTING;
	if (projection_flag(definition, "wasStopped"))
		return STOPPED;
	return c->folder != NULL ? ENABLED : WAITING;
}

/* A projection_each_f. */
static void
finish_one(void *arg, struct slice name, const struct projection *p)
{
	struct summary *end = arg;
	const struct migrate_context *c = end->context;
	struct projection next = {json_deep_copy(p->definition), p->number};
	json_t *d = next.definition;
	enum err e = translate_if_needed(c, p, migrated_source(d));
	enum list list = choose_list(c, d);

	if (definitions_is_waiting(p)) {
		list_name(end, list, name);
		if (c->http != NULL && list != WAITING)
			list_name(end, WAITING, name);
		if (list == ENABLED)
			json_object_set_new(d, "enabled", json_true());
		else if (!json_equal(d, p->definition))
			json_object_set_new(
			    d, "brought", json_integer(p->number + 1));
	}
	if (e == ERR_OK && !json_equal(d, p->definition))
		e = projection_replace(c->store, name, &next);
	if (e != ERR_OK && e != ERR_WRONG_VERSION)
		end->outcome = e;
	projection_fini(&next);
}

static void
print_list(enum list list, const struct buf *names)
{
	if (names->n > 0 && !buf_failed(names))
		printf("%s: %.*s\n%s", lists[list].title, (int)names->n,
		    names->p, lists[list].advice);
}

static enum err
finish_all(const struct migrate_context *c, bool prints)
{
	struct summary end = {.context = c};
	enum list list;
	enum err e = ERR_OK;
	bool loses_places;

	if (c->http != NULL)
		fetch_missing(&end);
	if (c->store != NULL &&
	    (e = projection_list(c->store, finish_one, &end)) == ERR_OK)
		e = end.outcome;
	loses_places =
	    c->is_rill && !c->is_preserving && end.names[WAITING].n > 0;
	for (list = ON_SOURCE; list < LISTS; list++) {
		if (prints)
			print_list(list, &end.names[list]);
		buf_fini(&end.names[list]);
	}
	if (prints && loses_places)
		puts("But events are renumbered, so those that read $all, an "
		     "index or several streams\nmay skip or repeat events.  "
		     "Migrate into an empty store to avoid that.");
	if (e != ERR_OK)
		ctl_text_fail(
		    0, "the projections are not ready: %s", err_text(e));
	return e;
}

enum err
migrate_projections_end(const struct migrate_context *c)
{
	return finish_all(c, true);
}

enum err
migrate_projections_prepare(const struct migrate_context *c)
{
	return finish_all(c, false);
}
