#include "config.h"

#include "fcgi/server/request.h"
#include "fcgi/service/members.h"
#include "fcgi/service/projections/engine_version.h"
#include "fcgi/service/projections/projections.h"
#include "store/projections/projection.h"

bool
engine_version_check(struct request *r, const struct projection_spec *w)
{
	if (w->engine_version == PROJECTION_ENGINE_1)
		return true;
	if (w->engine_version != PROJECTION_ENGINE_2)
		return fail_because(
		    r, ERR_INVALID, "The engine version must be 1 or 2.");
	if (w->tracks_emitted)
		return fail_because(r, ERR_INVALID,
		    "Tracking emitted streams is not supported with engine "
		    "version 2.");
	return members_check_release(
	    r, RELEASE_0_6, "create a projection of engine version 2");
}
