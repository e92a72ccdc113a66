#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <grp.h>
#include <libgen.h>
#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "launcher/data_folder.h"
#include "launcher/output_folders.h"
#include "launcher/plan.h"
#include "launcher/temporary_folder.h"
#include "launcher/volume.h"
#include "lib/files/ballast.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/lease.h"
#include "lib/files/node_folder.h"
#include "lib/files/owner.h"
#include "lib/files/temporary_record.h"
#include "lib/net/node_socket.h"
#include "lib/shell_word.h"
#include "store/process/log_fingerprint.h"

#define KURRENTDB_FOLDER  "/var/lib/kurrentdb"
#define EVENTSTORE_FOLDER "/var/lib/eventstore"

static const char *
below(const char *folder, const char *name)
{
	return arena_printf("%s/%s", folder, name);
}

static const char *
parent_folder(const char *folder)
{
	return dirname(arena_printf("%s", folder));
}

/* Whether it has the name of Rill's folder inside KurrentDB's. */
static bool
is_subfolder(const char *folder)
{
	return strcmp(basename(arena_printf("%s", folder)), MOVE_DATA_FOLDER) ==
	       0;
}

/* The one of a list that has KurrentDB's data, or NULL. */
static const char *
find_chunks(const char *const *folders)
{
	const char *found = NULL;

	for (; *folders != NULL; folders++) {
		if (!log_fingerprint_has_chunks(*folders) &&
		    !files_have(*folders, "writer.chk"))
			continue;
		if (found != NULL)
			console_die("both %s and %s hold KurrentDB's data; "
				    "choose one with KURRENTDB_DB",
			    found, *folders);
		found = *folders;
	}
	return found;
}

/* The first of those that are most likely to outlive the container, or NULL. */
static const char *
find_best_mount(const char *const *folders)
{
	enum volume_kind best = VOLUME_NONE, kind;
	const char *found = NULL;

	for (; *folders != NULL; folders++)
		if ((kind = volume_at(*folders)) > best) {
			best = kind;
			found = *folders;
		}
	return found;
}

/*
 * An image has all three folders, so what counts is which one is in use.  Among
 * anonymous volumes, a new store goes where the replaced server would put
 * it, since that is the folder which a script empties.
 */
static const char *
find_volume(const struct plan *p)
{
	const bool is_old =
	    p->preferred_data != NULL
		? strcmp(p->preferred_data, EVENTSTORE_FOLDER) == 0
		: p->has_old_names;
	const char *first = is_old ? EVENTSTORE_FOLDER : KURRENTDB_FOLDER;
	const char *second = is_old ? KURRENTDB_FOLDER : EVENTSTORE_FOLDER;
	const char *const folders[] = {first, second, p->default_data, NULL};
	const char *used = NULL, *mounted = find_best_mount(folders);
	size_t i;

	for (i = 0; folders[i] != NULL; i++) {
		if (!node_folder_is_used(folders[i]) &&
		    !node_folder_is_used(below(folders[i], MOVE_DATA_FOLDER)))
			continue;
		if (used != NULL)
			console_die("there are two stores, in %s and in %s; "
				    "choose one with KURRENTDB_DB",
			    used, folders[i]);
		used = folders[i];
	}
	if (used == NULL)
		used = find_chunks(folders);
	if (used == NULL && !p->as_kurrentdb && p->default_data != NULL &&
	    mounted != NULL && volume_at(mounted) == VOLUME_ANONYMOUS &&
	    volume_at(p->default_data) != VOLUME_NONE)
		return p->default_data;
	if (used == NULL)
		used = mounted;
	else if (mounted != NULL && volume_at(used) < volume_at(mounted))
		console_warn("WARNING: the store is in %s, not in the volume "
			     "that is mounted at %s",
		    used, mounted);
	if (used != NULL || !p->as_kurrentdb)
		return used != NULL ? used : p->default_data;
	return access(first, F_OK) != 0 && access(second, F_OK) == 0 ? second
								     : first;
}

/* `make run` begins a store in DATA/store; rill, like the units, in DATA. */
static const char *
choose_store(const struct plan *p)
{
	const char *inner = below(p->data, DATA_STORE_FOLDER);

	if (!node_folder_has_store(inner))
		return p->is_make_run && !node_folder_has_store(p->data)
			   ? inner
			   : p->data;
	if (!p->is_make_run && node_folder_has_store(p->data))
		console_die("there are two stores, in %s and in %s; move one "
			    "of them to another folder",
		    p->data, inner);
	return inner;
}

