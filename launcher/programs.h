/*
 * programs - where the rest of Rill is: installed, or in a build folder.
 *
 * In a build folder, the file "srcdir" beside rill names the source folder.
 */
#ifndef LAUNCHER_PROGRAMS_H
#define LAUNCHER_PROGRAMS_H

/* Absolute paths: a child is started without searching $PATH. */
struct programs {
	const char *agent, *gateway, *worker, *worker_script, *rillctl;
	const char *lighttpd, *lighttpd_template, *web;
	const char *projector, *nodejs; /* NULL: not installed */
};

/* Dies if one is missing that the node needs. */
void programs_find(struct programs *);

#endif
