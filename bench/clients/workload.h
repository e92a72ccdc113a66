/*
 * workload - numbered events for a load generator.
 *
 * Event n depends only on n and the workload, so it is the same in every run,
 * and one run can continue where another has ended.
 */
#ifndef BENCH_CLIENTS_WORKLOAD_H
#define BENCH_CLIENTS_WORKLOAD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "bench/clients/text.h"

#define WORKLOAD_NAME_BYTES    48
#define WORKLOAD_MIN_BYTES     16
#define WORKLOAD_STREAM_EVENTS 10   /* in each of the shop's streams */
#define WORKLOAD_SHOP_BYTES    4096 /* above the data of any shop event */
#define WORKLOAD_ANY_REVISION  UINT64_MAX

struct workload {
	uint64_t streams; /* at least 1 */
	size_t bytes;     /* at least WORKLOAD_MIN_BYTES, where it is used */
};

struct workload_event {
	char stream[WORKLOAD_NAME_BYTES], type[WORKLOAD_NAME_BYTES];
	char id[TEXT_UUID_LEN + 1], metadata[256];
	uint64_t revision; /* that it must get, or WORKLOAD_ANY_REVISION */
	bool is_json;
	char *data; /* the caller's, of WORKLOAD_SHOP_BYTES + bytes */
	size_t data_len;
};

/* Fill in event n.  All texts but the data end with a NUL. */
typedef void workload_f(
    const struct workload *, uint64_t n, struct workload_event *);

/*
 * A business application.  So many streams, named CATEGORY-UUID, are open at a
 * time, and get an event each in turn.  When they have ten, the next ones open.
 * An event has JSON with 1 to 20 items, and metadata with a correlation id that
 * five events share: about 880 bytes on average.
 */
workload_f workload_shop;

/* The same events, each to a random one of the streams, at any revision. */
workload_f workload_scattered;

/* So many bytes of words in JSON, to the streams load-1 and up in turn. */
workload_f workload_text;

/* The same with random bytes, which cannot be compressed. */
workload_f workload_random;

/*
 * The name of one of the shop's streams, counted from 0 in the order in which
 * they open.  Two of five are in the category "order".
 */
void workload_shop_stream(char name[WORKLOAD_NAME_BYTES], uint64_t stream);

#endif
