#include "config.h"

#include <inttypes.h>
#include <sys/param.h>

#include "fcgi/server/limits/open_files.h"
#include "lib/config/conf.h"
#include "lib/log.h"

#define MAX_IDLE    4096
#define MAX_READS   1024
#define MAX_DUPLEX  4096
#define OTHER_FILES 64 /* open besides the requests' connections */

#define APPENDS_PER_THREAD 8 /* that wait for the disk */

/* A batch of appends has an eventfd beside its connection. */
#define DUPLEX_FILES 2

struct use {
	struct file_share *share; /* NULL ends a list */
	unsigned int wanted;
	unsigned int weight; /* requests that it is granted in each round */
	unsigned int files;  /* of each request */
	const char *name;    /* NULL: nobody is refused for lack of it alone */
};

/* False: no use has got more. */
static bool
grant_round(const struct use *u, uint64_t *room, unsigned int max_each)
{
	uint64_t before = *room, n;

	for (; u->share != NULL; u++) {
		n = MIN(u->weight, max_each);
		n = MIN(n, u->wanted - u->share->granted);
		n = MIN(n, *room / u->files);
		u->share->granted += (unsigned int)n;
		*room -= n * u->files;
	}
	return *room < before;
}

void
file_shares_init(
    struct file_shares *s, const struct conf *c, uint64_t max_files)
{
	const struct use uses[] = {
	    {&s->places[PARKING_LIVE], c->max_feeds, 12, 1,
		"subscriptions and live feeds (max_feeds)"},
	    {&s->places[PARKING_DUPLEX], MAX_DUPLEX, 6, DUPLEX_FILES,
		"consumers and batch appends"},
	    {&s->places[PARKING_READ], MAX_READS, 3, 1, "long reads"},
	    {&s->places[PARKING_POLL], c->max_waiting, 6, 1,
		"long polls (max_waiting)"},
	    {&s->queued, c->max_queued, 5, 1, "queued requests (max_queued)"},
	    {&s->idle, MAX_IDLE, 4, 1, NULL},
	    {&s->places[PARKING_APPEND], APPENDS_PER_THREAD * c->threads, 2, 1,
		NULL},
	    {&s->reserves[PARKING_LIVE], c->max_feeds, 1, 1, NULL},
	    {&s->reserves[PARKING_DUPLEX], MAX_DUPLEX, 1, DUPLEX_FILES, NULL},
	    {&s->reserves[PARKING_READ], MAX_READS, 1, 1, NULL},
	    {&s->reserves[PARKING_POLL], c->max_waiting, 1, 1, NULL},
	    {.share = NULL},
	};
	uint64_t room = max_files - MIN(max_files, c->threads + OTHER_FILES);
	const struct use *u;

	*s = (struct file_shares){.max_files = max_files};
	grant_round(uses, &room, 1);
	while (grant_round(uses, &room, UINT_MAX))
		continue;
	for (u = uses; u->share != NULL; u++) {
		u->share->wanted = u->wanted;
		if (u->name != NULL && file_share_is_reduced(*u->share))
			log_warn("worker",
			    "the limit of %" PRIu64
			    " open files allows only %u of %u %s",
			    max_files, u->share->granted, u->wanted, u->name);
	}
}
