/*
 * description - the document that says what a stream can be asked for.
 *
 * It is sent only to who asks for its type by name; see
 * fcgi/openapi.json.
 */
#ifndef FCGI_HTTP_FORMATS_DESCRIPTION_H
#define FCGI_HTTP_FORMATS_DESCRIPTION_H

#include "lib/slice.h"

struct request;

/* Answer with it; the stream need not be there. */
void description_serve(struct request *, struct slice stream);

#endif
