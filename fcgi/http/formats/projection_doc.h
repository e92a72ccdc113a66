/*
 * projection_doc - a projection's settings, as people send them.
 */
#ifndef FCGI_HTTP_FORMATS_PROJECTION_DOC_H
#define FCGI_HTTP_FORMATS_PROJECTION_DOC_H

#include <stdbool.h>

#include "lib/slice.h"

struct buf;

/*
 * Whether settings, a JSON object, have a name that is misspelt; then *why gets
 * a sentence that says which was meant.
 */
bool projection_doc_has_typo(struct slice settings, struct buf *why);

#endif
