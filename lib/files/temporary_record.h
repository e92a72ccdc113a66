/*
 * temporary_record - the file that says that a folder is a temporary store.
 *
 * It names the folder's path and identity, so it says nothing about a copy, or
 * a folder that was moved.  The rill that made the folder keeps it locked. Once
 * that has ended, the record lets another remove the folder, so whoever else
 * uses the folder ends the record first.
 *
 * What returns an int returns 0 or an errno.
 */
#ifndef LIB_FILES_TEMPORARY_RECORD_H
#define LIB_FILES_TEMPORARY_RECORD_H

#include <stdint.h>

#include "lib/files/data_folder.h"

#define TEMPORARY_RECORD DATA_TEMPORARY_PREFIX "home"

/*
 * Write it, with a new id for the store, and hold it until this process ends.
 * Call it again when the store has been emptied.
 */
int temporary_record_write(const char *dir);

/* The store's random id.  0: it is not the temporary store of a living rill. */
uint32_t temporary_record_id(const char *dir);

/* Durably remove those in and above this folder that no rill holds. */
int temporary_record_end(const char *dir);

/*
 * If the folder has its own record, and no rill holds it: a descriptor that
 * holds it, for the caller to close.  Otherwise -1.
 */
int temporary_record_seize(const char *dir);

#endif
