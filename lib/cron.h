/*
 * cron - schedules of five fields: minute, hour, day, month and weekday.
 *
 * The syntax is that of NCrontab, which KurrentDB uses.  Unlike in crontab(5),
 * a time must match both the day and the weekday.  Times are local.
 */
#ifndef LIB_CRON_H
#define LIB_CRON_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/slice.h"

struct buf;

enum cron_field {
	CRON_MINUTE,
	CRON_HOUR,
	CRON_DAY,
	CRON_MONTH,
	CRON_WEEKDAY,
	CRON_FIELDS
};

struct cron {
	uint64_t values[CRON_FIELDS]; /* a bit for each */
};

/* False: *why is a static phrase.  A date that never comes is refused too. */
bool cron_parse(struct cron *, struct slice text, const char **why);

/* Add it with only numbers, ranges and stars. */
void cron_print(struct buf *, const struct cron *);

/* The first match after a time, both in seconds since 1970.  -1: none. */
int64_t cron_next(const struct cron *, int64_t after);

#endif
