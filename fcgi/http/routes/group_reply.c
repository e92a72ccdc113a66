#include "config.h"

#include <stdio.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/errors.h"
#include "fcgi/http/options.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/group_reply.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/consistent_read.h"
#include "fcgi/service/groups.h"
#include "lib/array_size.h"
#include "lib/config/conf.h"
#include "lib/identity.h"
#include "lib/logging/log.h"
#include "store/access/access.h"
#include "store/groups/task.h"
#include "store/process/transaction.h"

/* A transaction_f. */
static enum err
check_settings(struct txn *tx, void *request)
{
	const struct request *r = request;

	return access_check_settings(tx, r->who);
}

/* By HTTP, being in $ops is enough only under KurrentDB's rules. */
static enum err
check_manager(struct request *r)
{
	if (!identity_is_operator(r->who) || identity_is_admin(r->who) ||
	    r->server->conf->permissions == CONF_PERMISSIONS_KURRENTDB ||
	    r->as_kurrentdb)
		return ERR_OK;
	return transaction_read(r->server->store, check_settings, r);
}

enum err
group_reply_run(struct request *r, struct task *t)
{
	enum err e = task_is_management(t->kind) ? check_manager(r) : ERR_OK;

	t->stream = r->args[0];
	t->name = r->args[1];
	return e == ERR_OK ? groups_run(r, t) : e;
}

struct group_doc
group_reply_document(struct request *r)
{
	r->http->content_type = media_content_type(r->http->wanted);
	return (struct group_doc){.out = http_json_body(r),
	    .base = buf_slice(&r->base),
	    .is_xml = r->http->wanted.type == MEDIA_TEXT_XML};
}

/* The results of a command that Event Store answers with a document. */
static const struct {
	enum err from, err;
	const char *result, *why;
} outcomes[] = {
    {ERR_OK, ERR_OK, "Success", "%s"},
    {ERR_NO_EVENT, ERR_NO_GROUP, "DoesNotExist", "Group %s does not exist."},
    {ERR_TAKEN, ERR_GROUP_EXISTS, "AlreadyExists", "Group %s already exists."},
    {ERR_DENIED, ERR_DENIED, "AccessDenied",
	"Managing group %s requires permission to write to $settings."},
};

void
group_reply_result(struct request *r, enum err e)
{
	char why[LOG_QUOTE_SIZE + 80], quoted[LOG_QUOTE_SIZE] = "";
	const size_t n = ARRAY_SIZE(outcomes);
	struct group_doc d;
	size_t i = 0;

	while (i < n && outcomes[i].from != e)
		i++;
	if (i == n) {
		group_reply_error(r, e);
		http_report(r); /* before the caller adds headers */
		return;
	}
	caching_never(r);
	d = group_reply_document(r);
	if (e != ERR_OK) {
		fail_with(r, outcomes[i].err);
		http_report_status(r);
		log_quote(quoted, r->args[1]);
	}
	snprintf(why, sizeof(why), outcomes[i].why, quoted);
	group_doc_result(&d, outcomes[i].result, why);
}

void
group_reply_error(struct request *r, enum err e)
{
	char stream[LOG_QUOTE_SIZE], group[LOG_QUOTE_SIZE];

	if (e == ERR_GROUP_SETTINGS)
		fail_because(r, ERR_INVALID,
		    "\"startFrom\" is beyond the end of $all, or was lost by a "
		    "restore. Use -1 for new events only.");
	else if (e == ERR_NO_EVENT)
		fail_format(r, ERR_NO_GROUP,
		    "The stream %s has no such consumer group: %s.",
		    log_quote(stream, r->args[0]),
		    log_quote(group, r->args[1]));
	else
		read_fail(r, e);
}
