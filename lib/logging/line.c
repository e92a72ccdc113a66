#include "config.h"

#include <assert.h>
#include <stdio.h>

#include "lib/clock.h"
#include "lib/json/json.h"
#include "lib/logging/line.h"

#define TAIL_BYTES 12 /* room for one more character, and the line's end */

const char *const log_level_names[] = {"debug", "info", "warn", "error", NULL};
const char *const log_json_level_names[] = {
    "Debug", "Information", "Warning", "Error", NULL};

/* Returns where it ends.  What is not printable UTF-8 becomes '?'. */
static char *
copy_message(char *to, const char *end, const char *message, bool is_quoted)
{
	const char *valid_end = message;
	unsigned char c;

	assert(end - to > TAIL_BYTES);
	for (; (c = (unsigned char)*message) != '\0'; message++) {
		if (message >= valid_end)
			valid_end =
			    message + json_utf8_length(slice_str(message));
		if (message == valid_end || c < 0x20 || c == 0x7f)
			c = '?';
		if (end - to < TAIL_BYTES && (c & 0xc0) != 0x80)
			break;
		if (is_quoted && (c == '"' || c == '\\'))
			*to++ = '\\';
		*to++ = (char)c;
	}
	return to;
}

size_t
log_line_text(char *line, size_t size, const struct log_line *r)
{
	char time[CLOCK_TEXT_SIZE], *p = line, *const end = line + size;

	clock_print_whole(time, r->time);
	p += snprintf(p, size, "%.23sZ %.32s[%ld] %s %.32s: ", time, r->program,
	    r->pid, log_level_names[r->level], r->topic);
	if (r->request_id != NULL)
		p += snprintf(p, (size_t)(end - p), "id=%.64s ", r->request_id);
	if (r->trace_id != NULL)
		p += snprintf(
		    p, (size_t)(end - p), "trace_id=%.32s ", r->trace_id);
	p = copy_message(p, end, r->message, false);
	*p++ = '\n';
	return (size_t)(p - line);
}

size_t
log_line_json(char *line, size_t size, const struct log_line *r)
{
	char time[CLOCK_TEXT_SIZE], *p = line, *const end = line + size;

	clock_print_whole(time, r->time);
	p += snprintf(p, size,
	    "{\"@t\":\"%s\",\"@l\":\"%s\",\"Program\":\"%.32s\","
	    "\"ProcessId\":%ld,\"SourceContext\":\"%.32s\",",
	    time, log_json_level_names[r->level], r->program, r->pid, r->topic);
	if (r->request_id != NULL)
		p += snprintf(p, (size_t)(end - p), "\"RequestId\":\"%.64s\",",
		    r->request_id);
	if (r->trace_id != NULL)
		p += snprintf(
		    p, (size_t)(end - p), "\"@tr\":\"%.32s\",", r->trace_id);
	p += snprintf(p, (size_t)(end - p), "\"@mt\":\"");
	p = copy_message(p, end, r->message, true);
	p += snprintf(p, (size_t)(end - p), "\"}\n");
	return (size_t)(p - line);
}
