/*
 * fixture_store - a store in a folder of its own, for the tests of store/.
 *
 * Layer: tests.  Either the environment itself, opened by the test alone, or
 * a worker's store under a real agent, see fixture_agent.h; what follows
 * works on both.  A test names event ids by single characters: "abc" are
 * three events.
 */
#ifndef TESTS_UNIT_FIXTURE_STORE_H
#define TESTS_UNIT_FIXTURE_STORE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/err.h"
#include "store/bdb/txn.h"
#include "store/events/event.h"
#include "store/events/page.h"
#include "store/groups/change.h"
#include "store/maintenance/verify.h"
#include "store/read/source.h"
#include "store/read/stream.h"

#define COUNT(a) (sizeof(a) / sizeof((a)[0]))

/* A string of ids never has more characters. */
#define FIXTURE_IDS 16384

struct env;
struct identity;
struct indexing;
struct store;

struct fixture {
	char dir[64];
	struct env *env; /* one of these two */
	struct store *store;
	int64_t now; /* with env: ticks for new events; 0: now */
	struct indexing *_Atomic indexing; /* with env: the writer's */
	bool without_indexes; /* it writes as an older version does */
	enum err failure;     /* of the last request's whole transaction */
	char ids[FIXTURE_IDS];
};

/* Make and remove the folder alone. */
void fixture_make_dir(struct fixture *);
void fixture_remove_dir(struct fixture *);

/*
 * Setup and teardown, of a test or of a group: the environment itself, which
 * with sync waits for the disk.
 */
int fixture_env_setup(void **state);
int fixture_env_setup_sync(void **state);
int fixture_env_teardown(void **state);

/* A test that has an environment to itself, for a table of them. */
#define FIXTURE_TEST(test)               \
	cmocka_unit_test_setup_teardown( \
	    test, fixture_env_setup, fixture_env_teardown)

/* Recover and open the environment, which is not open, with sync. */
enum err fixture_env_open(struct fixture *);
void fixture_env_close(struct fixture *);

/* Run body once in a transaction, without patience if env is open. */
enum err fixture_run(
    struct fixture *, enum txn_kind, txn_body_f *body, void *arg);

/*
 * Open a source and read it to the page, which is emptied before; from the last
 * place if the walk begins below 0.
 */
enum err fixture_walk(
    struct fixture *, struct source *, struct source_walk *, struct page *);

/* Carry out a change, or an append; what came of it is in it, and returned. */
enum err fixture_change(struct fixture *, const struct change *);
enum err fixture_write(struct fixture *, struct append *);

/*
 * Append events with these ids to a stream.  In what is returned, outcome is
 * also what the whole transaction failed with, and events is NULL.
 */
struct append fixture_post(
    struct fixture *, const char *stream, int64_t expected, const char *ids);

/* Append this one event, whatever the version is. */
struct append fixture_put(
    struct fixture *, const char *stream, const struct event *);

/* Append an event of this type, or a link, with a new id. */
void fixture_put_type(struct fixture *, const char *stream, const char *type);
void fixture_put_link(struct fixture *, const char *stream, const char *target);

/* Append a metadata document, with a new id, to $$stream. */
struct append fixture_describe(
    struct fixture *, const char *stream, const char *document);

struct append fixture_delete(
    struct fixture *, const char *stream, enum append_kind, int64_t expected);

/* Append n events of size bytes each in one batch, with random ids. */
struct append fixture_fill(
    struct fixture *, const char *stream, size_t n, size_t size);

/* An id that a character names, and back; '*' for any other. */
struct guid fixture_id(char);
char fixture_id_name(const struct guid *);

/* Add an entry that looks always the same, and has a target if it is a link. */
void fixture_add_entry(struct page *, enum link_state);

/*
 * The ids of all events a stream has, hidden or not, in order of number;
 * borrowed until the next call.
 */
const char *fixture_ids(struct fixture *, const char *stream);

/* The ids in a page; the same. */
const char *fixture_page_ids(struct fixture *, struct page *);

/* Look the stream up and read what it shows of from..to. */
enum err fixture_read(
    struct fixture *, const char *stream, struct stream_range, struct page *);

/* As stream_all(), but below pos, descending. */
enum err fixture_all_back(struct txn *, uint64_t pos, size_t n, struct page *);

/* Somebody who is in this group, or, if it is NULL, in none. */
struct identity *fixture_identity(const char *login, const char *group);

/* Fill the tables that are behind, as an agent does. */
void fixture_upgrade(struct fixture *);

/* The position of the next event. */
uint64_t fixture_end(struct fixture *);

/* How many faults verification finds; each is printed. */
uint64_t fixture_faults(struct fixture *);

#endif
