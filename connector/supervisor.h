/*
 * supervisor - keeps a process running for each connector that the node
 * assigns.
 *
 * So a destination that hangs, or a library that crashes, affects only its own
 * connector.  The processes die with this one.
 */
#ifndef CONNECTOR_SUPERVISOR_H
#define CONNECTOR_SUPERVISOR_H

struct node;

/* Run until SIGTERM or SIGINT.  Returns an exit status. */
int supervisor_serve(struct node *, const char *config_path);

#endif
