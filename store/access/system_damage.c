#include "config.h"

#include <stdatomic.h>

#include "lib/clock.h"
#include "lib/logging/log.h"
#include "store/access/defaults.h"
#include "store/access/policies.h"
#include "store/access/system_damage.h"
#include "store/events/name.h"

#define REPEAT_MS 10000
#define SLOTS     64

/* Every request meets the damage, but one stream must not drown out another. */
static bool
is_due(struct slice stream)
{
	static _Atomic uint64_t logged[SLOTS];
	const uint64_t hash = slice_hash(stream),
		       mark = hash + (uint64_t)(clock_mono_ms() / REPEAT_MS);

	return atomic_exchange(&logged[hash % SLOTS], mark) != mark;
}

static const char *
remedy_for(struct slice stream)
{
	if (slice_is(stream, DEFAULTS_STREAM))
		return "write all settings again, with `rillctl append "
		       "'" DEFAULTS_STREAM "' FILE --user admin`";
	if (slice_is(stream, POLICIES_STREAM))
		return "write the policy again, with `rillctl append "
		       "'" POLICIES_STREAM "' FILE --type '" POLICIES_TYPE
		       "' --user admin`";
	if (slice_is(stream, POLICIES_MODE_STREAM))
		return "turn policies on or off again, with `rillctl append "
		       "'" POLICIES_MODE_STREAM
		       "' FILE --type '" POLICIES_MODE_TYPE "' --user admin`";
	if (slice_is(stream, NAME_OF_ACCOUNTS "admin"))
		return "run `rillctl user passwd admin` on the node";
	if (name_is_account(stream))
		return "create the account again, with `rillctl user add LOGIN "
		       "--group GROUP`";
	if (slice_starts(stream, NAME_OF_STATES) &&
	    !slice_starts(stream, NAME_OF_STATES "$"))
		return "reset its projection, with `rillctl projections reset "
		       "NAME --user admin`";
	return "run `rillctl delete STREAM --user admin`, and then create "
	       "again what it defined";
}

enum err
system_damage_check(struct slice stream, enum err e)
{
	char quoted[LOG_QUOTE_SIZE];

	if (e != ERR_CORRUPT && e != ERR_IO)
		return e;
	if (is_due(stream))
		log_error("store",
		    "an event of %s is damaged, so whatever depends on it "
		    "fails: %s; or stop the node and run `rillctl repair`",
		    slice_starts(stream, NAME_OF_STATES)
			? log_quote_data(quoted, stream)
			: log_quote(quoted, stream),
		    remedy_for(stream));
	return ERR_CORRUPT;
}
