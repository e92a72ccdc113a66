#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "gateway/options.h"
#include "lib/array_size.h"

#define MAX_WORDS 16

/* Read words that stand between blanks; they stay in line. */
static enum options_action
read_line(struct options *o, char *line)
{
	char *words[MAX_WORDS + 1] = {"rill-gateway"}, *rest = line;
	int n = 1;

	while (n < MAX_WORDS && (words[n] = strsep(&rest, " ")) != NULL)
		n++;
	return options_read(o, n, words);
}

static void
workers_are_all_words_up_to_the_next_option(void **state)
{
	char line[] =
	    "--workers a b --listen [::1]:1 --workers c --workers=d e";
	const char *const expected[] = {"a", "b", "c", "d", "e"};
	struct options o;
	size_t i;

	(void)state;
	assert_int_equal(read_line(&o, line), OPTIONS_RUN);
	assert_int_equal(o.nworkers, ARRAY_SIZE(expected));
	for (i = 0; i < ARRAY_SIZE(expected); i++)
		assert_string_equal(o.workers[i], expected[i]);
	assert_int_equal(o.ports[0].at.port, 1);
	options_fini(&o);
}

static void
it_listens_on_the_port_of_clients_by_itself(void **state)
{
	char line[] = "--workers a", where[ENDPOINT_TEXT_SIZE];
	struct options o;

	(void)state;
	assert_int_equal(read_line(&o, line), OPTIONS_RUN);
	assert_int_equal(o.nports, 2);
	endpoint_print(where, &o.ports[0].at);
	assert_string_equal(where, "127.0.0.1:2113");
	endpoint_print(where, &o.ports[1].at);
	assert_string_equal(where, "127.0.0.1:1113");
	assert_true(o.ports[1].is_tcp && o.ports[1].is_optional);
	options_fini(&o);
}

static void
the_tcp_protocol_is_where_it_is_asked_for_or_nowhere(void **state)
{
	char line[] = "--workers a --tcp 0.0.0.0:7",
	     off[] = "--workers a --tcp off";
	struct options o;

	(void)state;
	assert_int_equal(read_line(&o, line), OPTIONS_RUN);
	assert_int_equal(o.nports, 2);
	assert_int_equal(o.ports[0].at.port, 7);
	assert_true(o.ports[0].is_tcp && !o.ports[0].is_optional);
	options_fini(&o);
	assert_int_equal(read_line(&o, off), OPTIONS_RUN);
	assert_int_equal(o.nports, 1);
	assert_false(o.ports[0].is_tcp);
	options_fini(&o);
}

static void
a_web_server_is_a_socket_or_a_url(void **state)
{
	char socket[] = "--workers a --http /run/web", url[] =
							   "--workers a --http "
							   "http://here/";
	struct options o;

	(void)state;
	assert_int_equal(read_line(&o, socket), OPTIONS_RUN);
	assert_string_equal(o.http_socket, "/run/web");
	assert_null(o.http_url);
	options_fini(&o);
	assert_int_equal(read_line(&o, url), OPTIONS_RUN);
	assert_string_equal(o.http_url, "http://here/");
	assert_null(o.http_socket);
	options_fini(&o);
}

static void
limits_are_read_in_their_units(void **state)
{
	char line[] = "--workers a --max-connections 1 --max-calls 2 "
		      "--max-unread 3 --silence-timeout 4 --request-timeout 5";
	struct options o;

	(void)state;
	assert_int_equal(read_line(&o, line), OPTIONS_RUN);
	assert_int_equal(o.max_connections, 1);
	assert_int_equal(o.max_calls, 2);
	assert_int_equal(o.max_unread_mib, 3);
	assert_int_equal(o.silence_ms, 4000);
	assert_int_equal(o.request_ms, 5000);
	options_fini(&o);
}

static void
others_are_wrong(void **state)
{
	char cases[][80] = {"", "--listen 127.0.0.1:1", "a --workers b",
	    "--workers a --insecure b", "--workers a --max-calls 4294967296",
	    "--workers a --max-calls 1x", "--workers a --max-calls -1",
	    "--workers a --request-timeout 999999999", "--workers a --other",
	    "--workers a --tcp 1113", "--workers a --insecure --tcp 0.0.0.0:1",
	    "--workers a --insecure --listen 192.0.2.1:1"};
	struct options o;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		assert_int_equal(read_line(&o, cases[i]), OPTIONS_WRONG);
		options_fini(&o);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(workers_are_all_words_up_to_the_next_option),
	    cmocka_unit_test(it_listens_on_the_port_of_clients_by_itself),
	    cmocka_unit_test(
		the_tcp_protocol_is_where_it_is_asked_for_or_nowhere),
	    cmocka_unit_test(a_web_server_is_a_socket_or_a_url),
	    cmocka_unit_test(limits_are_read_in_their_units),
	    cmocka_unit_test(others_are_wrong),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
