#include "config.h"

#include <inttypes.h>
#include <sys/param.h>

#include "launcher/console.h"
#include "launcher/plan.h"
#include "launcher/resources.h"
#include "launcher/settings/sources.h"
#include "lib/cgroup.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/json/object.h"
#include "lib/memory_limit.h"

#define MIN_THREADS      4
#define TASKS_PER_THREAD 2 /* a worker has runners beside its threads */

/* Below this, Node.js gets one thread for each of its pools. */
#define AMPLE_TASKS 256

struct requirement {
	uint64_t mib, tasks;
};

/* docs/sizing.md has these.  They leave room for a probe and rillctl. */
static const struct requirement for_node = {96, 60}, for_worker = {32, 24},
				for_projector = {32, 20},
				for_cluster = {64, 40}, for_backup = {64, 16};

static void
add_requirement(struct requirement *sum, const struct requirement *r, int times)
{
	sum->mib += r->mib * (uint64_t)times;
	sum->tasks += r->tasks * (uint64_t)times;
}

static struct requirement
find_minimum(const struct plan *p)
{
	struct requirement sum = for_node;

	add_requirement(&sum, &for_worker, p->workers - 1);
	add_requirement(&sum, &for_projector,
	    p->wants_projector && p->programs.projector != NULL &&
		p->programs.nodejs != NULL);
	add_requirement(&sum, &for_cluster, plan_has_cluster(p));
	add_requirement(&sum, &for_backup,
	    json_object_get(p->settings, "backup_url") != NULL);
	return sum;
}

/* Half of the spare tasks are left to projections, connectors and long jobs. */
static void
fit_threads(struct plan *p, uint64_t needed)
{
	const uint64_t limit = cgroup_read("", CGROUP_TASKS);
	const uint64_t each = TASKS_PER_THREAD * (uint64_t)p->workers;
	const int64_t given = object_int(p->settings, "threads");
	uint64_t threads;

	if (given > MIN_THREADS)
		needed += (uint64_t)(given - MIN_THREADS) * each;
	if (limit < needed)
		console_die(
		    "this node needs %" PRIu64
		    " tasks (processes and threads), but is limited to %" PRIu64
		    "; raise --pids-limit or TasksMax=",
		    needed, limit);
	p->has_few_tasks = limit < AMPLE_TASKS;
	threads = MIN_THREADS + (limit - needed) / 2 / each;
	if (given != 0 || threads >= CONF_THREADS)
		return;
	plan_default(p, "threads", json_integer((json_int_t)threads));
	sources_note(p, "threads", "task limit");
	console_print("the limit of %" PRIu64 " tasks leaves %" PRIu64
		      " threads for each worker",
	    limit, threads);
}

void
resources_fit(struct plan *p)
{
	const struct requirement minimum = find_minimum(p);
	const uint64_t mib = cgroup_read("", CGROUP_MEMORY) >> 20;

	if (mib < minimum.mib)
		console_die("this node needs %" PRIu64
			    " MiB of memory, but is limited to %" PRIu64
			    " MiB; raise --memory, resources.limits.memory or "
			    "MemoryMax=",
		    minimum.mib, mib);
	fit_threads(p, minimum.tasks);
}

void
resources_report_kills(struct oom_watch *w)
{
	const uint64_t kills = cgroup_read("", CGROUP_OOM_KILLS);

	if (w->checked_ms != 0 && kills != CGROUP_UNLIMITED && kills > w->kills)
		console_error(
		    "out of memory: the kernel has killed a process in this "
		    "node's control group, which may use %" PRIu64
		    " MiB; raise that limit, or lower cache_mb and "
		    "max_input_mb",
		    memory_limit() >> 20);
	*w = (struct oom_watch){clock_mono_ms(), kills};
}
