#include "config.h"

#include "fcgi/service/access_report.h"
#include "lib/buf.h"
#include "lib/identity.h"
#include "lib/json/json.h"
#include "store/events/name.h"

const char *const access_report_actions[RIGHTS] = {
    "read", "write", "delete", "read-metadata", "write-metadata"};

static void
print_policy_rule(struct buf *b, const struct access_reason *reason)
{
	buf_add_str(
	    b, reason->prefix.n > 0 ? "The policy " : "The default policy ");
	json_quote(b, reason->policy);
	if (reason->prefix.n == 0)
		return;
	buf_add_str(b, ", for streams that start with ");
	json_quote(b, reason->prefix);
	buf_add_char(b, ',');
}

static const char *
name_of_acl(enum access_source source, struct slice stream)
{
	if (source == ACCESS_OF_STREAM)
		return "The stream's own $acl";
	if (source == ACCESS_OF_CATEGORY)
		return "$categoryAcl in $settings";
	if (source == ACCESS_OF_TAG_KEY)
		return "$tagAcl in $settings";
	if (source != ACCESS_OF_KIND)
		return "The built-in default";
	return name_is_system(stream) && !slice_starts(stream, "$tag-")
		   ? "$systemStreamAcl in $settings"
		   : "$userStreamAcl in $settings";
}

/* Returns whether "$all" is among them. */
static bool
print_roles(struct buf *b, struct slice roles)
{
	struct json_value list = {.kind = JSON_KIND_NULL}, role;
	const size_t start = b->n;
	struct json_iter it;
	bool has_all = false;

	json_parse(&list, roles, NULL);
	if (list.kind == JSON_KIND_STRING)
		buf_add_slice(b, list.text);
	for (json_iter_init(&it, list); json_iter_next(&it, &role);) {
		buf_add_str(b, b->n > start ? ", " : "");
		buf_add_slice(b, role.text);
		has_all = has_all || slice_is(role.text, "\"$all\"");
	}
	buf_add_str(b, b->n > start ? "." : "nobody but $admins.");
	return has_all;
}

/* NULL: a list decides. */
static const char *
find_fixed_rule(
    const struct access_report *report, const struct access_reason *reason)
{
	if (reason->source >= ACCESS_SERVER)
		return "The server maintains this stream, so nobody can do "
		       "this.";
	if (identity_is_admin(report->rights->who))
		return "Members of $admins can always do this.";
	if (reason->lacks_sources)
		return "The stream holds a projection's results, which are "
		       "only for those who can read all of its sources.";
	if (reason->source == ACCESS_OF_POLICY)
		return reason->policy.n > 0
			   ? NULL
			   : "Stream policies are on, but none is valid, so "
			     "only $admins have rights.";
	return report->shows_lists
		   ? NULL
		   : "An ACL decides. To see which, you must be allowed to "
		     "read the stream's metadata; an administrator can check "
		     "for you.";
}

void
access_report_print(
    struct buf *b, const struct access_report *report, int right)
{
	const struct access_reason *reason = &report->rights->reasons[right];
	const char *fixed = find_fixed_rule(report, reason);

	if (fixed != NULL) {
		buf_add_str(b, fixed);
		return;
	}
	if (reason->source == ACCESS_OF_POLICY)
		print_policy_rule(b, reason);
	else
		buf_add_str(
		    b, name_of_acl(reason->source, report->rights->stream));
	if (!report->shows_lists) {
		buf_printf(b, " %s you %s.",
		    reason->is_granted ? "gives" : "does not give",
		    rights_names[right]);
		return;
	}
	buf_printf(b, " gives %s to ", rights_names[right]);
	if (print_roles(b, reason->roles) && !reason->is_granted)
		buf_add_str(b, " In a policy, $all leaves out anonymous "
			       "callers, and those who are only in $ops.");
}
