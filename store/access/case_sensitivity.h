/*
 * case_sensitivity - whether a store tells "Ann" from "ann" in ACLs and logins.
 *
 * It does while the stream CASE_SENSITIVITY_STREAM exists, whatever its events
 * say. The setting is not in $settings, because applications replace that
 * document as a whole, and would turn it off without knowing.
 */
#ifndef STORE_ACCESS_CASE_SENSITIVITY_H
#define STORE_ACCESS_CASE_SENSITIVITY_H

#include <stdbool.h>

#include "lib/err.h"

#define CASE_SENSITIVITY_STREAM "$case-sensitive"

struct txn;

/* Returns the error that reading the tables ended with. */
enum err case_sensitivity_get(struct txn *, bool *is_on);

#endif
