/*
 * kurrentdb_log - how far the log in KurrentDB's data folder goes.
 *
 * Each leader begins its term with an epoch record.  A deposed leader may have
 * the longest log and still lack what was acknowledged in a later epoch.
 */
#ifndef LAUNCHER_MOVE_KURRENTDB_LOG_H
#define LAUNCHER_MOVE_KURRENTDB_LOG_H

#include <stdbool.h>

struct move_record;

/*
 * Fill in all but the fingerprint.  If epoch.chk is of no use, finding the
 * epochs reads the log back to the last one.  Dies if the folder is damaged, or
 * its server is running.
 */
void kurrentdb_log_describe(
    const char *folder, bool needs_epochs, struct move_record *);

#endif
