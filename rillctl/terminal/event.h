/*
 * event - events and messages as a node sends them, and as they are printed.
 */
#ifndef RILLCTL_TERMINAL_EVENT_H
#define RILLCTL_TERMINAL_EVENT_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/json/json.h"
#include "lib/slice.h"

/* An event as a node sends it, a line of JSON, from which all is borrowed. */
struct ctl_event {
	struct slice line;
	struct json_value stream, type;
	struct json_value message_id; /* if a group has delivered it */
	struct slice data;            /* JSON; bytes that are no text: Base64 */
	bool is_erased;
	int64_t event_number, position;
	int64_t number; /* in what was asked for; in $all its position */
};

/* False: it is none, which is reported. */
bool ctl_event_parse(struct ctl_event *, struct slice line);

/*
 * Print a line: number@stream, type and data with tabs between them, or the
 * JSON that came.  False: standard output has failed.
 */
bool ctl_event_print(const struct ctl_event *, bool as_json);

#endif
