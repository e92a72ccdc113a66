/*
 * What headers ask of their callers, and an assertion sees to: whoever does
 * one of these things ends the process.
 */
#include "config.h"

#include <jansson.h>
#include <stdio.h>

#include "cluster-agent/control.h"
#include "cluster-agent/jobs/backup_archivist.h"
#include "cluster-agent/jobs/scavenger.h"
#include "cluster-agent/master_file.h"
#include "fcgi/auth/password_checks.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/server/request.h"
#include "lib/array_size.h"
#include "lib/config/conf.h"
#include "lib/encoding.h"
#include "store/bdb/env_copy.h"
#include "store/events/event_record.h"
#include "store/events/name.h"
#include "store/maintenance/checkpoint_keeper.h"
#include "store/process/custody.h"
#include "store/process/ipc/control.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/wakeup.h"
#include "store/process/writer/submit.h"
#include "store/read/source.h"
#include "store/settings/stream.h"
#include "store/write/rows.h"
#include "tests/unit/fixtures/child.h"
#include "tests/unit/fixtures/store.h"

static void
skip_more_than_there_is(void *arg)
{
	(void)arg;
	slice_from(slice_str("abc"), 4);
}

static void
write_past_the_capacity(void *arg)
{
	struct buf b = {0};
	char *p = buf_room(&b, 1);

	(void)arg;
	buf_end(&b, p + b.size + 1);
}

static void
number_an_event_below_zero(void *arg)
{
	unsigned char key[EVENT_KEY_MOST];

	(void)arg;
	event_key_put(key, 1, -1);
}

static void
encode_what_is_no_character(void *arg)
{
	char utf8[4];

	(void)arg;
	encoding_put_utf8(utf8, 0x110000);
}

static void
take_utf8_for_utf16(void *arg)
{
	struct buf b = {0};

	(void)arg;
	encoding_add_utf16(&b, slice_str("ab"), ENCODING_UTF8);
}

static void
ask_for_the_stream_of_no_metastream(void *arg)
{
	(void)arg;
	name_base(slice_str("$a"));
}

static void
name_the_metastream_of_too_long_a_name(void *arg)
{
	static const char name[STREAM_MAX_NAME + 1];
	char meta[STREAM_MAX_META_NAME + 1];

	(void)arg;
	name_meta(meta, slice(name, sizeof(name)));
}

static void
read_past_a_page(void *arg)
{
	(void)arg;
	page_entry(page_new(), 0);
}

static void
let_a_page_have_too_much(void *arg)
{
	(void)arg;
	page_limit(page_new(), (size_t)PAGE_MAX_BYTES + 1);
}

static void
give_back_more_than_was_had(void *arg)
{
	struct page *pg = page_new();
	void *p;

	(void)arg;
	page_alloc(pg, 16, &p);
	page_trim(pg, 32);
}

static void
drop_more_than_a_page_has(void *arg)
{
	(void)arg;
	page_drop_last(page_new(), 1);
}

static void
store_too_long_an_acl(void *arg)
{
	static const char acl[SETTINGS_MAX_ACL + 1];
	const struct settings s = {.acl = {acl, sizeof(acl)}};
	unsigned char record[SETTINGS_MAX_SIZE + 1];

	(void)arg;
	settings_encode(record, &s);
}

static void
await_dismissal_outside(void *arg)
{
	const struct fixture *f = arg;
	struct custody *c;

	if (custody_open(&c, f->dir) == ERR_OK)
		custody_await_dismissal(c);
}

static void
go_inside_twice(void *arg)
{
	const struct fixture *f = arg;
	struct custody *agent, *c;

	if (custody_open(&agent, f->dir) == ERR_OK &&
	    custody_open(&c, f->dir) == ERR_OK &&
	    custody_seize(agent, 0) == ERR_OK &&
	    custody_admit(agent) == ERR_OK && custody_enter(c, "t") == ERR_OK)
		custody_enter(c, "t");
}

static void
rule_without_an_address(void *arg)
{
	const struct fixture *f = arg;
	struct role *role;

	if (role_open(&role, f->dir) == ERR_OK)
		role_assume(role, ROLE_MASTER, "");
}

static void
name_a_master_where_there_is_none(void *arg)
{
	const struct fixture *f = arg;

	master_file_write(f->dir, ROLE_NONE, "http://a:2113");
}

static void
report_no_streams(void *arg)
{
	const struct fixture *f = arg;
	struct wakeup *w;

	if (wakeup_open(&w, f->dir) == ERR_OK)
		wakeup_bump(w, NULL, 0);
}

static struct store *
open_store(struct fixture *f)
{
	static struct conf conf;
	struct store_options o = {.program = "t", .conf = &conf};
	struct store *st = NULL;

	conf.data = f->dir;
	store_open(&st, &o);
	return st;
}

static void
shut_a_store_that_was_not_adopted(void *arg)
{
	store_shut(open_store(arg), 0);
}

static void
release_scavenging_that_nobody_holds(void *arg)
{
	const struct fixture *f = arg;

	scavenger_release(
	    scavenger_new(NULL, f->dir, (struct scavenger_plan){0}, NULL));
}

static void
resume_backups_that_go_on(void *arg)
{
	struct conf conf = {.data = ((struct fixture *)arg)->dir};

	archivist_resume(archivist_new(&conf, NULL, NULL, NULL));
}

