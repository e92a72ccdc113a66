/*
 * volume - what a container engine has mounted at a folder.
 */
#ifndef LAUNCHER_VOLUME_H
#define LAUNCHER_VOLUME_H

/* From the least durable to the most. */
enum volume_kind {
	VOLUME_NONE,
	VOLUME_ANONYMOUS, /* the engine made it, because the image declares it
			   */
	VOLUME_NAMED      /* or any other mount that the user asked for */
};

enum volume_kind volume_at(const char *folder);

#endif
