#include "config.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "launcher/console.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/json/object.h"
#include "lib/logging/log.h"

#define PROGRAM "rill"

static struct {
	const json_t *settings;
	bool has_person, is_flushed, is_open;
	struct log_line *early; /* until it is open; they own their messages */
	size_t nearly;
} console;

bool
console_is_for_person(void)
{
	return console.has_person &&
	       !object_has_text(console.settings, "log_format", "json");
}

/* Scripts wait for "rill-projector: serves" at the start of a line. */
static void
print_line(int fd, const struct log_line *r)
{
	if (!console_is_for_person() || strcmp(r->topic, r->program) != 0)
		log_print(fd, r);
	else
		dprintf(fd, "%s: %s\n", r->program, r->message);
}

static int
output_for(enum log_level level)
{
	return level == LOG_LEVEL_INFO ? STDOUT_FILENO : STDERR_FILENO;
}

static void
print_message(enum log_level level, const char *fmt, va_list ap)
{
	char message[LOG_LINE_SIZE], *p;
	struct log_line r = {.time = clock_now_ticks(),
	    .program = PROGRAM,
	    .pid = getpid(),
	    .level = level,
	    .topic = PROGRAM,
	    .message = message};

	vsnprintf(message, sizeof(message), fmt, ap);
	for (p = message; *p != '\0'; p++)
		if (iscntrl((unsigned char)*p))
			*p = '?';
	if (console.is_flushed)
		print_line(output_for(level), &r);
	if (console.is_open) {
		log_store(&r);
		return;
	}
	r.message = xstrdup(message);
	console.early =
	    xrealloc(console.early, (console.nearly + 1) * sizeof(r));
	console.early[console.nearly++] = r;
}

#define PRINT_ARGUMENTS(level, fmt)            \
	do {                                   \
		va_list ap;                    \
                                               \
		va_start(ap, fmt);             \
		print_message(level, fmt, ap); \
		va_end(ap);                    \
	} while (0)

void
console_print(const char *fmt, ...)
{
	PRINT_ARGUMENTS(LOG_LEVEL_INFO, fmt);
}

void
console_warn(const char *fmt, ...)
{
	PRINT_ARGUMENTS(LOG_LEVEL_WARN, fmt);
}

void
console_error(const char *fmt, ...)
{
	PRINT_ARGUMENTS(LOG_LEVEL_ERROR, fmt);
}

void
console_die(const char *fmt, ...)
{
	PRINT_ARGUMENTS(LOG_LEVEL_ERROR, fmt);
	exit(EXIT_FAILURE);
}

void
console_relay(const struct log_line *r)
{
	print_line(STDERR_FILENO, r);
	log_store(r);
}

void
console_flush(void)
{
	enum log_level level;
	size_t i;

	if (console.is_flushed)
		return;
	console.is_flushed = true;
	for (level = 0; log_level_names[level] != NULL; level++)
		if (object_has_text(
			console.settings, "log_level", log_level_names[level]))
			log_init(PROGRAM, level);
	log_use_json(object_has_text(console.settings, "log_format", "json"));
	for (i = 0; i < console.nearly; i++)
		print_line(
		    output_for(console.early[i].level), &console.early[i]);
}

void
console_init(const json_t *settings, bool is_make_run)
{
	console.settings = settings;
	console.has_person =
	    is_make_run || (isatty(STDOUT_FILENO) && getpid() != 1);
	log_init(PROGRAM, LOG_LEVEL_INFO);
	atexit(console_flush);
}

void
console_open(const struct conf *conf)
{
	size_t i;

	console_flush();
	log_configure(conf);
	log_keep_recent(conf, true);
	for (i = 0; i < console.nearly; i++)
		log_store(&console.early[i]);
	console.is_open = true;
}
