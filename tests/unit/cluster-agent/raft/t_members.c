/* The members in an entry of the Raft log. */
#include "config.h"

#include <stdlib.h>

#include "cluster-agent/raft/members.h"
#include "lib/alloc.h"
#include "lib/array_size.h"
#include "tests/unit/fixtures/store.h"

#define AT_COUNT 1
#define AT_ID    9 /* of the first member */

/*
 * 'v' is a voter, 's' may become one, and 'r' never votes.  All have the same
 * address, as a node and its replacement do.  The caller calls raft_free().
 */
static struct raft_buffer
encode(const char *kinds, const char *address)
{
	Pb__ClusterMember m = PB__CLUSTER_MEMBER__INIT;
	struct raft_configuration all;
	struct raft_buffer raw;

	raft_configuration_init(&all);
	m.listen = xstrdup(address);
	for (; *kinds != '\0'; kinds++) {
		m.id++;
		m.is_voter = *kinds == 'v';
		m.may_vote = *kinds != 'r';
		raft_members_add(&all, &m);
	}
	assert_int_equal(raft_configuration_encode(&all, &raw), 0);
	raft_configuration_close(&all);
	free(m.listen);
	return raw;
}

/* From a copy that is no longer, so that a sanitizer sees a read beyond it. */
static bool
is_readable(const void *p, size_t n)
{
	char *copy = memcpy(xmalloc(n + (n == 0)), p, n);
	struct member_list list;
	bool is = raft_members_read(&list, slice(copy, n));

	raft_members_fini(&list);
	free(copy);
	return is;
}

static bool
comes_back(const char *kinds, const char *address)
{
	const struct raft_buffer raw = encode(kinds, address);
	const bool is = is_readable(raw.base, raw.len);

	raft_free(raw.base);
	return is;
}

static void
members_come_back_as_they_were_added(void **state)
{
	const struct raft_buffer raw = encode("svr", "[fd00::1]:7001");
	struct member_list l;
	size_t i;

	(void)state;
	assert_true(raft_members_read(&l, slice(raw.base, raw.len)));
	raft_free(raw.base);
	assert_int_equal(l.n, 3);
	assert_int_equal(l.nvoters, 1);
	for (i = 0; i < l.n; i++) {
		assert_int_equal(l.pointers[i]->id, i + 1);
		assert_string_equal(l.pointers[i]->listen, "[fd00::1]:7001");
		assert_int_equal(l.pointers[i]->is_voter, i == 1);
		assert_int_equal(l.pointers[i]->may_vote, i != 2);
	}
	raft_members_fini(&l);
}

static void
a_cluster_has_a_voter_and_few_members_with_addresses(void **state)
{
	(void)state;
	assert_true(comes_back("vrrrrrrrrrrrrrrr", "h:1"));
	assert_false(comes_back("vrrrrrrrrrrrrrrrr", "h:1"));
	assert_false(comes_back("sr", "h:1"));
	assert_false(comes_back("v", "h"));
	assert_false(comes_back("v", ""));
}

static void
an_entry_that_is_cut_short_is_refused(void **state)
{
	const struct raft_buffer raw = encode("vv", "h:1");
	const size_t used =
	    AT_ID + 2 * (8 + sizeof("+0123456789abcdef h:1") + 1);
	size_t n;

	(void)state;
	for (n = 0; n < used; n++)
		assert_false(is_readable(raw.base, n));
	assert_true(is_readable(raw.base, used));
	raft_free(raw.base);
}

static void
a_wrong_version_count_or_id_is_refused(void **state)
{
	static const struct {
		size_t at;
		char byte;
	} wrong[] = {{0, 9}, {AT_COUNT, 0}, {AT_COUNT, 3}, {AT_COUNT + 7, 1},
	    {AT_ID, 0}, {AT_ID, 2}};
	struct raft_buffer raw;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(wrong); i++) {
		raw = encode("vv", "h:1");
		((char *)raw.base)[wrong[i].at] = wrong[i].byte;
		if (is_readable(raw.base, raw.len))
			fail_msg("case %zu was read", i);
		raft_free(raw.base);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(members_come_back_as_they_were_added),
	    cmocka_unit_test(
		a_cluster_has_a_voter_and_few_members_with_addresses),
	    cmocka_unit_test(an_entry_that_is_cut_short_is_refused),
	    cmocka_unit_test(a_wrong_version_count_or_id_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
