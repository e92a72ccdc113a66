#include "config.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "store/process/stats/clients.h"
#include "tests/unit/fixtures/store.h"

static int
make_dir(void **state)
{
	struct fixture *f = xcalloc(1, sizeof(*f));

	fixture_make_dir(f);
	*state = f;
	return 0;
}

static int
remove_dir(void **state)
{
	fixture_remove_dir(*state);
	free(*state);
	return 0;
}

static struct clients *
open_in(struct fixture *f)
{
	struct clients *c;

	assert_int_equal(clients_open(&c, f->dir), ERR_OK);
	return c;
}

static struct clients_list
list_in(struct fixture *f)
{
	struct clients_list l;

	assert_int_equal(clients_list_read(&l, f->dir), ERR_OK);
	return l;
}

static struct clients_caller
caller_of(const char *name, const char *login, uint32_t port)
{
	return (struct clients_caller){
	    slice_str(name), slice_str(login), slice_str("192.0.2.7"), port};
}

static void
record_call(
    struct clients *c, const char *name, const char *login, uint32_t port)
{
	struct clients_caller caller = caller_of(name, login, port);

	clients_record(c, &caller);
}

static uint32_t
begin(struct clients *c, const char *name, enum clients_kind kind,
    const char *stream, const char *group)
{
	struct clients_caller caller = caller_of(name, "", 1);
	struct clients_about about = {
	    kind, slice_str(stream), slice_str(group)};

	return clients_begin(c, &caller, &about);
}

static void
a_name_is_one_client_and_without_one_a_port(void **state)
{
	struct clients *c = open_in(*state);
	struct clients_list l;

	record_call(c, "billing", "", 1);
	record_call(c, "billing", "ops", 2);
	record_call(c, "billing", "", 2);
	record_call(c, "", "", 3);
	record_call(c, "", "", 4);
	record_call(c, "", "", 3);
	record_call(c, "audit", "", 3);
	l = list_in(*state);
	assert_int_equal(l.nclients, 4);
	assert_string_equal(l.clients[0].who.name, "audit");
	assert_string_equal(l.clients[1].who.name, "billing");
	assert_string_equal(l.clients[1].who.login, "ops");
	assert_int_equal(l.clients[1].who.port, 2);
	assert_int_equal(l.clients[1].calls, 3);
	assert_true(l.clients[1].since <= l.clients[1].last);
	assert_int_equal(l.clients[2].who.port, 3);
	assert_int_equal(l.clients[2].calls, 2);
	assert_int_equal(l.clients[3].who.port, 4);
	clients_list_fini(&l);
	clients_close(&c);
}

static void
a_long_call_is_reported_until_it_ends(void **state)
{
	struct clients *c = open_in(*state);
	uint32_t all = begin(c, "a", CLIENTS_SUBSCRIPTION, "$all", ""),
		 group = begin(c, "b", CLIENTS_CONSUMER, "orders", "mail");
	struct clients_list l;

	clients_progress(c, group, 5, 5);
	clients_progress(c, group, 2, 2);
	clients_progress(c, group, 0, -4);
	clients_end(c, all);
	l = list_in(*state);
	assert_int_equal(l.nclients, 2);
	assert_int_equal(l.clients[0].nopen, 0);
	assert_int_equal(l.clients[1].nopen, 1);
	assert_int_equal(l.ncalls, 1);
	assert_int_equal(l.calls[0].kind, CLIENTS_CONSUMER);
	assert_string_equal(l.calls[0].who.name, "b");
	assert_string_equal(clients_stream(&l.calls[0]), "orders");
	assert_string_equal(clients_group(&l.calls[0]), "mail");
	assert_int_equal(l.calls[0].sent, 7);
	assert_int_equal(l.calls[0].held, 3);
	clients_list_fini(&l);
	clients_end(c, group);
	l = list_in(*state);
	assert_int_equal(l.ncalls, 0);
	clients_list_fini(&l);
	clients_close(&c);
}

