/*
 * line_reader - a file or a pipe, line by line, in bounded memory.
 */
#ifndef RILLCTL_TERMINAL_LINE_READER_H
#define RILLCTL_TERMINAL_LINE_READER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

#include "lib/buf.h"
#include "lib/slice.h"

struct ctl_lines {
	const char *name; /* for messages */
	struct stat st;
	uint64_t number;   /* of the last line */
	uint64_t consumed; /* bytes up to its end */

	/* Private. */
	int fd;
	off_t start;
	struct buf bytes;
	size_t at, searched; /* in bytes: the next line; no LF before here */
	bool is_at_end;
};

enum ctl_lines_result {
	CTL_LINES_LINE,
	CTL_LINES_IDLE, /* none by the deadline, or the user wants an end */
	CTL_LINES_END,
	CTL_LINES_TOO_LONG, /* this and the next have been reported */
	CTL_LINES_UNREADABLE
};

/* "-" is standard input.  False: it was reported, and needs no closing. */
bool ctl_lines_open(struct ctl_lines *, const char *path);
void ctl_lines_close(struct ctl_lines *);

/* Before closing a regular file: let standard input be read once more. */
void ctl_lines_rewind(struct ctl_lines *);

/*
 * The next line without its LF, borrowed until the next call.  deadline_ms is
 * of clock_mono_ms(), and applies only when input has to be waited for.
 */
enum ctl_lines_result ctl_lines_next(
    struct ctl_lines *, int64_t deadline_ms, struct slice *line);

#endif
