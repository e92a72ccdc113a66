/*
 * set_aside - showing, exporting and removing the stores that a node has set
 * aside.
 */
#include "config.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/files/aside_folder.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/node_folder.h"
#include "lib/terminal/output_file.h"
#include "lib/terminal/table.h"
#include "lib/terminal/text.h"
#include "rillctl/client/store_diff.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"
#include "store/bdb/segments/segment_file.h"
#include "store/maintenance/continuous_backup/fetcher.h"
#include "store/maintenance/repair/install.h"
#include "store/process/move_state.h"

#define MAX_REASON_BYTES 1000

static const struct {
	const char *member, *label;
} presences[PRESENCES] = {
    [PRESENCE_MISSING] = {"onlyHere", "events that only this store has"},
    [PRESENCE_SHARED] = {"shared", "events that the node has too"},
    [PRESENCE_DELETED] = {"deleted", "deleted or expired on the node"},
    [PRESENCE_SCAVENGED] = {"scavenged", "scavenged on the node"},
    [PRESENCE_ERASED] = {"erased", "erased on the node"},
    [PRESENCE_UNKNOWN] = {
	"unknown", "unknown, since the node has forgotten their streams' ids"}};

/* Events that were in doubt count as one: they can be compared and exported. */
static bool
holds_store(const char *folder)
{
	return files_have(folder, DATA_STREAMS) ||
	       files_have(folder, SET_ASIDE_EVENTS) ||
	       files_have(folder, DATA_COUNTERS);
}

/* NULL: there is no such store.  The caller frees it. */
static char *
path_of_name(const struct conf *conf, const char *name)
{
	char *path;

	if (name[0] == '.' || strchr(name, '/') != NULL ||
	    slice_starts(slice_str(name), SET_ASIDE_PENDING))
		return NULL;
	path = xasprintf("%s/" DATA_SET_ASIDE_FOLDER "/%s", conf->data, name);
	if (aside_folder_is_store(path))
		return path;
	free(path);
	return NULL;
}

/* The same for a data folder, or the folder that rill(1) was given. */
static char *
path_of_folder(const char *folder)
{
	static const char *const places[] = {
	    ".", DATA_STORE_FOLDER, MOVE_DATA_FOLDER, NULL};
	const char *const *place;
	char *path, *found = NULL;

	for (place = places; found == NULL && *place != NULL; place++) {
		path = xasprintf("%s/%s", folder, *place);
		if (holds_store(path))
			found = realpath(path, NULL);
		free(path);
	}
	return found;
}

json_t *
ctl_set_aside_names(const struct conf *conf)
{
	char *parent = xasprintf("%s/" DATA_SET_ASIDE_FOLDER, conf->data),
	     *path;
	struct dirent **entries = NULL;
	const int n = scandir(parent, &entries, NULL, alphasort);
	json_t *names = n >= 0 || errno == ENOENT ? json_array() : NULL;
	int i;

	if (names == NULL)
		ctl_text_fail(0, "%s: %s", parent, strerror(errno));
	for (i = 0; i < n; i++) {
		if ((path = path_of_name(conf, entries[i]->d_name)) != NULL)
			json_array_append_new(
			    names, json_string(entries[i]->d_name));
		free(path);
		free(entries[i]);
	}
	free(entries);
	free(parent);
	return names;
}

/* NULL: the folder gives none. */
static json_t *
read_reason(const char *folder)
{
	char *path = xasprintf("%s/" SET_ASIDE_REASON, folder);
	char line[MAX_REASON_BYTES];
	FILE *file = fopen(path, "re");
	json_t *reason = NULL;

	free(path);
	if (file == NULL)
		return NULL;
	if (fgets(line, sizeof(line), file) != NULL)
		reason = json_stringn(line, strcspn(line, "\n"));
	fclose(file);
	return reason;
}

static void
print_member(const json_t *report, const char *member)
{
	if (json_object_get(report, member) == NULL)
		return;
	printf("%s: ", member);
	ctl_text_print(stdout, slice_str(ctl_text_of(report, member)));
	putchar('\n');
}

