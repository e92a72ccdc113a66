#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/jobs/scavenge_history.h"
#include "cluster-agent/jobs/scavenge_report.h"
#include "cluster-agent/jobs/scavenger.h"
#include "store/accounts/own_event.h"
#include "store/events/name.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/write/append.h"

#define HISTORY "$scavenges"

/* Takes seconds.  As in KurrentDB, operators may read. */
#define METADATA                                               \
	"{\"$maxAge\":%u,\"$acl\":{\"$r\":\"$ops\",\"$w\":[]," \
	"\"$d\":[],\"$mr\":[],\"$mw\":[]}}"

/* The numbers of a record's events. */
enum step { STARTED, COMPLETED };

/* Metadata that the stream already has stays. */
static enum err
write_metadata(struct store *st, struct slice stream, unsigned days)
{
	char name[STREAM_MAX_META_NAME], text[sizeof(METADATA) + BUF_INT_SIZE];
	enum err e;

	snprintf(text, sizeof(text), METADATA, days * 86400);
	e = own_event_write(
	    st, &(struct own_event){.stream = name_meta(name, stream),
		    .expected = EXPECT_NO_STREAM,
		    .type = "$metadata",
		    .data = slice_str(text),
		    .is_json = true});

	return e == ERR_WRONG_VERSION ? ERR_OK : e;
}

/* The data is freed. */
static enum err
write_step(struct store *st, struct slice stream, enum step step, json_t *data)
{
	char *text = json_dumps(data, JSON_COMPACT);
	enum err e = ERR_NO_MEMORY;

	if (text != NULL)
		e = own_event_write(
		    st, &(struct own_event){.stream = stream,
			    .expected =
				step == STARTED ? EXPECT_NO_STREAM : STARTED,
			    .type = step == STARTED ? "$scavengeStarted"
						    : "$scavengeCompleted",
			    .data = slice_str(text),
			    .is_json = true});
	free(text);
	json_decref(data);
	return e;
}

static enum err
write_link(struct store *st, struct slice stream, enum step step)
{
	char link[sizeof("0@" HISTORY "-") + GUID_TEXT_LEN];

	snprintf(
	    link, sizeof(link), "%d@%.*s", (int)step, (int)stream.n, stream.p);
	return own_event_write(
	    st, &(struct own_event){.stream = slice_str(HISTORY),
		    .expected = EXPECT_ANY,
		    .type = "$>",
		    .data = slice_str(link)});
}

static json_t *
describe_start(struct store *st, const struct scavenger_pass *pass)
{
	struct role_view master;
	const char *host;

	role_look(store_role(st), &master);
	host = strstr(master.url, "//");
	host = host == NULL ? master.url : host + 2;
	return json_pack("{s:s, s:s%}", "scavengeId", pass->id, "nodeEndpoint",
	    host, strcspn(host, "/"));
}

/* As .NET prints a TimeSpan: [DAYS.]HH:MM:SS.FFFFFFF. */
static json_t *
describe_duration(int64_t ms)
{
	long long s = ms / 1000, days = s / 86400;

	return json_sprintf("%.0lld%s%02lld:%02lld:%02lld.%03d0000", days,
	    days > 0 ? "." : "", s / 3600 % 24, s / 60 % 60, s % 60,
	    (int)(ms % 1000));
}

/* The members of the event that began the record, and the result. */
static json_t *
describe_end(struct slice started, const struct scavenger_pass *pass)
{
	static const struct scavenge nothing;
	const struct scavenge *done = pass == NULL ? &nothing : &pass->did;
	const char *result = "Success", *error = NULL;
	json_t *data;

	if (pass == NULL) {
		result = "Interrupted";
		error = "The node was restarted, or is no longer the master.";
	} else if (pass->outcome != ERR_OK && pass->is_cancelled) {
		result = "Stopped";
	} else if ((error = scavenge_report_error(pass)) != NULL) {
		result = "Errored";
	}
	data = json_pack("{s:s, s:s?, s:o, s:I, s:i}", "result", result,
	    "error", error, "timeTaken", describe_duration(done->ms),
	    "spaceSaved", (json_int_t)done->bytes, "maxChunkScavenged", 0);
	json_object_update_missing_new(
	    data, json_loadb(started.p, started.n, 0, NULL));
	return data;
}

enum err
scavenge_history_open(struct store *st, const struct scavenger_pass *pass)
{
	char name[sizeof(HISTORY "-") + GUID_TEXT_LEN];
	struct slice stream;
	enum err e;

	snprintf(name, sizeof(name), HISTORY "-%s", pass->id);
	stream = slice_str(name);
	if ((e = scavenge_history_close(st, NULL)) != ERR_OK ||
	    (e = write_metadata(st, slice_str(HISTORY), pass->history_days)) !=
		ERR_OK ||
	    (e = write_metadata(st, stream, pass->history_days)) != ERR_OK ||
	    (e = write_step(st, stream, STARTED, describe_start(st, pass))) !=
		ERR_OK)
		return e;
	return write_link(st, stream, STARTED);
}

/* An earlier try may have written the event, but not its link. */
static enum err
complete_record(
    struct store *st, struct slice stream, const struct scavenger_pass *pass)
{
	struct buf newest = {0};
	int64_t number = 0;
	enum err e = own_event_read(st, stream, &newest, &number);

	if (e == ERR_OK && number == STARTED)
		e = write_step(st, stream, COMPLETED,
		    describe_end(buf_slice(&newest), pass));
	buf_fini(&newest);
	return e == ERR_OK ? write_link(st, stream, COMPLETED) : e;
}

enum err
scavenge_history_close(struct store *st, const struct scavenger_pass *pass)
{
	struct buf link = {0};
	enum err e = own_event_read(st, slice_str(HISTORY), &link, NULL);

	if (e == ERR_OK && slice_starts(buf_slice(&link), "0@" HISTORY "-"))
		e = complete_record(st, slice(link.p + 2, link.n - 2), pass);
	buf_fini(&link);
	return e == ERR_NO_STREAM || e == ERR_CORRUPT ? ERR_OK : e;
}
