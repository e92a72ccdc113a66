/*
 * traced_erasure - an erasure of erase.h, together with the search for where
 * else the data of its events is.
 *
 * The reasons of their parked messages go with them, and so do the copies that
 * projections have made, if the request says so.  The rest is only listed.
 */
#ifndef STORE_MAINTENANCE_ERASURE_TRACED_ERASURE_H
#define STORE_MAINTENANCE_ERASURE_TRACED_ERASURE_H

#include "store/connectors/senders.h"
#include "store/index/user/registry.h"
#include "store/maintenance/erasure/erase.h"
#include "store/maintenance/erasure/field_survey.h"
#include "store/maintenance/erasure/parked_scan.h"
#include "store/projections/partition_scan.h"
#include "store/projections/traces.h"

struct traced_erasure {
	const struct erase *erase;
	struct traces traces;
	struct erasure_item *copies; /* of the traces; no stream: it is clean */
	struct partition_scan partitions;
	struct parked_scan parked;
	struct senders senders;

	/* Only of an erasure of fields. */
	struct field_survey survey;
	struct user_index_state user;

	/* Private. */
	size_t ncopies;
	uint64_t next; /* a position: events before it have been recorded */
};

/*
 * Run a request, which must outlast the struct; its callback is set here.
 * ERR_INVALID, with survey.is_futile: nothing was erased.  Else as erase_run(),
 * or as traces_search() if the copies are to be erased too.
 * Always call traced_erasure_fini().
 */
enum err traced_erasure_run(
    struct traced_erasure *, struct store *, struct erase *);
void traced_erasure_fini(struct traced_erasure *);

#endif
