/*
 * key_file - a random key in a file that only the node's user can read.
 */
#ifndef LIB_FILES_KEY_FILE_H
#define LIB_FILES_KEY_FILE_H

#define KEY_FILE_LENGTH 64 /* hexadecimal digits */

/*
 * Read the key, or create it if there is no complete one.  Processes that
 * create it at the same time all get the same.  Returns 0 or an errno.
 */
int key_file_obtain(
    const char *folder, const char *name, char key[KEY_FILE_LENGTH + 1]);

#endif
