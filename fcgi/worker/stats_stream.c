#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/param.h>
#include <unistd.h>

#include "fcgi/server/server.h"
#include "fcgi/service/members.h"
#include "fcgi/service/stats/statistics.h"
#include "fcgi/worker/stats_stream.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/log.h"
#include "store/accounts/own_event.h"
#include "store/bdb/tables/counters.h"
#include "store/events/name.h"
#include "store/process/transaction.h"
#include "store/write/append.h"

#define POLL_MS  200                    /* whether the server stops */
#define MAX_HOST 200                    /* bytes of it in the stream's name */
#define METADATA "{\"$maxAge\":864000}" /* 10 days, as in KurrentDB */

/* Metadata that the stream already has stays. */
static enum err
write_metadata(struct store *st, struct slice stream)
{
	char name[STREAM_MAX_META_NAME];
	const struct own_event ev = {.stream = name_meta(name, stream),
	    .expected = EXPECT_NO_STREAM,
	    .type = "$metadata",
	    .data = slice_str(METADATA),
	    .is_json = true};
	enum err e = own_event_write(st, &ev);

	return e == ERR_WRONG_VERSION ? ERR_OK : e;
}

static enum err
write_sample(struct server *server, struct slice stream)
{
	struct own_event ev = {.stream = stream,
	    .expected = EXPECT_ANY,
	    .type = "$statsCollected",
	    .is_json = true};
	const struct statistic *each;
	struct statistics s;
	struct buf json = {0};
	enum err e;

	statistics_read(&s, server);
	buf_add_char(&json, '{');
	for (each = s.all; each < s.all + s.n; each++)
		buf_printf(&json,
		    each->is_text ? "%s\"%s\":\"%s\"" : "%s\"%s\":%s",
		    each > s.all ? "," : "", each->key, each->value);
	buf_add_char(&json, '}');
	ev.data = buf_slice(&json);
	e = buf_failed(&json) ? ERR_NO_MEMORY
			      : own_event_write(server->store, &ev);
	buf_fini(&json);
	return e;
}

/* During a move, an event would take the position of one that is to come. */
static enum err
write_unless_moving(struct server *server, bool *has_metadata)
{
	const struct host_port at =
	    host_port_of_url(slice_str(server->conf->url));
	char name[sizeof("$stats-:") + MAX_HOST + BUF_INT_SIZE];
	struct counters now;
	enum err e = transaction_read(server->store, tbl_counters_read, &now);

	if (e != ERR_OK || now.floor != 0)
		return e;
	snprintf(name, sizeof(name), "$stats-%.*s:%d",
	    (int)MIN(at.host.n, MAX_HOST), at.host.p, (int)at.port);
	if (!*has_metadata &&
	    (e = write_metadata(server->store, slice_str(name))) != ERR_OK)
		return e;
	*has_metadata = true;
	return write_sample(server, slice_str(name));
}

void
stats_stream_run(struct server *server)
{
	const int64_t period_ms =
	    server->conf->stats_stream_seconds * INT64_C(1000);
	int64_t due_ms = clock_mono_ms() + period_ms;
	enum err e, last = ERR_OK;
	bool has_metadata = false;
	int lock;

	if (period_ms == 0)
		return;
	if ((lock = files_open(server->conf->data, DATA_STATS_LOCK)) < 0) {
		log_error("stats", "opening stats.lock: %s", strerror(errno));
		return;
	}
	for (; !atomic_load(&server->stopping); clock_sleep_ms(POLL_MS)) {
		if (clock_mono_ms() < due_ms ||
		    flock(lock, LOCK_EX | LOCK_NB) != 0)
			continue;
		due_ms = clock_mono_ms() + period_ms;
		e = write_unless_moving(server, &has_metadata);
		if (e != ERR_OK && e != last)
			log_warn(
			    "stats", "writing statistics: %s", err_text(e));
		last = e;
	}
	close(lock);
}