static void
say_nothing(struct control_client *cl, const json_t *request, void *arg)
{
	(void)cl;
	(void)request;
	(void)arg;
}

static void
say_it_twice(struct control_client *cl, const json_t *request, void *arg)
{
	(void)request;
	(void)arg;
	control_result(cl, json_object());
	control_result(cl, json_object());
}

static void
ask(const struct fixture *f, control_command_f *run)
{
	const struct control_command table[] = {{"x", run}, {NULL, NULL}};
	struct control_call call = {.dir = f->dir,
	    .request = json_pack("{s:s}", "command", "x"),
	    .patience_ms = 20000};
	struct control *c;

	if (control_start(&c, f->dir, table, NULL) == ERR_OK) {
		control_ask(&call);
		control_stop(&c);
	}
}

static void
answer_no_command(void *arg)
{
	ask(arg, say_nothing);
}

static void
answer_a_command_twice(void *arg)
{
	ask(arg, say_it_twice);
}

static void
leave_checks_without_having_entered(void *arg)
{
	(void)arg;
	checks_leave(checks_new(1, 1), NULL);
}

static void
close_what_is_not_open(void *arg)
{
	struct buf b = {0};
	struct json_out o = {.buf = &b};

	(void)arg;
	json_out_close(&o, '}');
}

static void
respond_with_a_header_of_two_lines(void *arg)
{
	struct reply r = {.is_streamed = false};

	(void)arg;
	reply_header(&r, "Location", "%s", "/a\r\nSet-Cookie: b");
}

static void
respond_with_the_error_that_is_none(void *arg)
{
	struct request r = {.state = REQUEST_RUNNING};

	(void)arg;
	fail_with(&r, ERR_OK);
}

static enum err
do_nothing(struct txn *tx, void *arg)
{
	(void)tx;
	(void)arg;
	return ERR_OK;
}

static enum err
begin_another(struct txn *tx, void *arg)
{
	(void)arg;
	return txn_run_once(tx->env, TXN_READ, do_nothing, NULL);
}

static void
begin_a_transaction_in_another(void *arg)
{
	if (fixture_env_open(arg) == ERR_OK)
		fixture_run(arg, TXN_READ, begin_another, NULL);
}

static enum err
begin_rows(struct txn *tx, void *arg)
{
	struct rows rs;

	(void)arg;
	return rows_begin(&rs, tx);
}

static void
write_where_one_reads(void *arg)
{
	if (fixture_env_open(arg) == ERR_OK)
		fixture_run(arg, TXN_READ, begin_rows, NULL);
}

static void
copy_half_a_page(void *arg)
{
	struct fixture *f = arg;
	char bytes[ENV_PAGE_BYTES / 2];
	struct env_pages p = {.bytes = bytes, .size = sizeof(bytes)};

	if (fixture_env_open(f) == ERR_OK)
		env_copy_pages(f->env, &p);
}

static void
release_logs_that_nobody_holds(void *arg)
{
	struct fixture *f = arg;

	if (fixture_env_open(f) == ERR_OK)
		keeper_release_logs(keeper_new(f->env, 0));
}

#define VIOLATION(function)         \
	{                           \
#function, function \
	}

static const struct {
	const char *name;
	void (*body)(void *fixture);
} violations[] = {
    VIOLATION(skip_more_than_there_is),
    VIOLATION(write_past_the_capacity),
    VIOLATION(number_an_event_below_zero),
    VIOLATION(encode_what_is_no_character),
    VIOLATION(take_utf8_for_utf16),
    VIOLATION(ask_for_the_stream_of_no_metastream),
    VIOLATION(name_the_metastream_of_too_long_a_name),
    VIOLATION(read_past_a_page),
    VIOLATION(let_a_page_have_too_much),
    VIOLATION(give_back_more_than_was_had),
    VIOLATION(drop_more_than_a_page_has),
    VIOLATION(store_too_long_an_acl),
    VIOLATION(await_dismissal_outside),
    VIOLATION(go_inside_twice),
    VIOLATION(rule_without_an_address),
    VIOLATION(name_a_master_where_there_is_none),
    VIOLATION(report_no_streams),
    VIOLATION(shut_a_store_that_was_not_adopted),
    VIOLATION(release_scavenging_that_nobody_holds),
    VIOLATION(resume_backups_that_go_on),
    VIOLATION(answer_no_command),
    VIOLATION(answer_a_command_twice),
    VIOLATION(leave_checks_without_having_entered),
    VIOLATION(close_what_is_not_open),
    VIOLATION(respond_with_a_header_of_two_lines),
    VIOLATION(respond_with_the_error_that_is_none),
    VIOLATION(begin_a_transaction_in_another),
    VIOLATION(write_where_one_reads),
    VIOLATION(copy_half_a_page),
    VIOLATION(release_logs_that_nobody_holds),
};

static void
who_breaks_a_contract_ends(void **state)
{
	struct fixture f;
	size_t i, survived = 0;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(violations); i++) {
		f = (struct fixture){.store = NULL};
		fixture_make_dir(&f);
		if (!child_fails_assertion(violations[i].body, &f)) {
			print_message("# %s\n", violations[i].name);
			survived++;
		}
		fixture_remove_dir(&f);
	}
	assert_int_equal(survived, 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(who_breaks_a_contract_ends),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
