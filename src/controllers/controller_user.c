/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/controller_user.h"

#include <stdio.h>

#include "base/text.h"
#include "controllers/roster.h"

#define ACCOUNT_PREFIX "system:serviceaccount:kube-system:"

struct admission_caller controller_user_of(
    struct controller_user *user, const struct reactor *reactor)
{
    struct admission_caller caller = {.groups = user->groups, .is_controller = true};

    if (reactor->user == NULL) {
        (void)snprintf(user->name, sizeof user->name, ACCOUNT_PREFIX "%s", reactor->name);
    }
    caller.user = bytes_of_string(reactor->user != NULL ? reactor->user : user->name);
    if (text_begins(caller.user, ACCOUNT_PREFIX)) {
        user->groups[caller.groups_count++] = bytes_of_string("system:serviceaccounts");
        user->groups[caller.groups_count++] = bytes_of_string("system:serviceaccounts:kube-system");
    }
    user->groups[caller.groups_count++] = bytes_of_string("system:authenticated");
    if (text_is(caller.user, REACTOR_API_SERVER_USER)) {
        user->groups[caller.groups_count++] = bytes_of_string("system:masters");
    }
    return caller;
}

struct admission_caller controller_user_init(struct controller_user *user, const char *name)
{
    uint32_t count;
    const struct reactor *const *all = roster_reactors(&count);

    for (uint32_t i = 0; i < count; i++) {
        if (strcmp(name, all[i]->name) == 0) {
            return controller_user_of(user, all[i]);
        }
    }
    return controller_user_of(user, &(struct reactor){.name = name});
}
