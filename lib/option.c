#include "config.h"

#include <string.h>

#include "lib/logging/log.h"
#include "lib/option.h"

void
option_set(const char **current, const char *name, const char *value)
{
	if (*current != NULL && strcmp(*current, value) != 0)
		log_warn("options", "--%s is repeated; using %s, not %s", name,
		    value, *current);
	*current = value;
}
