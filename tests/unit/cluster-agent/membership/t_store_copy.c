/*
 * Staging a copy of the store, and putting it in place.  The files are not real
 * tables: the old ones are empty, and the new ones are not.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "cluster-agent/copy/fetch.h"
#include "cluster-agent/membership/make_room.h"
#include "cluster-agent/membership/store_copy.h"
#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/files/aside_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "protocol/requests.pb-c.h"
#include "store/events/protobuf.h"
#include "store/process/ipc/channel.h"
#include "tests/unit/fixtures/child.h"
#include "tests/unit/fixtures/store.h"

#define CRASHED 9 /* an exit status */
#define MISSING (-1)
#define NEW     6 /* bytes of a new file */

#define SEGMENT(hash) \
	"segment-000000000000-000000000020-000000000000000" hash ".db"

/* The new ones all come in the first reply, like a store of layout 2. */
static const char *const old_files[] = {"streams.db", "events.db", "indexes.db",
    "segments.db", SEGMENT("a"), "log.0000000001", "log.0000000007", "group",
    "__db.rep.system"};
static const char *const new_files[] = {"events.db", "streams.db", "all.db",
    "positions.db", "log.0000000006", "log.0000000007"};

static int steps_left; /* the process ends in place of the last; 0: never */

static void
take_step(void)
{
	if (steps_left > 0 && --steps_left == 0)
		_exit(CRASHED);
}

/* These three are in place of the C library's. */
int
rename(const char *from, const char *to)
{
	take_step();
	return renameat(AT_FDCWD, from, AT_FDCWD, to);
}

int
unlink(const char *path)
{
	take_step();
	return unlinkat(AT_FDCWD, path, 0);
}

int
rmdir(const char *path)
{
	take_step();
	return unlinkat(AT_FDCWD, path, AT_REMOVEDIR);
}

static int64_t
size_of(const struct fixture *f, const char *name)
{
	char *path = xasprintf("%s/%s", f->dir, name);
	uint64_t n;
	int error = files_size(path, &n);

	free(path);
	return error == 0 ? (int64_t)n : MISSING;
}

static void
make_old_store(struct fixture *f)
{
	size_t i;

	log_init("test", LOG_LEVEL_ERROR);
	fixture_make_dir(f);
	for (i = 0; i < ARRAY_SIZE(old_files); i++)
		close(files_open(f->dir, old_files[i]));
	close(files_open(f->dir, "notes.txt"));
}

static void
expect_old_store(const struct fixture *f)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(old_files); i++)
		assert_int_equal(size_of(f, old_files[i]), 0);
	assert_int_equal(size_of(f, "log.0000000006"), MISSING);
	assert_false(files_have(f->dir, "copy"));
}

static void
expect_new_store(const struct fixture *f)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(new_files); i++)
		assert_int_equal(size_of(f, new_files[i]), NEW);
	for (i = 0; i < ARRAY_SIZE(old_files); i++)
		assert_int_not_equal(size_of(f, old_files[i]), 0);
	assert_true(files_have(f->dir, "notes.txt"));
}

static bool
proceed(void *arg)
{
	return *(bool *)arg;
}

/* What the other node sends: each file in two pieces, and then the end. */
struct sender {
	const char *extra_file; /* or NULL */
	bool hangs_up, is_unwanted, omits_file;
};

static void
add_frame(struct buf *wire, enum frame_kind kind, const ProtobufCMessage *m)
{
	channel_add_head(wire, kind, protobuf_c_message_get_packed_size(m));
	protobuf_add_bare(wire, m);
}

static void
add_file(struct buf *wire, const char *name)
{
	Pb__CopyPiece piece = PB__COPY_PIECE__INIT;

	piece.file = (char *)(uintptr_t)name;
	piece.data = protobuf_bytes(slice("new", NEW / 2));
	add_frame(wire, FRAME_FILE, &piece.base);
	add_frame(wire, FRAME_FILE, &piece.base);
}

