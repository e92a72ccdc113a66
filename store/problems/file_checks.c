#include "config.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/config/settings.h"
#include "lib/config/shared_issuers.h"
#include "lib/files/aside_folder.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/lifespan.h"
#include "lib/files/mount.h"
#include "lib/json/object.h"
#include "store/problems/checks.h"
#include "store/problems/problems.h"
#include "store/process/ipc/control.h"
#include "store/process/role.h"
#include "store/process/stats/backup_status.h"

#define MIN_FREE_BYTES ((uint64_t)1 << 30)
#define MIN_FREE_PART  10 /* a tenth */
#define HOUR_S         INT64_C(3600)
#define OVERDUE_S      (26 * HOUR_S)

#define OVERDUE_ADVICE                                                         \
	"Run your `rillctl backup FOLDER`, and check the job that should. If " \
	"this node needs no such backups any more, remove the file backed_up " \
	"from its data folder."

#define AGENT_TIMEOUT_MS 5000
#define CAUSE_SIZE       400

/* In ticks; 0: there is no such file. */
static int64_t
modified_at(const char *dir, const char *name)
{
	char *path = xasprintf("%s/%s", dir, name);
	struct stat st;
	const bool exists = stat(path, &st) == 0;

	free(path);
	return exists ? MAX(st.st_mtime, 1) * CLOCK_TICKS_PER_S : 0;
}

/* NULL: it is missing, or no JSON. */
static json_t *
load_mark(const char *dir, const char *name)
{
	char *path = xasprintf("%s/%s", dir, name);
	json_t *mark = json_load_file(path, 0, NULL);

	free(path);
	return mark;
}

static void
check_segments(struct problems *list, const char *dir)
{
	const int64_t since = modified_at(dir, DATA_DAMAGED);
	json_t *files = load_mark(dir, DATA_DAMAGED);
	char cause[CAUSE_SIZE];

	snprintf(cause, sizeof(cause),
	    "%zu segment(s) failed their check, the first of which is %s.",
	    json_array_size(files),
	    object_text(json_array_get(files, 0), "file"));
	if (since != 0)
		problems_add(
		    list, &(struct problem){.kind = PROBLEM_DAMAGED,
			      .since = since,
			      .cause = slice_str(
				  json_array_size(files) > 0 ? cause : "")});
	json_decref(files);
}

static void
check_set_aside(struct problems *list, const char *dir)
{
	struct aside_list aside = {0};
	char cause[CAUSE_SIZE];

	aside_folder_list(dir, &aside);
	snprintf(cause, sizeof(cause),
	    "%s/" DATA_SET_ASIDE_FOLDER " has %u folder(s).", dir, aside.count);
	if (aside.count > 0)
		problems_add(
		    list, &(struct problem){.kind = PROBLEM_SET_ASIDE,
			      .since = modified_at(dir, DATA_SET_ASIDE_FOLDER),
			      .cause = slice_str(cause)});
}

static void
check_disk(struct problems *list, const char *dir)
{
	char cause[CAUSE_SIZE];
	uint64_t left, all;
	struct statvfs fs;

	if (statvfs(dir, &fs) != 0) {
		snprintf(cause, sizeof(cause), "%s: %m", dir);
		problems_add(
		    list, &(struct problem){.kind = PROBLEM_CHECK_FAILED,
			      .name = slice_str("disk"),
			      .cause = slice_str(cause)});
		return;
	}
	left = (uint64_t)fs.f_bavail * fs.f_frsize;
	all = (uint64_t)fs.f_blocks * fs.f_frsize;
	snprintf(cause, sizeof(cause),
	    "%llu MiB of %llu are free on the file system of %s.",
	    (unsigned long long)left >> 20, (unsigned long long)all >> 20, dir);
	if (all > 0 && left < MAX(MIN_FREE_BYTES, all / MIN_FREE_PART))
		problems_add(
		    list, &(struct problem){.kind = PROBLEM_DISK_NEARLY_FULL,
			      .cause = slice_str(cause)});
}