static void
print_diff(const struct ctl_store_diff *d)
{
	struct ctl_table table = {
	    .columns = {{"STREAM", "stream", CTL_TABLE_TEXT},
		{"EVENTS", "events", CTL_TABLE_NUMBER},
		{"FIRST", "firstNumber", CTL_TABLE_NUMBER},
		{"LAST", "lastNumber", CTL_TABLE_NUMBER},
		{"FROM", "firstCreated", CTL_TABLE_TEXT},
		{"UNTIL", "lastCreated", CTL_TABLE_TEXT}}};
	size_t i;

	for (i = PRESENCE_SHARED; i < PRESENCES; i++)
		if (d->counts[i] > 0)
			printf("%s: %" PRIu64 "\n", presences[i].label,
			    d->counts[i]);
	printf("%s: %" PRIu64 "\n", presences[PRESENCE_MISSING].label,
	    d->counts[PRESENCE_MISSING]);
	if (json_array_size(d->streams) > 0)
		ctl_table_print(&table, d->streams);
	if (d->unlisted > 0)
		printf("and %" PRIu64 " in further streams\n", d->unlisted);
}

static void
add_diff(json_t *report, const struct ctl_store_diff *d)
{
	size_t i;

	for (i = 0; i < PRESENCES; i++)
		json_object_set_new(report, presences[i].member,
		    json_integer((json_int_t)d->counts[i]));
	json_object_set(report, "streams", d->streams);
	json_object_set_new(
	    report, "unlisted", json_integer((json_int_t)d->unlisted));
}

static int
export_diff(struct ctl_store_diff *d, const char *path)
{
	struct ctl_output file;
	int status, error = ctl_output_open(&file, path);

	if (error != 0 || (d->export = fdopen(file.fd, "w")) == NULL)
		status = ctl_text_fail(EX_CANTCREAT, "%s: %s", path,
		    strerror(error != 0 ? error : errno));
	else if ((status = ctl_store_diff_run(d)) == EX_OK &&
		 (error = fflush(d->export) != 0 || ferror(d->export)
			      ? (errno != 0 ? errno : EIO)
			      : ctl_output_finish(&file)) != 0)
		status =
		    ctl_text_fail(EX_IOERR, "%s: %s", path, strerror(error));
	if (d->export != NULL) {
		fclose(d->export);
		file.fd = -1;
	}
	ctl_output_close(&file);
	return status;
}

/* The names of a folder's segments, in order.  NULL: it has none. */
static json_t *
list_segment_names(const char *folder)
{
	struct dirent **entries = NULL;
	const int n = scandir(folder, &entries, NULL, alphasort);
	json_t *names = node_folder_has_segments(folder) ? json_array() : NULL;
	int i;

	for (i = 0; i < n; i++) {
		if (segment_file_is_named(entries[i]->d_name))
			json_array_append_new(
			    names, json_string(entries[i]->d_name));
		free(entries[i]);
	}
	free(entries);
	return names;
}

static void
print_contents(const json_t *segments)
{
	size_t i;

	printf("it holds only %s, which cannot be compared\n",
	    segments != NULL ? "these segments" : "a Raft log");
	for (i = 0; i < json_array_size(segments); i++)
		puts(json_string_value(json_array_get(segments, i)));
	if (segments != NULL)
		puts("if `rillctl verify` finds a segment missing or damaged, "
		     "these may have the last copy of its events");
}

/* A store that cannot be compared is still named.  The name may be NULL. */
static int
show_store(const struct ctl_args *args, const char *name, const char *folder)
{
	struct ctl_store_diff d = {.conf = args->conf, .dir = folder};
	const bool is_damaged =
	    args->export == NULL && files_have(folder, REPAIR_REPORT_FILE);
	const bool has_store = !is_damaged && holds_store(folder);
	json_t *report = json_pack("{s:o*, s:o*, s:o*, s:b, s:o*}", "name",
	    json_string(name), "folder", json_string(folder), "reason",
	    read_reason(folder), "hasStore", has_store, "segments",
	    has_store ? NULL : list_segment_names(folder));
	int status = EX_OK;

	if (!args->json) {
		print_member(report, "name");
		print_member(report, "folder");
		print_member(report, "reason");
		if (is_damaged)
			puts("its file " REPAIR_REPORT_FILE
			     " says what was lost");
		else if (!has_store)
			print_contents(json_object_get(report, "segments"));
		fflush(stdout);
	}
	if (has_store)
		status = args->export == NULL ? ctl_store_diff_run(&d)
					      : export_diff(&d, args->export);
	else if (args->export != NULL)
		status = ctl_text_fail(EX_DATAERR, "%s cannot be exported",
		    node_folder_has_segments(folder) ? "segments without tables"
						     : "a Raft log");
	if (has_store && status == EX_OK)
		add_diff(report, &d);
	if (args->json)
		ctl_text_print_document(report);
	else if (has_store && status == EX_OK)
		print_diff(&d);
	json_decref(d.streams);
	json_decref(report);
	return status;
}

