#include "config.h"

#include <stddef.h>

#include "lib/err.h"

static const char *const texts[ERR_COUNT] = {
    [ERR_OK] = "success",
    [ERR_NO_STREAM] = "no such stream",
    [ERR_NO_EVENT] = "no such event",
    [ERR_DELETED] = "the stream is deleted",
    [ERR_WRONG_VERSION] = "wrong expected version",
    [ERR_DENIED] = "access denied",
    [ERR_INVALID] = "invalid input",
    [ERR_TOO_LARGE] = "input exceeds a limit",
    [ERR_BUSY] = "too busy",
    [ERR_OFFLOADED] = "old events cannot be fetched from the bucket",
    [ERR_PAST_END] = "the store does not have this position",
    [ERR_BEHIND] = "the indexes are being built",
    [ERR_NO_INDEX] = "no such index, or it is stopped",
    [ERR_INDEX_VALUE] = "the values do not fit the fields of the index",
    [ERR_CONFLICT] = "its state has changed",
    [ERR_READ_ONLY] = "this node takes no writes now; see `rillctl switch`",
    [ERR_TOO_COMPLEX] = "a regular expression takes too long to match",
    [ERR_UNAVAILABLE] = "the store is not available",
    [ERR_DISK_FULL] = "no space left on the disk, or ulimit -f reached",
    [ERR_NO_MEMORY] = "out of memory",
    [ERR_IO] = "input or output failed",
    [ERR_CORRUPT] = "a record is damaged",
    [ERR_TAKEN] = "held by another process",
    [ERR_NOT_MASTER] = "this node is not the master",
    [ERR_NO_MASTER] = "no master is known",
    [ERR_NOT_ACKED] = "not confirmed by a quorum of nodes",
    [ERR_DEADLOCK] = "deadlock",
    [ERR_RECOVERY] = "the environment needs recovery",
};

const char *
err_text(enum err e)
{
	return (unsigned int)e < ERR_COUNT && texts[e] != NULL
		   ? texts[e]
		   : "unknown error";
}
