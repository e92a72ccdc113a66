/*
 * The task of uploader.h that compares the backup with its catalog, at the
 * start, daily, after a failed drill and before a purge, and mends it.
 *
 * Each node answers for the segments that its store has.  The one that ships
 * answers for all others too, for the lists of erasures, and for its timeline.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/continuous_backup/uploader.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "store/bdb/segments/segment_format.h"
#include "store/bdb/segments/segment_stub.h"
#include "store/maintenance/continuous_backup/fetcher.h"
#include "store/maintenance/continuous_backup/segment_transfer.h"
#include "store/maintenance/scratch/drill.h"

#define DAY_TICKS ((int64_t)24 * 3600 * CLOCK_TICKS_PER_S)

/* A review costs a request for each flaw. */
#define REVIEW_MS          5000
#define REVIEW_MS_PER_FLAW 1000

#define MAX_SUSPECTS_BYTES ((size_t)16 << 20)

#define WAY_OUT                                                               \
	"To take them from there, stop the node, move that file out of its "  \
	"store, and run `rillctl repair`, which gives up any that it cannot " \
	"find."

/* Its index in the store's segments; their number if the store lacks it. */
static size_t
find_own(const struct uploader *u, const struct flaw *f)
{
	char name[SEGMENT_NAME_SIZE];
	size_t i;

	for (i = 0; i < u->segments.n; i++) {
		segment_file_name(name, &u->segments.items[i]);
		if (strcmp(name, f->segment) == 0)
			break;
	}
	return i;
}

static bool
is_own(const struct uploader *u, const struct flaw *f)
{
	return find_own(u, f) < u->segments.n;
}

static bool
needs_snapshot(const struct uploader *u, const struct flaw *f)
{
	return u->ships && f->kind != FLAW_ERASURES && !is_own(u, f) &&
	       !scrub_can_spare(&u->scrub, f);
}

/* Whether the store as it is now cannot be restored because of it. */
static bool
is_fatal(const struct uploader *u, const struct flaw *f)
{
	return is_own(u, f) || (u->ships && !scrub_can_spare(&u->scrub, f));
}

/*
 * Whether a snapshot may be from before the store had this segment.  Its events
 * are then in that snapshot, its commits, or the segments that it had instead.
 */
static bool
may_have_older_copy(const struct uploader *u, const struct segment *own)
{
	const struct catalog *c = &u->scrub.catalog;
	struct segment other;
	size_t i;

	for (i = 0; i < c->nsnapshots; i++)
		if (c->snapshots[i].position < own->end)
			return true;
	for (i = 0; i < c->nsegments; i++) {
		if (c->segments[i].holders != 0 ||
		    !segment_file_is_named(c->segments[i].name))
			continue;
		segment_parse_name(&other, c->segments[i].name);
		if (other.first < own->end && own->first < other.end)
			return true;
	}
	return false;
}

static const char *
describe_prospect(const struct uploader *u, const struct segment *own)
{
	if (!u->ships)
		return "cannot be read on this member.";
	if (!may_have_older_copy(u, own))
		return "cannot be read, and no snapshot is old enough to "
		       "restore them.";
	return "cannot be read. An older snapshot and its commits may still "
	       "have "
	       "them, so nothing expires meanwhile. " WAY_OUT;
}

/* Of a segment or a list of erasures that could not be mended. */
static void
describe_loss(
    struct backup_verdict *v, const struct uploader *u, const struct flaw *f)
{
	const size_t i = find_own(u, f);
	char key[REPOSITORY_KEY_SIZE];

	scrub_key(key, &u->scrub, f);
	if (i < u->segments.n)
		snprintf(v->loss, sizeof(v->loss),
		    "The object %s is missing or damaged, and this node has no "
		    "whole copy of %s: the events at positions %" PRIu64
		    " to %" PRIu64 " %s",
		    key, f->segment, u->segments.items[i].first,
		    u->segments.items[i].end - 1,
		    describe_prospect(u, &u->segments.items[i]));
	else if (f->kind == FLAW_ERASURES)
		snprintf(v->loss, sizeof(v->loss),
		    "The object %s is missing or damaged. It lists erased "
		    "events, so a restore that could bring them back is "
		    "refused "
		    "until `rillctl purge` has replaced the snapshots that "
		    "have them.",
		    key);
	else
		snprintf(v->loss, sizeof(v->loss),
		    "The object %s is missing or damaged. This store does not "
		    "use its %s, but earlier moments or other stores that do "
		    "cannot be restored.",
		    key, f->segment);
}

static void
publish(struct uploader *u, const struct backup_verdict *v)
{
	struct continuous_backup *b = u->backup;

	if (v->loss[0] != '\0' && strcmp(v->loss, b->verdict.loss) != 0)
		log_error(BACKUP_TOPIC, "%s", v->loss);
	mutex_lock(&b->mutex);
	b->verdict = *v;
	mutex_unlock(&b->mutex);
}

