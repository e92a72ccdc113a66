#include "config.h"

#include <stdio.h>

#include "tests/unit/fixture_survey.h"

char *
scene_address(size_t n)
{
	static char addresses[SCENE_NODES + 1][24];

	snprintf(addresses[n], sizeof(addresses[n]), "h%zu:1", n);
	return addresses[n];
}

Pb__StoreVersion
scene_store(char letter)
{
	static char l[] = "l", m[] = "m", old[] = "old";
	Pb__StoreVersion v = PB__STORE_VERSION__INIT;

	if (letter == 'l' || letter == 'm') {
		v.kind = PB__STORE_VERSION__KIND__LONE;
		v.id = letter == 'l' ? l : m;
		v.position = 100;
	} else if (letter == '0') {
		v.kind = PB__STORE_VERSION__KIND__REPMGR;
	} else if (letter >= '1' && letter <= '9') {
		v.kind = PB__STORE_VERSION__KIND__REPMGR;
		v.id = old;
		v.term = 1;
		v.position = v.commit = (uint64_t)(letter - '0');
	} else if (letter >= 'A' && letter <= 'X') {
		v.kind = PB__STORE_VERSION__KIND__KURRENTDB;
		v.id = letter == 'X' ? m : old;
		v.term = letter <= 'C' ? 2 : 1;
		v.position = (uint64_t)letter;
	}
	return v;
}

void
scene_begin(struct scene *s, const char *stores)
{
	static char url[] = "http://h";
	Pb__NodeStatus *node;
	size_t n;

	memset(s, 0, sizeof(*s));
	for (n = 1; stores[n - 1] != '\0'; n++) {
		pb__node_status__init(node = &s->nodes[n]);
		s->stores[n] = scene_store(stores[n - 1]);
		node->id = n;
		node->listen = scene_address(n);
		node->url = url;
		node->votes = true;
		node->order = (uint32_t)n;
		node->store = &s->stores[n];
		survey_add(&s->survey, node,
		    stores[n - 1] == '.' ? SURVEY_SILENT_MS : 0);
		if (s->conf.nnodes < CONF_MAX_NODES)
			s->conf.nodes[s->conf.nnodes++].listen = node->listen;
	}
	s->conf.size = (unsigned int)s->conf.nnodes;
}

Pb__Cluster *
scene_cluster(struct scene_cluster *out, uint64_t id, const char *members)
{
	Pb__ClusterMember *m;
	size_t i;

	pb__cluster__init(&out->c);
	out->origin = scene_store('u');
	out->c.id = id;
	out->c.origin = &out->origin;
	out->c.members = out->pointers;
	for (i = 0; members[i] != '\0'; i++) {
		if (members[i] == '.')
			continue;
		pb__cluster_member__init(m = &out->members[i]);
		m->id = i + 1;
		m->listen = scene_address(i + 1);
		m->is_voter = members[i] == 'v';
		m->may_vote = members[i] != 'r';
		out->pointers[out->c.n_members++] = m;
	}
	return &out->c;
}
