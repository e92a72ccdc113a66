#include "config.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/files/disposal.h"
#include "lib/files/lease.h"
#include "lib/shell_word.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/data_files.h"
#include "store/maintenance/backup/generations.h"
#include "store/maintenance/backup/restore.h"
#include "store/maintenance/convert/convert.h"
#include "store/maintenance/repair/install.h"
#include "store/maintenance/repair/rebuild.h"
#include "store/maintenance/repair/repair.h"
#include "store/maintenance/verify.h"
#include "store/process/custody.h"

#define GRACE_MS 1000

/* Besides those that were named: the store, and the node's two backups. */
#define OWN_SOURCES 3
#define MOST_KEPT   64 /* backups that those have kept */

struct repairer {
	struct repair *repair;
	char *dir; /* of the new store */
	struct gathering gathering;
	struct repair_source *sources;
	size_t nsources, asked;
	char *kept[MOST_KEPT]; /* their paths */
	size_t nkept;
	char fault[REPAIR_WHY_SIZE / 2]; /* the first that verify has found */
};

enum err
repair_fail(struct repair *r, enum err e, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	if (r->why[0] == '\0')
		vsnprintf(r->why, sizeof(r->why), fmt, ap);
	va_end(ap);
	return e;
}

enum err
repair_fail_file(struct repair *r, const char *path, int error)
{
	return error == 0 ? ERR_OK
			  : files_explain(r->why, sizeof(r->why), path, error);
}

static enum err
check_repairable(struct repair *r)
{
	const char *dir = r->conf->data;

	if (restore_is_unfinished(dir))
		return repair_fail(r, ERR_INVALID,
		    "%s has a restore that did not finish: empty it, and run "
		    "`rillctl restore` again.",
		    dir);
	if (files_have(dir, DATA_COPY_FOLDER "/" DATA_COPY_COMPLETE))
		return repair_fail(r, ERR_INVALID,
		    "%s is taking a copy of the master's store: start the node "
		    "to finish that.",
		    dir);
	if (convert_is_needed(dir))
		return repair_fail(r, ERR_INVALID,
		    "The store in %s has an older layout, which cannot be "
		    "repaired: see \"If the conversion stops\" in "
		    "upgrading.md.",
		    dir);
	if (!files_have_any(dir, data_files_is_stored))
		return repair_fail(r, ERR_NO_EVENT, "%s has no store.", dir);
	return ERR_OK;
}

static bool
has_holes(const struct gathering *g)
{
	struct buf holes = {0};
	bool has;

	gather_list_holes(g, &holes);
	has = holes.n > 0 || buf_failed(&holes);
	buf_fini(&holes);
	return has;
}

/* Only a backup can tell that it is this store's, if the store has forgotten.
 */
static bool
may_need(const struct repairer *w, const char *backup)
{
	const struct repair_source *own = &w->sources[0];
	const struct repair *r = w->repair;
	size_t i;

	if (backup == NULL)
		return false;
	for (i = 0; r->backups[i] != NULL; i++)
		if (strcmp(r->backups[i], backup) == 0)
			return false;
	return has_holes(&w->gathering) ||
	       !repair_source_trusts(own, TABLE_OPEN_SEGMENT) ||
	       own->counters.position != w->gathering.end ||
	       (backup == r->conf->backup_url &&
		   !repair_source_has_row(
		       own, TABLE_INDEXES, BACKUP_STATE_KEY));
}

static enum err
ask_backup(struct repairer *w, const char *name)
{
	struct repair_source *s = &w->sources[w->nsources];
	struct repair *r = w->repair;
	enum err e;

	if ((e = repair_source_open_backup(s, r, name, ++w->asked)) != ERR_OK ||
	    (e = gather_close_lost(&w->gathering, w->sources)) != ERR_OK ||
	    (e = gather_check_history(&w->gathering, s, w->sources)) !=
		ERR_OK) {
		repair_source_close(s);
		return e;
	}
	w->nsources++;
	if ((e = gather_from(&w->gathering, s)) == ERR_OK)
		repair_report_add(r->report.notes,
		    s->taken.n > 0
			? "Events were taken from %s."
			: "%s has nothing for the positions that are missing.",
		    name);
	return e;
}

/* A backup that the operator did not name must not hold the repair up. */
static enum err
ask_own_backup(struct repairer *w, const char *name)
{
	const size_t before = w->nsources;
	struct repair *r = w->repair;
	const enum err e = may_need(w, name) ? ask_backup(w, name) : ERR_OK;

	if (e == ERR_OK || w->nsources > before)
		return e;
	repair_report_add(r->report.notes, "The backup in %s was not used. %s",
	    name, r->why[0] != '\0' ? r->why : err_text(e));
	r->why[0] = '\0';
	return ERR_OK;
}

