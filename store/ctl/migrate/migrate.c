#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sysexits.h>
#include <unistd.h>

#include "store/base/clock.h"
#include "store/base/conf.h"
#include "store/base/log.h"
#include "store/ctl/address.h"
#include "store/ctl/args.h"
#include "store/ctl/commands.h"
#include "store/ctl/http.h"
#include "store/ctl/login.h"
#include "store/ctl/migrate/asking.h"
#include "store/ctl/migrate/choice.h"
#include "store/ctl/migrate/closing.h"
#include "store/ctl/migrate/context.h"
#include "store/ctl/migrate/greeting.h"
#include "store/ctl/migrate/mark.h"
#include "store/ctl/migrate/moved.h"
#include "store/ctl/migrate/moved_groups.h"
#include "store/ctl/migrate/moved_projections.h"
#include "store/ctl/migrate/readers.h"
#include "store/ctl/migrate/source.h"
#include "store/ctl/progress.h"
#include "store/ctl/store.h"
#include "store/ctl/text.h"
#include "store/events/name.h"
#include "store/node/run.h"
#include "store/node/store.h"
#include "store/upkeep/import.h"
#include "store/upkeep/import_batch.h"

#define TOLD_MOST  100   /* events that are named one by one */
#define RESTART_MS 10000 /* for which a server is waited for at first */

struct migration {
	const struct ctl_args *args;
	struct ctl_address address;
	struct ctl_choice choice;
	struct ctl_context context;
	struct ctl_source *source;
	struct ctl_moved *moved; /* NULL: nothing is compared */
	struct ctl_mark mark;
	struct import_batch *batch; /* waits to be written */

	struct ctl_progress progress;
	char rate[60]; /* in the bar */
	int64_t begun_ms;
	uint64_t read;
	struct import_counts counts;
	uint64_t left;    /* the other server's own */
	uint64_t hidden;  /* came without data */
	uint64_t refused; /* did not come */
	uint64_t differ;  /* streams, found by --verify */
	int64_t number;   /* found by --reader */
	uint64_t told;
	bool is_open_told;
	bool closes_lists; /* that name everybody: there they had accounts */
	uint64_t end;      /* of its way; 0: where events end */
	bool is_stopping;  /* it has followed, and goes to that end */
	bool has_old_page; /* the next was fetched before it was told to stop */
	bool is_cut;       /* it was interrupted before the end */
};

/* Whether to name one more event that does not come as it was. */
static bool
may_tell(struct migration *m)
{
	if (++m->told > TOLD_MOST)
		return false;
	ctl_progress_end(&m->progress);
	return true;
}

static void
refuse_event(struct migration *m, const struct event_line *l, const char *why)
{
	char quoted[LOG_QUOTE_SIZE];

	m->refused++;
	if (may_tell(m))
		ctl_text_fail(0, "event %" PRId64 " of %s was not copied: %s",
		    l->event.number, log_quote(quoted, l->stream), why);
}

static void
show_progress(struct migration *m)
{
	int64_t ms = clock_mono_ms() - m->begun_ms;

	snprintf(m->rate, sizeof(m->rate), "events, %" PRIu64 "/s",
	    ms > 0 ? m->read * 1000 / (uint64_t)ms : 0);
	m->progress.what = m->rate;
	ctl_progress_show(&m->progress, ctl_source_way(m->mark.place),
	    ctl_source_all(m->source), m->read);
}

/* The line gets a list that closes, instead of one that cannot be used. */
static bool
close_if_unclear(struct migration *m, struct event_line *l)
{
	char quoted[LOG_QUOTE_SIZE];
	struct buf why = {0};
	bool fits = ctl_closing_fits(l, &why);

	buf_add_char(&why, '\0');
	if (!fits && may_tell(m))
		ctl_text_fail(0,
		    "event %" PRId64
		    " of %s gets an access list that allows only $admins: %s",
		    l->event.number, log_quote(quoted, l->stream),
		    buf_failed(&why) ? "" : why.p);
	if (!fits)
		ctl_closing_replace(l);
	buf_fini(&why);
	return !fits;
}

