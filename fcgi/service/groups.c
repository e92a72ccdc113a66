#include "config.h"

#include <inttypes.h>
#include <stdio.h>

#include "fcgi/grpc/errors.h"
#include "fcgi/server/request.h"
#include "fcgi/service/groups.h"
#include "fcgi/service/read.h"

static void
name_group(struct request *r)
{
	grpc_trailer(&r->reply, "stream-name", r->args[0]);
	grpc_trailer(&r->reply, "group-name", r->args[1]);
}

static void
refuse_as(struct request *r, enum grpc_status status, const char *exception,
    const char *why)
{
	reply_refuse_why(&r->reply, 400, "Bad Request", why);
	grpc_refuse_as(&r->reply, status, exception);
	name_group(r);
}

static const struct {
	enum err err;
	enum grpc_status status;
	const char *exception, *why;
} refusals[] = {
    {ERR_NO_EVENT, GRPC_NOT_FOUND, "persistent-subscription-does-not-exist",
	"The stream has no such consumer group."},
    {ERR_TAKEN, GRPC_EXISTS, "persistent-subscription-exists",
	"The stream already has a consumer group with this name."},
    {ERR_INVALID, GRPC_INVALID, NULL,
	"The names of the group and its stream must be UTF-8 without control "
	"characters, and at most 966 bytes in total."},
    {ERR_DENIED, GRPC_DENIED, "access-denied",
	"Managing groups requires permission to write to $settings; viewing "
	"them requires permission to read the stream."},
};

void
group_refuse(struct request *r, enum err e)
{
	const size_t n = sizeof(refusals) / sizeof(refusals[0]);
	size_t i = 0;

	while (i < n && refusals[i].err != e)
		i++;
	if (i < n) {
		refuse_as(r, refusals[i].status, refusals[i].exception,
		    refusals[i].why);
		return;
	}
	consistent_read_refuse(r, e);
	name_group(r);
}

/* The client's fault, but this is the error that clients know for it. */
void
group_refuse_settings(struct request *r, const char *why)
{
	refuse_as(r, GRPC_INTERNAL, "persistent-subscription-failed", why);
	grpc_trailer(&r->reply, "reason", slice_str(why));
}

/* Python's client looks for the first words. */
void
group_refuse_more(struct request *r, int64_t limit)
{
	char why[100];

	snprintf(why, sizeof(why),
	    "The group's settings allow at most %" PRId64 " consumers.", limit);
	reply_refuse_why(&r->reply, 400, "Maximum subscriptions reached", why);
	grpc_refuse_as(
	    &r->reply, GRPC_PRECONDITION, "maximum-subscribers-reached");
	name_group(r);
}

void
group_refuse_changed(struct request *r)
{
	refuse_as(r, GRPC_CANCELLED, "persistent-subscription-dropped",
	    "The group was changed: subscribe again.");
}
