#include "config.h"

#include <jansson.h>
#include <stdatomic.h>

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/projections/output_wait.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/json/string.h"
#include "store/events/event_record.h"
#include "store/process/ipc/sidecar.h"
#include "store/process/transaction.h"

#define LATELY_TICKS (2 * CLOCK_TICKS_PER_S)
#define STAMP        "\"$projection\":" /* see projector/stamp.mjs */

/* The projector needs threads of its own to get anywhere. */
#define SHARE_OF_THREADS 4

#define MAX_MS    500  /* twice what the projector waits */
#define SILENT_MS 5000 /* for which one that has not answered is not asked */

static atomic_uint waiting;
static _Atomic int64_t silent_until_ms;

struct slice
output_wait_writer(const struct event *ev)
{
	const int64_t age = clock_now_ticks() - ev->created;
	struct json_value metadata, name;

	if (age > LATELY_TICKS || age < -LATELY_TICKS || ev->metadata.n == 0 ||
	    memmem(ev->metadata.p, ev->metadata.n, STAMP, strlen(STAMP)) ==
		NULL ||
	    !json_parse(&metadata, ev->metadata, NULL) ||
	    metadata.kind != JSON_KIND_OBJECT)
		return slice("", 0);
	name = json_member(metadata, "$projection");
	return name.kind == JSON_KIND_STRING ? name.text : slice("", 0);
}

/* NULL: the name is not valid. */
static json_t *
make_notice(struct slice writer, uint64_t end)
{
	return json_pack("{so sI}", "await",
	    json_loadb(writer.p, writer.n, JSON_DECODE_ANY, NULL), "position",
	    (json_int_t)end - 1);
}

void
output_wait(const struct request *r, struct slice writer)
{
	const struct conf *c = r->server->conf;
	uint64_t end;

	if (clock_mono_ms() < atomic_load(&silent_until_ms))
		return;
	if (atomic_fetch_add(&waiting, 1) < c->threads / SHARE_OF_THREADS &&
	    transaction_read_end(r->server->store, &end) == ERR_OK &&
	    !sidecar_await(c->data, DATA_PROJECTOR_SOCKET,
		make_notice(writer, end), MAX_MS))
		atomic_store(&silent_until_ms, clock_mono_ms() + SILENT_MS);
	atomic_fetch_sub(&waiting, 1);
}
