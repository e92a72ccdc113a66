#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "lib/terminal/text.h"
#include "migrate/context.h"
#include "migrate/groups/copy.h"
#include "migrate/groups/group.h"
#include "migrate/groups/list.h"
#include "migrate/groups/parked.h"
#include "migrate/groups/resume.h"
#include "migrate/groups/streams.h"
#include "migrate/kurrentdb/event_page.h"
#include "migrate/sources/requests.h"
#include "store/groups/parked/parked.h"
#include "store/write/rows.h"

#define BAD_NAME                                                       \
	"its name or its stream's is empty, too long, or has control " \
	"characters"

/* One pass over the source's groups, to write them or to compare them. */
struct pass {
	const struct migrate_context *context;
	bool is_comparing, expects_all;
	uint64_t compared, failures;

	struct migrate_group group; /* the current one */
	/* From a Rill: its line of an export, and that of its copy. */
	struct buf line, line_here;
	bool has_same_place;
};

static bool
parse_stream(struct slice stream, struct group_key *k)
{
	if (name_is_meta(stream))
		stream = name_base(stream);
	return parked_parse(stream, k) ||
	       parked_parse_sibling(stream, "-checkpoint", k);
}

bool
migrate_groups_wants(struct slice stream)
{
	struct group_key unused;

	return slice_is(stream, GROUP_CONFIG_STREAM) ||
	       slice_is(stream, "$$" GROUP_CONFIG_STREAM) ||
	       parse_stream(stream, &unused);
}

enum err
migrate_groups_filter(
    const struct migrate_context *c, struct event_page *page, uint64_t *skipped)
{
	struct migrate_group g = {.context = c};
	struct migrate_event *ev;
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; i < page->n && e == ERR_OK && c->store != NULL; i++) {
		ev = &page->events[i];
		if (!parse_stream(ev->line.stream, &g.wanted.key))
			continue;
		if ((e = migrate_group_look_up(&g)) != ERR_OK) {
			ctl_text_fail(
			    0, "the store cannot be read: %s", err_text(e));
			return e;
		}
		if (g.is_in_use)
			event_page_omit(ev);
		else
			e = migrate_parked_relink(
			    c, &ev->line.event, &ev->fetched);
		*skipped += g.is_in_use;
	}
	return e;
}

/* These return why the group was not written, or how it differs; or NULL. */

static const char *
reason_for(enum err e)
{
	if (e == ERR_NO_EVENT)
		return "an event that it refers to is not in this store";
	return e == ERR_OK ? NULL : err_text(e);
}

static enum err
write_group(struct txn *tx, void *arg)
{
	const struct pass *p = arg;

	return p->line.n > 0 ? group_migrate_line(tx, buf_slice(&p->line))
			     : group_migrate(tx, &p->group.wanted);
}

static void
print_group(const struct migrate_group *g, uint64_t parked)
{
	const char *here = group_strategy_name(g->wanted.settings.strategy);
	const char *there = ctl_text_of(
	    json_object_get(g->info, "config"), "namedConsumerStrategy");
	char quoted[LOG_QUOTE_SIZE];

	printf("%s resumes at %s %" PRId64 "\n", g->title,
	    g->is_on_all ? "position" : "event", g->place);
	if (parked > 0)
		printf("  with %" PRIu64 " parked message%s\n", parked,
		    parked == 1 ? "" : "s");
	if (there[0] != '\0' && strcmp(there, here) != 0)
		printf(
		    "  with the strategy %s, because Rill does not have %s\n",
		    here, log_quote(quoted, slice_str(there)));
}

/* A Rill hides no parked messages, and leaves no gaps between its events. */
static const char *
copy_group(struct pass *p)
{
	struct migrate_group *g = &p->group;
	enum err e = p->line.n > 0 && p->context->is_preserving
			 ? ERR_OK
			 : migrate_parked_fetch(g);
	uint64_t parked = 0;

	if (e == ERR_OK)
		e = g->exists && g->has_same_settings && p->has_same_place
			? ERR_TAKEN
			: migrate_group_write(g, write_group, p);
	if (e == ERR_OK && (e = migrate_group_look_up(g)) == ERR_OK)
		e = migrate_parked_count(g, &parked);
	if (e == ERR_OK)
		print_group(g, parked);
	else if (e == ERR_TAKEN)
		printf("%s already exists here\n", g->title);
	else
		return reason_for(e);
	if (g->note[0] != '\0')
		printf("  %s\n", g->note);
	return NULL;
}