static const char *
choose_folder(const struct plan *p)
{
	const char *own =
	    p->named_data != NULL ? p->named_data : p->default_data;

	if (p->db == NULL && own == NULL && !p->as_kurrentdb)
		console_die("name a data folder, for example: %s",
		    plan_hint(p, "data", "./var"));
	if (p->db == NULL)
		return p->named_data != NULL ? p->named_data : find_volume(p);
	/* Rill 0.3 did not read Db, and may have a store elsewhere. */
	if (own != NULL && node_folder_is_used(own) &&
	    !node_folder_is_used(p->db) &&
	    !node_folder_is_used(below(p->db, MOVE_DATA_FOLDER)))
		console_die("the setting Db names %s, but there is a store in "
			    "%s; move the store, or remove the setting",
		    p->db, own);
	return p->db;
}

/* Whether a folder that is no node's has KurrentDB's log, or had it. */
static bool
is_migration_source(const char *folder)
{
	if (log_fingerprint_has_chunks(folder) ||
	    files_have(folder, MOVE_DATA_FOLDER "/" DATA_MOVE_RECORD))
		return true;
	if (!files_have(folder, "writer.chk"))
		return false;
	if (!node_folder_has_store(below(folder, MOVE_DATA_FOLDER)))
		console_die("%s has KurrentDB's writer.chk, but none of its "
			    "chunks; put them back, or choose an empty folder",
		    folder);
	return true;
}

/* Dies if one of an image's folders has data that a new store would ignore. */
static void
refuse_stray_data(const struct plan *p, const char *folder)
{
	glob_t found;

	if (log_fingerprint_has_chunks(folder) ||
	    node_folder_has_store(below(folder, MOVE_DATA_FOLDER)))
		console_die("%s has no store, but there is data in %s; use it "
			    "with KURRENTDB_DB=%s, or unmount it",
		    p->data, folder, folder);
	if (p->db == NULL &&
	    glob(below(folder, "*/writer.chk"), 0, NULL, &found) == 0)
		console_die("%s has no store, but there is data of KurrentDB "
			    "in %s; name the folder to use with KURRENTDB_DB",
		    p->data, parent_folder(found.gl_pathv[0]));
}

static void
check_new_store(const struct plan *p)
{
	if (p->default_data == NULL || p->named_data != NULL ||
	    p->move.has_kurrentdbs_data || node_folder_has_store(p->store))
		return;
	refuse_stray_data(p, KURRENTDB_FOLDER);
	refuse_stray_data(p, EVENTSTORE_FOLDER);
	refuse_stray_data(p, p->default_data);
}

void
data_folder_choose(struct plan *p)
{
	const char *folder;
	bool is_kurrentdbs, is_migrated;

	if (p->is_temporary)
		return;
	p->data = folder = choose_folder(p);
	is_kurrentdbs = folder != p->named_data && folder != p->default_data;
	is_migrated = files_have(folder, DATA_MOVE_RECORD) ||
		      (is_subfolder(folder) &&
			  log_fingerprint_has_chunks(parent_folder(folder)));
	if (!is_migrated && !node_folder_is_used(folder)) {
		is_migrated = is_migration_source(folder);
		if (is_migrated || is_kurrentdbs ||
		    (p->given_config == NULL &&
			node_folder_is_used(below(folder, MOVE_DATA_FOLDER))))
			p->data = below(folder, MOVE_DATA_FOLDER);
	}
	p->move.has_kurrentdbs_data = is_migrated;
	p->store =
	    p->given_config != NULL || is_migrated ? p->data : choose_store(p);
	check_new_store(p);
}

static bool
make_path(const char *path)
{
	if (mkdir(path, 0700) == 0 || errno == EEXIST)
		return true;
	return errno == ENOENT &&
	       make_path(dirname(arena_printf("%s", path))) &&
	       mkdir(path, 0700) == 0;
}

/* The folder itself, or the nearest one above it that exists. */
static const char *
stat_nearest(const char *folder, struct stat *st)
{
	char *path = arena_printf("%s", arena_absolute(folder));

	while (stat(path, st) != 0 && strlen(path) > 1)
		path = dirname(path);
	return path;
}

/* False: the node has no key, or anybody can read it. */
static bool
stat_private_key(const struct plan *p, struct stat *st)
{
	const json_t *tls = json_object_get(p->settings, "tls");
	const char *path = json_string_value(json_object_get(tls, "key_file"));

	if (path == NULL)
		path =
		    json_string_value(json_object_get(tls, "certificate_file"));
	return path != NULL && stat(path, st) == 0 &&
	       (st->st_mode & S_IROTH) == 0;
}

