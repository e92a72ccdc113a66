/*
 * runner - the process of one connector, or of one test of its settings.
 *
 * It retries by itself, and exits when it cannot report to its node.  Both
 * functions return an exit status.
 */
#ifndef CONNECTOR_RUNNER_H
#define CONNECTOR_RUNNER_H

struct node;

int runner_deliver(struct node *, const char *id);

/* Standard input is a worker's connection: see store/process/ipc/sidecar.h. */
int runner_test(struct node *);

#endif
