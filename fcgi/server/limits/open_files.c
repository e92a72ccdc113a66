#include "config.h"

#include <inttypes.h>
#include <sys/param.h>

#include "fcgi/server/limits/open_files.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"

#define MAX_IDLE    4096
#define MAX_READS   1024
#define MAX_DUPLEX  4096
#define OTHER_FILES 64 /* open besides the requests' connections */

#define APPENDS_PER_THREAD 8 /* that wait for the disk */

/* A batch of appends has an eventfd beside its connection. */
#define DUPLEX_FILES 2

struct use {
	struct file_quota *quota; /* NULL ends a list */
	unsigned int wanted;
	unsigned int weight; /* requests that it is granted in each round */
	unsigned int files;  /* of each request */
	const char *name;    /* NULL: nobody is refused for lack of it alone */
};

/* False: no use has got more. */
static bool
grant_round(const struct use *u, uint64_t *available, unsigned int max_each)
{
	uint64_t before = *available, n;

	for (; u->quota != NULL; u++) {
		n = MIN(u->weight, max_each);
		n = MIN(n, u->wanted - u->quota->granted);
		n = MIN(n, *available / u->files);
		u->quota->granted += (unsigned int)n;
		*available -= n * u->files;
	}
	return *available < before;
}

void
open_files_init(struct open_files *s, const struct conf *c, uint64_t max_files)
{
	const struct use uses[] = {
	    {&s->slots[WAIT_LIVE], c->max_feeds, 12, 1,
		"subscriptions and live feeds (max_feeds)"},
	    {&s->slots[WAIT_DUPLEX], MAX_DUPLEX, 6, DUPLEX_FILES,
		"consumers and batch appends"},
	    {&s->slots[WAIT_READ], MAX_READS, 3, 1, "long reads"},
	    {&s->slots[WAIT_POLL], c->max_waiting, 6, 1,
		"long polls (max_waiting)"},
	    {&s->queued, c->max_queued, 5, 1, "queued requests (max_queued)"},
	    {&s->idle, MAX_IDLE, 4, 1, NULL},
	    {&s->slots[WAIT_APPEND], APPENDS_PER_THREAD * c->threads, 2, 1,
		NULL},
	    {&s->reserves[WAIT_LIVE], c->max_feeds, 1, 1, NULL},
	    {&s->reserves[WAIT_DUPLEX], MAX_DUPLEX, 1, DUPLEX_FILES, NULL},
	    {&s->reserves[WAIT_READ], MAX_READS, 1, 1, NULL},
	    {&s->reserves[WAIT_POLL], c->max_waiting, 1, 1, NULL},
	    {.quota = NULL},
	};
	uint64_t available =
	    max_files - MIN(max_files, c->threads + OTHER_FILES);
	const struct use *u;

	*s = (struct open_files){.max_files = max_files};
	grant_round(uses, &available, 1);
	while (grant_round(uses, &available, UINT_MAX))
		continue;
	for (u = uses; u->quota != NULL; u++) {
		u->quota->wanted = u->wanted;
		if (u->name != NULL && file_quota_is_reduced(*u->quota))
			log_warn("worker",
			    "the limit of %" PRIu64
			    " open files allows only %u of %u %s",
			    max_files, u->quota->granted, u->wanted, u->name);
	}
}
