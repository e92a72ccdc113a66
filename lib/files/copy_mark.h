/*
 * copy_mark - the file by which a data folder remembers that it is a copy.
 *
 * lib/config/conf.h says what a copy does not do.  A person removes the file to
 * make it a real store again.
 *
 * Releases up to 0.5 do not know the file.  Their agents write the draft of
 * the file `master` before they serve, ship or join, so a copy has a folder of
 * that draft's name, which stops them.
 */
#ifndef LIB_FILES_COPY_MARK_H
#define LIB_FILES_COPY_MARK_H

/*
 * Mark the folder durably.  The caller must have custody of it, or a wrong path
 * would mark the original.  Returns 0 or an errno.
 */
int copy_mark_write(const char *dir);

/* For a folder that is no copy any more: let those releases open it again. */
void copy_mark_admit_old_releases(const char *dir);

#endif
