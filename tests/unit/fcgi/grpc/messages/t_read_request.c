/* What a gRPC client asks to read, as places of a feed. */
#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fcgi/grpc/messages/read_request.h"
#include "lib/buf.h"
#include "store/events/page.h"
#include "store/events/protobuf.h"

static Pb__Nothing nothing = PB__NOTHING__INIT;

/* Options that lack a feed and its extent. */
static Pb__ReadOptions
options(Pb__UuidForm *form)
{
	Pb__ReadOptions o = PB__READ_OPTIONS__INIT;

	*form = (Pb__UuidForm)PB__UUID_FORM__INIT;
	form->form_case = PB__UUID_FORM__FORM_TEXT;
	form->text = &nothing;
	o.uuid_form = form;
	o.choice_case = PB__READ_OPTIONS__CHOICE_NO_FILTER;
	o.no_filter = &nothing;
	return o;
}

static struct read_call *
send_options(Pb__ReadOptions *o)
{
	Pb__ReadRequest m = PB__READ_REQUEST__INIT;
	struct page *pg = page_new();
	char why[READ_CALL_WHY];
	struct read_call *c;
	struct buf b = {0};

	m.options = o;
	protobuf_add(&b, &m.base);
	c = read_call_new(slice_from(buf_slice(&b), 5), pg, why);
	buf_fini(&b);
	page_free(&pg);
	return c;
}

/* Of $all, from a client's position on; a count of 0 subscribes. */
static int64_t
place_in_all(uint64_t position, uint64_t count, bool is_back)
{
	Pb__UuidForm form;
	Pb__ReadOptions o = options(&form);
	Pb__AllFrom all = PB__ALL_FROM__INIT;
	Pb__Position p = PB__POSITION__INIT;
	struct read_call *c;
	int64_t from;

	p.commit = p.prepare = position;
	all.from_case = PB__ALL_FROM__FROM_POSITION;
	all.position = &p;
	o.feed_case = PB__READ_OPTIONS__FEED_ALL;
	o.all = &all;
	o.is_back = is_back;
	o.extent_case = count > 0 ? PB__READ_OPTIONS__EXTENT_COUNT
				  : PB__READ_OPTIONS__EXTENT_SUBSCRIPTION;
	o.subscription = &nothing;
	if (count > 0)
		o.count = count;
	c = send_options(&o);
	assert_non_null(c);
	from = c->from;
	read_call_free(&c);
	return from;
}

static void
a_read_begins_with_its_position(void **state)
{
	(void)state;
	assert_int_equal(place_in_all(WIRE_POSITION(7), 1, false), 7);
	assert_int_equal(place_in_all(0, 1, false), 0);
}

static void
a_read_that_goes_back_begins_below_its_position(void **state)
{
	(void)state;
	assert_int_equal(place_in_all(WIRE_POSITION(7), 1, true), 6);
	assert_true(place_in_all(WIRE_POSITION(0), 1, true) < 0);
}

static void
a_subscription_continues_behind_its_position(void **state)
{
	(void)state;
	assert_int_equal(place_in_all(WIRE_POSITION(7), 0, false), 8);
	assert_int_equal(place_in_all(0, 0, false), 0);
}

static void
what_lacks_a_part_is_refused(void **state)
{
	Pb__UuidForm form;
	Pb__ReadOptions o = options(&form);

	(void)state;
	assert_null(send_options(&o));
	assert_null(send_options(NULL));
}

/*
 * Each empty part takes 2 bytes on the wire and many more in memory: such a
 * message is refused before it has taken them.
 */
static void
a_message_of_nothing_but_parts_is_refused(void **state)
{
	const size_t n = 1000000;
	struct page *pg = page_new();
	struct buf b = {0};
	size_t i;

	(void)state;
	for (i = 0; i < n; i++)
		buf_add(&b, "\x0a\0", 2); /* an empty member */
	assert_null(
	    protobuf_read(&pb__cluster_info__descriptor, buf_slice(&b), pg));
	assert_true(page_bytes(pg) < 7 * b.n + (16 << 20));
	page_reset(pg);
	assert_int_equal(page_take_failure(pg), ERR_TOO_LARGE);
	assert_non_null(
	    protobuf_read(&pb__cluster_info__descriptor, slice(b.p, 200), pg));
	buf_fini(&b);
	page_free(&pg);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_read_begins_with_its_position),
	    cmocka_unit_test(a_read_that_goes_back_begins_below_its_position),
	    cmocka_unit_test(a_subscription_continues_behind_its_position),
	    cmocka_unit_test(what_lacks_a_part_is_refused),
	    cmocka_unit_test(a_message_of_nothing_but_parts_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
