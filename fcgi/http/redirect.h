/*
 * redirect - requests that are to be made elsewhere.
 */
#ifndef FCGI_HTTP_REDIRECT_H
#define FCGI_HTTP_REDIRECT_H

struct request;

/*
 * Begin a 307 with this body, which clients know from the reference; a header
 * says what it means, for who does not follow it.  The address comes next,
 * behind the reply's headers, and CRLF.
 */
void redirect_begin(struct request *, const char *body);

/* Answer 307, to the same path without its last slash. */
void redirect_without_slash(struct request *);

/* Answer 307, to the same path and query at the URL of another node. */
void redirect_to_node(struct request *, const char *url);

#endif
