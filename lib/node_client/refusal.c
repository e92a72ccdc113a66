#include "config.h"

#include "lib/array_size.h"
#include "lib/node_client/http.h"
#include "lib/node_client/refusal.h"
#include "lib/terminal/text.h"

const char *
ctl_refusal_meaning(long status)
{
	switch (status) {
	case 401:
	case 403:
		return "access was denied";
	case 404:
		return "nothing was found there; check the URL";
	case 405:
		return "it does not support this request";
	case 408:
	case 504:
		return "the request timed out";
	case 409:
		return "the request conflicts with what exists";
	case 410:
		return "what you requested has been deleted";
	case 413:
	case 414:
	case 431:
		return "the request is too large";
	case 502:
		return "the web server cannot reach the node";
	case 503:
		return "it is unavailable at the moment";
	default:
		return status / 100 == 5 ? "the request failed; see its log"
					 : "it did not accept the request";
	}
}

/* A node starts with the name of the status, which adds nothing here. */
static const char *
skip_status(const char *why)
{
	static const char *const names[] = {"Bad Request. ", "Not Found. ",
	    "Conflict. ", "Unauthorized. ", "Deleted. ",
	    "Server Is Not Ready. "};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(names); i++)
		if (slice_starts(slice_str(why), names[i]))
			return why + strlen(names[i]);
	return why;
}

void
ctl_refusal_report(const struct ctl_call *call, const char *subject)
{
	if (call->why[0] == '\0')
		return;
	if (subject != NULL && call->status / 100 == 4)
		ctl_text_fail(0, "%s: %s", subject, skip_status(call->why));
	else
		ctl_text_complain(skip_status(call->why));
}