/*
 * What root writes into a store, its owner could no longer read.  An image's
 * new volumes are open to all, and go to whoever has used them, or else to
 * whoever can read the key.
 */
static bool
find_owner(const struct plan *p, struct stat *st)
{
	const char *folder = p->is_temporary ? p->default_data : p->data;
	struct stat other;

	if (folder == NULL || (p->is_make_run && p->store != p->data))
		return false;
	if (folder == p->named_data && access(folder, F_OK) != 0)
		return false;
	stat_nearest(folder, st);
	if ((st->st_mode & S_IWOTH) != 0 &&
	    (stat(below(folder, DATA_RUN_FOLDER), &other) == 0 ||
		stat(below(folder, DATA_STREAMS), &other) == 0 ||
		stat_private_key(p, &other)))
		*st = other;
	return st->st_uid != 0;
}

/* A change of user clears the signal that a parent has asked for. */
static void
become_owner(const struct plan *p)
{
	struct stat st = {0};
	int death_signal = 0;

	if (geteuid() != 0 || !find_owner(p, &st))
		return;
	if (!p->is_what_if && file_owner_may_change())
		output_folders_give(p, st.st_uid, st.st_gid);
	prctl(PR_GET_PDEATHSIG, &death_signal);
	if (setgroups(0, NULL) != 0 || setgid(st.st_gid) != 0 ||
	    setuid(st.st_uid) != 0)
		console_warn("cannot become user %u, who owns the data (%m); "
			     "running as root",
		    st.st_uid);
	prctl(PR_SET_PDEATHSIG, death_signal);
	prctl(PR_SET_DUMPABLE, 1); /* run_lock.c looks into /proc */
}

/* Dies if errno has a cause that no change of owner would remove. */
static void
check_file_system(const char *folder)
{
	if (errno == EROFS)
		console_die("cannot write to %s: its volume is read-only; "
			    "mount it for writing, without :ro or readOnly",
		    folder);
	if (errno == ENOSPC || errno == EDQUOT)
		console_die("cannot write to %s: %m; free some space, or "
			    "enlarge the volume",
		    folder);
}

static void
refuse_unwritable(const struct plan *p)
{
	struct stat st = {0};
	const char *cause = arena_printf("%m"),
		   *folder = stat_nearest(p->data, &st);
	const struct passwd *owner = getpwuid(st.st_uid);

	console_die(
	    "cannot write to %s (%s): it belongs to %s, and this is user %u. "
	    "Either run `chown -R %u %s` as root, or choose another folder: %s",
	    folder, cause,
	    owner != NULL ? owner->pw_name : arena_printf("user %u", st.st_uid),
	    geteuid(), geteuid(), arena_take(shell_word(folder)),
	    plan_hint(p, "data", "..."));
}

/* They would break up the lines that name the folder. */
static const char *
require_plain(const char *path)
{
	if (strpbrk(path, "\n\r\t") != NULL)
		console_die("DATA cannot contain tabs or line breaks");
	return arena_printf("%s", path);
}

static const char *
real_folder(const char *folder)
{
	char path[PATH_MAX];

	if (realpath(folder, path) == NULL)
		console_die("cannot open the data folder %s: %m", folder);
	return require_plain(path);
}

/* The agent finds KurrentDB's folder by this path, even one to a link. */
static const char *
real_store(const struct plan *p)
{
	if (!p->move.has_kurrentdbs_data || !is_subfolder(p->store))
		return real_folder(p->store);
	return below(real_folder(parent_folder(p->store)), MOVE_DATA_FOLDER);
}

static void
refuse_uncreatable(const struct plan *p)
{
	check_file_system(p->data);
	console_die("cannot create the data folder %s as user %u: %m; "
		    "choose another: %s",
	    p->data, geteuid(), plan_hint(p, "data", "..."));
}

/* Such as one to a disk that is not mounted yet. */
static bool
has_dangling_link(const char *folder)
{
	char *path = arena_printf("%s", arena_absolute(folder));
	struct stat st;

	while (lstat(path, &st) != 0 && strlen(path) > 1)
		path = dirname(path);
	return stat(path, &st) != 0;
}

/* Whether this process could create a folder and write there; sets errno. */
static bool
could_write(const char *folder)
{
	struct stat st = {0};
	const char *nearest = stat_nearest(folder, &st);

	if (has_dangling_link(folder))
		return false;
	errno = ENOTDIR;
	return S_ISDIR(st.st_mode) && access(nearest, W_OK | X_OK) == 0;
}

