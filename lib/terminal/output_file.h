/*
 * output_file - a file that the user names for a command to write to.
 *
 * An ordinary file is written as NAME.part, and gets its name only when it is
 * finished and on the disk.  Links lead to it, and stay.  A device, a pipe or
 * an open descriptor such as /dev/stdout is written to as it is.
 *
 * What returns an int returns 0 or an errno.
 */
#ifndef LIB_TERMINAL_OUTPUT_FILE_H
#define LIB_TERMINAL_OUTPUT_FILE_H

#include <stdbool.h>

struct ctl_output {
	int fd;
	char *name;  /* behind all links; NULL: it is no ordinary file */
	char *draft; /* NULL: there is none, or no longer */
};

/* A NULL path is standard output.  Close it also after an error. */
int ctl_output_open(struct ctl_output *, const char *path);

/*
 * If finishing would replace a file that is not empty, add this to the name.
 * Returns whether it has.
 */
bool ctl_output_spare(struct ctl_output *, const char *suffix);

/* Rename the file that finishing would replace.  The caller frees *kept. */
int ctl_output_keep_earlier(const struct ctl_output *, char **kept);

/* EEXIST: something other than an ordinary file has its name by now. */
int ctl_output_finish(struct ctl_output *);

/* Removes the draft if it was not finished. */
void ctl_output_close(struct ctl_output *);

#endif
