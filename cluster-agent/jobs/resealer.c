#include "config.h"

#include <errno.h>
#include <string.h>

#include "cluster-agent/agent.h"
#include "cluster-agent/cluster.h"
#include "cluster-agent/jobs/resealer.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/json/object.h"
#include "lib/logging/log.h"
#include "store/connectors/connector.h"
#include "store/connectors/keys.h"
#include "store/connectors/secrets.h"
#include "store/connectors/settings.h"
#include "store/process/switch_status.h"
#include "store/process/background_job.h"
#include "store/process/store.h"
#include "store/process/transaction.h"

#define NO_ROLE_MS       200
#define PER_CONNECTOR_MS 20 /* so that many of them cost no more than a few */

struct resealer {
	const struct agent *agent;
	bool has_begun;
	struct connector_key at_start[KEY_OF_NODE];
	bool is_remembered;
	char why[CONNECTOR_WHY_SIZE];
};

/*
 * The members have compared the keys with which their agents started.  A file
 * that has changed since is on its way to the others, who may not have it yet.
 */
static bool
choose_key(struct resealer *r, struct connector_key *k)
{
	const struct agent *a = r->agent;

	k->source =
	    cluster_is_upgraded(a->cluster, RELEASE_0_6) &&
		    cluster_shares_setting(a->cluster, "connector_key_file")
		? KEY_OF_SETTING
		: KEY_OF_CLUSTER;
	return connector_key_choose(k, a->conf, r->why) &&
	       (k->source == KEY_OF_NODE ||
		   memcmp(k->key.bytes, r->at_start[k->source].key.bytes,
		       sizeof(k->key.bytes)) == 0);
}

static bool
has_failed_for_secrets(const struct connector *c)
{
	return connector_state_of(c) == CONNECTOR_STOPPED &&
	       strstr(connector_error(c), SECRETS_UNREADABLE) != NULL;
}

/* Only once for each resealing: rill-connector may lack the agent's key. */
static enum err
start_again(struct store *st, struct connector *c)
{
	json_t *d = c->definition;

	json_object_del(d, "isResealed");
	object_set_int(d, "activation", object_int(d, "activation") + 1);
	object_set_int(d, "switched", clock_now_ticks());
	return connector_write_definition(st, c, slice("", 0));
}

/* A connector_each_f.  After a conflict, the next step tries again. */
static enum err
reseal_connector(void *arg, struct connector *c)
{
	struct background_job *job = arg;
	struct resealer *r = background_job_state(job, sizeof(*r));
	const struct agent *a = r->agent;
	struct connector_key key;
	struct secrets_review review = {.id = c->id, .conf = a->conf};
	enum err e = ERR_OK;

	job->pause_ms += PER_CONNECTOR_MS;
	if (!connector_exists(c))
		return ERR_OK;
	review.key = choose_key(r, &key) ? &key : NULL;
	secrets_review(&review, c->definition);
	if (review.is_changed) {
		json_object_set_new(c->definition, "isResealed", json_true());
		e = connector_write_definition(a->store, c, slice("", 0));
		if (e == ERR_OK)
			log_info("connector",
			    "id=%s has its secrets under the current key now",
			    c->id);
	} else if (object_flag(c->definition, "isResealed") &&
		   !review.has_unreadable && has_failed_for_secrets(c) &&
		   role_is_master(a->role, NULL)) {
		e = start_again(a->store, c);
	}
	return e == ERR_WRONG_VERSION ? ERR_OK : e;
}

/* The login of a switch, as it was read and as it is to be. */
struct login_change {
	json_t *old, *new;
};

static enum err
read_login(struct txn *tx, void *document)
{
	json_t **d = document;

	json_decref(*d);
	*d = NULL;
	return tbl_switchover_get_document(tx, SWITCH_LOGIN, d);
}

static enum err
replace_login(struct txn *tx, void *change)
{
	const struct login_change *c = change;
	json_t *now = NULL;
	enum err e = read_login(tx, &now);

	if (e == ERR_OK && json_equal(now, c->old))
		e = tbl_switchover_put_document(tx, SWITCH_LOGIN, c->new);
	json_decref(now);
	return e;
}

static enum err
reseal_login(struct resealer *r)
{
	const struct agent *a = r->agent;
	struct secrets_review review = {
	    .id = SWITCH_LOGIN_SEAL, .conf = a->conf};
	struct login_change c = {.old = NULL};
	struct connector_key key;
	enum err e = transaction_read(a->store, read_login, &c.old);
	json_t *secrets;

	c.new = json_deep_copy(c.old);
	secrets = json_object_get(c.new, "secrets");
	if (e == ERR_OK && json_object_size(secrets) > 0 &&
	    choose_key(r, &key)) {
		review.key = &key;
		secrets_review_settings(&review, secrets);
	}
	if (review.is_changed &&
	    (e = transaction_write(a->store, replace_login, &c)) == ERR_OK)
		log_info("switch", "the login is under the current key now");
	json_decref(c.new);
	json_decref(c.old);
	return e;
}

/* A key that cannot be read stays unset, so that nothing is sealed with it. */
static void
read_first_keys(struct resealer *r)
{
	enum key_source source;

	for (source = KEY_OF_SETTING; source < KEY_OF_NODE; source++) {
		r->at_start[source].source = source;
		connector_key_load(
		    &r->at_start[source], r->agent->conf, r->why);
	}
	r->is_remembered = !r->at_start[KEY_OF_CLUSTER].key.is_set;
	r->has_begun = true;
}

/* A full disk must not keep the secrets from being sealed again. */
enum err
resealer_step(struct background_job *job)
{
	struct resealer *r = background_job_state(job, sizeof(*r));
	const struct agent *a = r->agent = job->arg;
	struct role_view role;
	enum err e = ERR_OK;
	int error = 0;

	if (a->conf->copy)
		return ERR_OK;
	if (!r->has_begun)
		read_first_keys(r);
	if (!r->is_remembered)
		error = connector_key_remember(
		    &r->at_start[KEY_OF_CLUSTER].key, a->conf->data);
	r->is_remembered = error == 0;
	role_look(a->role, &role);
	if (role.kind != ROLE_NONE && store_is_open(a->store))
		e = connector_list(
		    a->store, CONNECTOR_DEFINITIONS, reseal_connector, job);
	else
		job->pause_ms = NO_ROLE_MS;
	if (e == ERR_OK && role.kind == ROLE_MASTER && store_is_open(a->store))
		e = reseal_login(r);
	if (e != ERR_OK || error == 0)
		return e;
	errno = error;
	connector_refuse(r->why, "%s/%s cannot be written: %m", a->conf->data,
	    DATA_FORMER_KEYS);
	job->why = r->why;
	return ERR_IO;
}
