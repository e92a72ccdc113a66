/*
 * record - an event on its way to a destination.
 *
 * Running out of memory ends the process, which serves only one connector.
 */
#ifndef CONNECTOR_RECORD_H
#define CONNECTOR_RECORD_H

#include <stdbool.h>

#include "connector/freshness.h"
#include "lib/json/json.h"
#include "store/events/event_record.h"

struct record {
	struct slice stream;
	struct event event;      /* with the flags for JSON and erasure */
	struct slice time;       /* as text */
	struct slice message_id; /* these three if it came from a group */
	struct slice order_key;
	int64_t retries;
	bool is_transformed;
	struct slice parameters; /* an extractor's object; empty: none */
	/*
	 * What a notice is about: a deleted stream, or erased events.  The
	 * record of a deletion can also be an event to deliver.
	 */
	bool is_notice;
	struct record *subjects;
	size_t nsubjects;
	bool is_deleted; /* this subject is a stream */
	bool is_gone;    /* or scavenged events, of which it has only numbers */
	int64_t last_number; /* of those */
	struct slice fields; /* of field_erasure.h, if only those were erased */
	struct freshness freshness;
	struct record_memory *memory;
};

/*
 * Set the members that a JSON line of the node has.  The record is all zero at
 * first, and borrows from the line.
 */
void record_read(struct record *, struct slice line);
void record_fini(struct record *);

/* Memory that lasts as long as the record, aligned for pointers. */
void *record_allocate(struct record *, size_t n);

/* A copy that lasts as long as the record, with a NUL after it. */
struct slice record_keep(struct record *, struct slice);

/* What a string says, or the JSON of any other value.  It lasts as long too. */
struct slice record_text(struct record *, struct json_value);

/*
 * Data or metadata as a value; null if it is not JSON.  An object or an array
 * counts also if it was sent as bytes.
 */
struct json_value record_data(const struct record *);
struct json_value record_metadata(const struct record *);

/* Connectors show positions in gRPC's form. */
static inline int64_t
record_position(const struct record *r)
{
	return (int64_t)r->event.position + 1;
}

/* One line of JSON, as KurrentDB's filters and scripts know a record. */
void record_print(struct buf *, const struct record *);

/*
 * Add KurrentDB's esdb- headers.  A name is a token; a value may be anything.
 */
struct header_visitor {
	void (*add)(void *arg, struct slice name, struct slice value);
	void *arg;
	bool with_system; /* metadata whose names start with $ */
};
void record_add_headers(struct record *, const struct header_visitor *);

#endif
