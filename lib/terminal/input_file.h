/*
 * input_file - files that the user names; "-" is standard input.
 */
#ifndef LIB_TERMINAL_INPUT_FILE_H
#define LIB_TERMINAL_INPUT_FILE_H

#include <stdbool.h>

#include "lib/buf.h"

/* What to call it in a message. */
const char *ctl_input_name(const char *path);

/* Read all of it, up to 64 MiB.  False: the cause has been reported. */
bool ctl_input_read(struct buf *, const char *path);

/*
 * The same for text, which becomes UTF-8 without a byte order mark, also from
 * UTF-16.  Returns an exit status.
 */
int ctl_input_read_text(struct buf *, const char *path);

#endif
