/*
 * status_cache - parses each status only once, which halves the time of a run.
 *
 * Each node parses all statuses at each poll, and never changes the result.
 */
#include "config.h"

#include "cluster-agent/membership/cluster_view.h"
#include "tests/simulation/world/replace.h"

#define CACHE_SIZE 32

static struct {
	struct buf bytes;
	Pb__NodeStatus *status;
} cache[CACHE_SIZE];
static size_t newest;

DECLARE_REAL(cluster_view_read_status);

static Pb__NodeStatus *
read_cached_status(struct slice bytes)
{
	for (size_t age = 0; age < CACHE_SIZE; age++) {
		const size_t i = (newest + CACHE_SIZE - age) % CACHE_SIZE;

		if (slice_eq(slice(cache[i].bytes.p, cache[i].bytes.n), bytes))
			return cache[i].status;
	}
	newest = (newest + 1) % CACHE_SIZE;
	buf_reset(&cache[newest].bytes);
	buf_add_slice(&cache[newest].bytes, bytes);
	return cache[newest].status = real_cluster_view_read_status(bytes);
}
REPLACE(cluster_view_read_status, read_cached_status);

static void
keep_status(Pb__NodeStatus *status, ProtobufCAllocator *allocator)
{
}
REPLACE(pb__node_status__free_unpacked, keep_status);
