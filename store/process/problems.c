#include "config.h"

#include "lib/files/aside_folder.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "store/process/problems.h"
#include "store/process/role.h"

static const struct {
	const char *name, *advice;
} texts[PROBLEM_COUNT] = {
    [PROBLEM_CONFLICT] = {"conflict",
	"nodes hold different histories, and you must choose one; on the node "
	"that does not serve, `rillctl rebuild-cluster --force` makes its "
	"store the cluster's, and `rillctl rejoin` sets it aside and joins the "
	"others"},
    [PROBLEM_STALLED] = {"stalled",
	"this node is behind the master and makes no progress; check its disk, "
	"its network and the agent's log"},
    [PROBLEM_MEMBER_STALLED] = {"member_stalled",
	"another member is behind the master and makes no progress; "
	"`rillctl cluster` shows which"},
    [PROBLEM_SET_ASIDE] = {"set_aside",
	"this node has set aside data that its store may not have, or its "
	"files from before an upgrade; `rillctl set-aside` shows it"},
    [PROBLEM_DAMAGED] = {"damaged",
	"a file with events is damaged, and the agent's log says which; in a "
	"cluster it is mended once another member can be reached; stop a lone "
	"node and run `rillctl repair`"},
};

struct problems
problems_find(struct role *role, const char *dir)
{
	const unsigned int flags = role_flags(role);
	struct problems p;

	p.has[PROBLEM_CONFLICT] = flags & ROLE_CONFLICT;
	p.has[PROBLEM_STALLED] = flags & ROLE_STALLED;
	p.has[PROBLEM_MEMBER_STALLED] = flags & ROLE_MEMBER_STALLED;
	p.has[PROBLEM_SET_ASIDE] = aside_folder_count(dir) > 0;
	p.has[PROBLEM_DAMAGED] = files_have(dir, DATA_DAMAGED);
	return p;
}

const char *
problem_name(enum problem p)
{
	return texts[p].name;
}

const char *
problem_advice(enum problem p)
{
	return texts[p].advice;
}
