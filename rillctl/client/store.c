#include "config.h"

#include <errno.h>
#include <string.h>

#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/lease.h"
#include "lib/terminal/text.h"
#include "rillctl/client/store.h"
#include "store/process/custody.h"
#include "store/process/ipc/control.h"
#include "store/process/store.h"

#define LOOK_AGAIN_MS 20

bool
ctl_store_is_in_reach(const struct conf *conf)
{
	if (lease_is_held_elsewhere(conf->data))
		return ctl_text_fail(false, LEASE_HELD_ELSEWHERE);
	return !control_is_out_of_reach(conf->data) ||
	       ctl_text_fail(false, CONTROL_OUT_OF_REACH);
}

bool
ctl_store_has_agent(const struct conf *conf)
{
	struct custody *c;
	bool alive;

	if (!ctl_store_is_in_reach(conf))
		return false;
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

/* The agent lets others in a moment before it listens, so it is asked again. */
enum err
ctl_store_hold(
    struct control_hold **out, const struct conf *conf, const char *what)
{
	int64_t deadline = clock_mono_ms() + CTL_STORE_TIMEOUT_MS;
	char why[CONTROL_WHY_SIZE];
	enum err e;

	if (!ctl_store_has_agent(conf))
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
	struct store_options o = {.program = "rillctl",
	    .conf = conf,
	    .patience_ms = CTL_STORE_TIMEOUT_MS};

	return store_open(out, &o);
}