/* Before the flaws are mended, a loss is only one that was known already. */
static void
judge(struct uploader *u, bool has_mended)
{
	const struct scrub *found = &u->scrub;
	struct backup_verdict v = {.timeline = found->timeline};
	const struct flaw *f, *worst = NULL;
	size_t i;

	for (i = 0; i < found->nflaws; i++) {
		f = &found->flaws[i];
		v.is_unsafe |= is_fatal(u, f);
		if (f->kind != FLAW_SNAPSHOT && f->kind != FLAW_BATCH &&
		    (worst == NULL || is_fatal(u, f) > is_fatal(u, worst)))
			worst = f;
	}
	if (worst != NULL && has_mended)
		describe_loss(&v, u, worst);
	else if (worst != NULL)
		memcpy(v.loss, u->backup->verdict.loss, sizeof(v.loss));
	publish(u, &v);
}

struct replacement {
	const struct flaw *flaw;
	struct segment_transfer transfer;
};

/* A catalog_edit_f.  Another node may have replaced the blob first. */
static enum err
replace_blob(struct catalog *c, void *arg)
{
	const struct replacement *r = arg;
	struct stored_segment *s = catalog_segment(c, r->flaw->segment);

	if (s == NULL || strcmp(s->blob.id, r->flaw->blob.id) != 0)
		return ERR_OK;
	s->blob = r->transfer.blob;
	return catalog_admit(r->transfer.repository, c, &s->blob);
}

/*
 * Other nodes' stubs name the blob, so it keeps its id if it was made from a
 * file like this one.  Two nodes may do that at once, hence the second look.
 */
static enum err
upload_again(struct uploader *u, const struct flaw *f, const struct segment *s)
{
	struct replacement r = {f, {.repository = u->repository,
				       .dir = u->conf->data,
				       .segment = s,
				       .blob = f->blob}};
	char *path = segment_file_path(u->conf->data, s);
	enum err e = scrub_match_file(u->repository, &f->blob, path);

	if (e == ERR_NO_EVENT &&
	    (e = segment_transfer_upload(&r.transfer)) == ERR_OK)
		e = scrub_match_file(u->repository, &f->blob, path);
	free(path);
	if (e != ERR_WRONG_VERSION && e != ERR_NO_EVENT)
		return e;
	u->has_garbage = true;
	blob_init(&r.transfer.blob, u->scrub.catalog.epoch);
	e = segment_transfer_upload(&r.transfer);
	return e == ERR_OK ? uploader_edit(u, replace_blob, &r) : e;
}

/* One whose file is damaged too stays a flaw, and holds up no other. */
static enum err
mend_segments(struct uploader *u)
{
	struct scrub *found = &u->scrub;
	size_t n = found->nflaws, i;
	struct flaw *f;
	enum err e;

	while (n-- > 0) {
		f = &found->flaws[n];
		if ((i = find_own(u, f)) == u->segments.n || u->is_offloaded[i])
			continue;
		e = upload_again(u, f, &u->segments.items[i]);
		if (e != ERR_OK && e != ERR_CORRUPT)
			return e;
		if (e == ERR_OK) {
			log_info(BACKUP_TOPIC, "uploaded %s again", f->segment);
			*f = found->flaws[--found->nflaws];
		}
	}
	return ERR_OK;
}

/*
 * A stub's events may be in segments that another member has cut differently.
 * True: the store has a new segment in place of one stub.
 */
static bool
mend_a_stub(struct uploader *u)
{
	const struct scrub *found = &u->scrub;
	struct segment_stub stub;
	size_t n, i;

	for (n = 0; n < found->nflaws; n++)
		if ((i = find_own(u, &found->flaws[n])) < u->segments.n &&
		    segment_stub_find(
			u->conf->data, &u->segments.items[i], &stub) &&
		    fetcher_mend(u->backup->fetcher, u->repository,
			stub.position, stub.blob) == ERR_OK)
			return true;
	return false;
}

static enum err
mend_timeline(struct uploader *u)
{
	struct scrub *found = &u->scrub;
	size_t i = 0;
	enum err e;

	while (i < found->nflaws && !needs_snapshot(u, &found->flaws[i]))
		i++;
	if (i == found->nflaws)
		return ERR_OK;
	e = uploader_take_snapshot(u, uploader_expire);
	return e == ERR_OK ? scrub_review(u->repository, found) : e;
}

/* A later snapshot makes up for a lost one, and for lost commits. */
static void
drop_settled(struct uploader *u)
{
	struct scrub *found = &u->scrub;
	size_t i = found->nflaws;
	struct flaw *f;

	while (i-- > 0) {
		f = &found->flaws[i];
		if (!is_fatal(u, f) && !(u->ships && f->kind == FLAW_SEGMENT))
			*f = found->flaws[--found->nflaws];
	}
}

