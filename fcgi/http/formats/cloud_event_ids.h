/*
 * cloud_event_ids - CloudEvents of different sources that have the same id.
 *
 * The store knows an event by one GUID, see cloud_event.h.  If another event
 * has it, the append is refused, or counts as a retry.
 */
#ifndef FCGI_HTTP_FORMATS_CLOUD_EVENT_IDS_H
#define FCGI_HTTP_FORMATS_CLOUD_EVENT_IDS_H

#include "lib/err.h"

struct request;

/*
 * Call with the result of appending CloudEvents, r->pending->append.  If some
 * had id conflicts, give those their second GUIDs and append again.  Returns
 * the final result.
 */
enum err cloud_event_ids_resolve(struct request *, enum err);

#endif
