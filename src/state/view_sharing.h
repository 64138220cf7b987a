/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tells the holder of a view (view.h) whether anybody else still uses it.
 *
 * Thread   any.
 */
#ifndef STATE_VIEW_SHARING_H
#define STATE_VIEW_SHARING_H

#include "state/view.h"

/* Whether there are other references than the caller's one. */
bool view_is_shared(struct view *view);

#endif