static int
show_folder(const struct ctl_args *args, const char *word)
{
	char *folder = path_of_folder(word);
	int status;

	if (folder == NULL)
		return ctl_text_fail(EX_NOINPUT,
		    "\"%s\" is neither a store that is set aside nor a data "
		    "folder that you can read",
		    word);
	status = show_store(args, NULL, folder);
	if (status == EX_OK && files_have(folder, DATA_RAFT_FOLDER))
		ctl_text_fail(0,
		    "this folder's Raft log may hold later events; to include "
		    "them, start a copy of the folder once without the "
		    "\"cluster\" section, and compare that");
	free(folder);
	return status;
}

static int
show_all_stores(const struct ctl_args *args)
{
	json_t *names = ctl_set_aside_names(args->conf), *name;
	int status = EX_OK, shown;
	char *folder;
	size_t i;

	if (names == NULL)
		return EX_NOINPUT;
	if (json_array_size(names) == 0 && !args->json)
		puts("nothing is set aside on this node");
	json_array_foreach(names, i, name) {
		if (i > 0 && !args->json)
			putchar('\n');
		folder = path_of_name(args->conf, json_string_value(name));
		if (folder != NULL &&
		    (shown = show_store(
			 args, json_string_value(name), folder)) != EX_OK)
			status = shown;
		free(folder);
	}
	json_decref(names);
	return status;
}

static int
check_removal(const struct conf *conf, const char *folder)
{
	struct ctl_store_diff d = {.conf = conf, .dir = folder};
	/* Tables of layout 2 know of no segments. */
	const bool has_strays =
	    files_have(folder, DATA_EVENTS) && node_folder_has_segments(folder);
	const int status = holds_store(folder) && !has_strays
			       ? ctl_store_diff_run(&d)
			       : EX_DATAERR;
	const uint64_t n =
	    d.counts[PRESENCE_MISSING] + d.counts[PRESENCE_UNKNOWN];

	json_decref(d.streams);
	if (status != EX_OK)
		return ctl_text_fail(status,
		    "cannot tell whether the node has all events of %s; to "
		    "remove it anyway, add --force",
		    folder);
	if (n > 0)
		return ctl_text_fail(EX_DATAERR,
		    "%s has %" PRIu64 " event(s) that the node lacks; to "
		    "remove it anyway, add --force",
		    folder, n);
	return EX_OK;
}

static int
remove_store(const struct ctl_args *args, const char *folder)
{
	const char *name = args->words[0];
	json_t *result;
	int status, error;

	if (folder == NULL)
		return ctl_text_fail(EX_NOINPUT,
		    "nothing is set aside under the name \"%s\"", name);
	if (!args->force &&
	    (status = check_removal(args->conf, folder)) != EX_OK)
		return status;
	/* A comparison that was killed has left its cache. */
	if ((error = fetcher_remove_cache(folder)) != 0 ||
	    (error = aside_folder_remove(folder)) != 0)
		return ctl_text_fail(
		    EX_IOERR, "cannot remove %s: %s", folder, strerror(error));
	result = json_pack("{s:o*}", "removed", json_string(name));
	if (args->json)
		ctl_text_print_document(result);
	else
		print_member(result, "removed");
	json_decref(result);
	return EX_OK;
}

/* An earlier export may be the last copy of its events, so none is replaced. */
static bool
check_options(const struct ctl_args *args)
{
	if (args->force && !args->remove)
		return ctl_text_fail(false, "--force needs --remove");
	if (args->remove && args->export != NULL)
		return ctl_text_fail(false,
		    "--export and --remove cannot be combined; export first");
	if (args->nwords == 0 && (args->remove || args->export != NULL))
		return ctl_text_fail(false, "STORE is missing");
	if (args->export != NULL &&
	    (args->export[0] == '\0' || strcmp(args->export, "-") == 0 ||
		access(args->export, F_OK) == 0))
		return ctl_text_fail(
		    false, "--export takes a file that does not exist yet");
	return true;
}

int
ctl_set_aside(const struct ctl_args *args)
{
	char *folder;
	int status;

	if (!check_options(args))
		return EX_USAGE;
	if (args->nwords == 0)
		return show_all_stores(args);
	folder = path_of_name(args->conf, args->words[0]);
	if (args->remove)
		status = remove_store(args, folder);
	else if (folder != NULL)
		status = show_store(args, args->words[0], folder);
	else
		status = show_folder(args, args->words[0]);
	free(folder);
	return status;
}
