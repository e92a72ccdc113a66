#include "config.h"

#include <limits.h>
#include <regex.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>

#include "launcher/volume.h"
#include "lib/slice.h"

/* The root of such a mount under Docker and Podman, containerd, and CRI-O. */
#define ANONYMOUS \
	"/[0-9a-f]{64}/_data$|/volumes/[0-9a-f]{64}$|/userdata/mounts/"

static bool
is_anonymous(const char *root)
{
	regex_t pattern;
	bool matches;

	if (regcomp(&pattern, ANONYMOUS, REG_EXTENDED | REG_NOSUB) != 0)
		return false;
	matches = regexec(&pattern, root, 0, NULL, 0) == 0;
	regfree(&pattern);
	return matches;
}

/* Of several mounts at one folder, the last hides the others. */
enum volume_kind
volume_at(const char *folder)
{
	char real[PATH_MAX], root[PATH_MAX], target[PATH_MAX];
	enum volume_kind kind = VOLUME_NONE;
	FILE *mounts;

	if (realpath(folder, real) == NULL ||
	    (mounts = fopen("/proc/self/mountinfo", "re")) == NULL)
		return kind;
	while (fscanf(mounts, "%*s %*s %*s %4095s %4095s %*[^\n]", root,
		   target) == 2)
		if (strcmp(target, real) == 0)
			kind = is_anonymous(root) ? VOLUME_ANONYMOUS
						  : VOLUME_NAMED;
	fclose(mounts);
	return kind;
}
