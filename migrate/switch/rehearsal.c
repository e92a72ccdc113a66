#include "config.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/node_client/http.h"
#include "lib/terminal/text.h"
#include "migrate/comparison/comparison.h"
#include "migrate/groups/copy.h"
#include "migrate/groups/list.h"
#include "migrate/run.h"
#include "migrate/switch/catch_up.h"
#include "migrate/switch/connectors.h"
#include "migrate/switch/projections.h"
#include "migrate/switch/quiet.h"
#include "migrate/switch/rehearsal.h"
#include "migrate/switch/session.h"
#include "store/bdb/tables/counters.h"
#include "store/process/ipc/sidecar.h"
#include "store/process/transaction.h"

#define SIDECAR_START_MS 20000
#define LOOK_AGAIN_MS    50

/* What the steps cost, in requests to the old server and in commits here. */
#define START_MS                                                    \
	1000 /* to get the lock, and what the follower had gathered \
	      */
#define REQUESTS_TO_START  30
#define STREAMS_PER_MS     200 /* in a Rill's lists of streams and indexes */
#define LAST_ROUND_MS      700 /* to notice the quiet, and compare what is left */
#define REQUESTS_TO_SETTLE 30
#define REQUESTS_PER_GROUP 6
#define COMMIT_MS          10
#define PARKED_PER_MS      10
#define CONNECTORS_STOP_MS 500
#define READS_PER_COPY     4 /* to check, read, write and compare an event */

struct rehearsal {
	struct catch_up *catch_up;
	const struct switch_options *options;
	struct groups_preview groups;
	struct projections_preview projections;
	struct connectors_preview connectors;
	struct comparison_state comparison;

	uint64_t left, unfit; /* events that are yet to be copied */
	int64_t read_ms;      /* that it took to read those */
	int64_t request_ms;   /* one round trip */
	uint64_t streams;     /* that this store has had */

	unsigned int obstacles;
};

bool
rehearsal_keeps_way_back(const struct catch_up *c)
{
	return !c->session->options->no_way_back &&
	       ctl_http_is_grpc(c->context.http);
}

/* An obstacle that --force overcomes. */
__attribute__((format(printf, 2, 3))) static void
object(struct rehearsal *r, const char *fmt, ...)
{
	va_list args;

	fputs(r->options->force ? "accepted by --force: " : "in the way: ",
	    stdout);
	va_start(args, fmt);
	vprintf(fmt, args);
	va_end(args);
	putchar('\n');
	r->obstacles++;
}

static void
check_copy(struct rehearsal *r)
{
	const struct comparison_state *state = &r->comparison;
	const uint64_t refused = r->catch_up->refused + r->unfit;
	struct buf names = {0};
	size_t i;

	for (i = 0; i < state->nnames; i++)
		buf_printf(&names, "%s%s", i > 0 ? ", " : "", state->names[i]);
	if (state->differences > 0)
		object(r, "%" PRIu64 " stream%s from the old server's: %.*s%s",
		    state->differences,
		    state->differences == 1 ? " differs" : "s differ",
		    (int)names.n,
		    names.n > 0 && !buf_failed(&names) ? names.p : "",
		    state->differences > state->nnames ? " and more" : "");
	buf_fini(&names);
	if (refused > 0)
		object(r, "%" PRIu64 " event%s cannot be copied", refused,
		    refused == 1 ? "" : "s");
	if (r->groups.refused > 0)
		object(r, "%" PRIu64 " group%s cannot be copied",
		    r->groups.refused, r->groups.refused == 1 ? "" : "s");
	if (r->groups.in_use > 0 && !r->options->force)
		puts("To get the old server's progress, delete such a group "
		     "here.  While this node follows, run `rillctl switch "
		     "finish --force` first, let nobody append, and then "
		     "repeat `rillctl switch over SOURCE`.");
}

/* One that is starting has a file already. */
static bool
await_sidecar(const char *data, const char *socket)
{
	const int64_t deadline = clock_mono_ms() + SIDECAR_START_MS;
	char *path = xasprintf("%s/%s", data, socket);
	bool is_running;

	while (!(is_running = sidecar_is_running(data, socket)) &&
	       access(path, F_OK) == 0 && clock_mono_ms() < deadline &&
	       ctl_progress_sleep(LOOK_AGAIN_MS))
		continue;
	free(path);
	return is_running;
}