static void
the_next_call_begins_at_nothing(void **state)
{
	struct clients *c = open_in(*state);
	uint32_t call = begin(c, "a", CLIENTS_CONSUMER, "orders", "mail");
	struct clients_list l;

	clients_progress(c, call, 5, 5);
	clients_end(c, call);
	begin(c, "a", CLIENTS_APPENDS, "", "");
	l = list_in(*state);
	assert_int_equal(l.ncalls, 1);
	assert_int_equal(l.calls[0].sent, 0);
	assert_string_equal(clients_stream(&l.calls[0]), "");
	assert_string_equal(clients_group(&l.calls[0]), "");
	clients_list_fini(&l);
	clients_close(&c);
}

static void
processes_report_the_same_client_together(void **state)
{
	struct clients *a = open_in(*state), *b = open_in(*state);
	struct clients_list l;

	record_call(a, "billing", "ops", 1);
	record_call(b, "billing", "", 1);
	begin(b, "billing", CLIENTS_SUBSCRIPTION, "x", "");
	begin(a, "billing", CLIENTS_SUBSCRIPTION, "y", "");
	l = list_in(*state);
	assert_int_equal(l.nclients, 1);
	assert_string_equal(l.clients[0].who.login, "ops");
	assert_int_equal(l.clients[0].calls, 2);
	assert_int_equal(l.clients[0].nopen, 2);
	assert_string_equal(clients_stream(&l.calls[0]), "x");
	assert_string_equal(clients_stream(&l.calls[1]), "y");
	clients_list_fini(&l);
	clients_close(&a);
	clients_close(&b);
}

static void
live_and_be_killed(struct fixture *f)
{
	struct clients *c = open_in(f);

	record_call(c, "gone", "", 1);
	begin(c, "gone", CLIENTS_SUBSCRIPTION, "x", "");
	raise(SIGKILL);
}

static void
what_a_killed_process_had_is_gone(void **state)
{
	pid_t pid = fork();
	struct clients *c;
	struct clients_list l;
	int status;

	if (pid == 0)
		live_and_be_killed(*state);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFSIGNALED(status));
	l = list_in(*state);
	assert_int_equal(l.nclients, 0);
	clients_list_fini(&l);
	c = open_in(*state);
	l = list_in(*state);
	assert_int_equal(l.nclients, 0);
	clients_list_fini(&l);
	clients_close(&c);
}

static bool
is_listed(const struct clients_list *l, const char *name)
{
	size_t i;

	for (i = 0; i < l->nclients; i++)
		if (strcmp(l->clients[i].who.name, name) == 0)
			return true;
	return false;
}

static void
the_idlest_is_evicted_but_for_one_with_a_call(void **state)
{
	struct clients *c = open_in(*state);
	struct clients_list l;
	char name[20];
	int i;

	begin(c, "subscriber", CLIENTS_SUBSCRIPTION, "x", "");
	record_call(c, "silent", "", 1);
	record_call(c, "busy", "", 1);
	for (i = 3; i < CLIENTS_MAX; i++) {
		snprintf(name, sizeof(name), "client %d", i);
		record_call(c, name, "", 1);
	}
	record_call(c, "busy", "", 1);
	record_call(c, "one more", "", 1);
	l = list_in(*state);
	assert_int_equal(l.nclients, CLIENTS_MAX);
	assert_true(is_listed(&l, "subscriber"));
	assert_false(is_listed(&l, "silent"));
	assert_true(is_listed(&l, "busy"));
	assert_true(is_listed(&l, "client 3"));
	assert_true(is_listed(&l, "one more"));
	clients_list_fini(&l);
	clients_close(&c);
}

static void
more_long_calls_than_places_do_no_harm(void **state)
{
	struct clients *c = open_in(*state);
	uint32_t first = begin(c, "a", CLIENTS_APPENDS, "", ""), last = first;
	struct clients_list l;
	int i;

	for (i = 0; i < CLIENTS_MAX_CALLS; i++)
		last = begin(c, "a", CLIENTS_APPENDS, "", "");
	assert_int_equal(last, 0);
	clients_progress(c, last, 1, 1);
	clients_end(c, last);
	l = list_in(*state);
	assert_int_equal(l.ncalls, CLIENTS_MAX_CALLS);
	clients_list_fini(&l);
	clients_end(c, first);
	assert_int_not_equal(begin(c, "a", CLIENTS_APPENDS, "", ""), 0);
	clients_close(&c);
}

