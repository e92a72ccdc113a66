/*
 * An object is a file, and a slash in its key makes a subfolder.  It is written
 * as KEY~RANDOM first.  If a crash leaves that behind, it counts as a version.
 */
#include "config.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <nettle/base16.h>
#include <nettle/sha1.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/bucket/driver.h"
#include "lib/entropy.h"
#include "lib/files/files.h"
#include "lib/files/owner.h"

#define LOCK_FILE "lock"

static enum err
open_folder(struct bucket *b)
{
	const char *path = b->url;

	if (slice_starts(slice_str(path), "file:///"))
		path += strlen("file://");
	if (path[0] == '\0' || strstr(path, "://") != NULL)
		return bucket_fail(b, ERR_INVALID,
		    "The URL must be a folder's path, or s3://BUCKET/PREFIX.");
	b->state = xstrdup(path);
	return ERR_OK;
}

static char *
path_of(const struct bucket *b, const char *key, const char *version)
{
	return xasprintf("%s/%s%s%s", (const char *)b->state, key,
	    version == NULL ? "" : "~", version == NULL ? "" : version);
}

/* Frees the path. */
static enum err
finish_call(struct bucket *b, char *path, int error)
{
	enum err e = error == 0 ? ERR_OK : ERR_IO;

	if (error == EACCES || error == EPERM || error == EROFS)
		e = ERR_DENIED;
	if (error == ENOSPC || error == EDQUOT)
		e = ERR_DISK_FULL;
	if (error == EROFS)
		files_explain(b->why, sizeof(b->why), b->state, error);
	else if (e != ERR_OK)
		bucket_fail(b, e, "%s: %s.", path, strerror(error));
	free(path);
	return e;
}

/*
 * For a file that is missing.  The bucket's folder is made by the first write.
 * If the one above it is missing, or a link leads nowhere, a disk is away, and
 * nobody knows what it holds.
 */
static enum err
check_reachable(struct bucket *b)
{
	char *path = xstrdup(b->state);
	size_t n = strlen(path);
	struct stat st;
	bool is_reachable;

	while (n > 1 && path[n - 1] == '/')
		path[--n] = '\0';
	is_reachable = stat(path, &st) == 0 ||
		       (lstat(path, &st) != 0 && stat(dirname(path), &st) == 0);
	free(path);
	return is_reachable ? ERR_OK
			    : bucket_fail(b, ERR_IO,
				  "The folder that should contain %s is "
				  "missing: mount its disk, or create it.",
				  (const char *)b->state);
}

/* As finish_call(), for an object that may be missing: ERR_NO_EVENT. */
static enum err
finish_lookup(struct bucket *b, char *path, int error)
{
	enum err e = finish_call(b, path, error);

	if (error == ENOENT && (e = check_reachable(b)) == ERR_OK)
		return ERR_NO_EVENT;
	return e;
}

static void
make_etag(char *etag, struct slice bytes)
{
	uint8_t digest[SHA1_DIGEST_SIZE];
	struct sha1_ctx sha;

	sha1_init(&sha);
	sha1_update(&sha, bytes.n, (const uint8_t *)bytes.p);
	sha1_digest(&sha, sizeof(digest), digest);
	base16_encode_update(etag, sizeof(digest), digest);
	etag[BASE16_ENCODE_LENGTH(sizeof(digest))] = '\0';
}

static enum err
get_file(struct bucket *b, const char *key, struct buf *out, char *etag)
{
	char *path = path_of(b, key, NULL);
	const enum err e = finish_lookup(b, path, files_load(path, out));

	if (e == ERR_OK && etag != NULL)
		make_etag(etag, buf_slice(out));
	return e;
}

static int
read_range(int fd, uint64_t offset, size_t length, struct buf *out)
{
	ssize_t n = 1;

	if (!buf_reserve(out, length))
		return ENOMEM;
	while (n > 0 && out->n < length) {
		n = pread(fd, out->p + out->n, length - out->n,
		    (off_t)(offset + out->n));
		if (n < 0)
			return errno;
		out->n += (size_t)n;
	}
	return 0;
}

static enum err
get_file_range(struct bucket *b, const char *key, uint64_t offset,
    size_t length, struct buf *out)
{
	char *path = path_of(b, key, NULL);
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	const int error = fd < 0 ? errno : read_range(fd, offset, length, out);

	if (fd >= 0)
		close(fd);
	return finish_lookup(b, path, error);
}

static int
flush_parent(const char *path)
{
	char *parent = xstrndup(path, (size_t)(strrchr(path, '/') - path));
	const int error = files_flush_names(parent);

	free(parent);
	return error;
}

/* Not those above the bucket's own: they may be a disk that is not mounted. */
static int
make_parents(const struct bucket *b, const char *path)
{
	const char *slash = path + strlen(b->state);
	int error = 0;
	char *dir, *above;

	for (; error == 0 && slash != NULL; slash = strchr(slash + 1, '/')) {
		dir = xstrndup(path, (size_t)(slash - path));
		above = xasprintf("%s/..", dir);
		if (!files_may_exist(dir) && (error = files_make_dir(dir)) == 0)
			error = files_flush_names(above);
		free(above);
		free(dir);
	}
	return error;
}

/* What root writes must stay readable for the node. */
static int
give_to_owner(const struct bucket *b, int fd)
{
	struct stat st;

	if (!file_owner_may_change() || stat(b->state, &st) != 0 ||
	    st.st_uid == 0)
		return 0;
	return fchown(fd, st.st_uid, st.st_gid) == 0 ? 0 : errno;
}

