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

/*
 * Answer that the master must be asked: 307 to the same path and query, as
 * they were sent, at the master's URL.  503 while no master is known, and in
 * the moment in which this node becomes it.
 */
void redirect_to_master(struct request *);

#endif
