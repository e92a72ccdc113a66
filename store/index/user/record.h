/*
 * record - an event as the functions of a user-defined index see it.
 *
 * Compiled functions and rill-projector both get it from here, so they agree.
 */
#ifndef STORE_INDEX_USER_RECORD_H
#define STORE_INDEX_USER_RECORD_H

#include "lib/guid.h"
#include "lib/javascript/function.h"
#include "store/events/event_record.h"
#include "store/index/entry.h"

#define INDEX_RECORD_INPUTS 9

/* For js_compile(). */
extern const char *const index_record_inputs[INDEX_RECORD_INPUTS + 1];

/* Its members are converted when they are first used. */
struct index_record {
	struct indexing_event of; /* borrowed */
	unsigned int known;       /* a bit for each input */
	struct js_value inputs[INDEX_RECORD_INPUTS];
	char id[GUID_TEXT_LEN + 1];
};

/* False: no index has this event. */
bool index_record_exists(const struct indexing_event *);

/* Whether a filter rejects it by nothing but the name of its stream. */
bool index_record_rejects_stream(
    const struct js_function *filter, const struct indexing_event *);

/* False: it does not exist, and index_record_fini() is not needed. */
bool index_record_init(struct index_record *, const struct indexing_event *);
void index_record_fini(struct index_record *);

/* "Json", "Protobuf", "Avro" or "Bytes". */
const char *index_record_format(const struct event *);

/* A js_input_f. */
const struct js_value *index_record_get(void *record, size_t input);

/* Add the three lines that projector/engine/index_api.js reads. */
void index_record_print(struct buf *, struct index_record *);

/*
 * Read the first event from a position on that lies below end.  It is borrowed
 * as store/bdb/segments/event_log.h says, which also has the errors.
 */
struct scanned_event {
	struct indexing_event of;
	struct event event;
};
enum err index_record_scan(
    struct txn *, uint64_t from, uint64_t end, struct scanned_event *);

#endif
