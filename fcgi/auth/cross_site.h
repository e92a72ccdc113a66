/*
 * cross_site - whether a browser sends a request for another site's page.
 *
 * A node without sign-in trusts whoever can reach it.  Any web page can reach
 * it through its visitor's browser, and must not share in that trust.
 */
#ifndef FCGI_AUTH_CROSS_SITE_H
#define FCGI_AUTH_CROSS_SITE_H

#include <stdbool.h>

struct request;

/* Also true if the host name could be that page's own: see host.h. */
bool cross_site_detected(const struct request *);

#endif