static void
a_long_name_is_cut_behind_a_whole_character(void **state)
{
	struct clients *c = open_in(*state);
	char name[CLIENTS_NAME_SIZE + 20] = {0};
	struct clients_list l;

	memset(name, 'x', sizeof(name) - 1);
	memcpy(name + CLIENTS_NAME_SIZE - 3, "\xe2\x82\xac", 3);
	record_call(c, name, name, 1);
	record_call(c, name + 1, name, 1);
	l = list_in(*state);
	assert_int_equal(l.nclients, 2);
	assert_int_equal(strlen(l.clients[0].who.name), CLIENTS_NAME_SIZE - 3);
	assert_int_equal(strlen(l.clients[1].who.name), CLIENTS_NAME_SIZE - 1);
	assert_string_equal(
	    l.clients[1].who.name + CLIENTS_NAME_SIZE - 4, "\xe2\x82\xac");
	clients_list_fini(&l);
	clients_close(&c);
}

static void
without_a_worker_there_is_nobody(void **state)
{
	struct clients_list l = list_in(*state);

	assert_int_equal(l.nclients, 0);
	clients_list_fini(&l);
	record_call(NULL, "a", "", 1);
	clients_end(NULL, begin(NULL, "a", CLIENTS_APPENDS, "", ""));
}

struct caller {
	pthread_t thread;
	struct clients *clients;
	const char *name;
};

#define ROUNDS 2000

static void *
call_again_and_again(void *arg)
{
	struct caller *caller = arg;
	uint32_t call;
	int i;

	for (i = 0; i < ROUNDS; i++) {
		record_call(
		    caller->clients, caller->name, i % 2 ? "a" : "b", 1);
		call = begin(caller->clients, caller->name, CLIENTS_CONSUMER,
		    caller->name, caller->name);
		clients_progress(caller->clients, call, 1, 0);
		clients_end(caller->clients, call);
	}
	return NULL;
}

/* What is read while threads write is one client's, never of two. */
static void
rows_are_read_whole(void **state)
{
	struct clients *c = open_in(*state);
	struct caller callers[2] = {{.name = "one"}, {.name = "the other"}};
	struct clients_list l;
	size_t i, k;

	for (i = 0; i < 2; i++) {
		callers[i].clients = c;
		assert_int_equal(pthread_create(&callers[i].thread, NULL,
				     call_again_and_again, &callers[i]),
		    0);
	}
	for (i = 0; i < 200; i++) {
		l = list_in(*state);
		for (k = 0; k < l.ncalls; k++) {
			assert_string_equal(
			    l.calls[k].who.name, clients_stream(&l.calls[k]));
			assert_string_equal(
			    l.calls[k].who.name, clients_group(&l.calls[k]));
		}
		clients_list_fini(&l);
	}
	for (i = 0; i < 2; i++)
		pthread_join(callers[i].thread, NULL);
	l = list_in(*state);
	assert_int_equal(l.nclients, 2);
	assert_int_equal(l.clients[0].calls, ROUNDS);
	assert_int_equal(l.clients[1].calls, ROUNDS);
	assert_int_equal(l.ncalls, 0);
	clients_list_fini(&l);
	clients_close(&c);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, make_dir, remove_dir)

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(a_name_is_one_client_and_without_one_a_port),
	    TEST(a_long_call_is_reported_until_it_ends),
	    TEST(the_next_call_begins_at_nothing),
	    TEST(processes_report_the_same_client_together),
	    TEST(what_a_killed_process_had_is_gone),
	    TEST(the_idlest_is_evicted_but_for_one_with_a_call),
	    TEST(more_long_calls_than_places_do_no_harm),
	    TEST(a_long_name_is_cut_behind_a_whole_character),
	    TEST(without_a_worker_there_is_nobody),
	    TEST(rows_are_read_whole),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
