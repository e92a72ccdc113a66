/*
 * new_events - the events of an append, checked and encoded for the store.
 *
 * Each protocol's parser adds them one by one.  Where a function returns
 * ERR_INVALID or ERR_TOO_LARGE, title and why say what is wrong.
 */
#ifndef FCGI_SERVICE_APPEND_NEW_EVENTS_H
#define FCGI_SERVICE_APPEND_NEW_EVENTS_H

#include <stdbool.h>
#include <stddef.h>

#include "fcgi/server/limits/input_budget.h"
#include "lib/err.h"
#include "store/events/event_record.h"

struct request;

#define NEW_EVENTS_MAX_STREAMS 20000 /* of a multi-stream append */
#define NEW_EVENTS_WHY_SIZE    300

/* Starts as new_events_for() returns it. */
struct new_events {
	struct new_event *events;
	size_t n;
	size_t size;                   /* capacity, in events */
	size_t bytes;                  /* of their types, data and metadata */
	struct input_cost cost;        /* for the memory that they take */
	size_t max_event_bytes;        /* in: data and metadata together */
	bool counts_types;             /* in: as KurrentDB's gRPC does */
	bool is_metadata;              /* in: they are a stream's metadata */
	const char *title;             /* out: as in struct failure */
	char why[NEW_EVENTS_WHY_SIZE]; /* out: its sentence */
};

/* An event as the client sent it; all is borrowed. */
struct sent_event {
	struct slice id; /* a GUID as text; empty: it has none */
	struct slice type, data, metadata;
	unsigned int flags; /* as in event.h */
	bool is_bytes; /* do not guess from the text whether a part is JSON */
};

/* No events yet; those that are added are charged to the request. */
struct new_events new_events_for(struct request *);

/* Check an event and add a copy.  ERR_INVALID, ERR_TOO_LARGE, ERR_NO_MEMORY. */
enum err new_events_add(struct new_events *, const struct sent_event *);

/*
 * The same for an event that is stored byte for byte, and keeps its content
 * type whatever its data is.
 */
enum err new_events_add_bytes(
    struct new_events *, struct sent_event *, bool is_json);

void new_events_fini(struct new_events *);

/* For parsers: record what is wrong.  These return ERR_INVALID. */
enum err new_events_refuse_as(struct new_events *, const char *title,
    const char *fmt, ...) __attribute__((format(printf, 3, 4)));
#define new_events_refuse(b, ...) \
	new_events_refuse_as(b, "Write request body invalid.", __VA_ARGS__)
enum err new_events_refuse_id(struct new_events *);

/*
 * The next event is too large; there are more than NEW_EVENTS_MAX_STREAMS
 * things.  Both return ERR_TOO_LARGE.
 */
enum err new_events_too_large(struct new_events *);
enum err new_events_too_many(struct new_events *, const char *things);

/* Fail the request with an error and the recorded text.  Returns false. */
bool new_events_fail(struct request *, const struct new_events *, enum err);

#endif
