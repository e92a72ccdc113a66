/*
 * line_event - a line of input as an event for the node.
 *
 * With a type, the line is the event's data.  Without one, it is an object such
 * as `rillctl read --json` prints.  Either way its JSON is kept byte for byte.
 */
#ifndef RILLCTL_COMMANDS_LINE_EVENT_H
#define RILLCTL_COMMANDS_LINE_EVENT_H

#include <stdbool.h>

#include "lib/buf.h"
#include "lib/json/json.h"

struct guid;

struct ctl_line_event {
	const char *type; /* or NULL */
	struct json_value value;
	bool has_id;
};

/* Whether it has nothing but blanks and a byte order mark. */
bool ctl_line_event_is_blank(struct slice line);

/*
 * Check a line that is not blank; the event borrows it.  Returns NULL, or what
 * is wrong, which the caller frees.
 */
char *ctl_line_event_parse(
    struct ctl_line_event *, struct slice line, const char *type);

/* Add it as a line of application/x-ndjson.  id is used if it has none. */
void ctl_line_event_print(
    struct buf *, const struct ctl_line_event *, const struct guid *id);

#endif
