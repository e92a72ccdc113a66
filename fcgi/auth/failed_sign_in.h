/*
 * failed_sign_in - counting failed sign-ins, and recording them in the audit
 * log.
 *
 * Anybody can cause them, so a worker has a quota (store/audit/quota.h) for
 * each method, account, reason and address.
 */
#ifndef FCGI_AUTH_FAILED_SIGN_IN_H
#define FCGI_AUTH_FAILED_SIGN_IN_H

#include <stdbool.h>

#include "lib/slice.h"

struct request;

struct failed_sign_in {
	const char *method; /* "password", "certificate" or "token" */
	const char *reason; /* static, or NULL */
	struct slice login; /* recorded only if it is an account's */
};

void failed_sign_in_record(
    const struct request *, const struct failed_sign_in *);

/*
 * Move the records to the spool of a data folder (store/audit/spool.h).  The
 * counts of the others follow once per interval, and in the last call.
 */
void failed_sign_in_flush(const char *data, bool is_last);

#endif
