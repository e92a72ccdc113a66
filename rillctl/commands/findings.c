#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <sysexits.h>

#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/terminal/text.h"
#include "rillctl/commands/findings.h"
#include "store/maintenance/backup/restore.h"
#include "store/maintenance/verify.h"

#define MOST_LISTED 1000 /* faults in the JSON; all are counted */

void
ctl_findings_add(void *arg, const char *sentence)
{
	struct ctl_findings *f = arg;

	if (f->messages == NULL) {
		ctl_progress_end(&f->progress);
		puts(sentence);
	} else if (json_array_size(f->messages) < MOST_LISTED) {
		json_array_append_new(f->messages, json_string(sentence));
	}
}

void
ctl_findings_show_restore(void *arg, const struct restore *r)
{
	struct ctl_findings *f = arg;

	ctl_progress_show(&f->progress, r->bytes, r->all, r->bytes >> 20);
}

void
ctl_findings_tell_effects(const struct restore *r, bool is_continuous)
{
	if (files_have(r->data, DATA_IS_COPY))
		ctl_text_fail(0,
		    "the store is a copy: it changes no backup, runs no "
		    "connector and joins no cluster, until you remove "
		    "%s/" DATA_IS_COPY,
		    r->data);
	else if (r->has_connectors && is_continuous)
		ctl_text_fail(0,
		    "connectors wait until the store is the backup's main "
		    "line, or for `rillctl connectors start NAME`");
	else if (r->has_connectors)
		ctl_text_fail(0, "connectors wait to be started with `rillctl "
				 "connectors start NAME`");
}

int
ctl_findings_print(const struct verify *v, const char *remark, json_t *more)
{
	const struct ctl_findings *f = v->arg;
	json_t *all = json_pack("{s:I, s:I, s:I, s:b, s:O?}", "events",
	    (json_int_t)v->events, "streams", (json_int_t)v->streams, "faults",
	    (json_int_t)v->faults, "isComplete", v->is_complete, "messages",
	    f->messages);

	json_object_update_new(all, more);
	if (f->messages != NULL)
		ctl_text_print_document(all);
	else if (v->faults == 0)
		printf("%" PRIu64 " events in %" PRIu64
		       " streams%s: no faults\n",
		    v->events, v->streams, remark);
	else if (!v->is_complete)
		printf(
		    "The damage has kept the rest from being checked: %" PRIu64
		    " fault(s)\n",
		    v->faults);
	else
		printf("%" PRIu64 " events in %" PRIu64 " streams%s: %" PRIu64
		       " fault(s)\n",
		    v->events, v->streams, remark, v->faults);
	json_decref(all);
	return v->faults == 0 ? EX_OK : EX_DATAERR;
}

int
ctl_backup_exit(enum err e)
{
	if (e == ERR_OK)
		return EX_OK;
	if (e == ERR_WRONG_VERSION)
		return EX_CANTCREAT;
	if (e == ERR_INVALID || e == ERR_TAKEN || e == ERR_CORRUPT)
		return EX_DATAERR;
	if (e == ERR_NO_EVENT)
		return EX_NOINPUT;
	if (e == ERR_DENIED)
		return EX_NOPERM;
	return e == ERR_UNAVAILABLE || e == ERR_BUSY ? EX_UNAVAILABLE
						     : EX_IOERR;
}