static int
is_kept_backup(const struct dirent *entry)
{
	return slice_starts(slice_str(entry->d_name), GENERATIONS_KEPT);
}

/* A backup that met damage has moved the last sound copy there.  Newest first.
 */
static enum err
ask_kept_backups(struct repairer *w, const char *folder)
{
	struct dirent **entries = NULL;
	int n = folder == NULL
		    ? 0
		    : scandir(folder, &entries, is_kept_backup, versionsort);
	enum err e = ERR_OK;

	while (n-- > 0) {
		if (e == ERR_OK && w->nkept < MOST_KEPT &&
		    has_holes(&w->gathering)) {
			w->kept[w->nkept] =
			    xasprintf("%s/%s", folder, entries[n]->d_name);
			e = ask_own_backup(w, w->kept[w->nkept++]);
		}
		free(entries[n]);
	}
	free(entries);
	return e;
}

static enum err
gather_all(struct repairer *w)
{
	struct repair *r = w->repair;
	enum err e = repair_fail_file(r, w->dir, files_make_dir(w->dir));
	size_t i;

	if (e == ERR_OK)
		e = gather_from(&w->gathering, &w->sources[0]);
	if (e == ERR_OK)
		e = ask_own_backup(w, r->conf->backup_url);
	for (i = 0; e == ERR_OK && r->backups[i] != NULL; i++)
		e = ask_backup(w, r->backups[i]);
	if (e == ERR_OK)
		e = ask_own_backup(w, r->conf->backup_folder);
	for (i = 0; e == ERR_OK && r->backups[i] != NULL; i++)
		e = ask_kept_backups(w, r->backups[i]);
	return e == ERR_OK ? ask_kept_backups(w, r->conf->backup_folder) : e;
}

/* A verify_fault_f. */
static void
note_first_fault(void *arg, const char *sentence)
{
	struct repairer *w = arg;

	if (w->fault[0] == '\0')
		snprintf(w->fault, sizeof(w->fault), "%s", sentence);
}

/* A verify_progress_f. */
static void
show_verified(void *arg, const struct verify *v)
{
	const struct repair *r = ((const struct repairer *)arg)->repair;

	r->on_progress(r->arg, "events verified", v->rows, v->all);
}

/* A files_filter_f. */
static bool
is_not_gathered(const char *name)
{
	return data_files_is_table(name) || data_files_is_log(name) ||
	       strcmp(name, DATA_FLUSHED) == 0;
}

/* ERR_CORRUPT: the result has faults. */
static enum err
build_and_verify(struct repairer *w, struct rebuild *rb)
{
	struct repair *r = w->repair;
	const struct env_options o = {.dir = w->dir,
	    .cache_bytes = (size_t)r->conf->cache_mb << 20,
	    .recover = true};
	struct verify v = {.on_fault = note_first_fault,
	    .on_progress = show_verified,
	    .arg = w};
	enum err e = repair_fail_file(
	    r, w->dir, disposal_clear(w->dir, is_not_gathered, PERMIT_STAGED));

	w->fault[0] = '\0';
	if (e == ERR_OK && (e = env_open(&rb->env, &o)) == ERR_OK)
		e = rebuild_run(rb);
	if (rb->env != NULL && env_panicked(rb->env))
		env_abandon(&rb->env);
	env_close(&rb->env);
	if (e == ERR_OK)
		e = verify_closed(&o, &v);
	return e == ERR_OK && v.faults > 0 ? ERR_CORRUPT : e;
}

/* Only the check shows that a table with sound pages does not fit the rest. */
static enum err
build_store(struct repairer *w)
{
	struct repair *r = w->repair;
	struct repair_report before = r->report;
	struct bucket_access access;
	enum err e = ERR_CORRUPT;
	int try;

	bucket_access_start(&access, r, w->dir);
	r->report = (struct repair_report){0};
	for (try = 0; try < 2 && e == ERR_CORRUPT && r->why[0] == '\0'; try++) {
		repair_report_fini(&r->report);
		repair_report_init(&r->report, &before);
		e = build_and_verify(w, &(struct rebuild){.repair = r,
					    .gathering = &w->gathering,
					    .sources = w->sources,
					    .nsources = w->nsources,
					    .is_wary = try > 0});
	}
	bucket_access_stop(&access);
	repair_report_fini(&before);
	if (e == ERR_CORRUPT && w->fault[0] != '\0')
		repair_fail(r, e, "The new store has a fault: %s", w->fault);
	return e;
}

