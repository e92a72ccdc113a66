/*
 * faults - what goes wrong: with machines, networks, disks and operators.
 */
#ifndef TESTS_SIMULATION_FAULTS_H
#define TESTS_SIMULATION_FAULTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define MAX_FAULT_KINDS 32

/* NULL after the last kind. */
const char *fault_name(size_t kind);

/*
 * Choose which kinds happen from now on, and how often.  Leaving many out finds
 * more than mixing all: see Groce et al., "Swarm Testing".
 */
void faults_choose_mix(void);

/* The same with only a few kinds, among which the rare ones are likely. */
void faults_choose_few(void);

/* Try one.  It is counted if and when it has an effect. */
void faults_inject(void);

/* Wait until the last one is over. */
void faults_end(void);

#endif
