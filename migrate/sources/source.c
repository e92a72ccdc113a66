#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/node_client/http.h"
#include "lib/terminal/progress.h"
#include "migrate/sources/kind.h"
#include "migrate/sources/source.h"

#define BEGINNING "00000000000000000000000000000000"

#define FIND_END_EVERY_MS 1000 /* while it follows, and is behind */

/*
 * Once it has caught up, events gather for this long.  A page for every few of
 * them would cost a connection and a flush each.
 */
#define GATHER_MS 25

static void
run_job(void *arg)
{
	struct fetch_job *job = arg;

	job->run(job);
	mutex_lock(&job->source->mutex);
	job->is_running = false;
	pthread_cond_signal(&job->source->job_has_ended);
	mutex_unlock(&job->source->mutex);
}

void
fetch_job_begin(struct fetch_job *job, void (*run)(void *))
{
	job->run = run;
	job->is_running = true;
	job->task = (struct background_task){.run = run_job, .arg = job};
	background_task_submit(&job->task, "fetch");
}

void
fetch_job_wait(struct fetch_job *job)
{
	struct migrate_source *s = job->source;
	bool is_running;

	do {
		ctl_progress_look();
		mutex_lock(&s->mutex);
		if (job->is_running)
			mutex_wait_until(&s->mutex, &s->job_has_ended,
			    clock_mono_ms() + CTL_PROGRESS_LOOK_MS);
		is_running = job->is_running;
		mutex_unlock(&s->mutex);
	} while (is_running);
	background_task_wait(&job->task);
}

struct migrate_source *
migrate_source_new(const struct migrate_source_kind *kind)
{
	struct migrate_source *s = xcalloc(1, sizeof(*s));

	s->kind = kind;
	mutex_init(&s->mutex);
	clock_cond_init(&s->job_has_ended);
	return s;
}

/* Whether to try again, having waited. */
static bool
try_again(struct migrate_source *s, struct ctl_call *call)
{
	int64_t timeout =
	    s->has_begun ? MIGRATE_TIMEOUT_MS : MIGRATE_FIRST_TIMEOUT_MS;

	if (s->http == NULL)
		return false;
	if (ctl_http_retry(s->http, call, s->waits ? -1 : timeout))
		return true;
	if (ctl_progress_is_abandoned())
		return false;
	if (s->kind->explain != NULL)
		s->kind->explain(call);
	ctl_http_complain(call);
	return false;
}

static void
refresh_end(struct migrate_source *s)
{
	uint64_t end;

	if (clock_mono_ms() < s->end_due_ms)
		return;
	if ((end = s->kind->find_end(s, s->http)) > 0)
		s->end = end;
	s->end_due_ms = clock_mono_ms() + FIND_END_EVERY_MS;
}

static void
fetch_page(void *arg)
{
	struct migrate_source *s = ((struct fetch_job *)arg)->source;
	struct ctl_call call = {.text = &s->text};

	event_page_fini(&s->fetched);
	if (s->was_last && !s->was_empty && s->waits && s->polls)
		ctl_progress_sleep(GATHER_MS);
	do
		s->outcome = s->kind->fetch(s, &call, &s->fetched);
	while (s->outcome != ERR_OK && s->outcome != ERR_PAST_END &&
	       try_again(s, &call));
	if (s->waits && s->polls && s->fetched.n > 0 && !s->fetched.is_last)
		refresh_end(s);
}

uint64_t
migrate_source_find_end(const struct migrate_source *s, struct ctl_http *http)
{
	return s->kind->find_end(s, http);
}

/* A Rill may have been read as others are, before it had more to give. */
static void
begin_at(struct migrate_source *s, const char *cursor)
{
	bool is_pair = strlen(cursor) == strlen(BEGINNING);

	if (s->is_rill)
		snprintf(s->cursor, sizeof(s->cursor), "%" PRIu64,
		    migrate_source_offset(cursor));
	else
		snprintf(s->cursor, sizeof(s->cursor), "%s",
		    is_pair ? cursor : BEGINNING);
}

void
migrate_source_start(struct migrate_source *s, const char *cursor)
{
	s->next_page.source = s;
	begin_at(s, cursor);
	s->first_end = s->end;
	if ((s->is_open = s->outcome == ERR_OK))
		fetch_job_begin(&s->next_page, fetch_page);
}

