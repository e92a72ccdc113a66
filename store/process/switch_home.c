#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/json/object.h"
#include "store/bdb/tables/switchover.h"
#include "store/process/switch_home.h"
#include "store/process/transaction.h"

#define DOCUMENT       "home"
#define MAX_FILE_BYTES (4 * PATH_MAX)

enum err
switch_home_claim(struct txn *tx, bool is_claimed)
{
	json_t *d = is_claimed ? json_pack("{sI}", "claim",
				     (json_int_t)clock_now_ticks())
			       : NULL;
	const enum err e = is_claimed && d == NULL
			       ? ERR_NO_MEMORY
			       : tbl_switchover_put_document(tx, DOCUMENT, d);

	json_decref(d);
	return e;
}

/* A txn_body_f for an int64_t; 0: there is none. */
static enum err
read_claim(struct txn *tx, void *claim)
{
	json_t *d = NULL;
	const enum err e = tbl_switchover_get_document(tx, DOCUMENT, &d);

	*(int64_t *)claim = object_int(d, "claim");
	json_decref(d);
	return e;
}

/* Some file systems give new inode numbers at each mount. */
static bool
describe_folder(struct buf *home, const char *data)
{
	char path[PATH_MAX];
	struct statx st;

	if (realpath(data, path) == NULL)
		return false;
	buf_printf(home, "folder %s\n", path);
	if (statx(AT_FDCWD, path, 0, STATX_BTIME, &st) == 0 &&
	    (st.stx_mask & STATX_BTIME) != 0)
		buf_printf(home, "born %lld.%09u\n",
		    (long long)st.stx_btime.tv_sec, st.stx_btime.tv_nsec);
	return true;
}

/* The members of a cluster may come back with new addresses. */
static void
describe_machine(struct buf *home, const struct conf *conf)
{
	const bool has_systemd = access("/run/systemd/system", F_OK) == 0;
	char name[HOST_NAME_MAX + 1] = "";
	struct buf id = {.limit = PATH_MAX};

	if (conf->cluster == NULL)
		buf_printf(home, "address %s\n",
		    has_systemd ? conf->url : strrchr(conf->url, ':'));
	if (!has_systemd)
		return;
	gethostname(name, sizeof(name) - 1);
	buf_printf(home, "machine %s ", name);
	if (files_load("/etc/machine-id", &id) == 0 && !buf_failed(&id))
		buf_add_slice(home, buf_slice(&id));
	buf_fini(&id);
}

/* The draft is made first, or that of a command would belong to root. */
static bool
write_file(const char *data, struct buf *text)
{
	const int fd = files_open(data, DATA_SWITCH_HOME ".new");

	if (fd < 0)
		return false;
	close(fd);
	buf_add_char(text, '\0');
	return !buf_failed(text) &&
	       files_write(data, DATA_SWITCH_HOME, text->p) == 0;
}

static enum err
settle_file(
    const struct conf *conf, int64_t claim, bool moves_in, bool *is_clone)
{
	char *path = xasprintf("%s/" DATA_SWITCH_HOME, conf->data);
	struct buf home = {0}, found = {.limit = MAX_FILE_BYTES};
	const int error = files_load(path, &found);
	bool is_done, has_claim;

	buf_printf(&home, "claim %" PRId64 "\n", claim);
	has_claim =
	    error == 0 && slice_begins(buf_slice(&found), buf_slice(&home));
	is_done = describe_folder(&home, conf->data) && !buf_failed(&found) &&
		  (error == 0 || error == ENOENT || moves_in);
	describe_machine(&home, conf);
	*is_clone = has_claim && !slice_eq(buf_slice(&found), buf_slice(&home));
	is_done = is_done && !buf_failed(&home);
	if (is_done && (!has_claim || (*is_clone && moves_in)))
		is_done = write_file(conf->data, &home);
	buf_fini(&found);
	buf_fini(&home);
	free(path);
	return is_done ? ERR_OK : ERR_IO;
}

enum err
switch_home_settle(
    struct store *st, const struct conf *conf, bool moves_in, bool *is_clone)
{
	int64_t claim;
	const enum err e = transaction_read(st, read_claim, &claim);

	*is_clone = false;
	return e != ERR_OK || claim == 0
		   ? e
		   : settle_file(conf, claim, moves_in, is_clone);
}