static const char *
compare_group(struct pass *p)
{
	struct migrate_group *g = &p->group;
	bool differ;
	enum err e;

	if (!g->exists)
		return "it is missing here";
	if (g->is_in_use && p->context->http == NULL)
		return "it has been used or changed here";
	if (!p->has_same_place && p->line.n > 0)
		return "other messages are unacknowledged here";
	if (!p->has_same_place) {
		snprintf(g->note, sizeof(g->note),
		    "it resumes at %" PRId64 " here, and at %" PRId64
		    " according to the source",
		    g->place, g->wanted.next);
		return g->note;
	}
	if (!g->has_same_settings)
		return "it has other settings here";
	if ((e = migrate_parked_compare(g, &differ)) != ERR_OK)
		return reason_for(e);
	return differ ? "other messages are parked here" : NULL;
}

/* Write or compare the current group, unless why says what prevents that. */
static void
finish_group(struct pass *p, const char *why)
{
	if (why == NULL)
		why = p->is_comparing ? compare_group(p) : copy_group(p);
	p->compared++;
	p->failures += why != NULL;
	if (why != NULL && p->is_comparing)
		printf("%s differs: %s\n", p->group.title, why);
	else if (why != NULL)
		ctl_text_fail(0, "%s was not created: %s", p->group.title, why);
}

/* False: there is no more to do for this one. */
static bool
begin_group(struct pass *p, const char *stream, const char *name)
{
	struct migrate_group *g = &p->group;
	const char *why = BAD_NAME;

	*g = (struct migrate_group){.context = p->context};
	if (migrate_group_name(g, stream, name))
		why = reason_for(migrate_group_look_up(g));
	if (p->is_comparing && !p->expects_all && !g->exists)
		return false;
	if (why != NULL)
		finish_group(p, why);
	else if (g->is_in_use && !p->is_comparing)
		printf("%s already exists here and is in use, so it stays as "
		       "it is\n",
		    g->title);
	else
		return true;
	return false;
}

static void
process_listed(struct pass *p, const struct listed_groups *list, json_t *listed)
{
	struct migrate_group *g = &p->group;
	const char *why;

	if (!begin_group(p, ctl_text_of(listed, "eventStreamId"),
		ctl_text_of(listed, "groupName")))
		return;
	why = listed_groups_describe(list, listed, g);
	if (why == NULL && resume_find_place(g) != ERR_OK)
		why = "its position cannot be found in this store";
	if (why == NULL)
		why = reason_for(migrate_group_look_up(g));
	p->has_same_place = g->place == g->wanted.next;
	finish_group(p, why);
	json_decref(g->info);
}

static enum err
process_list(struct pass *p)
{
	struct listed_groups list;
	enum err e = listed_groups_read(p->context, &list);
	size_t i;

	for (i = 0; e == ERR_OK && i < json_array_size(list.groups); i++)
		process_listed(p, &list, json_array_get(list.groups, i));
	listed_groups_fini(&list);
	return e;
}

static enum err
print_line_here(struct txn *tx, void *arg)
{
	struct pass *p = arg;

	buf_reset(&p->line_here);
	return group_export_one(tx, &p->group.wanted.key, &p->line_here);
}

static bool
agree_on(const json_t *a, const json_t *b, const char *member)
{
	a = json_object_get(a, member);
	b = json_object_get(b, member);
	return a == b || json_equal(a, b);
}

static enum err
compare_lines(struct pass *p, const json_t *there)
{
	enum err e = migrate_group_read(&p->group, print_line_here, p);
	json_t *here;

	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	here = json_loadb(p->line_here.p, p->line_here.n, JSON_ALLOW_NUL, NULL);
	p->has_same_place = agree_on(here, there, "next") &&
			    agree_on(here, there, "unanswered");
	p->group.has_same_settings = agree_on(here, there, "settings") &&
				     agree_on(here, there, "paused");
	json_decref(here);
	return ERR_OK;
}

/* A ctl_http_line_f, for a line of an export. */
static bool
process_line(void *arg, struct slice line)
{
	struct pass *p = arg;
	json_t *there;

	if (line.n == 0 || !group_export_add_line(&p->line, line))
		return true;
	there = json_loadb(p->line.p, p->line.n, JSON_ALLOW_NUL, NULL);
	if (begin_group(
		p, ctl_text_of(there, "stream"), ctl_text_of(there, "group")))
		finish_group(p, reason_for(compare_lines(p, there)));
	json_decref(there);
	buf_reset(&p->line);
	return true;
}

