#include "config.h"

#include <sysexits.h>
#include <unistd.h>

#include "cluster-agent/jobs/reclaimer.h"
#include "cluster-agent/jobs/store_renewal.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/log.h"
#include "store/bdb/env.h"
#include "store/bdb/env_log.h"
#include "store/maintenance/checkpoint_keeper.h"
#include "store/process/custody.h"
#include "store/process/role.h"
#include "store/process/store.h"

#define LEAVE_MS 2000 /* for workers to finish what they do, and leave */
#define LOOK_MS  1

/* One that has died keeps its slot, so the custodian notices it. */
static enum err
await_workers(struct custody *custody)
{
	const int64_t deadline = clock_mono_ms() + LEAVE_MS;
	struct custody_member m;

	while (custody_members(custody, &m, 1) > 0) {
		if (clock_mono_ms() >= deadline)
			return ERR_BUSY;
		clock_sleep_ms(LOOK_MS);
	}
	return custody_seize(custody, LEAVE_MS);
}

static enum err
reopen_alone(const struct store_renewal *r)
{
	const struct env_options o = {.dir = r->conf->data,
	    .cache_bytes = (size_t)r->conf->cache_mb << 20,
	    .recover = true,
	    .sync = r->conf->durability == CONF_DISK};
	struct role *role = store_role(r->store);
	const int64_t start = clock_mono_ms();
	enum err e;

	role_note_reopening(role, true);
	custody_dismiss(r->custody);
	if ((e = await_workers(r->custody)) == ERR_OK)
		e = env_reopen(r->env, &o);
	if (e == ERR_RECOVERY || custody_admit(r->custody) != ERR_OK) {
		log_error("purge", "the store could not be opened again, and "
				   "will be recovered");
		role_note_reopening(role, false);
		_exit(EX_TEMPFAIL);
	}
	role_note_reopening(role, false);
	log_info("purge", "the store was closed for %lld ms",
	    (long long)(clock_mono_ms() - start));
	return e;
}

/*
 * The log is renewed twice.  The first time keeps a backup from continuing
 * across the new files, also after a crash, and leaves little for the
 * checkpoint in the pause.  The second removes images of the old files' pages.
 */
static enum err
renew(void *arg)
{
	const struct store_renewal *r = arg;
	enum err e;

	if ((e = env_renew_log(r->env)) != ERR_OK ||
	    (e = reopen_alone(r)) != ERR_OK)
		return e;
	return env_renew_log(r->env);
}

static enum err
renew_unless_held(void *arg)
{
	const struct store_renewal *r = arg;

	return keeper_run_unless_held(r->keeper, renew, arg);
}

enum err
store_renewal_run(struct store_renewal *r)
{
	if (!store_vouched(r->store))
		return ERR_UNAVAILABLE;
	return reclaimer_pause(r->reclaimer, renew_unless_held, r);
}
