#include "config.h"

#include <stdio.h>

#include "store/accounts/own_event.h"
#include "store/projections/built_in_state.h"
#include "store/projections/projection.h"
#include "store/write/append.h"

static const char *const words[] = {[BUILT_IN_ENABLED] = "enabled",
    [BUILT_IN_DISABLED] = "disabled",
    [BUILT_IN_ABORTED] = "aborted"};

static struct slice
stream_of(char out[STREAM_MAX_NAME], struct slice name)
{
	snprintf(
	    out, STREAM_MAX_NAME, PROJECTED_STREAM "%.*s", (int)name.n, name.p);
	return slice_str(out);
}

enum err
built_in_read_state(
    struct store *st, struct slice name, enum built_in_state *state)
{
	char stream[STREAM_MAX_NAME];
	struct buf data = {0};
	enum err e = own_event_read(st, stream_of(stream, name), &data, NULL);

	*state = BUILT_IN_ABORTED;
	while (*state != BUILT_IN_ENABLED &&
	       !slice_is(buf_slice(&data), words[*state]))
		(*state)--;
	buf_fini(&data);
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

enum err
built_in_set_state(
    struct store *st, struct slice name, enum built_in_state state)
{
	char stream[STREAM_MAX_NAME];
	enum built_in_state before;
	enum err e = built_in_read_state(st, name, &before);

	if (e != ERR_OK || before == state)
		return e;
	return own_event_write(
	    st, &(struct own_event){.stream = stream_of(stream, name),
		    .expected = EXPECT_ANY,
		    .type = "$ProjectionSwitched",
		    .data = slice_str(words[state])});
}
