#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/logging/log.h"
#include "lib/shell_word.h"
#include "store/access/defaults.h"
#include "store/access/policies.h"
#include "store/process/release_check.h"
#include "store/write/append.h"
#include "store/write/appended_checkpoint.h"

bool
release_is_everywhere(struct role *role, enum release needed)
{
	struct oldest_member oldest;

	role_oldest_member(role, &oldest);
	return oldest.release >= needed;
}

/* The caller frees it. */
static char *
describe_member(const struct oldest_member *m)
{
	char *word, *text;

	if (m->listen[0] == '\0')
		return xstrdup("This node does not know the members yet; try "
			       "again in a moment.");
	if (m->release != RELEASE_UNKNOWN)
		return xasprintf(
		    "The member at %s runs 0.%d; upgrade it first.", m->listen,
		    (int)m->release);
	word = shell_word(m->listen);
	text = xasprintf("The member at %s has not been heard since the "
			 "upgrade; start it, or run `rillctl remove-node %s`.",
	    m->listen, word);
	free(word);
	return text;
}

char *
release_refuse(struct role *role, enum release needed, const char *action)
{
	static struct log_burst burst = {.mutex = PTHREAD_MUTEX_INITIALIZER,
	    .topic = "cluster",
	    .what = "refusals during an upgrade",
	    .period_ms = 60000,
	    .most = 20};
	struct oldest_member oldest;
	char *member, *why;

	role_oldest_member(role, &oldest);
	if (oldest.release >= needed)
		return NULL;
	member = describe_member(&oldest);
	why = xasprintf("All members must run Rill 0.%d or later before you "
			"can %s. %s",
	    (int)needed, action, member);
	free(member);
	if (log_burst_admit(&burst, clock_mono_ms()))
		log_warn("cluster", "%s", why);
	return why;
}

/* What 0.4 would ignore of an event, as an action; NULL: nothing. */
static const char *
find_access_rule(struct slice stream, const struct new_event *written)
{
	struct event ev;

	if (event_decode(&ev, slice(written->record, written->record_len)) !=
	    ERR_OK)
		return NULL;
	if (slice_is(stream, DEFAULTS_STREAM))
		return defaults_have_tag_acl(ev.data) ? "set $tagAcl" : NULL;
	return slice_is(stream, POLICIES_MODE_STREAM) &&
		       policies_mode_of(&ev) == POLICIES_OFF
		   ? NULL
		   : "use stream policies";
}

static const char *
find_action(const struct append *a)
{
	const char *action;
	size_t i;

	for (; a != NULL; a = a->next) {
		if (!policies_are_in(a->stream) &&
		    !slice_is(a->stream, DEFAULTS_STREAM))
			continue;
		for (i = 0; i < a->n; i++)
			if ((action = find_access_rule(
				 a->stream, &a->events[i])) != NULL)
				return action;
	}
	return NULL;
}

/* A master of 0.5 would store a group's checkpoint, and ignore it. */
static bool
has_checkpoint(const struct append *a)
{
	while (a != NULL && appended_checkpoint_group(a).n == 0)
		a = a->next;
	return a != NULL;
}

bool
release_allows_appends(struct role *role, const struct append *a)
{
	if (has_checkpoint(a))
		return release_is_everywhere(role, RELEASE_0_6);
	return find_action(a) == NULL ||
	       release_is_everywhere(role, RELEASE_0_5);
}

char *
release_refuse_appends(struct role *role, const struct append *a)
{
	const char *action = find_action(a);

	if (has_checkpoint(a))
		return release_refuse(
		    role, RELEASE_0_6, "append a consumer group's checkpoint");
	return action == NULL ? NULL
			      : release_refuse(role, RELEASE_0_5, action);
}
