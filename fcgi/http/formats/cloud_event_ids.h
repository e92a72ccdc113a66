/*
 * cloud_event_ids - CloudEvents of different sources that have the same id.
 *
 * The store knows an event by one GUID, see fcgi/http/formats/cloud_event.h. If
 * another event has it, the append is refused, or counts as a repeat.
 */
#ifndef FCGI_HTTP_FORMATS_CLOUD_EVENT_IDS_H
#define FCGI_HTTP_FORMATS_CLOUD_EVENT_IDS_H

#include "lib/err.h"

struct request;

/*
 * For what came of a request's append, r->pending->append, of CloudEvents: if
 * some of them only seemed to be known, give these their second GUIDs and
 * append again.  Returns what came of it in the end.
 */
enum err cloud_event_ids_resolve(struct request *, enum err);

#endif
