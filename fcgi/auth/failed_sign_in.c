#include "config.h"

#include <jansson.h>

#include "fcgi/auth/failed_sign_in.h"
#include "fcgi/server/client_address.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/mutex.h"
#include "store/audit/quota.h"
#include "store/audit/spool.h"
#include "store/process/stats/tally.h"
#include "store/process/store.h"

static struct audit_quota quota = {.burst = 10,
    .max_kinds = 64,
    .max_kinds_per_client = 8,
    .mutex = {.lock = PTHREAD_MUTEX_INITIALIZER}};

static struct {
	struct mutex mutex;
	json_t *records; /* an array of their details, or NULL */
} pending = {.mutex = {.lock = PTHREAD_MUTEX_INITIALIZER}};

/*
 * A client cannot make up any of this.  An unknown login may be a password that
 * was typed into the wrong field.
 */
static json_t *
describe_failure(const struct request *r, const struct failed_sign_in *f)
{
	struct account *a = NULL;
	json_t *login = NULL;

	if (f->login.n > 0 &&
	    account_read(&a, r->server->store, f->login) == ERR_OK)
		login = json_stringn(f->login.p, f->login.n);
	account_free(&a);
	return json_pack("{ss so* ss*}", "method", f->method, "account", login,
	    "reason", f->reason);
}

/* The details of its record.  NULL: it is only counted. */
static json_t *
admit_failure(const struct request *r, const struct failed_sign_in *f)
{
	json_t *failure = describe_failure(r, f), *details = json_copy(failure);
	char from[ADDRESS_TEXT_SIZE];
	struct audit_claim claim = {.kind = details, .broader = failure};
	struct address address, network;
	bool is_admitted;

	client_address(r, &address);
	address_print(from, &address);
	network = address_network(&address);
	claim.client = slice(network.b, sizeof(network.b));
	json_object_set_new(details, "address", json_string(from));
	is_admitted = audit_quota_admit(&quota, &claim, clock_mono_ms());
	json_decref(failure);
	if (is_admitted)
		return details;
	json_decref(details);
	return NULL;
}

void
failed_sign_in_record(const struct request *r, const struct failed_sign_in *f)
{
	char at[CLOCK_TEXT_SIZE];
	json_t *details;

	tally_add(store_tally(r->server->store), TALLY_FAILED_LOGINS, 1);
	if (!r->server->conf->audit || (details = admit_failure(r, f)) == NULL)
		return;
	clock_print(at, clock_now_ticks());
	json_object_set_new(details, "time", json_string(at));
	mutex_lock(&pending.mutex);
	if (pending.records == NULL)
		pending.records = json_array();
	json_array_append_new(pending.records, details);
	mutex_unlock(&pending.mutex);
}

/* The array is dropped. */
static void
spool_all(const char *data, const char *action, json_t *records)
{
	json_t *details;
	size_t i;

	for (i = 0; (details = json_array_get(records, i)) != NULL; i++)
		audit_spool_add(
		    data, action, slice("", 0), json_incref(details));
	json_decref(records);
}

void
failed_sign_in_flush(const char *data, bool is_last)
{
	json_t *records;

	mutex_lock(&pending.mutex);
	records = pending.records;
	pending.records = NULL;
	mutex_unlock(&pending.mutex);
	spool_all(data, "SignInFailed", records);
	spool_all(data, "MoreSignInsFailed",
	    audit_quota_collect(&quota, is_last ? INT64_MAX : clock_mono_ms()));
}
