#include "config.h"

#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "lib/alloc.h"

struct block {
	struct block *next;
	char bytes[];
};

static char *
new_block(size_t size)
{
	static struct block *blocks;
	struct block *b = xcalloc(1, sizeof(*b) + size);

	b->next = blocks;
	blocks = b;
	return b->bytes;
}

char *
arena_printf(const char *fmt, ...)
{
	va_list ap;
	size_t size;
	char *text;

	va_start(ap, fmt);
	size = (size_t)vsnprintf(NULL, 0, fmt, ap) + 1;
	va_end(ap);
	text = new_block(size);
	va_start(ap, fmt);
	vsnprintf(text, size, fmt, ap);
	va_end(ap);
	return text;
}

const char *
arena_replace(const char *text, const char *from, const char *to)
{
	const char *done = "", *at;

	for (; (at = strstr(text, from)) != NULL; text = at + strlen(from))
		done =
		    arena_printf("%s%.*s%s", done, (int)(at - text), text, to);
	return arena_printf("%s%s", done, text);
}

const char *
arena_take(char *text)
{
	const char *kept = arena_printf("%s", text);

	free(text);
	return kept;
}

const char *
arena_absolute(const char *path)
{
	char here[PATH_MAX];

	if (*path == '/')
		return arena_printf("%s", path);
	if (getcwd(here, sizeof(here)) == NULL)
		console_die("cannot find the current folder: %m");
	return arena_printf("%s/%s", here, path);
}

struct slice
arena_read_file(const char *path)
{
	char *bytes = new_block(ARENA_FILE_MAX + 1);
	FILE *file = fopen(path, "re");
	size_t n;

	if (file == NULL)
		console_die("cannot open %s: %m", path);
	n = fread(bytes, 1, ARENA_FILE_MAX + 1, file);
	if (ferror(file))
		console_die("cannot read %s: %m", path);
	fclose(file);
	if (n > ARENA_FILE_MAX)
		console_die("%s is larger than %d bytes", path, ARENA_FILE_MAX);
	return slice(bytes, n);
}
