/*
 * aws_signature - AWS's Signature Version 4, for the headers of one request.
 *
 * libcurl has one too.  That of Debian 12 misorders a header whose name begins
 * with another's, as a KMS key's does, and that of Debian 13 a plus sign.
 */
#ifndef LIB_BUCKET_AWS_SIGNATURE_H
#define LIB_BUCKET_AWS_SIGNATURE_H

#include <time.h>

#include "lib/bucket/http_call.h"

/*
 * Add Authorization to a call that has a signer, and the headers that it
 * depends on.  It covers all that the call has, as of a time.  The URL's path
 * must be encoded, and its query also sorted.  The errors of a buf.
 */
enum err aws_signature_add(struct http_call *, time_t);

#endif
