#include "config.h"

#include <jansson.h>

#include "cluster-agent/jobs/scavenge_report.h"
#include "cluster-agent/jobs/scavenger.h"

json_t *
scavenge_report(const struct scavenge *s)
{
	static const char *const phases[] = {[SCAVENGE_REMOVING] = "removing",
	    [SCAVENGE_COMPACTING] = "compacting",
	    [SCAVENGE_SWEEPING] = "sweeping",
	    [SCAVENGE_PURGING] = "purging"};

	return json_pack("{s:s, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:o*}",
	    "phase", phases[s->phase], "streams", (json_int_t)s->streams,
	    "events", (json_int_t)s->events, "bytes", (json_int_t)s->bytes,
	    "ids", (json_int_t)s->ids, "damaged",
	    (json_int_t)s->damaged + s->has_skipped_indexes, "bytesBefore",
	    (json_int_t)s->bytes_before, "bytesAfter",
	    (json_int_t)s->bytes_after, "milliseconds", (json_int_t)s->ms,
	    "heldBack", s->held > 0 ? json_integer((json_int_t)s->held) : NULL);
}

const char *
scavenge_report_error(const struct scavenger_pass *pass)
{
	if (pass->outcome == ERR_OK)
		return pass->did.damaged > 0 || pass->did.has_skipped_indexes
			   ? SCAVENGE_SKIPPED_TEXT
			   : NULL;
	if (pass->is_cancelled)
		return SCAVENGE_STOPPED_TEXT;
	return pass->outcome == ERR_CORRUPT
		   ? "a record is damaged; " SCAVENGE_REPAIR_TEXT
		   : err_text(pass->outcome);
}

json_t *
scavenge_report_pass(const struct scavenger_pass *pass)
{
	json_t *report = scavenge_report(&pass->did);

	json_object_set_new(
	    report, "pass", json_integer((json_int_t)pass->number));
	json_object_set_new(report, "id", json_string(pass->id));
	if (pass->is_over)
		json_object_set_new(report, "error",
		    json_pack("s?", scavenge_report_error(pass)));
	return report;
}
