#include "config.h"

#include <string.h>

#include "lib/json/json.h"
#include "lib/varint.h"
#include "store/groups/delivery/ack.h"

/* Each is: what, place + 1 and the reason's length as varints; id; reason. */
#define NUMBERS 3

void
ack_add(struct buf *list, const struct ack *a)
{
	const struct slice reason = json_utf8_prefix(
	    a->reason, a->action == ACK_PARK ? ACK_MAX_REASON : 0);
	const int64_t n[NUMBERS] = {a->action, a->place + 1, (int64_t)reason.n};
	unsigned char head[NUMBERS * VARINT_MOST];

	buf_add(
	    list, head, (size_t)(varint_put_numbers(head, n, NUMBERS) - head));
	buf_add(list, a->id.b, sizeof(a->id.b));
	buf_add_slice(list, reason);
}

bool
ack_next(struct slice *list, struct ack *a)
{
	struct slice rest = *list;
	int64_t n[NUMBERS];

	if (!varint_take_numbers(&rest, n, NUMBERS) || n[0] > ACK_PARK ||
	    n[2] > ACK_MAX_REASON || rest.n < sizeof(a->id.b) + (size_t)n[2])
		return false;
	a->action = (enum ack_action)n[0];
	a->place = n[1] - 1;
	a->is_ambiguous = false;
	memcpy(a->id.b, rest.p, sizeof(a->id.b));
	a->reason = slice(rest.p + sizeof(a->id.b), (size_t)n[2]);
	*list = slice_from(rest, sizeof(a->id.b) + a->reason.n);
	return true;
}
