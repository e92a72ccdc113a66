#include "config.h"

#include <sys/param.h>

#include "lib/json/json.h"
#include "lib/json/string.h"
#include "migrate/sources/grpc_call.h"
#include "migrate/sources/requests.h"
#include "migrate/way_back/checkpoints.h"
#include "migrate/way_back/briefing.h"
#include "migrate/way_back/peer_groups.h"
#include "protocol/groups.pb-c.h"
#include "store/bdb/tables/groups.h"
#include "store/events/filter.h"
#include "store/events/filter_expression.h"
#include "store/events/filter_json.h"
#include "store/events/index_name.h"

#define SERVICE                                         \
	"/event_store.client.persistent_subscriptions." \
	"PersistentSubscriptions/"

#define RPC_NOT_FOUND      5
#define RPC_ALREADY_EXISTS 6

#define NOT_SYSTEM "^[^$]"

/* KurrentDB's filter is one expression, on types or on streams. */
struct peer_filter {
	struct buf regex; /* empty: there is none */
	bool is_of_types;
	bool is_wider;    /* it accepts more than the group's */
	bool names_index; /* a secondary or a user-defined one */
};

static void
print_names(struct buf *regex, const struct filter_list *list)
{
	struct slice rest = filter_list_text(list);
	struct filter_name name;

	while (filter_next(&rest, &name)) {
		buf_add_str(regex, regex->n == 0 ? "^(" : "|");
		filter_expression_quote(regex, name.text);
		buf_add_str(regex, name.is_prefix ? "" : "$");
	}
	buf_add_char(regex, ')');
}

static void
convert_filter(struct peer_filter *out, struct slice json)
{
	char unused[PATTERN_WHY_SIZE];
	struct json_value document, types, streams;
	struct filter f;

	if (!json_parse(&document, json, NULL) ||
	    !filter_json_read(&f, json, unused)) {
		buf_fail(&out->regex);
		return;
	}
	types = json_member(document, "typeRegex");
	streams = json_member(document, "streamRegex");
	out->is_of_types =
	    f.with_system ? types.kind == JSON_KIND_STRING : f.streams.n == 0;
	out->is_wider = !f.with_system && f.types.n > 0 && f.streams.n > 0;
	out->names_index =
	    filter_secondary_index(&f).n > 0 || filter_user_index(&f).n > 0;
	if (f.with_system)
		json_unescape(
		    &out->regex, (out->is_of_types ? types : streams).text);
	else
		print_names(
		    &out->regex, out->is_of_types ? &f.types : &f.streams);
	filter_fini(&f);
}

/* By Rill's own rules, $all has no system events.  The caller frees regex. */
static struct peer_filter
make_filter(const struct group_key *k, const struct group_settings *s)
{
	struct peer_filter f = {0};

	if (s->filter_len > 0)
		convert_filter(&f, group_settings_filter(s));
	else if (slice_is(group_key_stream(k), "$all") &&
		 s->numbers[GROUP_AS_KURRENTDB] == 0)
		buf_add_str(&f.regex, NOT_SYSTEM);
	return f;
}

const char *
peer_groups_refuse(const struct group_key *k, const struct group_record *r)
{
	struct peer_filter f = make_filter(k, &r->settings);
	struct index_name index;

	buf_fini(&f.regex);
	if (index_name_parse(group_key_stream(k), &index) &&
	    index.kind == INDEX_TAG)
		return "KurrentDB has no tags";
	return f.names_index ? "its filter names an index that only Rill has "
			       "filled"
			     : NULL;
}

static void
notice_if(bool is, struct briefing *f, const char *title, const char *what)
{
	if (is)
		briefing_add(f, BRIEFING_NOTICE, "%s %s", title, what);
}

