/*
 * aws_credentials - finding credentials where AWS's tools look, in this order:
 *
 *   1. AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
 *   2. AWS_ROLE_ARN and AWS_WEB_IDENTITY_TOKEN_FILE: a service account's role
 *   3. the profile: a role to assume, or keys
 *   4. AWS_CONTAINER_CREDENTIALS_*: an ECS task's role, or EKS Pod Identity
 *   5. an EC2 instance's role, by IMDSv2
 *
 * The first source that is configured decides, even if it fails.
 */
#ifndef LIB_BUCKET_AWS_CREDENTIALS_H
#define LIB_BUCKET_AWS_CREDENTIALS_H

#include <stdint.h>

#include "lib/bucket/bucket.h"

/* All zero at first. */
struct aws_credentials {
	char key_id[256], secret[256];
	char token[8192];   /* empty: none */
	int64_t refresh_ms; /* by clock_boot_ms(); 0: at the next call */
	int64_t expires;    /* in ticks; 0: they do not */
};

/*
 * Make sure that they are current.  Those that cannot be refreshed stay until
 * they expire.  The errors of bucket.h.
 */
enum err aws_credentials_refresh(
    struct aws_credentials *, struct bucket *, const char *region);

/* "amazonaws.com", or what the region has instead. */
const char *aws_domain(const char *region);

#endif
