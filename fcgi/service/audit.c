#include "config.h"

#include <jansson.h>
#include <stdlib.h>

#include "fcgi/auth/failed_sign_in.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/audit.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/identity.h"
#include "lib/json/object.h"
#include "lib/logging/log.h"
#include "lib/thread_loop.h"
#include "store/accounts/own_event.h"
#include "store/audit/quota.h"
#include "store/audit/record.h"
#include "store/audit/spool.h"
#include "store/audit/switch.h"
#include "store/bdb/tables/counters.h"
#include "store/process/read_only.h"
#include "store/process/transaction.h"
#include "store/read/stream.h"
#include "store/write/append.h"

#define POLL_MS 250

struct audit_writer {
	struct server *server;
	struct loop loop;
	bool was_on; /* the log, in this data folder: now or earlier */
};

static struct audit_quota requests = {.burst = 20,
    .max_kinds = 1000,
    .max_kinds_per_client = 100,
    .mutex = {.lock = PTHREAD_MUTEX_INITIALIZER}};

static bool
admit_request(const char *action, struct slice user, json_t *details)
{
	json_t *broader =
	    json_pack("{ss so}", "action", action, "user", audit_text(user));
	json_t *kind = json_copy(broader);
	bool is_admitted;

	json_object_update_missing(kind, details);
	is_admitted = audit_quota_admit(&requests,
	    &(struct audit_claim){user, kind, broader}, clock_mono_ms());
	json_decref(kind);
	json_decref(broader);
	return is_admitted;
}

void
audit_request(const struct request *r, const char *action, json_t *details)
{
	const struct conf *c = r->server->conf;
	const struct slice user = identity_login(r->who);

	if (c->audit && admit_request(action, user, details))
		audit_spool_add(c->data, action, user, details);
	else
		json_decref(details);
}

/* Spool what the quotas have held back; is_last: also what is not due yet. */
static void
flush_quotas(const char *data, bool is_last)
{
	json_t *count, *counts = audit_quota_collect(
			   &requests, is_last ? INT64_MAX : clock_mono_ms());
	size_t i;

	for (i = 0; (count = json_array_get(counts, i)) != NULL; i++)
		audit_spool_add(data, object_text(count, "action"),
		    slice_str(object_text(count, "user")), json_incref(count));
	json_decref(counts);
	failed_sign_in_flush(data, is_last);
}

static void
print_with_node(struct buf *b, struct slice record, const char *url)
{
	record = slice_trim(record);
	buf_add(b, record.p, record.n - 1);
	buf_printf(b, ",\"node\":\"%s\"}", url);
}

/*
 * An audit_spool_f.  ERR_BEHIND: during a move, the event would take the
 * position of one that is to come.  ERR_READ_ONLY: likewise, during a switch.
 */
static enum err
append_spooled(void *arg, struct slice record, struct guid id)
{
	struct server *server = arg;
	char type[AUDIT_TYPE_SIZE];
	struct own_event ev = {.stream = slice_str(NAME_OF_AUDIT_LOG),
	    .expected = EXPECT_ANY,
	    .type = type,
	    .id = id};
	struct buf data = {0};
	struct counters now;
	enum err e;

	if (!audit_event_type(type, record)) {
		log_error(
		    "audit", "a spooled record is damaged, and is dropped");
		return ERR_OK;
	}
	if ((e = read_only_check(server->store)) != ERR_OK ||
	    (e = transaction_read(server->store, tbl_counters_read, &now)) !=
		ERR_OK)
		return e;
	if (now.floor != 0)
		return ERR_BEHIND;
	print_with_node(&data, record, server->conf->url);
	return own_event_write_json(server->store, &ev, &data);
}

/* A transaction_f. */
static enum err
find_log(struct txn *tx, void *unused)
{
	struct stream s;

	(void)unused;
	return stream_lookup(tx, slice_str(NAME_OF_AUDIT_LOG), &s);
}

/*
 * The store may have brought a log along, from a backup or an older release.
 * Merely serving it writes no event, so the record waits until the log is on.
 */
static void
note_dormant_log(struct audit_writer *w)
{
	enum err e = ERR_UNAVAILABLE;

	while (
	    e != ERR_OK && e != ERR_NO_STREAM && loop_sleep(&w->loop, POLL_MS))
		if (atomic_load(&w->server->has_accounts))
			e = transaction_read(w->server->store, find_log, NULL);
	if (e == ERR_OK)
		audit_switch_note(w->server->conf->data, false);
	else if (e == ERR_NO_STREAM)
		audit_switch_note_unused(w->server->conf->data);
}

/* The quotas are renewed only by an empty spool, so nobody can fill it. */
static void
drain_spool(struct audit_writer *w)
{
	const struct conf *c = w->server->conf;
	enum err e, last = ERR_OK;

	while (loop_sleep(&w->loop, POLL_MS)) {
		if (!atomic_load(&w->server->has_accounts))
			continue;
		if (last == ERR_OK)
			flush_quotas(c->data, false);
		e = audit_spool_drain(c->data, append_spooled, w->server);
		if (e == ERR_OK && !c->audit)
			return;
		if (e != ERR_OK && e != last)
			(e == ERR_READ_ONLY ? log_info : log_warn)("audit",
			    "records are waiting to be appended: %s",
			    e == ERR_BEHIND ? "a move may still go on"
					    : err_text(e));
		last = e;
	}
	flush_quotas(c->data, true);
}

static void *
run_audit_writer(void *arg)
{
	struct audit_writer *w = arg;

	if (w->was_on)
		drain_spool(w);
	else
		note_dormant_log(w);
	return NULL;
}

struct audit_writer *
audit_writer_start(struct server *server)
{
	struct audit_writer *w = xcalloc(1, sizeof(*w));
	const struct conf *c = server->conf;

	w->server = server;
	if ((w->was_on = c->audit || audit_switch_was_on(c->data)))
		audit_switch_note(c->data, c->audit);
	if (c->audit) {
		loop_start(&w->loop, run_audit_writer, w, "audit");
	} else if (loop_begin(&w->loop, run_audit_writer, w, "audit") != 0) {
		free(w); /* a later start has the same work */
		return NULL;
	}
	return w;
}

void
audit_writer_stop(struct audit_writer **wp)
{
	if (*wp == NULL)
		return;
	loop_stop(&(*wp)->loop);
	free(*wp);
	*wp = NULL;
}
