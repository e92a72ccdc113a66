/*
 * s3_client - signed requests to a bucket, with retries and redirects.
 */
#ifndef LIB_BUCKET_S3_CLIENT_H
#define LIB_BUCKET_S3_CLIENT_H

#include "lib/bucket/aws_credentials.h"
#include "lib/bucket/http_call.h"

/* A bucket's state. */
struct s3_client {
	char *name;
	char *prefix;   /* of all keys: empty, or with a final slash */
	char *endpoint; /* NULL: AWS */
	char *region;
	char *sse, *kms_key_id; /* NULL: as the bucket has it by default */
	struct http_session session;
	struct aws_credentials credentials;
	struct buf response;
};

/* As bucket_open() and bucket_close(). */
enum err s3_client_open(struct bucket *);
void s3_client_close(void *client);

struct s3_request {
	const char *method;
	const char *key; /* below the prefix; NULL: the bucket itself */
	/* Sorted and encoded, since libcurl before 8.3 signs it as it is. */
	struct slice query;
	struct slice body;
	const char *condition; /* as for bucket_put() */
	const char *range;     /* the value of that header; or NULL */
	struct buf *response;  /* NULL: the client's own */
	const char *root;      /* of the XML that it must be; or NULL */
	xmlDoc *document;      /* out: that XML, for xmlFreeDoc() */
	bool is_proven; /* out, of a PUT: the response is that for this body */
	long status;    /* out */
};

/* That of the last response, without quotes, and borrowed; it may be empty. */
struct slice s3_client_etag(const struct s3_client *);

/*
 * The errors of bucket.h.  ERR_NO_EVENT: no such key.  ERR_TAKEN: the condition
 * does not hold.  ERR_UNSUPPORTED: the server lacks this call.  ERR_PAST_END:
 * the object ends before the range.
 */
enum err s3_client_send(struct bucket *, struct s3_request *);

#endif