/* Tell which events of the batch contradict the store. */
static void
tell_of_refusals(struct migration *m)
{
	const char *why;
	size_t i;

	for (i = 0; i < import_batch_count(m->batch); i++)
		if ((why = import_batch_refusal(m->batch, i)) != NULL) {
			m->refused++;
			if (may_tell(m))
				ctl_text_fail(0, "not copied: %s", why);
		}
}

static enum err
write_batch(struct migration *m)
{
	char why[IMPORT_WHY_SIZE];
	enum err e;

	if (import_batch_count(m->batch) == 0)
		return ERR_OK;
	e = import_write(m->context.store, m->batch, &m->counts, why);
	if (e == ERR_OK) {
		tell_of_refusals(m);
	} else {
		/* It ends the migration, so it is told however much was. */
		ctl_progress_end(&m->progress);
		ctl_text_fail(0, "%s", why);
	}
	import_batch_free(&m->batch);
	m->batch = import_batch_new(true);
	return e;
}

/*
 * Whether the line gets other data, which text may hold: so that nothing opens,
 * and no projection runs before all is here.
 */
static bool
is_changed(struct migration *m, struct event_line *l, char **text)
{
	if (close_if_unclear(m, l))
		return true;
	if (m->args->closed && slice_is(l->stream, "$settings"))
		*text = ctl_closing_add(l->event.data);
	else if (m->closes_lists && name_is_meta(l->stream))
		*text = ctl_choice_close_list(l);
	else
		*text = ctl_moved_projections_disable(l);
	if (*text != NULL)
		l->event.data = slice_str(*text);
	return *text != NULL;
}

static enum err
take_event(struct migration *m, struct ctl_part_event *ev)
{
	struct event_line l = ev->line;
	char *text = NULL;
	const char *why;
	bool yields;
	enum err e;

	if (!ctl_choice_fits(&m->choice, l.stream, &l.event, &why)) {
		refuse_event(m, &l, why);
		ctl_part_take_out(ev);
		return ERR_OK;
	}
	m->hidden += ev->lacks_data;
	ev->is_changed = !l.is_next && is_changed(m, &l, &text);
	if (m->context.store == NULL) {
		m->counts.written++;
		free(text);
		return ERR_OK;
	}
	if (l.event.number != EVENT_NUMBER_TOMB && !l.is_next &&
	    ctl_choice_appends(l.stream))
		l.event.number = EVENT_NUMBER_NONE;
	/* An account that was made here first is another; --closed came first.
	 */
	yields = ctl_choice_yields(l.stream) &&
		 (l.event.number > 0 || text != NULL ||
		     (m->args->closed && !name_is_account(l.stream)));
	e = import_batch_add(m->batch, &l, 0, yields);
	free(text);
	if (e == ERR_OK && import_batch_is_full(m->batch))
		e = write_batch(m);
	return e;
}

/* The place goes into the store with the last events before it. */
static enum err
move_mark(struct migration *m, const char *place)
{
	size_t before;
	enum err e;

	memcpy(m->mark.place, place, sizeof(m->mark.place));
	if (m->context.store == NULL)
		return ERR_OK;
	before = import_batch_count(m->batch);
	if ((e = ctl_mark_add(&m->mark, m->batch)) != ERR_OK)
		return e;
	m->counts.written -= import_batch_count(m->batch) - before;
	return write_batch(m);
}

/* Take the events that are to come. */
static enum err
take_events(struct migration *m, struct ctl_part *part)
{
	size_t i;
	enum err e = ERR_OK;

	for (i = 0; i < part->n && e == ERR_OK; i++)
		if (part->events[i].line.stream.n > 0)
			e = take_event(m, &part->events[i]);
	return e;
}

