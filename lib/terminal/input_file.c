#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/encoding.h"
#include "lib/json/line_column.h"
#include "lib/terminal/input_file.h"
#include "lib/terminal/text.h"

#define MAX_BYTES ((size_t)64 << 20) /* no node can be set to accept more */
#define PIECE     65536

const char *
ctl_input_name(const char *path)
{
	return strcmp(path, "-") == 0 ? "standard input" : path;
}

bool
ctl_input_read(struct buf *out, const char *path)
{
	bool is_input = strcmp(path, "-") == 0;
	int fd = is_input ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
	ssize_t n = fd < 0 ? -1 : 1;
	char *space;
	int error;

	if (is_input && isatty(fd) == 1)
		fputs("Type the data, then press Ctrl-D:\n", stderr);
	out->limit = MAX_BYTES + PIECE;
	while (n > 0 && (space = buf_room(out, PIECE)) != NULL)
		if ((n = read(fd, space, PIECE)) > 0)
			buf_end(out, space + n);
	error = errno;
	if (!is_input && fd >= 0)
		close(fd);
	if (n == 0 && out->n <= MAX_BYTES)
		return true;
	return ctl_text_fail(false, "%s: %s", ctl_input_name(path),
	    n < 0 ? strerror(error) : "larger than the limit of 64 MiB");
}

static int
check_text(struct slice text, const char *name)
{
	size_t at = 0;
	const char *why = encoding_error(text, &at);

	if (why == NULL && slice_trim(text).n > 0)
		return EX_OK;
	if (why == NULL)
		return ctl_text_fail(EX_DATAERR, "%s is empty", name);
	return ctl_text_fail(EX_DATAERR, "%s, line %zu: %s", name,
	    line_column_of(text, at).line, why);
}

int
ctl_input_read_text(struct buf *out, const char *path)
{
	struct buf bytes = {0}, converted = {0};
	int status = EX_NOINPUT;
	enum encoding encoding;
	struct slice text;

	if (ctl_input_read(&bytes, path) && !buf_failed(&bytes)) {
		text = buf_slice(&bytes);
		encoding = encoding_of(text);
		if ((encoding == ENCODING_UTF16_LE ||
			encoding == ENCODING_UTF16_BE) &&
		    encoding_add_utf16(&converted, text, encoding) == text.n)
			text = buf_slice(&converted);
		buf_add_slice(out, encoding_skip_bom(text));
		status = buf_failed(&converted) || buf_failed(out)
			     ? ctl_text_fail(EX_OSERR, "out of memory")
			     : check_text(buf_slice(out), ctl_input_name(path));
	}
	buf_fini(&converted);
	buf_fini(&bytes);
	return status;
}