static void
report_surroundings(struct repair *r)
{
	const char *dir = r->conf->data;
	char *word = shell_word(dir);

	if (files_have(dir, DATA_RAFT_FOLDER))
		repair_report_add(r->report.losses,
		    "The store leaves its cluster, like one that was restored, "
		    "and events that only its Raft log has are not in it. If "
		    "the other members are up, do not repair it: run `mv %s "
		    "%s.failed` and start the node, which then copies their "
		    "store.",
		    word, word);
	if (repair_report_has_loss(&r->report) && aside_folder_count(dir) > 0)
		repair_report_add(r->report.notes,
		    "Files that were set aside may have lost events: try "
		    "`rillctl repair --dry-run %s/" DATA_SET_ASIDE_FOLDER
		    "/NAME`.",
		    word);
	free(word);
}

static enum err
decide(struct repair *r)
{
	struct buf text = {0};
	enum err e;

	report_surroundings(r);
	r->outcome = REPAIR_TRIED;
	if (r->is_dry_run ||
	    (repair_report_has_loss(&r->report) && !r->is_forced))
		return ERR_OK;
	repair_report_print(&text, &r->report);
	buf_add_char(&text, '\0');
	if ((e = buf_error(&text)) == ERR_OK)
		e = repair_fail_file(r, r->conf->data,
		    repair_install_begin(r->conf->data, text.p));
	buf_fini(&text);
	r->outcome = REPAIR_DONE;
	return e;
}

static enum err
repair_store(struct repair *r)
{
	char *work = xasprintf("%s/" DATA_REPAIR_FOLDER, r->conf->data);
	struct repairer w = {.repair = r,
	    .dir = xasprintf("%s/" REPAIR_NEW_STORE, r->conf->data),
	    .nsources = 1};
	enum err e = repair_fail_file(r, work, files_make_dir(work));
	bool is_sound = false;
	size_t n = 0;

	while (r->backups[n] != NULL)
		n++;
	w.sources = xcalloc(n + OWN_SOURCES + MOST_KEPT, sizeof(*w.sources));
	w.gathering = (struct gathering){.repair = r, .dir = w.dir};
	if (e == ERR_OK &&
	    (e = repair_source_open_own(w.sources, r, &is_sound)) == ERR_OK &&
	    !is_sound && (e = gather_all(&w)) == ERR_OK &&
	    (e = build_store(&w)) == ERR_OK)
		e = decide(r);
	if (is_sound && n > 0)
		repair_report_add(r->report.notes,
		    "No backup was read. To get back events that were given up "
		    "earlier, restore the backup into an empty folder, and "
		    "import an export of this store over it.");
	while (w.nsources > 0)
		repair_source_close(&w.sources[--w.nsources]);
	while (w.nkept > 0)
		free(w.kept[--w.nkept]);
	segment_array_fini(&w.gathering.segments);
	free(w.sources);
	free(w.dir);
	free(work);
	return e;
}

static enum err
finish_installing(struct repair *r)
{
	return repair_fail_file(
	    r, r->conf->data, repair_install_finish(r->conf->data, r->aside));
}

static enum err
repair_in_custody(struct repair *r)
{
	enum err e;

	if (r->is_dry_run && repair_install_is_begun(r->conf->data))
		return repair_fail(r, ERR_INVALID,
		    "An earlier repair was interrupted after it had decided: "
		    "run `rillctl repair` or start the node to finish it.");
	e = finish_installing(r);
	if (e == ERR_OK && r->aside[0] != '\0')
		r->outcome = REPAIR_FINISHED;
	if (e != ERR_OK || r->aside[0] != '\0' ||
	    (e = check_repairable(r)) != ERR_OK)
		return e;
	if ((e = repair_store(r)) == ERR_OK)
		return finish_installing(r);
	repair_install_finish(r->conf->data, r->aside);
	if (e == ERR_OFFLOADED)
		return repair_fail(r, e,
		    "Offloaded events cannot be fetched from the bucket. If "
		    "they are gone for good, move their segments' files out of "
		    "%s, and try again.",
		    r->conf->data);
	/* ERR_RECOVERY is how a disk that is full or failing shows. */
	return repair_fail(r, e == ERR_RECOVERY ? ERR_IO : e,
	    "The new store cannot be built: %s.", err_text(e));
}

enum err
repair_run(struct repair *r)
{
	const char *dir = r->conf->data;
	struct custody *custody;
	enum err e;

	r->outcome = REPAIR_NEEDLESS;
	r->why[0] = '\0';
	repair_report_init(&r->report, NULL);
	if (lease_needs_takeover(dir))
		return repair_fail(r, ERR_TAKEN, LEASE_NEEDS_TAKEOVER, dir);
	if (custody_open(&custody, dir) != ERR_OK)
		return repair_fail_file(r, dir, errno);
	if (custody_claim(custody) != ERR_OK)
		e = repair_fail(r, ERR_TAKEN,
		    "A node is running on %s: stop it first.", dir);
	else if (custody_seize(custody, GRACE_MS) != ERR_OK)
		e = repair_fail_file(r, dir, errno);
	else
		e = repair_in_custody(r);
	custody_close(&custody);
	return e;
}