static enum err
take_page(struct migration *m, struct ctl_part *page)
{
	enum err e = ERR_OK;

	if (m->context.store != NULL && m->args->nstreams == 0)
		e = ctl_moved_projections_take(m->context.store, page);
	m->left += ctl_choice_take_out(&m->choice, page);
	if (e == ERR_OK && (e = ctl_source_fill(m->source)) == ERR_OK)
		e = take_events(m, page);
	if (e == ERR_OK && page->n > 0 && page->next[0] != '\0')
		e = move_mark(m, page->next);
	if (e == ERR_OK && m->moved != NULL && (e = write_batch(m)) == ERR_OK)
		e = ctl_moved_compare(m->moved, page);
	m->read += page->n;
	show_progress(m);
	return e;
}

/* Have streams without events go on with their numbers. */
static enum err
take_emptied(struct migration *m)
{
	struct ctl_part *part;
	enum err e;

	do {
		if ((e = ctl_source_emptied(m->source, &part)) != ERR_OK)
			return e;
		m->left += ctl_choice_take_out(&m->choice, part);
		e = take_events(m, part);
	} while (e == ERR_OK && part->n > 0);
	return e == ERR_OK ? write_batch(m) : e;
}

/* Compare more of what earlier runs have copied, while others go on there. */
static enum err
look_back(struct migration *m)
{
	enum err e = ERR_OK;

	if (m->moved != NULL) {
		e = ctl_moved_look_back(m->moved);
		ctl_source_poll(
		    m->source, ctl_moved_is_whole(m->moved) && !m->is_stopping);
	}
	return e;
}

/* Once all is here, $settings too. */
static void
tell_if_open(struct migration *m)
{
	if (!m->is_open_told)
		ctl_closing_tell(m->context.http, m->context.store);
	m->is_open_told = true;
}

/*
 * Whether there is more once it is told to stop following.  The page in hand
 * and the next may be older than the last write before that, even if empty.
 */
static bool
catches_up(struct migration *m, const struct ctl_part *page)
{
	bool is_old = !m->is_stopping || m->has_old_page;

	m->has_old_page = !m->is_stopping && page->n > 0;
	if (!m->is_stopping) {
		ctl_source_poll(m->source, false);
		m->end = ctl_source_find_end(m->source, m->context.http);
		m->is_stopping = true;
	}
	if (m->end == 0)
		return page->n > 0;
	return (page->n > 0 || is_old) &&
	       ctl_source_way(m->mark.place) < m->end;
}

/*
 * Whether there is more for this run.  An empty page is the end, but while
 * others write there none may ever come: then it goes to where they were when
 * it had caught up, or was told to stop.
 */
static bool
goes_on(struct migration *m, const struct ctl_part *page, bool follows)
{
	uint64_t way = ctl_source_way(m->mark.place), end,
		 all = ctl_source_all(m->source);

	if (ctl_progress_is_to_stop())
		return follows && catches_up(m, page);
	if (follows || page->n == 0)
		return follows;
	if (m->end == 0 && all > 0 && way >= all &&
	    (end = ctl_source_find_end(m->source, m->context.http)) > all)
		m->end = end;
	return m->end == 0 || way < m->end;
}

static enum err
copy_events(struct migration *m)
{
	bool follows = m->args->follow && m->context.store != NULL;
	struct ctl_part *page;
	enum err e;

	if (m->context.store != NULL)
		ctl_mark_tell(&m->mark, m->context.store);
	if (m->args->verify && m->context.store != NULL)
		m->moved = ctl_moved_new(m->context.http, m->context.store,
		    &m->choice, m->mark.place);
	m->source = ctl_source_open(m->context.http, m->mark.place, follows);
	m->batch = import_batch_new(true);
	m->begun_ms = clock_mono_ms();
	do {
		e = ctl_source_next(m->source, &page);
		if (e == ERR_OK)
			e = take_page(m, page);
		if (e == ERR_OK && follows)
			e = look_back(m);
		if (e == ERR_OK && page->n == 0)
			tell_if_open(m);
	} while (e == ERR_OK && goes_on(m, page, follows));
	m->is_cut = ctl_progress_is_to_stop() && (!follows || e != ERR_OK);
	if (m->is_cut)
		e = ERR_OK;
	else if (e == ERR_OK)
		tell_if_open(m);
	if (e == ERR_OK && m->context.store != NULL && !m->is_cut)
		e = take_emptied(m);
	ctl_progress_end(&m->progress);
	ctl_source_close(&m->source);
	import_batch_free(&m->batch);
	return e;
}

