#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/clock.h"
#include "rillctl/terminal/input.h"
#include "rillctl/terminal/line_reader.h"
#include "rillctl/terminal/progress.h"
#include "rillctl/terminal/text.h"

#define MAX_MIB 128 /* the largest event, in Base64 */
#define PIECE   65536

bool
ctl_lines_open(struct ctl_lines *l, const char *path)
{
	*l = (struct ctl_lines){.name = ctl_input_name(path),
	    .fd = strcmp(path, "-") == 0
		      ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
		      : open(path, O_RDONLY | O_CLOEXEC)};
	if (l->fd < 0 || fstat(l->fd, &l->st) != 0) {
		ctl_text_fail(0, "%s: %s", l->name, strerror(errno));
		ctl_lines_close(l);
		return false;
	}
	l->start = lseek(l->fd, 0, SEEK_CUR);
	if (isatty(l->fd) == 1)
		fputs("Type one line of JSON per event, then press Ctrl-D:\n",
		    stderr);
	return true;
}

void
ctl_lines_close(struct ctl_lines *l)
{
	if (l->fd >= 0)
		close(l->fd);
	l->fd = -1;
	buf_fini(&l->bytes);
}

void
ctl_lines_rewind(struct ctl_lines *l)
{
	lseek(l->fd, l->start, SEEK_SET);
}

static bool
split_line(struct ctl_lines *l, struct slice *line)
{
	struct slice all = buf_slice(&l->bytes);
	size_t end;

	if (l->at == all.n)
		return false;
	end = l->searched + slice_find(slice_from(all, l->searched), '\n');
	l->searched = end;
	if (end == all.n && !l->is_at_end)
		return false;
	*line = slice(all.p + l->at, end - l->at);
	end += end < all.n;
	l->consumed += end - l->at;
	l->at = l->searched = end;
	l->number++;
	return true;
}

static bool
await_input(const struct ctl_lines *l, int64_t deadline_ms)
{
	struct pollfd p = {.fd = l->fd, .events = POLLIN};
	int64_t ms = deadline_ms - clock_mono_ms();

	return poll(&p, 1, ms < 0 ? 0 : (int)ms) == 1 &&
	       !ctl_progress_is_to_stop();
}

/* CTL_LINES_LINE: there may be one now. */
static enum ctl_lines_result
read_more(struct ctl_lines *l)
{
	char *space;
	ssize_t n;

	if (l->at > 0)
		memmove(l->bytes.p, l->bytes.p + l->at, l->bytes.n - l->at);
	l->bytes.n -= l->at;
	l->searched -= l->at;
	l->at = 0;
	if (l->bytes.n > (size_t)MAX_MIB << 20)
		return ctl_text_fail(CTL_LINES_TOO_LONG,
		    "%s, line %" PRIu64 ": longer than the limit of %d MiB",
		    l->name, l->number + 1, MAX_MIB);
	if ((space = buf_room(&l->bytes, PIECE)) == NULL)
		return ctl_text_fail(CTL_LINES_UNREADABLE, "out of memory");
	if ((n = read(l->fd, space, PIECE)) < 0)
		return errno == EAGAIN || errno == EINTR
			   ? CTL_LINES_IDLE
			   : ctl_text_fail(CTL_LINES_UNREADABLE, "%s: %s",
				 l->name, strerror(errno));
	buf_end(&l->bytes, space + n);
	l->is_at_end = n == 0;
	return CTL_LINES_LINE;
}

enum ctl_lines_result
ctl_lines_next(struct ctl_lines *l, int64_t deadline_ms, struct slice *line)
{
	enum ctl_lines_result result = CTL_LINES_LINE;

	while (result == CTL_LINES_LINE && !split_line(l, line)) {
		if (l->is_at_end)
			return CTL_LINES_END;
		result =
		    await_input(l, deadline_ms) ? read_more(l) : CTL_LINES_IDLE;
	}
	return result;
}
