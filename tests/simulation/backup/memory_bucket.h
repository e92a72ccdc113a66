/*
 * memory_bucket - the one bucket of a run.
 *
 * A thread's request takes time, and may fail before or after it has had its
 * effect.  Those from outside a thread are done at once.
 */
#ifndef TESTS_SIMULATION_BACKUP_MEMORY_BUCKET_H
#define TESTS_SIMULATION_BACKUP_MEMORY_BUCKET_H

#include "store/maintenance/continuous_backup/catalog.h"

extern struct weather {
	bool has_delays;     /* of seconds, and now and then of minutes */
	size_t fails_one_in; /* 0: no request fails */
} weather;

struct object {
	char key[REPOSITORY_KEY_SIZE];
	uint64_t version;
	int64_t put_ms;
	size_t n;
	char bytes[];
};

/* The state of a handle. */
struct connection {
	enum { BY_NODE, BY_PERSON, BY_FORCE } authority;
	int64_t loaded_ms; /* when it last got the catalog */
};

void memory_bucket_open(struct repository *, struct connection *);

/* As it is now; borrowed until it is next written. */
const struct catalog *memory_bucket_catalog(void);

/* These borrow it.  NULL: there is no such object. */
const struct object *memory_bucket_find(const char *key);
const struct object *memory_bucket_at(size_t index);

#endif
