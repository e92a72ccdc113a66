/*
 * supervisor - the agent's parent process, which only starts it again, and ends
 * it when it makes no progress.
 *
 * It never opens the environment, so nothing that happens in there can harm it;
 * and it holds agent.lock for its life, so there is one agent for a data
 * folder.
 */
#ifndef CLUSTER_AGENT_SUPERVISOR_H
#define CLUSTER_AGENT_SUPERVISOR_H

struct conf;

/*
 * Run the custodian in a child process, again and again, until SIGTERM or
 * SIGINT.  The data folder is made if it is missing.  Returns an exit
 * status; the log says what was wrong.
 *
 * systemd is told that the agent is ready when the store is open, or after 5 s:
 * a long recovery or a missing quorum must not hold up a boot or an upgrade.
 */
int supervisor_run(const struct conf *);

/* Tells rill(1) and systemd that the agent is to stay stopped. */
#define SUPERVISOR_SHUT_DOWN 3

/*
 * In the custodian: have the agent stop as after SIGTERM, but with the exit
 * status SUPERVISOR_SHUT_DOWN.
 */
void supervisor_shut_down(void);

#endif
