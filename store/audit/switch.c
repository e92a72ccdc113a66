#include "config.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "store/audit/record.h"
#include "store/audit/spool.h"
#include "store/audit/switch.h"

#define WAS_ON "was-on"
#define IS_OFF "off"

bool
audit_switch_was_on(const char *data)
{
	return files_have(data, DATA_AUDIT_FOLDER "/" WAS_ON);
}

bool
audit_switch_may_be_on(const char *data)
{
	return files_have(data, DATA_AUDIT_FOLDER) &&
	       !files_have(data, DATA_AUDIT_FOLDER "/" IS_OFF);
}

void
audit_switch_note_unused(const char *data)
{
	char *folder = xasprintf("%s/" DATA_AUDIT_FOLDER, data);
	int error;

	if (audit_switch_may_be_on(data) &&
	    (error = files_mark(folder, IS_OFF)) != 0)
		log_error("audit", "%s: %s; not noted that the log is off",
		    folder, strerror(error));
	free(folder);
}

/* The record comes first: after a crash it is doubled rather than missing. */
static int
note_locked(const char *data, const char *folder, bool is_on)
{
	const bool was_off = files_have(folder, IS_OFF);
	int error = 0;

	if (is_on && !files_have(folder, WAS_ON))
		error = files_mark(folder, WAS_ON);
	if (error != 0 || is_on != was_off)
		return error;
	audit_spool_add(data, is_on ? "AuditLogEnabled" : "AuditLogDisabled",
	    slice_str(AUDIT_NODE), NULL);
	if (!is_on) {
		log_warn("audit", "the audit log has been switched off");
		return files_mark(folder, IS_OFF);
	}
	error = files_remove(folder, IS_OFF);
	return error == 0 ? files_flush_names(folder) : error;
}

void
audit_switch_note(const char *data, bool is_on)
{
	char *folder = xasprintf("%s/" DATA_AUDIT_FOLDER, data);
	int lock = -1, error = files_make_dir(folder);

	if (error == 0 &&
	    ((lock = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0 ||
		flock(lock, LOCK_EX) != 0))
		error = errno;
	if (error == 0)
		error = note_locked(data, folder, is_on);
	if (error != 0)
		log_error("audit", "%s: %s; not noted that the log is %s",
		    folder, strerror(error), is_on ? "on" : "off");
	if (lock >= 0)
		close(lock);
	free(folder);
}
