#include "config.h"

#include <inttypes.h>
#include <stdlib.h>

#include "cluster-agent/continuous_backup/standing_problems.h"
#include "lib/alloc.h"
#include "store/maintenance/continuous_backup/watch.h"
#include "store/problems/problems.h"

/* Both texts are freed.  The advice may be NULL. */
static void
add(struct problems *list, enum problem_kind kind, char *cause, char *advice)
{
	problems_add(list,
	    &(struct problem){
		.kind = kind, .cause = slice_str(cause), .advice = advice});
	free(cause);
	free(advice);
}

static char *
advise_choice(const struct standing *s)
{
	return xasprintf("If this store is the original, run `rillctl backup "
			 "choose %" PRIu64 "`. If it is a copy, start it with "
			 "--copy, or give it a \"backup_url\" of its own.",
	    s->number);
}

static void
add_sharing(struct problems *list, const struct standing *s)
{
	if (s->has_twin)
		add(list, PROBLEM_BACKUP_SHARED,
		    xstrdup("A clone of this data folder, or the folder itself "
			    "before a rollback, has a hold on this timeline. "
			    "Nothing is deleted meanwhile."),
		    xasprintf("If that copy is gone for good, run `rillctl "
			      "backup release-hold %" PRIu64 "`.",
			s->twin));
	else if (s->running != 0)
		add(list, PROBLEM_BACKUP_SHARED,
		    xasprintf(
			"Two stores are alive: this one is the main line, "
			"and a copy ships timeline %" PRIu64 ".",
			s->running),
		    NULL);
	else if (s->incomplete != 0)
		add(list, PROBLEM_BACKUP_SHARED,
		    xasprintf("Timeline %" PRIu64
			      " has commits that this store may lack, and "
			      "erasures may be among them.",
			s->incomplete),
		    xasprintf("`rillctl restore URL --timeline %" PRIu64
			      " --to FOLDER` saves them. Then run `rillctl "
			      "backup forget %" PRIu64 " --force`.",
			s->incomplete, s->incomplete));
}

void
standing_problems_add(struct problems *list, const struct standing *s)
{
	if (s->state == TIMELINE_SIDE)
		add(list, PROBLEM_BACKUP_NOT_MAIN,
		    xasprintf("Two stores share this backup: this one ships "
			      "timeline %" PRIu64
			      ", and the main line is timeline %" PRIu64 ".",
			s->number, s->main),
		    advise_choice(s));
	else if (s->disputing != 0)
		add(list, PROBLEM_BACKUP_NOT_MAIN,
		    xasprintf("The stores of timelines %" PRIu64 " and %" PRIu64
			      " both claim to be the original. This one ships "
			      "timeline %" PRIu64 ".",
			s->main, s->disputing, s->number),
		    advise_choice(s));
	else if (s->awaits_0_5)
		add(list, PROBLEM_BACKUP_NOT_MAIN,
		    xasprintf(
			"The store of timeline %" PRIu64
			" ran 0.5, and may still run. This one takes over "
			"once that has been silent for seven hours.",
			s->main),
		    advise_choice(s));
	else if (s->state == TIMELINE_MAIN)
		add_sharing(list, s);
}
