/*
 * s3_redirect - where a signed request may follow a redirect.
 *
 * It carries events and a session's token, so it stays with the server that the
 * user named: on its host, on a host below that name, or within AWS.  It never
 * goes from HTTPS to HTTP.
 */
#ifndef LIB_BUCKET_S3_REDIRECT_H
#define LIB_BUCKET_S3_REDIRECT_H

/*
 * The location without its query, encoded as signatures need it, for the caller
 * to free.  Both URLs are absolute.  NULL: the request must not go there.
 */
char *s3_redirect_follow(const char *from, const char *location);

#endif