/* The next share may not have a damaged object, so a file remembers it. */
static void
save_suspects(const struct uploader *u)
{
	struct buf keys = {0};

	scrub_print(&keys, &u->scrub);
	buf_add_char(&keys, '\0');
	if (u->scrub.nflaws == 0)
		files_remove(u->conf->data, DATA_BACKUP_FLAWS);
	else if (!buf_failed(&keys))
		files_write(u->conf->data, DATA_BACKUP_FLAWS, keys.p);
	buf_fini(&keys);
}

static void
log_flaws(const struct scrub *found)
{
	char key[REPOSITORY_KEY_SIZE];

	if (found->nflaws == 0)
		return;
	scrub_key(key, found, &found->flaws[0]);
	log_warn(BACKUP_TOPIC,
	    "objects of the backup are missing or damaged in %zu place(s), "
	    "such as %s; check that no lifecycle rule or cleanup job touches "
	    "them",
	    found->nflaws, key);
}

static enum err
compare(struct uploader *u, uint64_t timeline, const struct drill_record *drill)
{
	char *path = xasprintf("%s/" DATA_BACKUP_FLAWS, u->conf->data);
	const int64_t now = clock_now_ticks();
	struct buf suspects = {.limit = MAX_SUSPECTS_BYTES};
	struct scrub *found = &u->scrub;
	enum err e;

	files_load(path, &suspects);
	scrub_print(&suspects, found);
	buf_add_str(&suspects, drill->object);
	u->compared = u->review_ms = 0;
	found->timeline = timeline;
	found->head = u->head.number;
	found->turn = (uint64_t)(now / DAY_TICKS);
	e = buf_failed(&suspects)
		? repository_blame_store(u->repository, ERR_NO_MEMORY)
		: scrub_compare(u->repository, found, buf_slice(&suspects));
	if (e == ERR_OK) {
		u->compared = now;
		u->drilled = drill->ended;
		u->compared_for = u->state.purge_requested;
		log_flaws(found);
		save_suspects(u);
	}
	buf_fini(&suspects);
	free(path);
	return e;
}

bool
uploader_may_expire(const struct uploader *u)
{
	size_t i;

	for (i = 0; i < u->scrub.nflaws; i++)
		if (is_own(u, &u->scrub.flaws[i]))
			return false;
	return u->compared != 0 && u->scrub.timeline == u->state.timeline;
}

enum err
uploader_permit_purge(struct uploader *u)
{
	struct bucket *b = &u->repository->bucket;
	const struct flaw *f;
	size_t n, i;

	if (u->compared == 0 || u->scrub.timeline != u->state.timeline ||
	    u->compared_for != u->state.purge_requested)
		return bucket_fail(b, ERR_BEHIND,
		    "The node first checks that the backup has lost nothing.");
	for (n = 0; n < u->scrub.nflaws; n++) {
		f = &u->scrub.flaws[n];
		if ((i = find_own(u, f)) < u->segments.n &&
		    may_have_older_copy(u, &u->segments.items[i]))
			return bucket_fail(b, ERR_CONFLICT,
			    "The backup has lost an object of %s, and the "
			    "purge would delete "
			    "older snapshots and commits that may have the "
			    "last copy of its events. " WAY_OUT,
			    f->segment);
	}
	return ERR_OK;
}

enum err
uploader_scrub(struct uploader *u)
{
	const uint64_t timeline = u->ships ? u->state.timeline : 0;
	struct scrub *found = &u->scrub;
	const size_t before = found->nflaws;
	const bool could_expire = uploader_may_expire(u);
	struct drill_record drill;
	enum err e;

	drill_record_read(&drill, u->conf->data);
	if (clock_has_elapsed(u->compared, DAY_TICKS) ||
	    timeline != found->timeline ||
	    (drill.error[0] != '\0' && drill.ended != u->drilled) ||
	    (u->ships && u->compared_for != u->state.purge_requested))
		e = compare(u, timeline, &drill);
	else if (found->nflaws > 0 && clock_mono_ms() >= u->review_ms)
		e = scrub_review(u->repository, found);
	else
		return ERR_OK;
	if (e != ERR_OK)
		return e;
	judge(u, false);
	if ((e = mend_segments(u)) != ERR_OK)
		return e;
	if (mend_a_stub(u)) { /* the next round lists the segments again */
		u->has_worked = true;
		return ERR_OK;
	}
	if ((e = mend_timeline(u)) != ERR_OK)
		return e;
	drop_settled(u);
	judge(u, true);
	if (!could_expire && uploader_may_expire(u))
		u->sync_ms = 0;
	if (found->nflaws != before || found->nflaws == 0)
		save_suspects(u);
	u->review_ms = clock_mono_ms() + REVIEW_MS +
		       (int64_t)found->nflaws * REVIEW_MS_PER_FLAW;
	return ERR_OK;
}
