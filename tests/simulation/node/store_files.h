/*
 * store_files - a store on the simulated disk.
 *
 * It has the files of a real one, so the product copies and moves it as usual.
 * Each table's file holds only the store's id.  The log file holds the number
 * of the last commit, whose rows stay in memory for the whole run.  A power cut
 * thus takes the store back to some commit since the last flush.
 */
#ifndef TESTS_SIMULATION_NODE_STORE_FILES_H
#define TESTS_SIMULATION_NODE_STORE_FILES_H

#include "lib/files/data_folder.h"
#include "tests/simulation/node/row_set.h"
#include "tests/simulation/world/disk.h"

#define STORE_LOG_FILE DATA_LOG_PREFIX "0000000001"

/* The log file of the store in a folder; NULL if there is no whole store. */
struct file *store_files_find(struct file *folder);

/* The same, but create a store if the folder has no part of one. */
struct file *store_files_open(struct file *folder);

const struct row_set *store_files_read(const struct file *log);
void store_files_commit(struct file *log, const struct row_set *);

/* The head of a folder's store, or the root if it has none. */
const struct write *store_files_head(struct file *folder);

/* The first of the folders that were set aside, or NULL. */
struct file *store_files_set_aside(const struct disk *);

/* A new disk, as restoring a backup of this one leaves it. */
struct disk *store_files_restore(const struct disk *);

#endif
