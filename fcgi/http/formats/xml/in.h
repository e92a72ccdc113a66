/*
 * in - the events in a request's body that is XML.
 *
 * What an element means in JSON is said in tree.h.
 */
#ifndef FCGI_HTTP_FORMATS_XML_IN_H
#define FCGI_HTTP_FORMATS_XML_IN_H

#include "fcgi/http/formats/append_body.h"
#include "lib/err.h"
#include "lib/slice.h"

/*
 * Read what body_read_batch() reads, from XML.  Each child of the root is an
 * event, with children eventId, eventType, data and metadata, in capitals or
 * not and in any namespace.  Others are ignored, and of several with the same
 * name the last counts.  Data or metadata that has only text is text; with
 * elements or attributes it becomes JSON.
 * ERR_INVALID, ERR_TOO_LARGE: reason and why say more.  ERR_NO_MEMORY.
 */
enum err xml_in_read_batch(struct new_events *, struct slice text);

#endif
