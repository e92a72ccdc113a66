#include "config.h"

#include "cluster-agent/membership/ancestry.h"
#include "cluster-agent/membership/bootstrap.h"
#include "cluster-agent/membership/cluster_row.h"
#include "cluster-agent/membership/cluster_view.h"
#include "cluster-agent/membership/join.h"
#include "cluster-agent/transport/peer_request.h"
#include "lib/clock.h"
#include "lib/logging/log.h"
#include "store/bdb/tables/cluster.h"
#include "store/process/store.h"

#define REPLY_MS 5000

/*
 * A store of 0.2 or 0.3 is proved by its last event, as a lone one is.  The old
 * files of its conversion are no substitute: their owner is told to remove
 * them.
 */
static Pb__StoreVersion
choose_question(Pb__StoreVersion v)
{
	if (v.kind == PB__STORE_VERSION__KIND__REPMGR && v.digest != 0) {
		v.kind = PB__STORE_VERSION__KIND__LONE;
		v.commit = 0;
	}
	return v;
}

static enum err
ask(struct channel *c, const Pb__StoreVersion *store)
{
	const Pb__StoreVersion v = choose_question(*store);
	const int64_t deadline = clock_mono_ms() + REPLY_MS;
	char why[CONTROL_WHY_SIZE] = "It did not answer.";
	Pb__Ancestry *reply = NULL;
	struct frame f;
	enum err e;

	if (v.kind != PB__STORE_VERSION__KIND__RAFT &&
	    v.kind != PB__STORE_VERSION__KIND__LONE)
		return ERR_OK;
	c->max_bytes = PEER_REQUEST_MAX_BYTES;
	if (peer_request_send(c, FRAME_ANCESTRY, &v.base, deadline) == ERR_OK &&
	    channel_receive(c, &f, deadline) == ERR_OK) {
		if (f.kind == FRAME_REPLY)
			reply = peer_request_unpack(
			    &pb__ancestry__descriptor, f.bytes);
		else
			peer_request_read_failure(f, why);
	}
	if (reply == NULL) {
		log_warn(
		    "copy", "comparing the store with the master's: %s", why);
		return ERR_UNAVAILABLE;
	}
	e = reply->is_ancestor ? ERR_OK : ERR_DENIED;
	peer_request_free(reply);
	return e;
}

/* A backup has no Raft log, so only the last event proves a store against it.
 */
static enum err
ask_for_last_event(struct channel *c, const struct join *j)
{
	Pb__StoreVersion v = PB__STORE_VERSION__INIT;
	enum err e;

	v.kind = PB__STORE_VERSION__KIND__LONE;
	v.position =
	    join_is_restored(j) ? j->provenance.position : j->row.position;
	if ((e = txn_run_once(
		 j->env, TXN_READ, cluster_row_digest_events, &v)) != ERR_OK)
		return e;
	return v.digest == 0 ? ERR_DENIED : ask(c, &v);
}

/* A place in the log is a proof even after the last event is scavenged. */
enum err
ancestry_prove(
    struct channel *c, const struct join *j, const Pb__Cluster *cluster)
{
	const struct provenance *p = &j->provenance;
	Pb__StoreVersion member = PB__STORE_VERSION__INIT;

	if (join_is_outgrown(j, cluster))
		return ask_for_last_event(c, j);
	if (!join_is_restored(j))
		return ask(c, &j->store);
	if (p->cluster != cluster->id &&
	    !bootstrap_descends_from(cluster, p->cluster))
		return ask_for_last_event(c, j);
	member.kind = PB__STORE_VERSION__KIND__RAFT;
	member.commit = p->applied.index;
	member.term = p->applied.term;
	member.digest = p->applied.digest;
	return ask(c, &member);
}

/* A txn_body_f for a StoreVersion.  ERR_NO_EVENT: it is not found here. */
static enum err
find_version(struct txn *tx, void *arg)
{
	const Pb__StoreVersion *v = arg;
	Pb__StoreVersion here = *v;
	enum err e;

	if (v->kind == PB__STORE_VERSION__KIND__RAFT)
		return tbl_cluster_find_applied(
		    tx, (struct log_point){v->commit, v->term, v->digest});
	/* A commit marks a copy of a cluster's origin: see bootstrap.h. */
	if (v->commit != 0 && v->digest == 0)
		return ERR_OK;
	e = cluster_row_digest_events(tx, &here);
	return e == ERR_OK && here.digest != v->digest ? ERR_NO_EVENT : e;
}

enum frame_kind
ancestry_serve(struct store *store, struct slice request, struct buf *reply)
{
	Pb__StoreVersion *v =
	    peer_request_unpack(&pb__store_version__descriptor, request);
	Pb__Ancestry m = PB__ANCESTRY__INIT;
	struct env *env;
	enum err e;

	if (v == NULL)
		return peer_request_fail(
		    reply, "The request is malformed.", true);
	if ((e = store_enter(store, 0, &env)) == ERR_OK) {
		e = txn_run_once(env, TXN_READ, find_version, v);
		store_exit(store, e);
	}
	peer_request_free(v);
	if (e != ERR_OK && e != ERR_NO_EVENT)
		return peer_request_fail(
		    reply, "The store cannot be read.", false);
	m.is_ancestor = e == ERR_OK;
	cluster_view_pack(reply, &m.base);
	return FRAME_REPLY;
}