static void
check_locks(struct problems *list, const char *dir)
{
	char cause[CAUSE_SIZE];
	struct slice option;
	struct mount m;

	if (mount_find(&m, dir) &&
	    (option = mount_local_locks_option(&m)).n > 0) {
		snprintf(cause, sizeof(cause),
		    "%s is on %.*s, mounted with %.*s.", dir, (int)m.type.n,
		    m.type.p, (int)option.n, option.p);
		problems_add(
		    list, &(struct problem){.kind = PROBLEM_LOCKS_LOCAL,
			      .cause = slice_str(cause)});
	}
	mount_fini(&m);
}

static void
check_role(struct problems *list, struct role *role)
{
	const unsigned int flags = role_flags(role);
	struct role_view view;

	role_look(role, &view);
	if (flags & ROLE_CONFLICT)
		problems_add(list, &(struct problem){.kind = PROBLEM_CONFLICT});
	else if (role_has_peers(role) && view.kind == ROLE_NONE)
		problems_add(list,
		    &(struct problem){.kind = PROBLEM_NO_ROLE,
			.cause =
			    slice_str(flags & ROLE_AWAITS_OTHERS
					  ? "It is waiting for other nodes."
					  : "")});
	if (flags & ROLE_STALLED)
		problems_add(list, &(struct problem){.kind = PROBLEM_STALLED});
	if (flags & ROLE_MEMBER_STALLED)
		problems_add(
		    list, &(struct problem){.kind = PROBLEM_MEMBER_STALLED});
}

/* In ticks; 0: the member has no time. */
static int64_t
time_in(const json_t *object, const char *member)
{
	int64_t ticks;

	return clock_parse(&ticks, slice_str(object_text(object, member)))
		   ? ticks
		   : 0;
}

/* cluster-agent/jobs/backup_archivist.c writes the file. */
static void
check_folder_backup(struct problems *list, const struct conf *conf)
{
	json_t *last = load_mark(conf->data, DATA_BACKED_UP);
	const char *error = object_text(last, "error");
	const char *member = *error != '\0' ? "lastSuccessAt" : "endedAt";
	const int64_t success = time_in(last, member);
	const int64_t due = success + OVERDUE_S * CLOCK_TICKS_PER_S;
	char cause[CAUSE_SIZE];

	if (*error != '\0')
		problems_add(list,
		    &(struct problem){.kind = PROBLEM_BACKUP_FAILING,
			.since = time_in(last, "endedAt"),
			.cause = slice_str(error),
			.advice =
			    conf->backup_folder != NULL
				? "Remove the cause, and run `rillctl backup`."
				: "Remove the cause, and run your `rillctl "
				  "backup FOLDER` again."});
	snprintf(cause, sizeof(cause), "The last one ended at %s.",
	    object_text(last, member));
	if (success > 0 && due < clock_now_ticks() && conf->backup_url == NULL)
		problems_add(list,
		    &(struct problem){.kind = PROBLEM_BACKUP_OVERDUE,
			.since = due,
			.advice =
			    conf->backup_folder != NULL ? NULL : OVERDUE_ADVICE,
			.cause = slice_str(cause)});
	json_decref(last);
}

/* cluster-agent/continuous_backup/stranded.c writes the status. */
static void
check_stranded(struct problems *list, const struct conf *conf)
{
	struct backup_status s;
	char cause[CAUSE_SIZE];

	if (conf->backup_url != NULL || !backup_status_read(conf->data, &s) ||
	    s.offloaded_bytes == 0)
		return;
	snprintf(cause, sizeof(cause),
	    "%llu bytes of events were offloaded, and only the bucket has "
	    "them, but backup_url is not set.",
	    (unsigned long long)s.offloaded_bytes);
	problems_add(list,
	    &(struct problem){.kind = PROBLEM_BACKUP_FAILING,
		.cause = slice_str(cause),
		.advice =
		    "Keep the bucket. Set backup_url again, without "
		    "local_segments_mb, until rill_offloaded_bytes is 0."});
}

struct placement {
	struct problems *list;
	const char *data;
};

/*
 * A conf_visit_f.  conf_read() refuses only a path that begins with that of the
 * data folder.  0.5 started with any other spelling, so those go on working.
 */
