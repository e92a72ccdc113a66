#include "config.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "fcgi/server/failure.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "store/process/read_only.h"

#define BUSY      "Server Is Too Busy"
#define NOT_READY "Server Is Not Ready"
#define INTERNAL  "Internal Server Error"
#define SEE_LOG   "See the server's log for details."

/*
 * An error that is not listed is the client's fault, and has no default text.
 */
static const struct {
	const char *title, *sentence;
	bool is_servers;
} defaults[ERR_COUNT] = {
    [ERR_NO_STREAM] = {NULL, "There is no such stream.", false},
    [ERR_NO_EVENT] = {NULL, "There is no such event.", false},
    [ERR_NO_GROUP] = {NULL, "The stream has no such consumer group.", false},
    [ERR_NO_INDEX] = {NULL,
	"There is no index with this name, or it is stopped.", false},
    [ERR_INDEX_VALUE] = {NULL,
	"The values do not fit the index's fields. Write NAME:VALUE if it has "
	"one field, or NAME:a=\"text\";b=1.5.",
	false},
    [ERR_NO_SCAVENGE] = {NULL, "No scavenge with this id is running.", false},
    [ERR_NO_PROJECTION] = {NULL, "There is no projection with this name.",
	false},
    [ERR_NEVER_RAN] = {NULL,
	"The projection has no state, since its source cannot be run; its "
	"status says why.",
	false},
    [ERR_DELETED] = {"Deleted", "The stream was permanently deleted.", false},
    [ERR_WRONG_VERSION] = {.title = "Wrong expected EventNumber"},
    [ERR_DENIED] = {"Unauthorized",
	"Your account does not have permission to do this.", false},
    [ERR_UNAUTHENTICATED] = {.title = "Unauthorized"},
    [ERR_NO_OWNER] = {.title = "Forbidden"},
    [ERR_READ_ONLY] = {.title = "Read Only"},
    [ERR_URI_TOO_LONG] = {.title = "URI Too Long"},
    [ERR_BAD_METHOD] = {.title = "Method Not Allowed"},
    [ERR_UNSUPPORTED] = {.title = "Unsupported Media Type"},
    [ERR_TOO_LARGE] = {.title = "Request Entity Too Large"},
    [ERR_APPEND_TOO_LARGE] = {.title = "Request Entity Too Large"},
    [ERR_TOO_COMPLEX] = {NULL,
	"The filter's regular expression takes too long to match: write a "
	"simpler one.",
	false},
    [ERR_BUSY] = {BUSY, "Try again in a moment.", true},
    [ERR_OVER_LIMIT] = {BUSY, "Try again in a moment.", true},
    [ERR_NO_MEMORY] = {BUSY,
	"The server does not have enough memory for a request of this size.",
	true},
    [ERR_BEHIND] = {NOT_READY, "The indexes are being built.", true},
    [ERR_OFFLOADED] = {NOT_READY,
	"These events are only in the bucket, and cannot be fetched just now.",
	true},
    [ERR_PAST_END] = {NULL,
	"This position was lost when a backup was restored, or the store was "
	"repaired or rebuilt. Read again from the start.",
	false},
    [ERR_LAGGING] = {NOT_READY,
	"This node has not yet reached the position in ES-MinimumPosition; "
	"retry, or use another node.",
	true},
    [ERR_UNAVAILABLE] = {NOT_READY,
	"The store is being opened or recovered. If this was a write, it may "
	"or may not have succeeded; it is safe to retry with the same event "
	"ids.",
	true},
    [ERR_NOT_MASTER] = {NOT_READY,
	"This node is not the master, and only the master can handle this "
	"request. Nothing was written; it is safe to retry.",
	true},
    [ERR_NO_MASTER] = {NOT_READY,
	"The cluster has no master at the moment. Nothing was written; it is "
	"safe to retry.",
	true},
    [ERR_NOT_ACKED] = {NOT_READY,
	"The append was written on one node, but a quorum of nodes did not "
	"confirm it in time, so it may be kept or lost. It is safe to retry "
	"with the same event ids.",
	true},
    [ERR_DISK_FULL] = {NOT_READY,
	"The server's disk is full, or a file has reached the size limit of "
	"ulimit -f; nothing was written.",
	true},
    [ERR_NO_PROJECTOR] = {"Not Implemented", NULL, true},
    [ERR_IO] = {INTERNAL, SEE_LOG, true},
    [ERR_CORRUPT] = {INTERNAL, SEE_LOG, true},
    [ERR_TAKEN] = {INTERNAL, SEE_LOG, true},
    [ERR_DEADLOCK] = {INTERNAL, SEE_LOG, true},
    [ERR_RECOVERY] = {INTERNAL, SEE_LOG, true},
};

bool
fail_titled(
    struct request *r, enum err e, const char *title, const char *sentence)
{
	struct failure *f = &r->failure;

	assert(e != ERR_OK);
	f->err = e;
	f->title = title;
	f->is_reported = false;
	buf_reset(&f->sentence);
	if (sentence != NULL)
		buf_add_str(&f->sentence, sentence);
	return false;
}

bool
fail_because(struct request *r, enum err e, const char *sentence)
{
	return fail_titled(r, e, defaults[e].title, sentence);
}

bool
fail_with(struct request *r, enum err e)
{
	fail_because(r, e, defaults[e].sentence);
	if (e == ERR_READ_ONLY)
		read_only_explain(&r->failure.sentence, r->server->store);
	return false;
}

bool
fail_format(struct request *r, enum err e, const char *fmt, ...)
{
	char sentence[1024];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(sentence, sizeof(sentence), fmt, ap);
	va_end(ap);
	return fail_because(r, e, sentence);
}

bool
failure_is_servers(enum err e)
{
	return defaults[e].is_servers;
}

const char *
failure_cause(enum err e)
{
	const char *sentence =
	    defaults[e].is_servers ? defaults[e].sentence : NULL;

	return sentence != NULL && strcmp(sentence, SEE_LOG) != 0 ? sentence
								  : err_text(e);
}

void
failure_print(struct buf *b, const char *title, struct slice sentence)
{
	if (title != NULL)
		buf_add_str(b, title);
	if (title != NULL && sentence.n > 0)
		buf_add_str(b, title[strlen(title) - 1] == '.' ? " " : ". ");
	buf_add_slice(b, sentence);
}

void
failure_reset(struct failure *f)
{
	buf_fini(&f->sentence);
	free(f->master_url);
	*f = (struct failure){.err = ERR_OK};
}