/* A start by another user may have left them. */
static void
check_generated_files(const char *run)
{
	glob_t found;
	char **path;

	if (glob(below(run, "{rill.json,lock}"), GLOB_BRACE, NULL, &found) != 0)
		return;
	for (path = found.gl_pathv; *path != NULL; path++)
		if (access(*path, W_OK) != 0)
			console_die("cannot write %s: %m", *path);
	globfree(&found);
}

/* As real_folder() will be, once the folder has been created. */
static const char *
future_folder(const char *folder)
{
	struct stat st;
	const char *nearest = stat_nearest(folder, &st),
		   *real = real_folder(nearest);
	char *rest =
	    arena_printf("%s", arena_absolute(folder) + strlen(nearest));

	rest += strspn(rest, "/");
	while (*rest != '\0' && rest[strlen(rest) - 1] == '/')
		rest[strlen(rest) - 1] = '\0';
	return *rest == '\0' ? real
			     : require_plain(below(
				   strcmp(real, "/") == 0 ? "" : real, rest));
}

/*
 * The generated files go to a temporary folder, and the store stays as it is.
 */
static void
rehearse_folders(struct plan *p)
{
	if (access(p->data, F_OK) != 0 && !could_write(p->data))
		refuse_uncreatable(p);
	p->data = future_folder(p->data);
	p->store = future_folder(p->store);
	if (!could_write(below(p->data, DATA_RUN_FOLDER)) ||
	    !could_write(p->store)) {
		check_file_system(p->data);
		refuse_unwritable(p);
	}
	check_generated_files(below(p->data, DATA_RUN_FOLDER));
	p->store_sockets = p->store;
	p->run = p->sockets = temporary_folder_make(NODE_SOCKET_MAX_FOLDER);
}

static void
settle_temporary_record(const struct plan *p)
{
	const int error = p->is_temporary ? temporary_record_write(p->data)
					  : temporary_record_end(p->data);

	if (error != 0)
		console_die("cannot record whether %s is temporary: %s",
		    p->data, strerror(error));
}

void
data_folder_prepare(struct plan *p)
{
	become_owner(p);
	/* With a read-only root, the other choice is a /dev/shm of 64 MiB. */
	if (p->is_temporary && p->default_data != NULL &&
	    access("/tmp", W_OK) != 0 &&
	    volume_at(p->default_data) == VOLUME_ANONYMOUS)
		setenv("TMPDIR", p->default_data, 0);
	if (p->is_temporary)
		p->data = p->store = temporary_folder_make(PATH_MAX);
	if (p->is_what_if) {
		rehearse_folders(p);
		return;
	}
	ballast_release(p->store, BALLAST_START_BYTES, 0);
	if (!make_path(p->data))
		refuse_uncreatable(p);
	p->data = real_folder(p->data);
	p->run = below(p->data, DATA_RUN_FOLDER);
	if (!make_path(p->run) || !make_path(p->store) ||
	    access(p->run, W_OK) != 0) {
		check_file_system(p->data);
		refuse_unwritable(p);
	}
	settle_temporary_record(p);
	p->store = real_store(p);
	p->is_new_store = !node_folder_has_store(p->store);
	/* Before anything is written that a node elsewhere would read. */
	if (!lease_acquire(p->store))
		console_die("a node on another machine uses %s", p->store);
}

/* A files_each_f. */
static bool
remove_socket(void *folder, const char *name)
{
	files_remove(folder, name);
	return true;
}

/* For on_exit(3). */
static void
remove_runtime_folder(int status, void *folder)
{
	(void)status;
	files_each(folder, remove_socket, folder);
	rmdir(folder);
}

void
data_folder_place_sockets(struct plan *p)
{
	const int error = node_socket_place(p->store);
	char *runtime, *kept;

	if (error != 0)
		console_die(NODE_SOCKET_NOWHERE, p->store, strerror(error));
	if ((runtime = node_socket_runtime_folder(p->store)) != NULL) {
		p->sockets = p->store_sockets = kept =
		    arena_printf("%s", runtime);
		free(runtime);
		on_exit(remove_runtime_folder, kept);
		return;
	}
	p->store_sockets = p->store;
	p->sockets = strlen(p->run) <= NODE_SOCKET_MAX_FOLDER &&
			     node_socket_fits_in(p->run)
			 ? p->run
			 : temporary_folder_make(NODE_SOCKET_MAX_FOLDER);
}
