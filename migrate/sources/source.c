#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "migrate/sources/kind.h"
#include "migrate/sources/source.h"
#include "rillctl/client/http.h"

#define BEGINNING "00000000000000000000000000000000"

void
ctl_errand_begin(struct ctl_errand *e, void *(*run)(void *))
{
	e->is_running = pthread_create(&e->thread, NULL, run, e) == 0;
	if (!e->is_running)
		run(e);
}

void
ctl_errand_end(struct ctl_errand *e)
{
	if (e->is_running)
		pthread_join(e->thread, NULL);
	e->is_running = false;
}

/* Whether to try again, having waited. */
static bool
try_again(struct ctl_source *s, struct ctl_call *call)
{
	int64_t patience = s->has_begun ? CTL_SOURCE_PATIENCE_MS
					: CTL_SOURCE_FIRST_PATIENCE_MS;

	if (s->http == NULL)
		return false;
	if (ctl_http_again(s->http, call, s->waits ? -1 : patience))
		return true;
	s->kind->explain(s, call);
	ctl_http_complain(call);
	return false;
}

static void *
fetch_page(void *arg)
{
	struct ctl_source *s = ((struct ctl_errand *)arg)->source;
	struct ctl_call call = {.text = &s->text};

	ctl_part_fini(&s->fetched);
	do
		s->outcome = s->kind->fetch(s, &call, &s->fetched);
	while (s->outcome != ERR_OK && try_again(s, &call));
	return NULL;
}

uint64_t
ctl_source_find_end(const struct ctl_source *s, struct ctl_http *http)
{
	return s->kind->find_end(s, http);
}

/* A Rill may have been read as others are, before it had more to give. */
static void
begin_at(struct ctl_source *s, const char *place)
{
	bool is_pair = strlen(place) == strlen(BEGINNING);

	if (s->is_rill)
		snprintf(s->place, sizeof(s->place), "%" PRIu64,
		    ctl_source_way(place));
	else
		snprintf(s->place, sizeof(s->place), "%s",
		    is_pair ? place : BEGINNING);
}

void
ctl_source_start(struct ctl_source *s, const char *place)
{
	s->next_page.source = s;
	begin_at(s, place);
	if (s->outcome == ERR_OK)
		ctl_errand_begin(&s->next_page, fetch_page);
}

struct ctl_source *
ctl_source_open(const struct ctl_http *http, const char *place, bool waits)
{
	struct ctl_source *s = xcalloc(1, sizeof(*s));
	struct ctl_call call = {0};
	size_t i;

	s->kind = ctl_http_is_grpc(http) ? &ctl_source_grpc : &ctl_source_http;
	s->http = ctl_http_copy(http);
	for (i = 0; i < CTL_SOURCE_CONNECTIONS; i++)
		s->data[i] = (struct ctl_errand){
		    .source = s, .http = ctl_http_copy(http)};
	s->has_texts = true;
	s->waits = waits;
	s->polls = waits;
	s->emptied = xstrdup("");
	/* What a place means depends on it. */
	do
		s->outcome = s->kind->find_out(s, &call);
	while (s->outcome != ERR_OK && try_again(s, &call));
	ctl_source_start(s, place);
	return s;
}

void
ctl_source_close(struct ctl_source **sp)
{
	struct ctl_source *s = *sp;
	size_t i;

	if (s == NULL)
		return;
	if (s->kind->close != NULL)
		s->kind->close(s);
	if (s->http != NULL)
		ctl_http_end(s->http);
	ctl_errand_end(&s->next_page);
	ctl_http_close(&s->http);
	for (i = 0; i < CTL_SOURCE_CONNECTIONS; i++)
		ctl_http_close(&s->data[i].http);
	ctl_part_fini(&s->page);
	ctl_part_fini(&s->fetched);
	buf_fini(&s->text);
	free(s->emptied);
	free(s);
	*sp = NULL;
}

enum err
ctl_source_next(struct ctl_source *s, struct ctl_part **page)
{
	if (s->is_deferred) {
		ctl_part_fini(&s->page);
		ctl_errand_begin(&s->next_page, fetch_page);
	}
	ctl_errand_end(&s->next_page);
	if (s->kind->report != NULL)
		s->kind->report(s);
	if (s->outcome != ERR_OK)
		return s->outcome;
	ctl_part_fini(&s->page);
	s->page = s->fetched;
	s->fetched = (struct ctl_part){0};
	s->has_begun = true;
	s->was_empty = s->page.n == 0;
	memcpy(s->page.from, s->place, sizeof(s->place));
	if (s->page.next[0] != '\0')
		memcpy(s->place, s->page.next, sizeof(s->place));
	s->is_deferred = s->was_empty || s->is_large;
	if (!s->is_deferred)
		ctl_errand_begin(&s->next_page, fetch_page);
	*page = &s->page;
	return ERR_OK;
}

enum err
ctl_source_emptied(struct ctl_source *s, struct ctl_part **part)
{
	struct ctl_call call = {.text = &s->text};
	enum err e = ERR_OK;

	ctl_errand_end(&s->next_page);
	*part = &s->page;
	do {
		ctl_part_fini(&s->page);
		if (!s->is_rill || s->emptied == NULL)
			return ERR_OK;
		do
			e = s->kind->fetch_emptied(s, &call);
		while (e != ERR_OK && try_again(s, &call));
		if (e == ERR_OK && !ctl_part_read_lines(&s->page, &s->text))
			e = ERR_UNAVAILABLE;
	} while (e == ERR_OK && s->page.n == 0);
	return e;
}

bool
ctl_source_is_rill(const struct ctl_source *s)
{
	return s->is_rill;
}

void
ctl_source_poll(struct ctl_source *s, bool polls)
{
	s->polls = polls;
}

uint64_t
ctl_source_all(const struct ctl_source *s)
{
	return s->all;
}

uint64_t
ctl_source_way(const char *place)
{
	char digits[17];

	if (strlen(place) != strlen(BEGINNING))
		return strtoull(place, NULL, 10);
	snprintf(digits, sizeof(digits), "%.16s", place);
	return strtoull(digits, NULL, 16);
}