static int
write_draft(const struct bucket *b, const char *path, struct slice bytes)
{
	struct files_draft f = {.path = path};
	int error = files_begin(&f), closed;

	if (error == ENOENT && (error = make_parents(b, path)) == 0)
		error = files_begin(&f);
	if (error != 0)
		return error;
	if ((error = give_to_owner(b, f.fd)) == 0)
		error = files_add(&f, bytes.p, bytes.n);
	closed = files_end(&f, error == 0);
	return error != 0 ? error : closed;
}

/* EEXIST: the condition does not hold. */
static int
check_condition(const char *path, const char *condition)
{
	char etag[BUCKET_ETAG_SIZE] = BUCKET_IF_ABSENT;
	struct buf old = {0};
	const int error = files_load(path, &old);

	if (error == 0 && !buf_failed(&old))
		make_etag(etag, buf_slice(&old));
	buf_fini(&old);
	if (error != 0 && error != ENOENT)
		return error;
	return strcmp(etag, condition) == 0 ? 0 : EEXIST;
}

/* A link needs no lock, which a node that hangs could keep from the others. */
static int
publish_draft(const struct bucket *b, const char *draft, const char *path,
    const char *condition)
{
	int lock, error;

	if (condition == NULL)
		return rename(draft, path) == 0 ? 0 : errno;
	if (strcmp(condition, BUCKET_IF_ABSENT) == 0) {
		error = link(draft, path) == 0 ? 0 : errno;
		if (error != EPERM && error != EOPNOTSUPP)
			return error;
	}
	if ((lock = files_open(b->state, LOCK_FILE)) < 0)
		return errno;
	error = flock(lock, LOCK_EX) == 0 ? check_condition(path, condition)
					  : errno;
	if (error == 0 && rename(draft, path) != 0)
		error = errno;
	close(lock);
	return error;
}

static enum err
put_file(struct bucket *b, const char *key, struct slice bytes,
    const char *condition)
{
	char version[32], *draft, *path = path_of(b, key, NULL);
	uint64_t nonce;
	enum err e;
	int error;

	entropy_fill(&nonce, sizeof(nonce));
	snprintf(version, sizeof(version), "%llx", (unsigned long long)nonce);
	draft = path_of(b, key, version);
	if ((error = write_draft(b, draft, bytes)) == 0)
		error = publish_draft(b, draft, path, condition);
	unlink(draft);
	free(draft);
	e = finish_call(b, path, error != 0 ? error : flush_parent(path));
	return error == EEXIST ? ERR_TAKEN : e;
}

static bool
is_subfolder(DIR *dir, const struct dirent *d)
{
	struct stat st;

	if (d->d_type != DT_UNKNOWN)
		return d->d_type == DT_DIR;
	return fstatat(dirfd(dir), d->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
	       S_ISDIR(st.st_mode);
}

static void
list_file(struct bucket_listing *l, char *key)
{
	char *version = strrchr(key, '~');

	if (version != NULL)
		*version++ = '\0';
	if (version == NULL || l->scope == BUCKET_VERSIONS)
		bucket_listing_add(l, key, version);
}

static enum err
list_below(struct bucket *b, struct bucket_listing *l, const char *prefix)
{
	char *path = path_of(b, prefix, NULL), *key;
	DIR *dir = opendir(path);
	const struct dirent *d;
	enum err e = ERR_OK, listed;
	bool descends;

	if (dir == NULL) {
		e = finish_lookup(b, path, errno);
		return e == ERR_NO_EVENT ? ERR_OK : e;
	}
	while (errno = 0, e == ERR_OK && (d = readdir(dir)) != NULL) {
		if (d->d_name[0] == '.')
			continue;
		descends = is_subfolder(dir, d);
		key =
		    xasprintf("%s%s%s", prefix, d->d_name, descends ? "/" : "");
		if (descends)
			e = list_below(b, l, key);
		else
			list_file(l, key);
		free(key);
	}
	listed = finish_call(b, path, errno);
	closedir(dir);
	return e != ERR_OK ? e : listed;
}

static enum err
list_files(struct bucket *b, struct bucket_listing *l)
{
	return list_below(b, l, l->prefix);
}

static bool
share_folder(const char *key, const char *other)
{
	const char *slash = strrchr(key, '/');

	return slash != NULL &&
	       strncmp(key, other, (size_t)(slash - key) + 1) == 0;
}

static enum err
remove_files(struct bucket *b, const struct bucket_entry *entries, size_t n)
{
	enum err e = ERR_OK;
	char *path;
	size_t i;
	int error;

	for (i = 0; i < n && e == ERR_OK; i++) {
		path = path_of(b, entries[i].key, entries[i].version);
		error = unlink(path) == 0 ? 0 : errno;
		if (error == 0 && (i + 1 == n || !share_folder(entries[i].key,
						     entries[i + 1].key))) {
			error = flush_parent(path);
			*strrchr(path, '/') = '\0';
			rmdir(path); /* if it is empty */
		}
		if ((e = finish_lookup(b, path, error)) == ERR_NO_EVENT)
			e = ERR_OK;
	}
	return e;
}

const struct bucket_driver bucket_folder_driver = {open_folder, free, get_file,
    get_file_range, put_file, list_files, remove_files};
