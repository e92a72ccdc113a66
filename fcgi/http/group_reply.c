#include "config.h"

#include <stdio.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/group_reply.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/read.h"
#include "store/base/log.h"
#include "store/node/role.h"
#include "store/node/run.h"
#include "store/node/store.h"
#include "store/node/submit.h"

enum err
managing_run(struct request *r, struct task *t)
{
	enum err e;

	t->stream = r->args[0];
	t->name = r->args[1];
	t->who = r->who;
	do
		e = submit_change(
		    r->server->store, &(struct change){.tasks = t});
	while (e == ERR_OK && t->goes_on);
	return e;
}

void
managing_settle(struct request *r, struct slice stream)
{
	struct task t = {.kind = TASK_SETTLE, .stream = stream};
	struct role_view view;

	if (!task_is_parked_stream(t.stream))
		return;
	role_look(store_role(r->server->store), &view);
	if (view.kind == ROLE_NONE)
		return; /* a reader does not wait for a master */
	/* If it fails, they come later. */
	submit_change(r->server->store, &(struct change){.tasks = &t});
	/* So that it shows what was parked, replayed or discarded just now. */
	if (view.kind == ROLE_REPLICA)
		run_await_end(r->server->store, t.acked);
}

struct subscription_doc
managing_document(struct request *r)
{
	r->reply.content_type = media_content_type(r->wanted);
	return (struct subscription_doc){.out = {.buf = &r->reply.body},
	    .base = buf_slice(&r->base),
	    .is_xml = r->wanted.type == MEDIA_TEXT_XML};
}

/* How the reference answers what comes of a command. */
static const struct {
	enum err err;
	int status;
	const char *reason, *result, *why;
} outcomes[] = {
    {ERR_OK, 200, "OK", "Success", "%s"},
    {ERR_NO_EVENT, 404, "Not Found", "DoesNotExist",
	"Group %s does not exist."},
    {ERR_TAKEN, 409, "Conflict", "AlreadyExists", "Group %s already exists."},
    {ERR_DENIED, 401, "Unauthorized", "AccessDenied",
	"Managing group %s requires permission to write to $settings."},
};

void
managing_reply(struct request *r, enum err e)
{
	char why[LOG_QUOTE_SIZE + 80], quoted[LOG_QUOTE_SIZE] = "";
	const size_t n = sizeof(outcomes) / sizeof(outcomes[0]);
	struct subscription_doc d;
	size_t i = 0;

	while (i < n && outcomes[i].err != e)
		i++;
	if (i == n) {
		consistent_read_refuse(r, e);
		return;
	}
	caching_never(r);
	d = managing_document(r);
	reply_status(&r->reply, outcomes[i].status, outcomes[i].reason);
	if (e == ERR_DENIED)
		reply_challenge(&r->reply);
	if (e != ERR_OK)
		log_quote(quoted, r->args[1]);
	snprintf(why, sizeof(why), outcomes[i].why, quoted);
	subscription_doc_result(&d, outcomes[i].result, why);
}

void
managing_refuse(struct request *r, enum err e)
{
	if (e == ERR_NO_EVENT)
		reply_refuse_why(&r->reply, 404, "Not Found",
		    "The stream has no such consumer group.");
	else
		consistent_read_refuse(r, e);
}
