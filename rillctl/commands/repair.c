/*
 * rillctl repair.  It needs no running node, and takes none.
 */
#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <sysexits.h>

#include "lib/config/conf.h"
#include "lib/terminal/text.h"
#include "rillctl/commands/audit.h"
#include "rillctl/commands/commands.h"
#include "rillctl/commands/findings.h"
#include "rillctl/options/args.h"
#include "store/audit/spool.h"
#include "store/maintenance/repair/repair.h"

/* The clock is not worth reading for every event. */
#define CALLS_PER_LOOK 1024

struct repair_progress {
	struct ctl_progress bar;
	uint64_t calls;
};

static void
show_repair(void *arg, const char *what, uint64_t done, uint64_t all)
{
	struct repair_progress *p = arg;

	if (what != p->bar.what) {
		ctl_progress_end(&p->bar);
		*p = (struct repair_progress){.bar.what = what};
	}
	if (p->calls++ % CALLS_PER_LOOK == 0 || p->calls < CALLS_PER_LOOK)
		ctl_progress_show(&p->bar, done, all, done);
}

static void
print_repair_json(const struct repair *r)
{
	static const char *const outcomes[] = {[REPAIR_NEEDLESS] = "sound",
	    [REPAIR_TRIED] = "unchanged",
	    [REPAIR_DONE] = "repaired",
	    [REPAIR_FINISHED] = "repaired"};
	json_t *all = json_pack("{s:s, s:O, s:O, s:O, s:s*}", "outcome",
	    outcomes[r->outcome], "lostEvents", r->report.lost_events, "losses",
	    r->report.losses, "notes", r->report.notes, "setAside",
	    r->aside[0] != '\0' ? r->aside : NULL);

	if (r->outcome == REPAIR_TRIED || r->outcome == REPAIR_DONE)
		json_object_update_new(all,
		    json_pack("{s:I, s:I}", "events", (json_int_t)r->events,
			"streams", (json_int_t)r->streams));
	ctl_text_print_document(all);
	json_decref(all);
}

static void
print_repair_text(const struct repair *r)
{
	const char *loss =
	    repair_report_has_loss(&r->report) ? "" : ", and nothing is lost";
	struct buf lines = {0};

	repair_report_print(&lines, &r->report);
	if (buf_failed(&lines))
		ctl_text_fail(0, "out of memory: the report is cut short");
	if (lines.n > 0)
		fwrite(lines.p, 1, lines.n, stdout);
	buf_fini(&lines);
	if (r->outcome == REPAIR_NEEDLESS)
		puts("the store has no faults, and needs no repair");
	else if (r->outcome == REPAIR_FINISHED)
		puts("finished a repair that was interrupted");
	else
		printf("%s %" PRIu64 " events in %" PRIu64 " streams%s\n",
		    r->outcome == REPAIR_DONE ? "repaired: the store has"
					      : "a repair keeps",
		    r->events, r->streams, loss);
	if (r->aside[0] != '\0')
		printf("The damaged files and this report are in "
		       "%s/" DATA_SET_ASIDE_FOLDER "/%s.\nStart the node. Once "
		       "all is well, run `rillctl set-aside %s --remove "
		       "--force`.\n",
		    r->conf->data, r->aside, r->aside);
}

int
ctl_repair(const struct ctl_args *args)
{
	const char *key =
	    args->key != NULL ? args->key : args->conf->backup_key_file;
	struct repair_progress progress = {0};
	struct repair r = {.conf = args->conf,
	    .backups = args->words,
	    .key_file = key != NULL && key[0] != '\0' ? key : NULL,
	    .is_dry_run = args->dry_run,
	    .is_forced = args->force,
	    .on_progress = show_repair,
	    .arg = &progress};
	const enum err e = repair_run(&r);
	int status = EX_OK;

	ctl_progress_end(&progress.bar);
	if (e != ERR_OK)
		status = ctl_text_fail(ctl_backup_exit(e), "%s", r.why);
	else if (args->json)
		print_repair_json(&r);
	else
		print_repair_text(&r);
	if (e == ERR_OK && r.outcome == REPAIR_DONE &&
	    ctl_audit_is_wanted(args))
		audit_spool_add(r.conf->data, "StoreRepaired", ctl_audit_user(),
		    json_pack("{s:s, s:b}", "command", "repair", "hasLosses",
			repair_report_has_loss(&r.report)));
	fflush(stdout);
	if (e == ERR_OK && r.outcome == REPAIR_TRIED && !args->dry_run)
		status = ctl_text_fail(EX_DATAERR,
		    "nothing was changed. Name a backup that has what is lost, "
		    "as in `rillctl repair FOLDER`, or add --force to give it "
		    "up");
	repair_report_fini(&r.report);
	return status;
}
