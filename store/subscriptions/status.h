/*
 * status - how far consumer groups are, for those who look after them.
 */
#ifndef STORE_SUBSCRIPTIONS_STATUS_H
#define STORE_SUBSCRIPTIONS_STATUS_H

#include <stdbool.h>
#include <stdint.h>

#include "store/base/err.h"
#include "store/base/slice.h"
#include "store/settings/subscription_settings.h"

struct identity;
struct txn;

struct status {
	struct slice stream, name;
	const struct subscription_settings *settings;
	int64_t processed;  /* all up to this place is answered for; or -1 */
	int64_t known;      /* the last place that there is; or -1 */
	uint64_t behind;    /* places that were never handed out */
	uint64_t delivered; /* messages, each time that they were */
	uint64_t answered;
	uint32_t out, waiting; /* messages now */
	uint64_t parked;
	int64_t age_ms; /* since it was made */
	uint16_t mark;  /* see struct task; another node does not tell it */
};

/*
 * Messages that consumers have yet to get, some of them again.  If one that is
 * out keeps others back, these wait, and are not behind any more.
 */
static inline uint64_t
status_backlog(const struct status *s)
{
	return s->behind + s->waiting;
}

/* How clients of Event Store know it: what waits is more than a buffer has. */
static inline const char *
status_word(const struct status *s)
{
	int64_t buffer = s->settings->numbers[SUBSCRIPTION_BUFFER];

	return status_backlog(s) > (uint64_t)buffer ? "Behind" : "Live";
}

/*
 * Call a function for each group of a stream that has this name, in the order
 * of names; without a name for all, without a stream for those of all streams.
 * What is in the status is borrowed until it returns; an error ends the walk.
 * Groups that who may not consume are left out, unless who is in $ops.
 * ERR_DENIED: that is so of the stream or group that was asked for.
 * ERR_NO_EVENT: the stream has no such group.
 */
typedef enum err status_each_f(void *arg, const struct status *);
struct status_query {
	struct slice stream, name;
	const struct identity *who;
	void (*begin)(void *arg); /* called before, and again if what was read
				     does not count: forget it */
	status_each_f *each;
	void *arg;
};
enum err status_read(struct txn *, void *query);

#endif