static void
print_count(uint64_t n, const char *what)
{
	if (n > 0)
		printf("%" PRIu64 " %s\n", n, what);
}

static void
print_counts(const struct migration *m)
{
	uint64_t end;

	printf("%" PRIu64 " events %s, %" PRIu64 " already present\n",
	    m->counts.written,
	    m->context.store == NULL ? "would be written" : "written",
	    m->counts.skipped);
	print_count(m->left,
	    "events skipped: internal to the source server, or not selected");
	print_count(m->counts.missing,
	    "event numbers are missing here, as they are on the source");
	print_count(m->hidden, "events were copied without their data, which "
			       "is hidden or gone on the source");
	print_count(m->refused, "events could not be copied: see above");
	if (m->context.store != NULL &&
	    run_read_end(m->context.store, &end) == ERR_OK)
		printf("the next position here is %" PRIu64 "\n", end);
}

/* Who has followed waits no longer: others wait to write here. */
static enum err
print_comparison(struct migration *m)
{
	uint64_t n = 0;
	enum err e = ERR_OK;

	m->progress.what = "pages of earlier events compared";
	while (e == ERR_OK && !ctl_moved_is_whole(m->moved) &&
	       !ctl_progress_is_to_stop()) {
		e = ctl_moved_look_back(m->moved);
		ctl_progress_show(&m->progress, 0, 0, ++n);
	}
	ctl_progress_end(&m->progress);
	m->is_cut =
	    e == ERR_OK && !ctl_moved_is_whole(m->moved) && !m->args->follow;
	if (e != ERR_OK || m->is_cut)
		return e;
	e = ctl_moved_print(m->moved, &m->differ);
	if (!ctl_moved_is_whole(m->moved))
		puts("Some events copied by earlier runs were not compared; to "
		     "compare them all, run --verify without --follow.");
	return m->differ == 0 ? e : ERR_INVALID;
}

static enum err
open_store(struct migration *m)
{
	char why[IMPORT_WHY_SIZE] = "";
	enum err e = ctl_store_open(&m->context.store, m->args->conf);

	if (e == ERR_OK && (e = import_begin(m->context.store, why)) == ERR_OK)
		e = ctl_mark_read(
		    &m->mark, m->context.store, &m->address, m->args);
	if (e != ERR_OK)
		ctl_text_fail(0, "%s", why[0] != '\0' ? why : err_text(e));
	return e;
}

static enum err
print_reader(struct migration *m)
{
	struct ctl_readers r = {
	    .http = m->context.http, .store = m->context.store};
	enum err e = ctl_readers_find(&r, m->args->reader, &m->number);

	if (e == ERR_OK)
		printf("%" PRId64 "\n", m->number);
	return e;
}

/* What there is beside events. */
static enum err
move_rest(struct migration *m)
{
	struct ctl_readers groups = {
	    .http = m->context.http, .store = m->context.store};

	if (m->args->nstreams == 0)
		ctl_moved_projections_end(m->context.store, m->context.http);
	if (!m->args->with_groups) {
		ctl_moved_groups_count(m->context.http);
		return ERR_OK;
	}
	if (m->context.store == NULL)
		return ERR_OK;
	return ctl_moved_groups_make(&groups, &m->refused);
}

