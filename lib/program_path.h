/*
 * program_path - where this program is, and where the rest of Rill is.
 *
 * A program runs in its build folder, where it was installed, or in an
 * installed tree that has been moved as a whole.  There, each file is as far
 * from its configured place as this program is.  Settings and data belong to
 * the host, and do not move.
 *
 * A program may also be started through the dynamic loader, which
 * /proc/self/exe then names.  Its first argument must be its path in the tree.
 */
#ifndef LIB_PROGRAM_PATH_H
#define LIB_PROGRAM_PATH_H

enum program {
	PROGRAM_RILL,
	PROGRAM_RILLCTL,
	PROGRAM_AGENT,
	PROGRAM_CONNECTOR,
	PROGRAM_GATEWAY,
	PROGRAM_TETHER,
	PROGRAM_WORKER,
};

/*
 * Say which program this is, before it changes its folder or starts a thread.
 * The process gets that name in ps(1), by which others recognize it, instead
 * of "exe" or the loader's.
 */
void program_path_init(enum program);

/*
 * What starts this program again.  Without a loader it is the same version,
 * even after an upgrade has replaced the file.
 */
const char *program_path_self(void);

/* The top of the build folder that this program is in; NULL: it is installed.
 */
const char *program_path_build(void);

/*
 * Where an installed file is now, given the absolute path that was configured
 * for it.  The caller frees the result, which may not exist.
 */
char *program_path_installed(const char *configured);

/* The same for a program, which may also be in the build folder. */
char *program_path_of(enum program);

/*
 * The host's folder of settings, and the rill.json in it.  A tree that has been
 * moved has left its prefix behind, so it looks in /etc/rill, as a package
 * does.
 */
const char *program_path_settings(void);
const char *program_path_config(void);

#endif
