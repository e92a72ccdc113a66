#include "config.h"

#include <stdio.h>
#include <strings.h>
#include <sys/param.h>

#include "connector/run.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/json/object.h"
#include "lib/jsonpath/jsonpath.h"
#include "lib/logging/log.h"
#include "store/connectors/secrets.h"

#define FIRST_BACKOFF_MS 100
#define MIN_REPORT_MS    500 /* unless the interval is shorter */
/* A report is an event too, so passing a few must not cause the next report. */
#define MAX_PASSED 2000

volatile sig_atomic_t run_is_stopping;

bool
run_is_new(const struct run *r)
{
	return object_int(r->progress, "run") !=
	       object_int(r->definition, "run");
}

static void
resume_progress(struct run *r)
{
	const json_t *p = r->progress;

	r->checkpoint.position = object_int(r->definition, "from");
	if (!run_is_new(r)) {
		r->checkpoint.position = object_int(p, "position");
		r->checkpoint.last = object_int(p, "last");
		snprintf(r->checkpoint.last_id, sizeof(r->checkpoint.last_id),
		    "%s", object_text(p, "lastId"));
	}
	if (!run_is_new(r) || object_has_text(r->definition, "cause", "seek"))
		r->delivered = object_int(p, "delivered");
	if (object_int(p, "activation") ==
	    object_int(r->definition, "activation")) {
		r->is_failing = !object_has_text(p, "error", "");
		r->last_error_time = object_int(p, "lastErrorTime");
		connector_refuse(
		    r->last_error, "%s", object_text(p, "lastError"));
	}
}

bool
run_load(struct run *r)
{
	json_t *stored;

	if (!node_ask(
		&r->call, "GET", xasprintf(NODE_RUNTIME "/%s", r->id), NULL))
		return run_blame_node(r, &r->call);
	stored = node_document(&r->call);
	r->definition = json_incref(json_object_get(stored, "definition"));
	r->progress = json_incref(json_object_get(stored, "progress"));
	json_decref(stored);
	r->owner = json_string_value(json_object_get(r->definition, "owner"));
	r->settings =
	    json_object_get(r->definition, r->is_test ? "settings" : "active");
	if (r->settings == NULL)
		return connector_refuse(r->why, "It has been stopped.");
	resume_progress(r);
	r->interval_ms = setting_number(r->settings, "autocommit:interval");
	r->threshold =
	    setting_number(r->settings, "autocommit:recordsThreshold");
	r->is_fatal =
	    !secrets_open(r->settings, r->id, r->call.node->conf, r->why) ||
	    !connector_settings_check(r->settings, r->why) ||
	    !connector_filter_init(&r->filter, r->settings, r->why);
	return !r->is_fatal;
}

void
run_fini(struct run *r)
{
	if (r->filter.regex != NULL)
		connector_filter_fini(&r->filter);
	json_decref(r->definition);
	json_decref(r->progress);
	node_call_fini(&r->call);
}

static enum err
match_path(struct run *r, const struct record *record)
{
	json_t *document = NULL, *found = NULL;
	struct buf text = {0};
	enum err e = ERR_INVALID;

	if ((record->event.flags & EVENT_DATA_IS_JSON) == 0)
		return ERR_NO_EVENT;
	record_print(&text, record);
	if (buf_failed(&text) || (document = json_loadb(text.p, text.n,
				      JSONPATH_LOAD_FLAGS, NULL)) == NULL)
		connector_refuse(r->why,
		    "The JSONPath filter cannot read it: it has a lone "
		    "surrogate, a huge number, or NUL in a name.");
	else if ((found = jsonpath_select(r->filter.path, document)) == NULL)
		connector_refuse(r->why, "The JSONPath filter takes too long.");
	else
		e = json_array_size(found) > 0 ? ERR_OK : ERR_NO_EVENT;
	json_decref(found);
	json_decref(document);
	buf_fini(&text);
	return e;
}

enum err
run_prepare(struct run *r, struct record *record)
{
	enum err e = ERR_OK;

	if (!connector_filter_accepts(
		&r->filter, record->stream, &record->event))
		return ERR_NO_EVENT;
	r->unreported++;
	if (r->filter.path != NULL)
		e = match_path(r, record);
	if (e == ERR_OK && !script_apply(&r->script, record, r->why))
		e = ERR_INVALID;
	if (e == ERR_INVALID)
		run_blame_event(r, record);
	return e;
}

/* A random one for each would cost several system calls. */
static void
print_request_id(char id[GUID_TEXT_LEN + 1])
{
	static struct guid last;

	if (last.b[sizeof(last.b) - 1]++ == 0)
		guid_random(&last);
	guid_print(id, &last);
}

