/*
 * append_list - the document of a request that appends to several streams.
 *
 * fcgi/openapi.json has its members.
 */
#ifndef FCGI_HTTP_FORMATS_APPEND_LIST_H
#define FCGI_HTTP_FORMATS_APPEND_LIST_H

#include "fcgi/service/pending_write.h"

/*
 * Read the document.  The events go into the body, which must stay as it is for
 * as long as the appends are used; the text need not.
 * ERR_INVALID, ERR_TOO_LARGE: the events' title and why say more.
 * ERR_NO_MEMORY.
 */
enum err append_list_read(
    struct append_list *, struct new_events *, struct slice text);

#endif