static void
check_sidecars(struct rehearsal *r)
{
	const char *data = r->options->conf->data;

	if (r->projections.running > 0 &&
	    !await_sidecar(data, DATA_PROJECTOR_SOCKET))
		object(r, "rill-projector does not run on this node, so "
			  "projections would stand still; start it");
	if (r->connectors.started > 0 &&
	    !await_sidecar(data, DATA_CONNECTOR_SOCKET))
		object(r, "rill-connector does not run on this node, so "
			  "connectors would deliver nothing; start it");
}

/* A transaction_f. */
static enum err
read_here(struct txn *tx, void *arg)
{
	struct rehearsal *r = arg;
	struct counters counters;
	const enum err e = tbl_counters_get(tx, &counters);

	if (e == ERR_OK)
		r->streams = counters.stream_id;
	return e;
}

static enum err
read_store(struct rehearsal *r)
{
	const enum err e =
	    transaction_read(r->catch_up->context.store, read_here, r);

	if (e != ERR_OK)
		ctl_text_fail(0, "the store cannot be read: %s", err_text(e));
	return e;
}

static enum err
preview_rest(struct rehearsal *r)
{
	const struct migrate_context *context = &r->catch_up->context;
	enum err e = migrate_groups_preview(context, &r->groups);

	if (e == ERR_OK)
		e = switch_projections_preview(context, &r->projections);
	if (e == ERR_OK)
		e = switch_connectors_preview(context, &r->connectors);
	if (r->catch_up->comparison != NULL)
		comparison_state(r->catch_up->comparison, &r->comparison);
	return e;
}

static enum err
judge(struct rehearsal *r)
{
	const struct catch_up *c = r->catch_up;
	enum err e =
	    rehearsal_keeps_way_back(c)
		? switch_session_check_phase(c->session, SWITCH_MIRRORING)
		: ERR_OK;

	check_copy(r);
	check_sidecars(r);
	if (e != ERR_OK)
		return ctl_text_error(e,
		    "the way back cannot be kept open; to switch without it, "
		    "use --no-way-back");
	if (r->options->conf->copy && r->connectors.stopped > 0)
		return ctl_text_error(ERR_INVALID,
		    "this node is a copy, and must not stop the old server's "
		    "connectors");
	if (r->obstacles == 0 || r->options->force)
		return ERR_OK;
	return ctl_text_error(ERR_INVALID,
	    "the switch is blocked: see what is in the way above, or accept it "
	    "with --force");
}

enum err
rehearsal_check(struct catch_up *c)
{
	struct rehearsal r = {.catch_up = c, .options = c->session->options};
	enum err e = read_store(&r);

	if (e != ERR_OK || (e = preview_rest(&r)) != ERR_OK)
		return e;
	return judge(&r);
}

/* As far as the server's log went at first, since it may never rest. */
static enum err
read_rest(struct rehearsal *r, struct migration *m)
{
	struct migrate_source *source =
	    migrate_source_open(m->context.http, m->checkpoint.cursor, false);
	const uint64_t end = migrate_source_end(source);
	const int64_t began = clock_mono_ms();
	struct event_page *page;
	uint64_t offset = 0;
	enum err e = ERR_OK;

	m->context.is_rill = migrate_source_is_rill(source);
	m->progress.what = "events checked";
	while ((end == 0 || offset < end) && !ctl_progress_is_to_stop() &&
	       (e = migrate_source_next(source, &page)) == ERR_OK &&
	       page->n > 0) {
		r->left +=
		    page->n - selection_filter(&m->selection, page, NULL);
		preflight_record(&m->preflight, &m->selection, page);
		memcpy(m->checkpoint.cursor, page->next, sizeof(page->next));
		offset = migrate_source_offset(page->next);
		ctl_progress_show(&m->progress, offset, end, r->left);
	}
	ctl_progress_end(&m->progress);
	r->read_ms = clock_mono_ms() - began;
	migrate_source_find_end(source, m->context.http);
	r->request_ms = clock_mono_ms() - began - r->read_ms + 1;
	migrate_source_close(&source);
	return ctl_progress_is_to_stop() ? ERR_UNAVAILABLE : e;
}

