#include "config.h"

#include <string.h>

#include "lib/json/json.h"
#include "lib/varint.h"
#include "store/groups/delivery/ack.h"

/* Each is: what, place + 1 and the reason's length as varints; id; reason. */
#define NUMBERS 3

void
verdict_add(struct buf *list, const struct verdict *a)
{
	const struct slice reason = json_utf8_prefix(
	    a->reason, a->what == TASK_PARK ? VERDICT_MOST_REASON : 0);
	const int64_t n[NUMBERS] = {a->what, a->place + 1, (int64_t)reason.n};
	unsigned char head[NUMBERS * VARINT_MOST];

	buf_add(
	    list, head, (size_t)(varint_put_numbers(head, n, NUMBERS) - head));
	buf_add(list, a->id.b, sizeof(a->id.b));
	buf_add_slice(list, reason);
}

bool
verdict_next(struct slice *list, struct verdict *a)
{
	struct slice rest = *list;
	int64_t n[NUMBERS];

	if (!varint_take_numbers(&rest, n, NUMBERS) || n[0] > TASK_PARK ||
	    n[2] > VERDICT_MOST_REASON ||
	    rest.n < sizeof(a->id.b) + (size_t)n[2])
		return false;
	a->what = (enum task_answer)n[0];
	a->place = n[1] - 1;
	memcpy(a->id.b, rest.p, sizeof(a->id.b));
	a->reason = slice(rest.p + sizeof(a->id.b), (size_t)n[2]);
	*list = slice_from(rest, sizeof(a->id.b) + a->reason.n);
	return true;
}