struct migrate_source *
migrate_source_open(const struct ctl_http *http, const char *cursor, bool waits)
{
	struct migrate_source *s =
	    migrate_source_new(ctl_http_is_grpc(http) ? &migrate_source_grpc
						      : &migrate_source_http);
	struct ctl_call call = {0};
	size_t i;

	s->http = ctl_http_copy(http);
	for (i = 0; i < MIGRATE_CONNECTIONS; i++)
		s->data[i] = (struct fetch_job){
		    .source = s, .http = ctl_http_copy(http)};
	s->has_texts = true;
	s->waits = waits;
	s->polls = waits;
	s->emptied = xstrdup("");
	/* What a cursor means depends on it. */
	do
		s->outcome = s->kind->probe(s, &call);
	while (s->outcome != ERR_OK && try_again(s, &call));
	migrate_source_start(s, cursor);
	return s;
}

void
migrate_source_close(struct migrate_source **sp)
{
	struct migrate_source *s = *sp;
	size_t i;

	if (s == NULL)
		return;
	if (s->kind->close != NULL)
		s->kind->close(s);
	if (s->http != NULL)
		ctl_http_cancel(s->http);
	background_task_wait(&s->next_page.task);
	ctl_http_close(&s->http);
	for (i = 0; i < MIGRATE_CONNECTIONS; i++)
		ctl_http_close(&s->data[i].http);
	event_page_fini(&s->page);
	event_page_fini(&s->fetched);
	buf_fini(&s->text);
	free(s->emptied);
	pthread_cond_destroy(&s->job_has_ended);
	mutex_fini(&s->mutex);
	free(s);
	*sp = NULL;
}

enum err
migrate_source_next(struct migrate_source *s, struct event_page **page)
{
	if (s->is_deferred) {
		event_page_fini(&s->page);
		fetch_job_begin(&s->next_page, fetch_page);
	}
	fetch_job_wait(&s->next_page);
	if (s->kind->report != NULL)
		s->kind->report(s);
	if (s->outcome != ERR_OK)
		return s->outcome;
	event_page_fini(&s->page);
	s->page = s->fetched;
	s->fetched = (struct event_page){0};
	s->has_begun = true;
	s->was_empty = s->page.n == 0;
	s->was_last = s->page.is_last;
	memcpy(s->page.from, s->cursor, sizeof(s->cursor));
	if (s->page.next[0] != '\0')
		memcpy(s->cursor, s->page.next, sizeof(s->cursor));
	s->is_deferred = s->was_empty || s->is_large;
	if (!s->is_deferred)
		fetch_job_begin(&s->next_page, fetch_page);
	*page = &s->page;
	return ERR_OK;
}

enum err
migrate_source_emptied(struct migrate_source *s, struct event_page **page)
{
	struct ctl_call call = {.text = &s->text};
	enum err e = ERR_OK;

	fetch_job_wait(&s->next_page);
	*page = &s->page;
	do {
		event_page_fini(&s->page);
		if (!s->is_rill || s->emptied == NULL)
			return ERR_OK;
		do
			e = s->kind->fetch_emptied(s, &call);
		while (e != ERR_OK && try_again(s, &call));
		if (e == ERR_OK && !event_page_read_lines(&s->page, &s->text))
			e = ERR_UNAVAILABLE;
	} while (e == ERR_OK && s->page.n == 0);
	return e;
}

bool
migrate_source_is_open(const struct migrate_source *s)
{
	return s->is_open;
}

uint64_t
migrate_source_first_end(const struct migrate_source *s)
{
	return s->first_end;
}

bool
migrate_source_is_rill(const struct migrate_source *s)
{
	return s->is_rill;
}

void
migrate_source_poll(struct migrate_source *s, bool polls)
{
	s->polls = polls;
}

uint64_t
migrate_source_end(const struct migrate_source *s)
{
	return s->end;
}

uint64_t
migrate_source_offset(const char *cursor)
{
	char digits[17];

	if (strlen(cursor) != strlen(BEGINNING))
		return strtoull(cursor, NULL, 10);
	snprintf(digits, sizeof(digits), "%.16s", cursor);
	return strtoull(digits, NULL, 16);
}
