/*
 * rolling_file - log files with the names that KurrentDB gives its own.
 *
 * Each period has a file such as log20270131.json; when that is full, it goes
 * on in log20270131_001.json.  No file is renamed, so all of a node's processes
 * can append to them without a lock.
 */
#ifndef LIB_LOGGING_ROLLING_FILE_H
#define LIB_LOGGING_ROLLING_FILE_H

#include <stdint.h>

#include "lib/slice.h"

enum rolling_interval {
	ROLLING_NEVER,
	ROLLING_YEAR,
	ROLLING_MONTH,
	ROLLING_DAY,
	ROLLING_HOUR,
	ROLLING_MINUTE
};

struct rolling_file {
	const char *folder; /* must exist */
	const char *prefix;
	enum rolling_interval interval;
	size_t max_bytes;       /* a file that has reached it is full */
	unsigned int max_files; /* the oldest are removed */
};

/* Append a line that has this time, in ticks.  Returns 0, or errno. */
int rolling_file_append(
    const struct rolling_file *, int64_t time, struct slice line);

#endif