void
peer_groups_describe(const struct group_key *k, const struct group_record *r,
    const char *title, struct briefing *f)
{
	const struct group_settings *s = &r->settings;
	struct peer_filter filter = make_filter(k, s);

	notice_if(
	    r->is_paused, f, title, "is paused here, and will deliver there");
	notice_if(s->acl_len > 0, f, title,
	    "loses its acl: there, those who may read its stream can consume");
	notice_if(group_settings_show(s, GROUP_RETRY_DELAY), f, title,
	    "will retry without a delay");
	notice_if(filter.is_wider, f, title,
	    "keeps only the streams of its filter, so it will get their "
	    "events of all types");
	notice_if(filter.regex.n > 0 && s->numbers[GROUP_AS_KURRENTDB] == 0, f,
	    title, "will also get the links that its filter accepts");
	if (filter.regex.n > 0)
		briefing_add(f, BRIEFING_TASK,
		    "connect a consumer to %s before you update it or restart "
		    "that server: until then, KurrentDB would lose its "
		    "messages",
		    title);
	buf_fini(&filter.regex);
}

static void
ignore_answer(void *arg, const void *message)
{
	(void)arg;
	(void)message;
}

/* A retry of a call that has had its effect ends with the status "done". */
static enum err
send_change(struct ctl_http *h, const char *path,
    const ProtobufCMessage *request, int done)
{
	struct rpc_request q = {.call.path = path,
	    .request = request,
	    .kind = &pb__nothing__descriptor,
	    .each = ignore_answer};
	enum err e;

	do
		if ((e = rpc_send(h, &q, CTL_HTTP_ONCE)) == ERR_OK ||
		    q.call.grpc_status == done)
			return ERR_OK;
	while (ctl_http_retry(h, &q.call, REMOTE_TIMEOUT_MS));
	ctl_http_complain(&q.call);
	return e;
}

enum err
peer_groups_delete(struct ctl_http *h, const struct group_key *k)
{
	Pb__GroupDeletion m = PB__GROUP_DELETION__INIT;
	Pb__GroupDeletionOptions o = PB__GROUP_DELETION_OPTIONS__INIT;
	Pb__StreamName stream = PB__STREAM_NAME__INIT;
	Pb__Nothing nothing = PB__NOTHING__INIT;

	m.options = &o;
	o.group = protobuf_bytes(group_key_name(k));
	stream.name = protobuf_bytes(group_key_stream(k));
	if (slice_is(group_key_stream(k), "$all")) {
		o.feed_case = PB__GROUP_DELETION_OPTIONS__FEED_ALL;
		o.all = &nothing;
	} else {
		o.feed_case = PB__GROUP_DELETION_OPTIONS__FEED_STREAM;
		o.stream = &stream;
	}
	return send_change(h, SERVICE "Delete", &m.base, RPC_NOT_FOUND);
}

/* A request, with its parts. */
struct creation {
	Pb__GroupRequest message;
	Pb__GroupOptions options;
	Pb__GroupSettings settings;
	Pb__StreamFrom stream;
	Pb__StreamName name;
	Pb__GroupAllFrom all;
	Pb__Position position;
	Pb__FilterOptions filter;
	Pb__Expression expression;
	Pb__Nothing nothing;
};

static int32_t
narrow(int64_t n, int32_t least)
{
	return (int32_t)MIN(MAX(n, least), INT32_MAX);
}

/* KurrentDB wants a batch that is smaller than the buffer. */
static void
set_settings(Pb__GroupSettings *m, const struct group_settings *s)
{
	static const Pb__GroupStrategy strategies[GROUP_STRATEGIES] = {
	    [GROUP_ROUND_ROBIN] = PB__GROUP_STRATEGY__BY_TURNS,
	    [GROUP_TO_SINGLE] = PB__GROUP_STRATEGY__TO_SINGLE,
	    [GROUP_PINNED] = PB__GROUP_STRATEGY__PINNED,
	    [GROUP_BY_CORRELATION] = PB__GROUP_STRATEGY__PINNED};
	const int64_t *n = s->numbers;

	m->resolve_links = n[GROUP_RESOLVES_LINKS] != 0;
	m->extra_statistics = n[GROUP_STATISTICS] != 0;
	m->timeout_case = PB__GROUP_SETTINGS__TIMEOUT_TIMEOUT_MS;
	m->timeout_ms = narrow(n[GROUP_TIMEOUT], 0);
	m->retries = narrow(n[GROUP_RETRIES], INT32_MIN);
	m->stored_after_case = PB__GROUP_SETTINGS__STORED_AFTER_STORED_AFTER_MS;
	m->stored_after_ms = narrow(n[GROUP_CHECKPOINT_AFTER], 0);
	m->stored_least = narrow(n[GROUP_CHECKPOINT_MIN], 0);
	m->stored_most = narrow(n[GROUP_CHECKPOINT_MAX], 0);
	m->consumers = narrow(n[GROUP_CONSUMERS], 0);
	m->live_buffer = narrow(n[GROUP_LIVE_BUFFER], 1);
	m->buffer = narrow(n[GROUP_BUFFER], 2);
	m->batch = MIN(narrow(n[GROUP_BATCH], 1), m->buffer - 1);
	m->old_strategy = strategies[s->strategy];
	m->strategy =
	    protobuf_bytes(slice_str(group_strategy_name(s->strategy)));
}