static enum err
preview_events(struct rehearsal *r)
{
	struct catch_up *c = r->catch_up;
	const struct migrate_options options = {.conf = r->options->conf,
	    .closed = c->session->state.closed || r->options->closed};
	struct migration *m = xcalloc(1, sizeof(*m));
	enum err e;

	m->options = &options;
	m->selection = c->selection;
	m->context = c->context;
	e = migrate_checkpoint_read(
	    &m->checkpoint, &m->context, &c->session->peer, &options);
	if (e != ERR_OK)
		ctl_text_fail(0, "the store cannot be read: %s", err_text(e));
	m->preflight.rules.is_partial = m->checkpoint.cursor[0] != '\0';
	if (e == ERR_OK && (e = read_rest(r, m)) == ERR_OK) {
		printf("%" PRIu64 " event%s left to copy\n", r->left,
		    r->left == 1 ? " is" : "s are");
		event_counts_print(&m->preflight.rejects, "will not fit:");
		unsupported_print(&m->preflight.unsupported);
		e = migration_plan(m);
	}
	r->unfit = m->preflight.unfit;
	c->context = m->context;
	memcpy(c->cursor, m->checkpoint.cursor, sizeof(c->cursor));
	migration_fini(m);
	free(m);
	return e;
}

static enum err
print_users(const struct catch_up *c)
{
	struct buf consumers = {0};
	bool is_written;
	struct quiet_watch watch;
	enum err e =
	    ctl_progress_sleep(SWITCH_QUIET_MS) ? ERR_OK : ERR_UNAVAILABLE;

	quiet_watch_open(&watch, c->context.http, c->cursor);
	if (e == ERR_OK)
		e = quiet_watch_look(&watch, SWITCH_QUIET_MS);
	is_written = quiet_watch_print(&watch);
	quiet_watch_close(&watch);
	if (e == ERR_OK)
		e = listed_groups_print_consumed(&c->context, &consumers);
	if (e == ERR_OK && !is_written && consumers.n == 0)
		puts("the old server is quiet");
	if (consumers.n > 0 && !buf_failed(&consumers))
		printf("still consumed: %.*s\n", (int)consumers.n, consumers.p);
	buf_fini(&consumers);
	return e;
}

/*
 * The real run copies and compares the bulk before it asks for quiet.  Writers
 * that stop before the command begins wait for that too.
 */
static void
print_estimate(const struct rehearsal *r)
{
	const int64_t groups = (int64_t)r->groups.groups;
	const int64_t before_ms =
	    START_MS + REQUESTS_TO_START * r->request_ms +
	    READS_PER_COPY * r->read_ms + r->comparison.finish_ms +
	    (r->catch_up->context.is_rill ? (int64_t)r->streams / STREAMS_PER_MS
					  : 0);
	const int64_t wait_ms =
	    SWITCH_QUIET_MS + LAST_ROUND_MS +
	    REQUESTS_TO_SETTLE * r->request_ms +
	    groups * (REQUESTS_PER_GROUP * r->request_ms + COMMIT_MS) +
	    (int64_t)r->groups.parked / PARKED_PER_MS +
	    (r->connectors.stopped > 0 ? CONNECTORS_STOP_MS : 0);

	printf("it would catch up and compare for about %" PRId64
	       " s, and then ask you to stop the writers\n"
	       "writers would wait about %" PRId64 " s, or %" PRId64
	       " s if they stop before the command begins\n",
	    before_ms / 1000 + 1, wait_ms / 1000 + 1,
	    (before_ms + wait_ms) / 1000 + 1);
	if (rehearsal_keeps_way_back(r->catch_up))
		puts("afterwards this node would keep the old server current");
	else
		printf(
		    "afterwards nothing would keep the old server current%s\n",
		    r->options->no_way_back ? "" : ", since that needs gRPC");
}

enum err
rehearsal_print(struct catch_up *c)
{
	struct rehearsal r = {.catch_up = c,
	    .options = c->session->options,
	    .groups.names_all = true,
	    .projections.names_all = true,
	    .connectors.names_all = true};
	enum err e = read_store(&r);

	if (e == ERR_OK)
		e = preview_events(&r);
	if (e == ERR_OK && c->session->state.phase == SWITCH_FOLLOWING)
		c->comparison =
		    comparison_new(&c->context, NULL, COMPARE_MOVED_IN);
	if (e == ERR_OK && (e = preview_rest(&r)) == ERR_OK)
		e = print_users(c);
	if (e != ERR_OK)
		return e;
	print_estimate(&r);
	return judge(&r);
}
