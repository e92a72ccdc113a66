#include "config.h"

#include <assert.h>
#include <stddef.h>

#include "tests/simulation/history.h"

#define MAX_WRITES (1 << 20)

static struct write writes[MAX_WRITES];
static uint32_t nwrites = 1;

struct write *
history_find(uint32_t id)
{
	assert(id < nwrites);
	return &writes[id];
}

struct write *
history_add(struct write *parent)
{
	assert(nwrites < MAX_WRITES);
	writes[nwrites] = (struct write){
	    .id = nwrites, .depth = parent->depth + 1, .parent = parent};
	return &writes[nwrites++];
}

bool
history_contains(const struct write *head, const struct write *w)
{
	while (head->depth > w->depth)
		head = head->parent;
	return head == w;
}

const struct write *
history_last_to_survive(const struct write *head)
{
	while (head->parent != NULL && !head->must_survive)
		head = head->parent;
	return head;
}

void
history_accept_losses(const struct write *head)
{
	for (uint32_t id = nwrites - 1; id > 0; id--)
		if (id == head->id)
			head = head->parent;
		else
			writes[id].must_survive = false;
}
