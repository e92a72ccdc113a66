/*
 * switch - recording that the audit log is switched off, and on again.
 *
 * The setting is read at a start, so empty files beside the spool say how the
 * node ran before.  The workers of a node may call these at the same time.  A
 * failure is logged.
 */
#ifndef STORE_AUDIT_SWITCH_H
#define STORE_AUDIT_SWITCH_H

#include <stdbool.h>

/* Whether a node has ever run on this data folder with the log on. */
bool audit_switch_was_on(const char *data);

/*
 * Whether to spool records without knowing the setting: the log was on when a
 * node last ran here, or none has run since a record was spooled.
 */
bool audit_switch_may_be_on(const char *data);

/* The node runs with the log off, and its store has none: that is no change. */
void audit_switch_note_unused(const char *data);

/*
 * The node runs with the log on, or off: spool a record if that is a change.
 * Without an earlier call, the log counts as on.
 */
void audit_switch_note(const char *data, bool is_on);

#endif
