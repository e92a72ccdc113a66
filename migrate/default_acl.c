#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/array_size.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "migrate/default_acl.h"
#include "migrate/selection.h"
#include "migrate/sources/requests.h"
#include "store/access/access.h"
#include "store/access/case_sensitivity.h"
#include "store/access/policies.h"
#include "store/accounts/own_event.h"
#include "store/events/name.h"
#include "store/maintenance/export/event_line.h"
#include "store/process/transaction.h"
#include "store/read/stream.h"
#include "store/write/metadata.h"

#define SETTINGS "$settings"

#define CLOSED                                    \
	"{\"$r\":\"$admins\",\"$w\":\"$admins\"," \
	"\"$d\":\"$admins\",\"$mr\":\"$admins\",\"$mw\":\"$admins\"}"
#define CLOSED_STREAM "{\"$acl\":" CLOSED "}"
#define CLOSED_ALL \
	"{\"$userStreamAcl\":" CLOSED ",\"$systemStreamAcl\":" CLOSED "}"

bool
default_acl_fits(const struct event_line *l, struct buf *why)
{
	struct new_event ne;
	bool fits;

	if ((!name_is_meta(l->stream) && !slice_is(l->stream, SETTINGS)) ||
	    l->event.number == EVENT_NUMBER_TOMB)
		return true;
	if (new_event_init(&ne, &l->event) != ERR_OK)
		return false;
	fits = metadata_is_usable(l->stream, &ne);
	if (!fits && why != NULL)
		metadata_explain(why, l->stream, &ne);
	new_event_fini(&ne);
	return fits;
}

void
default_acl_replace(struct event_line *l)
{
	l->event.data =
	    slice_str(name_is_meta(l->stream) ? CLOSED_STREAM : CLOSED_ALL);
	l->event.flags |= EVENT_DATA_IS_JSON;
}

/* Where nobody comes in without an account, everybody is who has one. */
static void
name_accounts(json_t *value)
{
	const char *member;
	json_t *v;
	size_t i;

	if (json_is_string(value) &&
	    strcasecmp(json_string_value(value), ROLE_EVERYBODY) == 0)
		json_string_set(value, ROLE_ACCOUNTS);
	json_array_foreach(value, i, v) {
		name_accounts(v);
	}
	json_object_foreach(value, member, v) {
		name_accounts(v);
	}
}

char *
default_acl_add(struct slice settings)
{
	static const char *const rights[] = {"$r", "$w", "$d", "$mr", "$mw"};
	json_t *all = json_loadb(settings.p, settings.n, JSON_ALLOW_NUL, NULL),
	       *before = json_deep_copy(all), *acl;
	char *text = NULL;
	size_t i;

	if (!json_is_object(all)) {
		json_decref(all);
		all = json_object();
	}
	name_accounts(all);
	acl = json_object_get(all, "$userStreamAcl");
	if (!json_is_object(acl)) {
		acl = json_object();
		json_object_set_new(all, "$userStreamAcl", acl);
	}
	for (i = 0; i < ARRAY_SIZE(rights); i++)
		if (json_object_get(acl, rights[i]) == NULL)
			json_object_set_new(
			    acl, rights[i], json_string(ROLE_ACCOUNTS));
	if (!json_equal(all, before))
		text = json_dumps(all, JSON_COMPACT);
	json_decref(before);
	json_decref(all);
	return text;
}

enum err
default_acl_write(struct store *st)
{
	struct own_event own = {
	    .stream = slice_str(SETTINGS), .type = "settings", .is_json = true};
	struct buf now = {0};
	char *text = NULL;
	enum err e = own_event_read(st, own.stream, &now, &own.expected);

	if (e == ERR_NO_STREAM) {
		own.expected = EXPECT_NO_STREAM;
		e = ERR_OK;
	}
	if (e == ERR_OK)
		text = default_acl_add(buf_slice(&now));
	if (text != NULL) {
		own.data = slice_str(text);
		e = own_event_write(st, &own);
	}
	free(text);
	buf_fini(&now);
	if (e != ERR_OK)
		ctl_text_fail(0, "$settings: %s", err_text(e));
	return e;
}

bool
default_acl_was_written(struct store *st)
{
	static const char role[] = "\"" ROLE_ACCOUNTS "\"";
	struct buf now = {0};
	int64_t number;
	const bool was_written =
	    own_event_read(st, slice_str(SETTINGS), &now, &number) == ERR_OK &&
	    !buf_failed(&now) && now.n > 0 &&
	    memmem(now.p, now.n, role, strlen(role)) != NULL;

	buf_fini(&now);
	return was_written;
}

/* A transaction_f.  ERR_NO_STREAM: it was never turned on, nor off. */
static enum err
find_case_setting(struct txn *tx, void *unused)
{
	struct stream s;
	enum err e = stream_lookup(tx, slice_str(CASE_SENSITIVITY_STREAM), &s);

	(void)unused;
	return e == ERR_DELETED ||
		       (e == ERR_NO_STREAM && s.last != EVENT_NUMBER_NONE)
		   ? ERR_OK
		   : e;
}

enum err
default_acl_keep_case(struct ctl_http *http, struct store *st)
{
	const struct own_event own = {
	    .stream = slice_str(CASE_SENSITIVITY_STREAM),
	    .expected = EXPECT_ANY,
	    .type = "on",
	    .data = slice_str("{}"),
	    .is_json = true};
	enum err e = transaction_read(st, find_case_setting, NULL);

	if (e == ERR_NO_STREAM) {
		if (http != NULL && !remote_is_kurrentdb(http))
			return ERR_OK;
		if (ctl_progress_is_abandoned()) /* so there was no answer */
			return ERR_UNAVAILABLE;
		if ((e = own_event_write(st, &own)) == ERR_OK)
			puts("logins and names in ACLs are now case-sensitive, "
			     "as on the source server");
	}
	if (e != ERR_OK)
		ctl_text_fail(0, CASE_SENSITIVITY_STREAM ": %s", err_text(e));
	return e;
}

/* Find out whether anybody may read a stream that has no list. */
static enum err
check_open(struct txn *tx, void *is_open)
{
	struct stream s;
	enum err e =
	    access_lookup(tx, NULL, slice_str(REMOTE_PROBE_STREAM), &s);

	*(bool *)is_open = e == ERR_NO_STREAM;
	return e == ERR_NO_STREAM || e == ERR_DENIED ? ERR_OK : e;
}

static enum err
find_policies(struct txn *tx, void *is_undecided)
{
	struct policies *policies;
	enum err e = policies_read(tx, POLICIES_NOW, &policies);

	*(bool *)is_undecided = policies != NULL && policies->keeps_acls;
	policies_free(&policies);
	return e;
}

void
default_acl_warn_policies(struct store *st)
{
	bool is_undecided;

	if (transaction_read(st, find_policies, &is_undecided) == ERR_OK &&
	    is_undecided)
		puts("WARNING: " POLICIES_NOTICE);
}

void
default_acl_warn(const struct ctl_http *http, struct store *st)
{
	bool is_open = true;

	if ((http == NULL || remote_requires_login(http)) &&
	    (st == NULL ||
		transaction_read(st, check_open, &is_open) == ERR_OK) &&
	    is_open)
		printf("the source server %s an account, but here anyone can "
		       "read and write\n"
		       "streams that have no access list: use --closed to keep "
		       "them protected\n"
		       "from the first copy on, or set \"sign_in\" to "
		       "\"required\" in rill.json\n",
		    http == NULL ? "may have required" : "requires");
}
