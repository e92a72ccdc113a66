/*
 * html - a small page that leads a person to the web UI.
 *
 * It is what a browser gets for a feed or an event.
 */
#ifndef FCGI_HTTP_FORMATS_HTML_H
#define FCGI_HTTP_FORMATS_HTML_H

#include "lib/buf.h"

/* base: of the node; path: of what the UI shows, escaped, from its slash. */
void html_print(
    struct buf *, struct slice title, struct slice base, struct slice path);

#endif
