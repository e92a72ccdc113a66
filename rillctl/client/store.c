#include "config.h"

#include <errno.h>
#include <string.h>

#include "lib/clock.h"
#include "lib/config/conf.h"
#include "rillctl/client/store.h"
#include "rillctl/terminal/text.h"
#include "store/bdb/regions.h"
#include "store/process/custody.h"
#include "store/process/ipc/control.h"
#include "store/process/store.h"

#define PATIENCE_MS   10000
#define LOOK_AGAIN_MS 20

bool
ctl_store_has_agent(const struct conf *conf)
{
	struct custody *c;
	bool alive;

	if (custody_open(&c, conf->data) != ERR_OK)
		return ctl_text_fail(
		    false, "%s: %s", conf->data, strerror(errno));
	alive = custody_agent_alive(c);
	custody_close(&c);
	if (!alive)
		ctl_text_fail(0,
		    "no agent is running for %s; start the node first",
		    conf->data);
	return alive;
}

/*
 * A process that cannot reach the shared memory has the agent restart with
 * files in its place.  That would end a hold, so it must happen first.
 */
static enum err
reach_regions(const struct conf *conf)
{
	struct store *st;
	enum err e;

	if (!regions_are_out_of_reach(conf->data))
		return ERR_OK;
	if ((e = ctl_store_open(&st, conf)) == ERR_OK) {
		e = store_await(st, store_deadline(st));
		store_close(&st);
	}
	if (e != ERR_OK)
		ctl_text_fail(0, "%s", err_text(e));
	return e;
}

/* The agent lets others in a moment before it listens, so it is asked again. */
enum err
ctl_store_hold(
    struct control_hold **out, const struct conf *conf, const char *what)
{
	int64_t deadline = clock_mono_ms() + PATIENCE_MS;
	char why[CONTROL_WHY_SIZE];
	enum err e;

	if (!ctl_store_has_agent(conf) || reach_regions(conf) != ERR_OK)
		return ERR_UNAVAILABLE;
	while (
	    (e = control_hold(out, conf->data, what, why)) == ERR_UNAVAILABLE &&
	    clock_mono_ms() < deadline)
		clock_sleep_ms(LOOK_AGAIN_MS);
	if (e != ERR_OK)
		ctl_text_fail(0, "%s", why);
	return e;
}

enum err
ctl_store_open(struct store **out, const struct conf *conf)
{
	struct store_options o = {
	    .program = "rillctl", .conf = conf, .patience_ms = PATIENCE_MS};

	return store_open(out, &o);
}
