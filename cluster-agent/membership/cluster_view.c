#include "config.h"

#include <string.h>

#include "cluster-agent/membership/cluster_view.h"
#include "lib/config/text.h"
#include "store/process/role.h"

#define MAX_STATUS_BYTES ((size_t)128 << 10)

/* Printable ASCII, which may go into the log and into JSON as it is. */
static bool
is_plain_text(const char *text)
{
	size_t n = 0;

	while (text[n] > ' ' && text[n] < 127)
		n++;
	return n <= CONF_TEXT_MAX && text[n] == '\0';
}

static bool
is_listen(const char *text)
{
	return is_plain_text(text) && conf_is_address(text);
}

static bool
is_store(const Pb__StoreVersion *v)
{
	return v != NULL && is_plain_text(v->id) &&
	       (unsigned int)v->kind <= PB__STORE_VERSION__KIND__KURRENTDB;
}

bool
cluster_view_is_cluster(const Pb__Cluster *c)
{
	size_t i;

	for (i = 0; i < c->n_members; i++)
		if (c->members[i]->id == 0 || !is_listen(c->members[i]->listen))
			return false;
	return c->id != 0 && is_store(c->origin) &&
	       c->n_members <= CLUSTER_MAX_MEMBERS;
}

static bool
is_status(const Pb__NodeStatus *s)
{
	size_t i;

	for (i = 0; i < s->n_known; i++)
		if (!is_listen(s->known[i]))
			return false;
	return s->id != 0 && s->n_seeds <= CLUSTER_MAX_NODES &&
	       s->n_set_aside_names <= s->set_aside_count &&
	       is_listen(s->listen) && is_plain_text(s->url) &&
	       conf_is_url(s->url) && is_plain_text(s->tcp_host) &&
	       s->role <= ROLE_MASTER && is_store(s->store) &&
	       (s->cluster != NULL ? cluster_view_is_cluster(s->cluster)
				   : !s->is_leader);
}

Pb__NodeStatus *
cluster_view_read_status(struct slice bytes)
{
	Pb__NodeStatus *s;

	if (bytes.n > MAX_STATUS_BYTES)
		return NULL;
	s = pb__node_status__unpack(NULL, bytes.n, (const uint8_t *)bytes.p);
	if (s == NULL || is_status(s))
		return s;
	cluster_view_free_status(s);
	return NULL;
}

void
cluster_view_free_status(Pb__NodeStatus *s)
{
	pb__node_status__free_unpacked(s, NULL);
}

/* 0.5 does not name its release, and 0.4 not even its state. */
enum release
cluster_view_release(const Pb__NodeStatus *s)
{
	if (s->release >= RELEASE_CURRENT)
		return RELEASE_CURRENT;
	return s->state != 0 ? RELEASE_0_5 : RELEASE_0_4;
}

struct known_node *
cluster_view_add(struct cluster_view *s, Pb__NodeStatus *status, int64_t age_ms)
{
	size_t at = s->n++;

	assert(status != NULL && at <= CLUSTER_MAX_NODES);
	if (age_ms < CLUSTER_SILENT_MS) {
		s->nodes[at] = s->nodes[s->nheard];
		at = s->nheard++;
	}
	s->nodes[at] = (struct known_node){.status = status, .age_ms = age_ms};
	return &s->nodes[at];
}

void
cluster_view_fini(struct cluster_view *s)
{
	while (s->n > 0)
		cluster_view_free_status(s->nodes[--s->n].status);
	while (s->nforeign > 0)
		cluster_view_free_status(s->foreign[--s->nforeign]);
	s->nheard = 0;
}

const Pb__NodeStatus *
cluster_view_find(const struct cluster_view *s, uint64_t id)
{
	size_t i;

	for (i = 0; i < s->nheard; i++)
		if (s->nodes[i].status->id == id)
			return s->nodes[i].status;
	return NULL;
}

const Pb__NodeStatus *
cluster_view_find_at(const struct cluster_view *s, const char *listen)
{
	size_t i;

	for (i = 0; i < s->nheard; i++)
		if (strcmp(s->nodes[i].status->listen, listen) == 0)
			return s->nodes[i].status;
	return NULL;
}

const Pb__NodeStatus *
cluster_view_leader(const struct cluster_view *s, uint64_t cluster)
{
	const Pb__NodeStatus *best = NULL, *node;
	size_t i;

	for (i = 0; i < s->nheard; i++) {
		node = s->nodes[i].status;
		if (node->is_leader &&
		    (cluster == 0 || node->cluster->id == cluster) &&
		    (best == NULL || node->term > best->term))
			best = node;
	}
	return best;
}

const Pb__ClusterMember *
cluster_view_member(const Pb__Cluster *c, uint64_t id)
{
	size_t i;

	for (i = 0; i < c->n_members; i++)
		if (c->members[i]->id == id)
			return c->members[i];
	return NULL;
}

const Pb__ClusterMember *
cluster_view_member_at(const Pb__Cluster *c, const char *listen)
{
	size_t i;

	for (i = 0; i < c->n_members; i++)
		if (strcmp(c->members[i]->listen, listen) == 0)
			return c->members[i];
	return NULL;
}

bool
cluster_view_has_majority(
    const struct cluster_view *s, const Pb__Cluster *c, uint64_t without)
{
	size_t i, voters = 0, heard = 0;

	for (i = 0; i < c->n_members; i++) {
		if (!c->members[i]->is_voter || c->members[i]->id == without)
			continue;
		voters++;
		heard += cluster_view_find(s, c->members[i]->id) != NULL;
	}
	return heard > voters / 2;
}

bool
cluster_view_has_any_majority(const struct cluster_view *s)
{
	const Pb__Cluster *c;
	size_t i;

	for (i = 0; i < s->nheard; i++)
		if ((c = s->nodes[i].status->cluster) != NULL &&
		    c->voters_needed == 0 && cluster_view_has_majority(s, c, 0))
			return true;
	return false;
}

int64_t
cluster_view_silence_ms(const struct cluster_view *s, uint64_t id)
{
	size_t i;

	for (i = 0; i < s->n; i++)
		if (s->nodes[i].status->id == id)
			return s->nodes[i].age_ms;
	return s->uptime_ms;
}

void
cluster_view_pack(struct buf *b, const ProtobufCMessage *m)
{
	const size_t n = protobuf_c_message_get_packed_size(m);
	char *to = n == 0 ? NULL : buf_room(b, n);

	if (to != NULL)
		buf_end(b, to + protobuf_c_message_pack(m, (uint8_t *)to));
}