void
run_add_headers(const struct run *r, const struct header_visitor *h)
{
	const size_t prefix = strlen(SETTING_HEADERS);
	char id[GUID_TEXT_LEN + 1], now[CLOCK_TEXT_SIZE];
	const char *key;
	json_t *value;

	print_request_id(id);
	h->add(h->arg, slice_str("esdb-connector-id"), slice_str(r->id));
	h->add(h->arg, slice_str("esdb-request-id"), slice_str(id));
	h->add(h->arg, slice_str("esdb-request-date"),
	    slice(now, clock_print(now, clock_now_ticks())));
	json_object_foreach(r->settings, key, value)
		if (strncasecmp(key, SETTING_HEADERS, prefix) == 0 &&
		    json_string_length(value) > 0)
			h->add(h->arg, slice_str(key + prefix),
			    slice_str(json_string_value(value)));
}

bool
run_blame_node(struct run *r, const struct node_call *call)
{
	r->is_nodes_fault = true;
	return node_explain(call, r->why);
}

bool
run_blame_event(struct run *r, const struct record *record)
{
	const struct slice stream = json_utf8_prefix(record->stream, 200);

	r->quotes_event = true;
	if (r->is_test)
		return false;
	return connector_refuse(r->why, "Event %lld@%.*s, at position %lld: %s",
	    (long long)record->event.number, (int)stream.n, stream.p,
	    (long long)record_position(record), r->why);
}

static void
log_failure(const struct run *r)
{
	static struct log_burst burst = {.mutex = PTHREAD_MUTEX_INITIALIZER,
	    .topic = "connector",
	    .what = "failed deliveries",
	    .period_ms = 60000,
	    .most = 5};
	struct buf text = {0};

	json_escape(&text,
	    slice_str(r->quotes_event && !r->call.node->conf->log_event_data
			  ? "An event cannot be delivered; see rillctl "
			    "connectors show."
			  : r->why));
	if (!buf_failed(&text) &&
	    (r->is_fatal || log_burst_admit(&burst, clock_mono_ms())))
		log_warn("connector", "id=%s %s: %.*s", r->id,
		    r->is_fatal ? "has stopped" : "failed", (int)text.n,
		    text.p);
	buf_fini(&text);
}

/* An error that only differs in its numbers, such as a duration, is no news. */
static bool
is_same_error(const char *a, const char *b)
{
	for (; *a == *b && *a != '\0'; b += 1 + strspn(b + 1, "0123456789"))
		a += 1 + strspn(a + 1, "0123456789");
	return *a == *b;
}

void
run_note_failure(struct run *r)
{
	if (!r->is_failing || r->is_fatal ||
	    !is_same_error(r->why, r->last_error)) {
		r->has_new_error = true;
		log_failure(r);
	}
	memcpy(r->last_error, r->why, sizeof(r->why));
	r->last_error_time = clock_now_ticks();
	r->is_failing = true;
	r->quotes_event = r->is_nodes_fault = false;
}

void
run_note_success(struct run *r)
{
	r->has_new_error |= r->is_failing;
	r->is_failing = false;
	r->backoff_ms = 0;
}

int64_t
run_next_delay(struct run *r)
{
	const int64_t longest =
	    setting_number(r->settings, SETTING_FIRST_DELAY);

	r->backoff_ms = MAX(FIRST_BACKOFF_MS, MIN(2 * r->backoff_ms, longest));
	return r->backoff_ms;
}

/* A failure has no checkpoint: the run may not have been set up. */
bool
run_report(struct run *r, const char *state)
{
	const struct checkpoint *c = &r->checkpoint;
	json_t *report = json_pack("{sO ss* ss}", "activation",
	    json_object_get(r->definition, "activation"), "state", state,
	    "error", r->is_failing ? r->last_error : "");

	if (*r->last_error != '\0')
		json_object_update_new(report,
		    json_pack("{ss sI}", "lastError", r->last_error,
			"lastErrorTime", (json_int_t)r->last_error_time));
	if (!object_has_text(report, "state", "failed"))
		json_object_update_new(
		    report, json_pack("{sO sI sI ss sI}", "run",
				json_object_get(r->definition, "run"),
				"position", (json_int_t)c->position, "last",
				(json_int_t)c->last, "lastId", c->last_id,
				"delivered", (json_int_t)r->delivered));
	if (!node_ask(
		&r->call, "PUT", xasprintf(NODE_RUNTIME "/%s", r->id), report))
		return run_blame_node(r, &r->call);
	r->reported_ms = state == NULL ? clock_mono_ms() : 0;
	r->reported_position = c->position;
	r->unreported = 0;
	r->has_new_error = false;
	return true;
}

bool
run_report_if_due(struct run *r)
{
	const bool is_urgent =
	    r->has_new_error || r->unreported >= MAX(r->threshold, 1);

	if (!is_urgent && r->unreported == 0 &&
	    r->checkpoint.position - r->reported_position < MAX_PASSED)
		return true;
	return clock_mono_ms() - r->reported_ms <
		   (is_urgent ? MIN(MIN_REPORT_MS, r->interval_ms)
			      : r->interval_ms) ||
	       run_report(r, NULL);
}
