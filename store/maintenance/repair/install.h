/*
 * install - how a repaired store takes the damaged one's place.
 *
 * All old files move to a subfolder of DATA/set-aside, with the report, so
 * nothing is deleted.  A cluster's Raft folder goes with them.
 *
 * dir is the data folder, in which nobody may have the store open.  What
 * returns an int returns 0 or an errno, and its effect is on the disk.
 */
#ifndef STORE_MAINTENANCE_REPAIR_INSTALL_H
#define STORE_MAINTENANCE_REPAIR_INSTALL_H

#include <stdbool.h>

#include "lib/files/aside_folder.h"

/* Where the new store is built, below dir. */
#define REPAIR_NEW_STORE DATA_REPAIR_FOLDER "/new"

/* In the subfolder that is set aside. */
#define REPAIR_REPORT_FILE "repair-report.txt"

/* Decide for the new store, which is verified and closed. */
int repair_install_begin(const char *dir, const char *report);

bool repair_install_is_begun(const char *dir);

/*
 * Finish an installation that was begun, and remove what any repair has left.
 * aside gets the subfolder's name, or is empty if there was none to finish.
 */
int repair_install_finish(const char *dir, char aside[SET_ASIDE_NAME_SIZE]);

#endif
