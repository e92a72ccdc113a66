#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/raft/members.h"
#include "lib/alloc.h"
#include "lib/config/text.h"

#define AT_LISTEN 18

/* libraft's encoding: version 1 | count 8 | id 8, address, NUL, role 1 ... */
#define HEAD_SIZE 9
#define ID_SIZE   8

void
raft_members_add(struct raft_configuration *c, const Pb__ClusterMember *m)
{
	char *address = xasprintf(
	    "%c%016" PRIx64 " %s", m->may_vote ? '+' : '-', m->id, m->listen);

	if (raft_configuration_add(c, m->id, address,
		m->is_voter ? RAFT_VOTER : RAFT_STANDBY) != 0)
		abort();
	free(address);
}

/* libraft's decoder trusts the count, and reads beyond the end (0.22.1). */
static bool
is_within_bounds(struct slice entry)
{
	const char *end;
	size_t count;

	if (entry.n < HEAD_SIZE || memcmp(entry.p + 2, "\0\0\0\0\0\0", 7) != 0)
		return false;
	count = (unsigned char)entry.p[1];
	if (count == 0 || count > CLUSTER_MAX_MEMBERS)
		return false;
	for (entry = slice_from(entry, HEAD_SIZE); count > 0; count--) {
		if (entry.n < ID_SIZE + 2 ||
		    memcmp(entry.p, "\0\0\0\0\0\0\0", ID_SIZE) == 0)
			return false;
		end = memchr(entry.p + ID_SIZE, '\0', entry.n - ID_SIZE - 1);
		if (end == NULL)
			return false;
		entry = slice_from(entry, (size_t)(end - entry.p) + 2);
	}
	return true;
}

static bool
read_server(Pb__ClusterMember *m, const struct raft_server *s)
{
	const size_t n = strlen(s->address);

	if (n <= AT_LISTEN || n > AT_LISTEN + CONF_TEXT_MAX)
		return false;
	pb__cluster_member__init(m);
	m->id = s->id;
	m->listen = s->address + AT_LISTEN;
	m->is_voter = s->role == RAFT_VOTER;
	m->may_vote = s->address[0] == '+';
	return conf_is_address(m->listen);
}

bool
raft_members_read(struct member_list *l, struct slice entry)
{
	const struct raft_buffer raw = {(void *)(uintptr_t)entry.p, entry.n};
	struct raft_configuration decoded;

	raft_configuration_init(&l->configuration);
	l->nvoters = 0;
	if (!is_within_bounds(entry) ||
	    raft_configuration_decode(&raw, &decoded) != 0)
		return false;
	l->configuration = decoded;
	for (l->n = 0; l->n < decoded.n; l->n++) {
		l->pointers[l->n] = &l->members[l->n];
		if (!read_server(&l->members[l->n], &decoded.servers[l->n]))
			return false;
		l->nvoters += l->members[l->n].is_voter != 0;
	}
	return l->nvoters > 0;
}

void
raft_members_fini(struct member_list *l)
{
	raft_configuration_close(&l->configuration);
}
