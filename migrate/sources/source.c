#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/node_client/http.h"
#include "migrate/sources/kind.h"
#include "migrate/sources/source.h"

#define BEGINNING "00000000000000000000000000000000"

void
fetch_job_begin(struct fetch_job *job, void (*run)(void *))
{
	job->task = (struct background_task){.run = run, .arg = job};
	background_task_submit(&job->task, "fetch");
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
	s->kind->explain(s, call);
	ctl_http_complain(call);
	return false;
}

static void
fetch_page(void *arg)
{
	struct migrate_source *s = ((struct fetch_job *)arg)->source;
	struct ctl_call call = {.text = &s->text};

	event_page_fini(&s->fetched);
	do
		s->outcome = s->kind->fetch(s, &call, &s->fetched);
	while (s->outcome != ERR_OK && try_again(s, &call));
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
	if (s->outcome == ERR_OK)
		fetch_job_begin(&s->next_page, fetch_page);
}

struct migrate_source *
migrate_source_open(const struct ctl_http *http, const char *cursor, bool waits)
{
	struct migrate_source *s = xcalloc(1, sizeof(*s));
	struct ctl_call call = {0};
	size_t i;

	s->kind = ctl_http_is_grpc(http) ? &migrate_source_grpc
					 : &migrate_source_http;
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
	background_task_wait(&s->next_page.task);
	if (s->kind->report != NULL)
		s->kind->report(s);
	if (s->outcome != ERR_OK)
		return s->outcome;
	event_page_fini(&s->page);
	s->page = s->fetched;
	s->fetched = (struct event_page){0};
	s->has_begun = true;
	s->was_empty = s->page.n == 0;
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

	background_task_wait(&s->next_page.task);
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
