#include "config.h"

#include <netdb.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/array_size.h"
#include "lib/net/egress.h"

/* Nothing is resolved or connected to. */
static void
an_address_is_allowed_as_the_list_says(void **state)
{
	static const struct {
		char *entry; /* NULL: there is no list */
		const char *address;
		bool is_allowed;
	} cases[] = {
	    {NULL, "192.0.2.1", true},
	    {NULL, "169.254.7.7", false},
	    {NULL, "::ffff:169.254.7.7", false},
	    {NULL, "64:ff9b::169.254.7.7", false},
	    {NULL, "febf::1", false},
	    {"hooks.example.com", "192.0.2.1", true},
	    {"*.EXAMPLE.com", "192.0.2.1", true},
	    {"example.com", "192.0.2.1", false},
	    {"192.0.2.0/25", "192.0.2.127", true},
	    {"192.0.2.0/25", "192.0.2.128", false},
	    {"2001:db8::/32", "2001:db8::1", true},
	    {"hooks.example.com", "169.254.7.7", false},
	    {"*", "169.254.7.7", false},
	    {"0.0.0.0/0", "169.254.7.7", false},
	    {"169.254.7.8", "169.254.7.7", false},
	    {"169.254.7.7", "169.254.7.7", true},
	};
	const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST};
	struct conf_names list;
	struct addrinfo *a;
	char *entry;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		entry = cases[i].entry;
		list = (struct conf_names){
		    entry != NULL ? &entry : NULL, entry != NULL};
		assert_true(entry == NULL || egress_is_entry(entry));
		assert_int_equal(
		    getaddrinfo(cases[i].address, NULL, &hints, &a), 0);
		if ((egress_check(&list, "hooks.example.com", a->ai_addr) ==
			NULL) != cases[i].is_allowed)
			fail_msg("case %zu", i);
		freeaddrinfo(a);
	}
}

static void
an_entry_has_no_port_or_scheme(void **state)
{
	(void)state;
	assert_false(egress_is_entry("example.com:443"));
	assert_false(egress_is_entry("https://example.com"));
	assert_false(egress_is_entry("10.0.0.0/33"));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(an_address_is_allowed_as_the_list_says),
	    cmocka_unit_test(an_entry_has_no_port_or_scheme),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