/* Early versions read only the old fields. */
static void
set_stream(struct creation *c, const struct peer_checkpoint *p)
{
	c->options.feed_case = PB__GROUP_OPTIONS__FEED_STREAM;
	c->options.stream = &c->stream;
	c->options.old_stream = c->stream.stream = &c->name;
	c->stream.from_case = PB__STREAM_FROM__FROM_NUMBER;
	c->settings.old_number = c->stream.number =
	    p->has_progress ? (uint64_t)p->number + 1 : 0;
}

/* Never the end: a restart before the first checkpoint would move that. */
static void
set_all(struct creation *c, const struct peer_checkpoint *p)
{
	c->options.feed_case = PB__GROUP_OPTIONS__FEED_ALL;
	c->options.all = &c->all;
	c->position.commit = p->start.commit;
	c->position.prepare = p->start.prepare;
	if (p->has_progress) {
		c->all.from_case = PB__GROUP_ALL_FROM__FROM_POSITION;
		c->all.position = &c->position;
	} else {
		c->all.from_case = PB__GROUP_ALL_FROM__FROM_START;
		c->all.start = &c->nothing;
	}
}

static void
set_filter(struct creation *c, const struct peer_filter *f)
{
	if (f->regex.n == 0) {
		c->all.choice_case = PB__GROUP_ALL_FROM__CHOICE_NO_FILTER;
		c->all.no_filter = &c->nothing;
		return;
	}
	c->all.choice_case = PB__GROUP_ALL_FROM__CHOICE_FILTER;
	c->all.filter = &c->filter;
	c->filter.window_case = PB__FILTER_OPTIONS__WINDOW_USUAL;
	c->filter.usual = &c->nothing;
	c->filter.checkpoint_windows = 1;
	c->expression.regex = protobuf_bytes(buf_slice(&f->regex));
	if (f->is_of_types) {
		c->filter.subject_case = PB__FILTER_OPTIONS__SUBJECT_TYPE;
		c->filter.type = &c->expression;
	} else {
		c->filter.subject_case = PB__FILTER_OPTIONS__SUBJECT_STREAM;
		c->filter.stream = &c->expression;
	}
}

enum err
peer_groups_create(struct ctl_http *h, const struct group_key *k,
    const struct group_record *r, const struct peer_checkpoint *p)
{
	struct creation c = {PB__GROUP_REQUEST__INIT, PB__GROUP_OPTIONS__INIT,
	    PB__GROUP_SETTINGS__INIT, PB__STREAM_FROM__INIT,
	    PB__STREAM_NAME__INIT, PB__GROUP_ALL_FROM__INIT, PB__POSITION__INIT,
	    PB__FILTER_OPTIONS__INIT, PB__EXPRESSION__INIT, PB__NOTHING__INIT};
	struct peer_filter f = make_filter(k, &r->settings);
	enum err e = buf_error(&f.regex);

	c.message.options = &c.options;
	c.options.group = protobuf_bytes(group_key_name(k));
	c.options.settings = &c.settings;
	c.name.name = protobuf_bytes(group_key_stream(k));
	set_settings(&c.settings, &r->settings);
	(slice_is(group_key_stream(k), "$all") ? set_all : set_stream)(&c, p);
	set_filter(&c, &f);
	if (e == ERR_OK)
		e = send_change(
		    h, SERVICE "Create", &c.message.base, RPC_ALREADY_EXISTS);
	buf_fini(&f.regex);
	return e;
}