static void
check_placement(void *arg, const struct conf_setting *s)
{
	const struct placement *p = arg;
	char *const *path = conf_setting_path(s);

	if (path != NULL && s->member->is_outside_data &&
	    files_lie_within(*path, p->data))
		problems_add(
		    p->list, &(struct problem){.kind = PROBLEM_BACKUP_MISPLACED,
				 .name = slice_str(s->member->name),
				 .cause = slice_str(*path)});
}

static void
check_lifespan(struct problems *list, const char *setting, const char *folder,
    const char *data)
{
	const char *shortfall = lifespan_shortfall(folder, data);
	char cause[CAUSE_SIZE];

	if (shortfall == NULL)
		return;
	snprintf(cause, sizeof(cause), "%s is %s.", folder, shortfall);
	problems_add(list,
	    &(struct problem){.kind = PROBLEM_BACKUP_MISPLACED,
		.name = slice_str(setting),
		.cause = slice_str(cause),
		.advice =
		    "Mount a disk or a volume there, or point the setting NAME "
		    "to one. If segments were offloaded, first let the node "
		    "recall them: stopping it may destroy the folder."});
}

/* fcgi/auth/tokens/issuer.c writes the files. */
static void
check_issuer(struct problems *list, const char *dir, const char *issuer)
{
	char *name = xasprintf(
	    DATA_ISSUERS_FOLDER "/%s" DATA_ISSUER_FAILURE_SUFFIX, issuer);
	json_t *failure = load_mark(dir, name);

	if (failure != NULL)
		problems_add(
		    list, &(struct problem){.kind = PROBLEM_ISSUER_FAILING,
			      .name = slice_str(issuer),
			      .since = object_int(failure, "since"),
			      .cause = slice_str(object_text(failure, "why"))});
	json_decref(failure);
	free(name);
}

static void
check_restriction(struct problems *list, const struct conf_issuer *issuer)
{
	const char *admits = shared_issuer_admits(issuer);
	char cause[CAUSE_SIZE];

	if (admits == NULL)
		return;
	snprintf(cause, sizeof(cause),
	    "With a token of %.200s, %s can sign in.", issuer->issuer, admits);
	problems_add(
	    list, &(struct problem){.kind = PROBLEM_ISSUER_UNRESTRICTED,
		      .name = slice_str(issuer->name),
		      .cause = slice_str(cause)});
}

void
problems_check_files(
    struct problems *list, const struct conf *conf, struct role *role)
{
	size_t i;

	check_segments(list, conf->data);
	check_set_aside(list, conf->data);
	check_disk(list, conf->data);
	check_locks(list, conf->data);
	if (role != NULL)
		check_role(list, role);
	if (!conf->copy) { /* the backups are the original's concern */
		check_folder_backup(list, conf);
		check_stranded(list, conf);
		conf_settings_each(conf, check_placement,
		    &(struct placement){list, conf->data});
		check_lifespan(
		    list, "backup_url", conf->backup_url, conf->data);
		check_lifespan(
		    list, "backup_folder", conf->backup_folder, conf->data);
	}
	for (i = 0; i < conf->issuers.n; i++) {
		check_issuer(list, conf->data, conf->issuers.items[i].name);
		check_restriction(list, &conf->issuers.items[i]);
	}
}

/* A control_progress_f. */
static void
add_line(void *list, const json_t *line)
{
	problems_add_item(list, line);
}

void
problems_ask(struct problems *list, const struct conf *conf)
{
	json_t *request = json_pack("{ss}", "command", "problems");
	struct control_call call = {.dir = conf->data,
	    .request = request,
	    .patience_ms = AGENT_TIMEOUT_MS,
	    .on_progress = add_line,
	    .arg = list};
	struct role *role = NULL;

	assert(list->items == NULL);
	if (control_ask(&call) == ERR_OK) {
		json_decref(call.result);
	} else {
		problems_fini(list);
		problems_add(
		    list, &(struct problem){.kind = PROBLEM_AGENT_SILENT,
			      .cause = slice_str(call.why)});
		role_open(&role, conf->data);
		problems_check_files(list, conf, role);
		role_close(&role);
	}
	json_decref(request);
}