static enum err
migrate(struct migration *m)
{
	enum err e = ERR_OK;

	if (m->args->reader != NULL)
		return print_reader(m);
	m->closes_lists =
	    m->args->closed && ctl_asking_is_shut(m->context.http);
	if (m->args->closed && m->context.store != NULL)
		e = ctl_closing_write(m->context.store);
	/* A store that takes only some streams keeps its own accounts. */
	if (e == ERR_OK && m->args->nstreams == 0 && m->context.store != NULL)
		e = ctl_closing_keep_case(m->context.http, m->context.store);
	if (e != ERR_OK)
		return e;
	e = copy_events(m);
	print_counts(m);
	if (e == ERR_OK && !m->is_cut)
		e = move_rest(m);
	if (e == ERR_OK && !m->is_cut && m->moved != NULL)
		e = print_comparison(m);
	return e;
}

/*
 * An address that has worked before is that of a server that restarts; another
 * that does not answer is more likely mistyped.
 */
static int64_t
choose_patience(const struct migration *m)
{
	if (!m->mark.is_there)
		return 0;
	return m->args->follow ? -1 : RESTART_MS;
}

static int
run_migration(struct migration *m)
{
	enum err e = ERR_OK;

	if (!m->args->dry_run)
		e = open_store(m);
	if (e == ERR_OK)
		e = ctl_greeting_open(
		    &m->context.http, &m->address, choose_patience(m));
	if (e == ERR_OK)
		e = migrate(m);
	ctl_http_close(&m->context.http);
	ctl_moved_free(&m->moved);
	if (m->context.store != NULL)
		store_close(&m->context.store);
	if (m->is_cut || (e == ERR_UNAVAILABLE && ctl_progress_is_to_stop()))
		return ctl_text_fail(EX_TEMPFAIL,
		    "interrupted; the next run will resume from here");
	return e == ERR_OK && m->refused > 0 ? EX_DATAERR : ctl_http_exit(e);
}

/* An exit status; unless it is EX_OK standard error says why. */
static int
read_arguments(struct migration *m)
{
	const struct ctl_args *args = m->args;

	/* First, since a password may stand there for others to see. */
	if (!ctl_address_read(&m->address, args->words[0]))
		return EX_DATAERR;
	if (args->dry_run && args->reader != NULL)
		return EX_USAGE;
	if (!ctl_choice_read(&m->choice, args))
		return EX_DATAERR;
	if (!args->dry_run && !ctl_store_has_agent(args->conf))
		return EX_UNAVAILABLE;
	return ctl_login_complete(&m->address, args) ? EX_OK : EX_DATAERR;
}

static void
print_json(int fd, const struct migration *m, int status)
{
	if (m->args->reader == NULL)
		dprintf(fd,
		    "{\"success\":%s,\"written\":%" PRIu64
		    ",\"alreadyPresent\":%" PRIu64 ",\"skipped\":%" PRIu64
		    ",\"missing\":%" PRIu64 ",\"withoutData\":%" PRIu64
		    ",\"refused\":%" PRIu64 ",\"differingStreams\":%" PRIu64
		    "}\n",
		    status == EX_OK ? "true" : "false", m->counts.written,
		    m->counts.skipped, m->left, m->counts.missing, m->hidden,
		    m->refused, m->differ);
	else if (status == EX_OK)
		dprintf(fd, "{\"number\":%" PRId64 "}\n", m->number);
}

/* Standard output gets the counts alone; the advice goes to standard error. */
static int
run_for_script(struct migration *m)
{
	int status, out = dup(STDOUT_FILENO);

	if (out < 0)
		return ctl_text_fail(
		    EX_IOERR, "cannot write to standard output");
	dup2(STDERR_FILENO, STDOUT_FILENO);
	status = run_migration(m);
	print_json(out, m, status);
	close(out);
	return status;
}

int
ctl_migrate(const struct ctl_args *args)
{
	struct migration m = {.args = args,
	    .choice.max_event_bytes = args->conf->max_event_bytes};
	int status = read_arguments(&m);

	if (status == EX_OK) {
		ctl_progress_take_long();
		import_heed(ctl_progress_is_to_stop);
		status = args->json ? run_for_script(&m) : run_migration(&m);
	}
	free(m.mark.stream);
	ctl_address_fini(&m.address);
	return status;
}
