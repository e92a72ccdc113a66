/*
 * line - one line of the log, and its two formats: see docs/logging.md.
 *
 * Formatting allocates nothing, since it must also report a lack of memory.
 */
#ifndef LIB_LOGGING_LINE_H
#define LIB_LOGGING_LINE_H

#include <stddef.h>
#include <stdint.h>

#define LOG_MESSAGE_SIZE 2048
#define LOG_LINE_SIZE    4096 /* PIPE_BUF, so that lines never interleave */

enum log_level {
	LOG_LEVEL_DEBUG,
	LOG_LEVEL_INFO,
	LOG_LEVEL_WARN,
	LOG_LEVEL_ERROR
};

/* Each ends with NULL.  JSON has Serilog's names, as KurrentDB's log does. */
extern const char *const log_level_names[], *const log_json_level_names[];

/* Its strings are borrowed.  Only the message may be long, or have any bytes.
 */
struct log_line {
	int64_t time; /* in ticks */
	const char *program;
	long pid;
	enum log_level level;
	const char *topic, *message;
	const char *request_id, *trace_id; /* NULL: none */
};

/*
 * Both return the length of a line that ends with a newline, and has no other
 * control character.  The message is cut to fit; size is at least 1024.
 */
size_t log_line_text(char *line, size_t size, const struct log_line *);
size_t log_line_json(char *line, size_t size, const struct log_line *);

#endif
