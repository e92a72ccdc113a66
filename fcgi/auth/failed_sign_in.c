#include "config.h"

#include <jansson.h>

#include "fcgi/auth/failed_sign_in.h"
#include "fcgi/server/client_address.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/mutex.h"
#include "lib/rate.h"
#include "store/audit/spool.h"
#include "store/process/stats/tally.h"
#include "store/process/store.h"

static struct {
	struct mutex mutex;
	struct rate_limit limit;
	json_t *records; /* an array of their details, or NULL */
	json_int_t omitted;
	int64_t omitted_since_ms;
} pending = {.mutex = {.lock = PTHREAD_MUTEX_INITIALIZER},
    .limit = {.burst = FAILED_SIGN_IN_BURST,
	.interval_ms = FAILED_SIGN_IN_INTERVAL_MS}};

static bool
admit_record(void)
{
	const int64_t now = clock_mono_ms();
	bool is_admitted;

	mutex_lock(&pending.mutex);
	is_admitted = json_array_size(pending.records) < FAILED_SIGN_IN_BURST &&
		      rate_limit_admit(&pending.limit, now);
	if (!is_admitted && pending.omitted++ == 0)
		pending.omitted_since_ms = now;
	mutex_unlock(&pending.mutex);
	return is_admitted;
}

/* An unknown login may be a password that was typed into the wrong field. */
static json_t *
describe_failure(const struct request *r, const struct failed_sign_in *f)
{
	char from[ADDRESS_TEXT_SIZE], at[CLOCK_TEXT_SIZE];
	struct account *a = NULL;
	struct address address;
	json_t *login = NULL;

	if (f->login.n > 0 &&
	    account_read(&a, r->server->store, f->login) == ERR_OK)
		login = json_stringn(f->login.p, f->login.n);
	account_free(&a);
	client_address(r, &address);
	address_print(from, &address);
	clock_print(at, clock_now_ticks());
	return json_pack("{ss so* ss* ss ss}", "method", f->method, "account",
	    login, "reason", f->reason, "address", from, "time", at);
}

void
failed_sign_in_record(const struct request *r, const struct failed_sign_in *f)
{
	json_t *details;

	tally_add(store_tally(r->server->store), TALLY_FAILED_LOGINS, 1);
	if (!r->server->conf->audit || !admit_record())
		return;
	details = describe_failure(r, f);
	mutex_lock(&pending.mutex);
	if (pending.records == NULL)
		pending.records = json_array();
	json_array_append_new(pending.records, details);
	mutex_unlock(&pending.mutex);
}

void
failed_sign_in_flush(const char *data, bool is_last)
{
	json_t *records, *details;
	json_int_t omitted = 0;
	size_t i;

	mutex_lock(&pending.mutex);
	records = pending.records;
	pending.records = NULL;
	if (is_last || clock_mono_ms() - pending.omitted_since_ms >=
			   FAILED_SIGN_IN_INTERVAL_MS) {
		omitted = pending.omitted;
		pending.omitted = 0;
	}
	mutex_unlock(&pending.mutex);
	for (i = 0; (details = json_array_get(records, i)) != NULL; i++)
		audit_spool_add(
		    data, "SignInFailed", slice("", 0), json_incref(details));
	json_decref(records);
	if (omitted > 0)
		audit_spool_add(data, "MoreSignInsFailed", slice("", 0),
		    json_pack("{sI}", "count", omitted));
}
