#include "config.h"

#include <jansson.h>
#include <stdlib.h>

#include "fcgi/auth/failed_sign_in.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/audit.h"
#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/identity.h"
#include "lib/logging/log.h"
#include "lib/thread_loop.h"
#include "store/accounts/own_event.h"
#include "store/audit/record.h"
#include "store/audit/spool.h"
#include "store/bdb/tables/counters.h"
#include "store/process/transaction.h"
#include "store/write/append.h"

#define POLL_MS 250

struct audit_writer {
	struct server *server;
	struct loop loop;
};

void
audit_request(const struct request *r, const char *action, json_t *details)
{
	const struct conf *c = r->server->conf;

	if (c->audit)
		audit_spool_add(
		    c->data, action, identity_login(r->who), details);
	else
		json_decref(details);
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
 * position of one that is to come.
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
	if ((e = transaction_read(server->store, tbl_counters_read, &now)) !=
	    ERR_OK)
		return e;
	if (now.floor != 0)
		return ERR_BEHIND;
	print_with_node(&data, record, server->conf->url);
	return own_event_write_json(server->store, &ev, &data);
}

/* Failed sign-ins join only an empty spool, so they cannot fill the disk. */
static void *
run_audit_writer(void *arg)
{
	struct audit_writer *w = arg;
	const char *data = w->server->conf->data;
	enum err e, last = ERR_OK;

	while (loop_sleep(&w->loop, POLL_MS)) {
		if (!atomic_load(&w->server->has_accounts))
			continue;
		if (last == ERR_OK)
			failed_sign_in_flush(data, false);
		e = audit_spool_drain(data, append_spooled, w->server);
		if (e != ERR_OK && e != last)
			log_warn("audit",
			    "records are waiting to be appended: %s",
			    e == ERR_BEHIND ? "a move may still go on"
					    : err_text(e));
		last = e;
	}
	failed_sign_in_flush(data, true);
	return NULL;
}

struct audit_writer *
audit_writer_start(struct server *server)
{
	struct audit_writer *w;

	if (!server->conf->audit)
		return NULL;
	w = xcalloc(1, sizeof(*w));
	w->server = server;
	loop_start(&w->loop, run_audit_writer, w, "audit");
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
