/*
 * tidier - when the store is tidied (tidy.h), and when its files are shrunk.
 *
 * How far tidying has come stands in the file `tidied` of the data folder;
 * without it, the whole store is looked at once more.
 */
#ifndef CLUSTER_AGENT_JOBS_TIDIER_H
#define CLUSTER_AGENT_JOBS_TIDIER_H

#include <stdint.h>

#include "lib/err.h"
#include "store/maintenance/tidy.h"

/* The caller sets env, dir, and in tidy go_on, arg and tally; the rest is 0. */
struct tidier {
	struct env *env;
	const char *dir;
	struct tidy tidy;
	uint64_t noted; /* the position in the file */
	int64_t noted_ms;
	unsigned int idle_steps;
	enum err outcome; /* of the last step */
};

/* Read the file, and at the end write it. */
void tidier_begin(struct tidier *);
void tidier_end(struct tidier *);

/*
 * Tidy what was appended since the last step, for some seconds at most.  After
 * some steps without appends, shrink the files.  Failures are logged.
 */
void tidier_step(struct tidier *);

#endif
