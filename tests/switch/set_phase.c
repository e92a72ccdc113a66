/*
 * set_phase - puts a running master into a phase of a switch, with no peer.
 *
 *   set_phase CONFIG PHASE PEER [POSITION]
 *
 * PHASE is a number of enum switch_phase, and POSITION is how far the mirror is
 * said to have come.  It prints the store's end, as that transaction saw it.
 */
#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <sysexits.h>

#include "lib/config/conf.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/switchover.h"
#include "store/process/store.h"
#include "store/process/transaction.h"

#define PATIENCE_MS 30000
#define PADDING     40000 /* bytes: more than a page, or a row of the caches */

struct request {
	struct switchover state;
	json_t *mirror; /* may be NULL */
	struct counters next;
};

static enum err
write_phase(struct txn *tx, void *arg)
{
	struct request *r = arg;
	enum err e;

	if ((e = tbl_switchover_put(tx, &r->state)) != ERR_OK ||
	    (e = tbl_switchover_put_document(tx, "mirror", r->mirror)) !=
		ERR_OK)
		return e;
	return tbl_counters_get(tx, &r->next);
}

static enum err
run_request(const struct conf *conf, struct request *r)
{
	const struct store_options options = {
	    .program = "rillctl", .conf = conf, .patience_ms = PATIENCE_MS};
	struct store *st;
	enum err e = store_open(&st, &options);

	if (e != ERR_OK)
		return e;
	e = transaction_write(st, write_phase, r);
	store_close(&st);
	return e;
}

int
main(int argc, char **argv)
{
	char why[CONF_WHY_SIZE] =
	    "usage: set_phase CONFIG PHASE PEER [POSITION]";
	struct request r = {.mirror = NULL};
	struct conf *conf;
	enum err e;

	if (argc < 4 || conf_read(&conf, argv[1], why) != ERR_OK) {
		fprintf(stderr, "%s\n", why);
		return EX_USAGE;
	}
	r.state.phase = (enum switch_phase)strtol(argv[2], NULL, 10);
	snprintf(r.state.peer, sizeof(r.state.peer), "%s", argv[3]);
	if (argc > 4)
		r.mirror =
		    json_pack("{sI so}", "position", strtoll(argv[4], NULL, 10),
			"padding", json_sprintf("%*s", PADDING, ""));
	if ((e = run_request(conf, &r)) == ERR_OK)
		printf("%" PRIu64 "\n", r.next.position);
	else
		fprintf(stderr, "%s\n", err_text(e));
	json_decref(r.mirror);
	conf_free(&conf);
	return e == ERR_OK ? EX_OK : EX_UNAVAILABLE;
}
