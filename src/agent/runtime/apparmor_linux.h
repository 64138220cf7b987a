/* SPDX-License-Identifier: Apache-2.0 */
/*
 * AppArmor profiles of containers: the default profile, and the choice for one container.
 *
 * The rules of choice are containerd's. A container that names no profile gets the default one if
 * the node has AppArmor; a privileged container gets only a Localhost profile.
 *
 * Owner    the caller; nothing needs to be freed.
 * Thread   any; these block while apparmor_parser runs.
 */
#ifndef AGENT_RUNTIME_APPARMOR_LINUX_H
#define AGENT_RUNTIME_APPARMOR_LINUX_H

#include "agent/runtime/runtime.h"

#define APPARMOR_DEFAULT_PROFILE "reckon-default"

struct apparmor {
    const char *sys; /* "/sys". */
    const char
        *parser;     /* "apparmor_parser": a name in PATH or the system's directories, or a path. */
    const char *dir; /* An existing directory for the text of the default profile. */
};

/* Load the default profile, or replace that of another release. Does nothing if the kernel has no
 * AppArmor. ERR_UNSUPPORTED if it has, but the parser is missing; ERR_IO with the parser's message.
 */
MUST_USE enum err apparmor_load_default(const struct apparmor *apparmor, struct error *error);

/* The name of the loaded profile for a container, static or owned by `security`; NULL: unconfined.
 * ERR_UNSUPPORTED if it asks for a profile and the node has no AppArmor, ERR_NOT_FOUND if its
 * Localhost profile is not loaded. */
MUST_USE enum err apparmor_choose(const struct apparmor *apparmor,
    const struct runtime_security *security, const char **out_profile, struct error *error);

/* Whether AppArmor is enabled and securityfs, which is needed to load profiles, is mounted. Inside
 * a container, securityfs may be missing. */
bool apparmor_is_enabled(const struct apparmor *apparmor);

#endif