static enum err
fetch(const struct fixture *f, struct sender s)
{
	Pb__CopyEnd end = PB__COPY_END__INIT;
	struct channel c = {0};
	bool is_wanted = !s.is_unwanted;
	struct buf wire = {0};
	int fds[2];
	size_t i;
	enum err e;

	for (i = s.omits_file; i < ARRAY_SIZE(new_files); i++)
		add_file(&wire, new_files[i]);
	if (s.extra_file != NULL)
		add_file(&wire, s.extra_file);
	end.bytes = NEW * (ARRAY_SIZE(new_files) + (s.extra_file != NULL));
	if (!s.hangs_up)
		add_frame(&wire, FRAME_REPLY, &end.base);
	assert_int_equal(
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
	assert_int_equal(write(fds[1], wire.p, wire.n), wire.n);
	shutdown(fds[1], SHUT_WR);
	c.fd = fds[0];
	e = store_copy_fetch(&(struct copy_fetch){.dir = f->dir,
	    .master = &c,
	    .proceed = proceed,
	    .arg = &is_wanted});
	channel_close(&c);
	close(fds[1]);
	buf_fini(&wire);
	return e;
}

static bool
install(const struct fixture *f)
{
	bool is_copy;

	assert_int_equal(store_copy_install(f->dir, &is_copy), ERR_OK);
	return is_copy;
}

static void
a_copy_replaces_the_store_and_nothing_else(void **state)
{
	struct fixture f;

	(void)state;
	make_old_store(&f);
	assert_int_equal(fetch(&f, (struct sender){0}), ERR_OK);
	assert_int_equal(size_of(&f, "events.db"), 0);
	assert_true(install(&f));
	expect_new_store(&f);
	assert_int_equal(store_copy_finish(f.dir), ERR_OK);
	assert_false(files_have(f.dir, "copy"));
	assert_false(install(&f));
	expect_new_store(&f);
	fixture_remove_dir(&f);
}

static void
a_failed_fetch_leaves_nothing(void **state)
{
	static const struct sender senders[] = {{.hangs_up = true},
	    {.is_unwanted = true}, {.omits_file = true},
	    {.extra_file = "../all.db"}, {.extra_file = "complete"},
	    {.extra_file = "log.1"}, {.extra_file = SEGMENT("/")},
	    {.extra_file = SEGMENT("b")}};
	struct fixture f;
	size_t i;

	(void)state;
	make_old_store(&f);
	for (i = 0; i < ARRAY_SIZE(senders); i++) {
		assert_int_equal(fetch(&f, senders[i]), ERR_IO);
		expect_old_store(&f);
		assert_false(files_have(f.dir, "all.db"));
	}
	fixture_remove_dir(&f);
}

struct crash {
	struct fixture f;
	int step;
};

static int
copy_until_crash(struct child *self, void *arg)
{
	const struct crash *c = arg;

	(void)self;
	steps_left = c->step;
	if (fetch(&c->f, (struct sender){0}) != ERR_OK || !install(&c->f))
		return EXIT_FAILURE;
	close(files_open(c->f.dir, "recovered"));
	return store_copy_finish(c->f.dir) == ERR_OK ? 0 : EXIT_FAILURE;
}

/* Until the new one is recovered, each start has to know that it is a copy. */
static void
a_crash_at_any_step_leaves_the_old_store_or_the_new(void **state)
{
	int status = CRASHED, olds = 0;
	struct child agent;
	struct crash c;

	(void)state;
	for (c.step = 1; status == CRASHED; c.step++) {
		make_old_store(&c.f);
		agent = child_start(copy_until_crash, &c);
		status = child_end(&agent);
		if (install(&c.f) || files_have(c.f.dir, "recovered")) {
			expect_new_store(&c.f);
		} else {
			expect_old_store(&c.f);
			assert_int_equal(++olds, c.step);
		}
		fixture_remove_dir(&c.f);
	}
	assert_int_equal(status, 0);
	assert_true(olds > 0);
	assert_true(
	    c.step > (int)(ARRAY_SIZE(old_files) + ARRAY_SIZE(new_files)));
}

/* Release 0.5 finishes such a copy without looking into that folder. */
static void
an_old_store_that_was_left_behind_is_set_aside(void **state)
{
	struct aside_list list;
	struct fixture f;
	char *copy, *previous, *aside;

	(void)state;
	make_old_store(&f);
	copy = xasprintf("%s/copy", f.dir);
	previous = xasprintf("%s/previous", copy);
	assert_int_equal(files_make_dir(copy), 0);
	assert_int_equal(files_make_dir(previous), 0);
	close(files_open(previous, SEGMENT("b")));
	assert_false(install(&f));
	expect_old_store(&f);
	aside_folder_list(f.dir, &list);
	assert_int_equal(list.count, 1);
	aside = xasprintf("%s/set-aside/%s", f.dir, list.names[0]);
	assert_true(files_have(aside, SEGMENT("b")));
	free(copy);
	free(previous);
	free(aside);
	fixture_remove_dir(&f);
}

static void
somebody_elses_folder_of_that_name_stays(void **state)
{
	struct fixture f;
	char *folder;

	(void)state;
	make_old_store(&f);
	folder = xasprintf("%s/copy", f.dir);
	assert_int_equal(files_make_dir(folder), 0);
	close(files_open(folder, "notes.txt"));
	assert_false(install(&f));
	assert_true(files_have(folder, "notes.txt"));
	free(folder);
	fixture_remove_dir(&f);
}

static void
the_incomplete_copy_of_an_older_version_is_removed(void **state)
{
	struct fixture f;

	(void)state;
	make_old_store(&f);
	fixture_lose_file(&f, SEGMENT("a")); /* those versions had none */
	close(files_open(f.dir, "__db.rep.init"));
	assert_false(install(&f));
	assert_false(files_have(f.dir, "events.db"));
	assert_false(files_have(f.dir, "log.0000000001"));
	assert_false(files_have(f.dir, "__db.rep.init"));
	assert_true(files_have(f.dir, "notes.txt"));
	fixture_remove_dir(&f);
}

/* As make_room_request() does once the master has vouched for its store. */
static void
request_room(const struct fixture *f, time_t seconds_ago)
{
	const struct timespec then = {.tv_sec = time(NULL) - seconds_ago};
	char *folder = xasprintf("%s/copy", f->dir);
	int fd;

	assert_int_equal(files_make_dir(folder), 0);
	fd = files_open(folder, "room-requested");
	assert_int_equal(futimens(fd, (struct timespec[]){then, then}), 0);
	close(fd);
	free(folder);
}

static int
make_room_until_crash(struct child *self, void *arg)
{
	const struct crash *c = arg;

	(void)self;
	steps_left = c->step;
	return make_room_finish(c->f.dir) == ERR_OK ? 0 : EXIT_FAILURE;
}

static void
making_room_outlives_a_crash_and_keeps_the_segments(void **state)
{
	int status = CRASHED;
	struct child agent;
	struct crash c;
	size_t i;

	(void)state;
	for (c.step = 1; status == CRASHED; c.step++) {
		make_old_store(&c.f);
		request_room(&c.f, 0);
		agent = child_start(make_room_until_crash, &c);
		status = child_end(&agent);
		assert_int_equal(make_room_finish(c.f.dir), ERR_OK);
		assert_false(install(&c.f));
		for (i = 0; i < ARRAY_SIZE(old_files); i++)
			assert_int_equal(size_of(&c.f, old_files[i]), MISSING);
		assert_true(files_have(c.f.dir, "copy/" SEGMENT("a")));
		assert_false(files_have(c.f.dir, "copy/vouched"));
		assert_true(files_have(c.f.dir, "notes.txt"));
		fixture_remove_dir(&c.f);
	}
	assert_int_equal(status, 0);
	assert_true(c.step > (int)ARRAY_SIZE(old_files));
}

static void
a_node_that_was_down_since_it_asked_for_room_keeps_its_store(void **state)
{
	struct fixture f;

	(void)state;
	make_old_store(&f);
	request_room(&f, 3600);
	assert_int_equal(make_room_finish(f.dir), ERR_OK);
	assert_false(install(&f));
	expect_old_store(&f);
	fixture_remove_dir(&f);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_copy_replaces_the_store_and_nothing_else),
	    cmocka_unit_test(a_failed_fetch_leaves_nothing),
	    cmocka_unit_test(
		a_crash_at_any_step_leaves_the_old_store_or_the_new),
	    cmocka_unit_test(an_old_store_that_was_left_behind_is_set_aside),
	    cmocka_unit_test(somebody_elses_folder_of_that_name_stays),
	    cmocka_unit_test(
		the_incomplete_copy_of_an_older_version_is_removed),
	    cmocka_unit_test(
		making_room_outlives_a_crash_and_keeps_the_segments),
	    cmocka_unit_test(
		a_node_that_was_down_since_it_asked_for_room_keeps_its_store),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
