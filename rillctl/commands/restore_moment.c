/*
 * restore_moment - rillctl restore, with a continuous backup.
 */
#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <sysexits.h>

#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/terminal/text.h"
#include "rillctl/client/filters.h"
#include "rillctl/commands/commands.h"
#include "rillctl/commands/continuous_backup.h"
#include "rillctl/commands/findings.h"
#include "rillctl/options/args.h"
#include "store/maintenance/continuous_backup/point_in_time.h"
#include "store/maintenance/verify.h"

bool
ctl_restore_read_target(struct restore_target *t, const struct ctl_args *args)
{
	int64_t number = 0;

	if (args->timeline != NULL &&
	    (!ctl_parse_digits(&number, args->timeline) || number == 0))
		return ctl_text_fail(false,
		    "--timeline must be a number from `rillctl backup list`");
	t->timeline = (uint64_t)number;
	if (args->until == NULL)
		return true;
	t->kind = ctl_parse_digits(&t->value, args->until) ? RESTORE_POSITION
							   : RESTORE_TIME;
	return t->kind == RESTORE_POSITION ||
	       ctl_filters_parse_time(&t->value, "until", args->until);
}

/* Of a rewind, only what was asked for is known beforehand. */
static json_t *
describe_plan(const struct restore_plan *p)
{
	const bool by_position = p->target.kind == RESTORE_POSITION;
	const json_int_t position =
	    by_position ? p->target.value : (json_int_t)p->last.position - 1;

	return json_pack("{s:I, s:o?, s:o?, s:o, s:I, s:I, s:b, s:s*}",
	    "timeline", (json_int_t)p->timeline->number, "asOf",
	    p->rewinds && by_position
		? NULL
		: ctl_describe_time(
		      p->rewinds ? p->target.value : p->last.time),
	    "position",
	    p->rewinds && !by_position ? NULL : json_integer(position),
	    "snapshot", ctl_describe_time(p->snapshot->time), "bytes",
	    (json_int_t)(p->snapshot->blob.bytes + p->snapshot->segment_bytes),
	    "commits", (json_int_t)(p->last.sequence - p->snapshot->sequence),
	    "rewinds", p->rewinds, "damage",
	    p->damage[0] != '\0' ? p->damage : NULL);
}

static void
print_moment(char *out, size_t size, const json_t *plan)
{
	const char *time = ctl_text_of(plan, "asOf");
	char position[48] = "";

	if (json_is_integer(json_object_get(plan, "position")))
		snprintf(position, sizeof(position), " up to position %lld",
		    (long long)ctl_text_number(plan, "position"));
	snprintf(out, size, " of timeline %lld%s%s%s",
	    (long long)ctl_text_number(plan, "timeline"), position,
	    time[0] != '\0' ? ", as of " : "", time);
}

void
ctl_restore_print_caveats(const struct restore_plan *p)
{
	char end[CLOCK_TEXT_SIZE];

	clock_print(end, p->last.time);
	if (p->damage[0] != '\0')
		ctl_text_fail(
		    0, "warning: the backup is damaged. %s", p->damage);
	if (p->unerases)
		ctl_text_fail(0, "warning: some erasures cannot be applied, so "
				 "erased data may come back; erase it again");
	if (p->spares_segments)
		ctl_text_fail(0,
		    "warning: segments are lost, so the store lacks their "
		    "events; `rillctl repair` lists those, and marks them as "
		    "lost");
	if (p->rewinds)
		ctl_text_fail(0,
		    "this moment is rewound from a later snapshot, so events "
		    "that were scavenged in between do not come back");
	if (p->is_cut_short)
		ctl_text_fail(0, "later commits follow a gap, and cannot be "
				 "restored without a new snapshot");
	if (p->is_past_end)
		ctl_text_fail(0,
		    "timeline %" PRIu64
		    " ends before that time, at %s, so this "
		    "is all that it has",
		    p->timeline->number, end);
}

static void
print_plan(const struct restore_plan *p, bool as_json)
{
	json_t *plan = describe_plan(p);
	char moment[160];

	ctl_restore_print_caveats(p);
	if (p->damage[0] != '\0')
		ctl_text_fail(0,
		    "the restore may still need what is lost; `rillctl "
		    "backup drill` with the same --until tries it");
	print_moment(moment, sizeof(moment), plan);
	if (as_json)
		ctl_text_print_document(plan);
	else
		printf("would restore the events%s\nfrom the snapshot of %s "
		       "(%lld MiB) and %lld later commits\n",
		    moment, ctl_text_of(plan, "snapshot"),
		    ((long long)ctl_text_number(plan, "bytes") >> 20) + 1,
		    (long long)ctl_text_number(plan, "commits"));
	json_decref(plan);
}

int
ctl_restore_report(const struct point_in_time *p)
{
	char moment[160];
	json_t *result;

	ctl_restore_print_caveats(&p->followed);
	result = describe_plan(&p->followed);
	json_object_update_new(result,
	    json_pack("{s:I, s:b, s:o*}", "position", (json_int_t)p->end - 1,
		"wasResumed", p->was_resumed, "asOf",
		p->followed.rewinds ? NULL : ctl_describe_time(p->restore.at)));
	print_moment(moment, sizeof(moment), result);
	if (p->projections > 0)
		ctl_text_fail(0,
		    "%" PRIu64 " projection(s) will start over, since their "
		    "states of that moment were scavenged",
		    p->projections);
	return ctl_findings_print(p->restore.verify, moment, result);
}

/* Returns an exit status. */
static int
restore_into(struct repository *r, const struct restore_plan *plan,
    const struct ctl_args *args, const char *dir)
{
	struct ctl_findings found = {.progress.what = "MiB",
	    .messages = args->json ? json_array() : NULL};
	struct verify v = {.on_fault = ctl_findings_add, .arg = &found};
	struct point_in_time p = {.repository = r,
	    .plan = plan,
	    .conf = args->conf,
	    .restore = {.data = dir,
		.as_copy = args->copy,
		.cache_bytes = (size_t)args->conf->cache_mb << 20,
		.on_progress = ctl_findings_show_restore,
		.verify = &v,
		.arg = &found}};
	const enum err e = point_in_time_restore(&p);
	int status;

	ctl_progress_end(&found.progress);
	if (e != ERR_OK) {
		json_decref(found.messages);
		return ctl_text_fail(ctl_backup_exit(e), "%s", r->bucket.why);
	}
	status = ctl_restore_report(&p);
	ctl_findings_tell_effects(&p.restore, true);
	json_decref(found.messages);
	return status;
}

int
ctl_restore_moment(const struct ctl_args *args, const char *dir)
{
	struct restore_plan plan = {.is_surveyed = args->dry_run,
	    .may_unerase = args->force,
	    .may_lose_segments = args->force};
	struct repository r;
	int status = EX_OK;
	enum err e;

	if (!ctl_restore_read_target(&plan.target, args))
		return EX_DATAERR;
	if ((e = ctl_repository_open(&r, args, 0)) == ERR_OK &&
	    (e = restore_plan_make(&r, &plan)) == ERR_OK) {
		if (args->dry_run)
			print_plan(&plan, args->json);
		else
			status = restore_into(&r, &plan, args, dir);
	}
	catalog_fini(&plan.catalog);
	return ctl_repository_close(&r, e) | status;
}
