/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps retention from dropping entries that the continuous backup lacks.
 *
 * Thread   loop thread.
 */
#ifndef LOG_RETENTION_BACKUP_HOLD_H
#define LOG_RETENTION_BACKUP_HOLD_H

#include <stdint.h>

struct store;

/* As store_hold(), and independent of it: the earlier of the two applies (store_archiver.c). */
void store_hold_for_backup(struct store *store, uint64_t index);

#endif