static enum err
run_pass(struct pass *p)
{
	enum err e = ERR_NO_STREAM;

	if (p->context->http != NULL)
		e = remote_exported_groups(p->context->http, process_line, p);
	buf_reset(&p->line);
	if (e == ERR_NO_STREAM)
		e = process_list(p);
	buf_fini(&p->line);
	buf_fini(&p->line_here);
	return e;
}

enum err
migrate_groups_copy(const struct migrate_context *c, uint64_t *left)
{
	struct pass p = {.context = c};
	enum err e = run_pass(&p);

	*left += p.failures;
	return e;
}

static enum err
remove_groups(struct txn *tx, void *unused)
{
	struct rows rows = {.indexing = NULL};
	enum err e = rows_begin(&rows, tx);

	(void)unused;
	return e == ERR_OK ? group_remove_migrated(tx) : e;
}

enum err
migrate_groups_remove(const struct migrate_context *c)
{
	enum err e = c->is_preserving
			 ? transaction_write(c->store, remove_groups, NULL)
			 : ERR_OK;

	if (e != ERR_OK)
		ctl_text_fail(0,
		    "the groups of an earlier run cannot be "
		    "removed: %s",
		    err_text(e));
	return e;
}

/* Returns why the group would not be written, or NULL. */
static const char *
check_listed(
    struct migrate_group *g, const struct listed_groups *list, json_t *listed)
{
	const char *why;

	if (!migrate_group_name(g, ctl_text_of(listed, "eventStreamId"),
		ctl_text_of(listed, "groupName")))
		return BAD_NAME;
	if ((why = reason_for(migrate_group_look_up(g))) != NULL)
		return why;
	if (g->is_in_use)
		return "this node has a group of its own by that name";
	/* A Rill exports whatever it has. */
	return g->context->is_rill ? NULL
				   : listed_groups_describe(list, listed, g);
}

static void
preview_listed(struct groups_preview *v, const struct migrate_group *g,
    const json_t *listed)
{
	const long long parked = ctl_text_number(listed, "parkedMessageCount");

	v->groups++;
	v->parked += parked > 0 ? (uint64_t)parked : 0;
	if (v->names_all && parked > 0)
		printf("%s comes with its progress and %lld parked message%s\n",
		    g->title, parked, parked == 1 ? "" : "s");
	else if (v->names_all)
		printf("%s comes with its progress\n", g->title);
}

enum err
migrate_groups_preview(
    const struct migrate_context *c, struct groups_preview *v)
{
	struct listed_groups list;
	struct migrate_group g;
	const char *why;
	json_t *listed;
	size_t i;
	enum err e = listed_groups_read(c, &list);

	for (i = 0; e == ERR_OK && i < json_array_size(list.groups); i++) {
		listed = json_array_get(list.groups, i);
		g = (struct migrate_group){.context = c};
		if ((why = check_listed(&g, &list, listed)) == NULL)
			preview_listed(v, &g, listed);
		else
			printf("%s cannot come: %s\n", g.title, why);
		v->refused += why != NULL;
		v->in_use += g.is_in_use;
		json_decref(g.info);
	}
	listed_groups_fini(&list);
	return e;
}

static enum err
find_any_group(struct txn *tx, void *arg)
{
	struct group_key key = {.n = 0};
	struct group_record unused;

	(void)arg;
	return tbl_groups_next(tx, slice("", 0), &key, &unused);
}

/* Only the leader lists groups; without --groups the source may be another. */
enum err
migrate_groups_compare(
    const struct migrate_context *c, bool expects_all, uint64_t *differ)
{
	struct pass p = {
	    .context = c, .is_comparing = true, .expects_all = expects_all};
	enum err e;

	if (!expects_all &&
	    transaction_read(c->store, find_any_group, NULL) == ERR_NO_EVENT)
		return ERR_OK;
	e = run_pass(&p);
	if (p.compared > 0)
		printf("%" PRIu64 " groups compared, %" PRIu64 " differ\n",
		    p.compared, p.failures);
	*differ += p.failures;
	return expects_all ? e : ERR_OK;
}

void
migrate_groups_count(const struct migrate_context *c)
{
	size_t n = listed_groups_count(c);

	if (n > 0)
		printf("the source has %zu consumer groups: use --groups to "
		       "create them here\n",
		    n);
}
