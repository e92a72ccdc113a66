#include "config.h"

#include <sys/param.h>

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/append/admission.h"
#include "lib/config/conf.h"
#include "store/access/access.h"
#include "store/process/transaction.h"
#include "store/read/stream.h"

/* KurrentDB decodes messages of 16 MiB, however low its limits are set. */
#define MIN_MESSAGE ((size_t)17 << 20)

static size_t
limit_for(const struct request *r, size_t setting, size_t by_default)
{
	return r->has_default_limits ? MAX(setting, by_default) : setting;
}

size_t
admission_max_event(const struct request *r)
{
	return limit_for(r, r->server->conf->max_event_bytes, CONF_EVENT_BYTES);
}

size_t
admission_max_append(const struct request *r)
{
	return limit_for(
	    r, r->server->conf->max_append_bytes, CONF_APPEND_BYTES);
}

size_t
admission_max_message(const struct conf *c)
{
	size_t n = c->max_append_bytes + c->max_append_bytes / 2;

	return MAX(n, MIN_MESSAGE);
}

struct access_check {
	const struct identity *who;
	struct slice stream;
};

/* A transaction_f. */
static enum err
check_right(struct txn *tx, void *arg)
{
	const struct access_check *q = arg;
	struct access_subject subject = {.name = q->stream};
	struct stream s;
	enum err e = stream_lookup(tx, q->stream, &s);

	if (e != ERR_OK && e != ERR_NO_STREAM && e != ERR_DELETED)
		return e;
	subject.acl = name_is_meta(q->stream) ? s.base.acl : s.settings.acl;
	return access_check(tx, &subject, q->who, ACCESS_WRITE);
}

bool
admission_is_denied(struct request *r, struct slice stream)
{
	struct access_check q = {r->who, stream};

	return transaction_read(r->server->store, check_right, &q) ==
	       ERR_DENIED;
}
