/*
 * backup_status - how a node's continuous backup is doing.
 *
 * The agent writes it to a file several times a second.  Readers need neither
 * the agent nor the store, and the lag grows by itself if the agent hangs.
 */
#ifndef STORE_PROCESS_STATS_BACKUP_STATUS_H
#define STORE_PROCESS_STATS_BACKUP_STATUS_H

#include <stdbool.h>
#include <stdint.h>

/* Times are in ticks; 0: unknown, or never. */
struct backup_status {
	uint64_t is_shipper; /* this node is the master */
	int64_t safe_time; /* all that was committed by then can be restored */
	int64_t commit_time; /* of the newest commit that was shipped */
	int64_t since;       /* the oldest moment that can be restored */
	uint64_t is_failing; /* a task, more than once in a row */
	uint64_t timeline;   /* its number */
	uint64_t restarts;   /* how often a gap or a fork made it start anew */
	uint64_t journal_bytes, offloaded_bytes;

	/*
	 * The lag counts from here: safe_time, or an estimate on a node that is
	 * new to the backup or was a replica.  It promises nothing.  It is 0
	 * only on a node without "backup_url".
	 */
	int64_t lag_start;
};

/* False: there is none, and it is all zero. */
bool backup_status_read(const char *dir, struct backup_status *);

/* Returns 0, or errno. */
int backup_status_write(const char *dir, const struct backup_status *);

/* The seconds since one of its times; never negative. */
double backup_status_age(int64_t time);

#endif
