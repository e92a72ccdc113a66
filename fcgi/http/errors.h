/*
 * errors - from a request's failure to an HTTP status.
 */
#ifndef FCGI_HTTP_ERRORS_H
#define FCGI_HTTP_ERRORS_H

#include <stdbool.h>

#include "lib/err.h"

struct request;

int http_status_of(enum err);

/*
 * Turn the request's failure into the response, with its title and sentence as
 * the body.  Does nothing if there is none, or if it is already reported. This
 * happens by itself when the handler returns.
 */
void http_report(struct request *);

/* The same, but leave the body empty for a document that the caller prints. */
void http_report_status(struct request *);

/*
 * Refuse a request with a status that no error stands for.  The body is the
 * reason, which is static, and the sentence.  Returns false.
 */
bool http_refuse(
    struct request *, int status, const char *reason, const char *sentence);

#endif
