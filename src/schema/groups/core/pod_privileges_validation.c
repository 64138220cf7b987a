/* SPDX-License-Identifier: Apache-2.0 */
/* Validation of a pod's security profiles, host namespaces and operating system. */
#include "base/text.h"
#include "schema/pod/apparmor_annotation.h"
#include "schema/validation/validate.h"

enum { APPARMOR_NAME_MAX = 4095, CREDENTIAL_SPEC_MAX = 64 << 10, DOMAIN_MAX = 255, USER_MAX = 104 };

static const field_id container_lists[] = {
    FIELD(PodSpec.initContainers), FIELD(PodSpec.containers), FIELD(PodSpec.ephemeralContainers)};

enum { CONTAINER_LISTS = sizeof container_lists / sizeof container_lists[0] };

/* Check that localhostProfile is set if and only if the type is Localhost. Returns the name of a
 * Localhost profile, or NULL. */
static const struct doc *check_profile(struct validation *validation, const struct doc *profile,
    const struct location *at, const char *system)
{
    const struct doc *name = GET(profile, SeccompProfile.localhostProfile);
    bool is_local = TEXT_IS(profile, SeccompProfile.type, "Localhost");
    const struct location *below = PATH_TO(at, SeccompProfile.localhostProfile);

    if (is_local && name == NULL) {
        issues_add(validation->issues, ISSUE_REQUIRED, below, NULL,
            "must be set when %s type is Localhost", system);
    } else if (!is_local && name != NULL) {
        issues_add(validation->issues, ISSUE_INVALID, below, name,
            "can only be set when %s type is Localhost", system);
    }
    return is_local ? name : NULL;
}

void checked_seccomp_profile(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    if (check_profile(validation, value, at, "seccomp") != NULL) {
        validate_format_if_set(validation, value, at, FIELD(SeccompProfile.localhostProfile),
            SCHEMA_FORMAT_relative_path);
    }
}

void checked_apparmor_profile(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *name = checked_has_issues(validation, at)
                                 ? NULL
                                 : check_profile(validation, value, at, "AppArmor");
    const struct location *below = PATH_TO(at, AppArmorProfile.localhostProfile);

    if (name == NULL) {
        return;
    }
    if (text_trim(doc_bytes(name)).size != name->count) {
        issues_invalid(validation->issues, below, name, "must not be padded with whitespace");
    } else if (name->count == 0) {
        issues_required(validation->issues, below, "must be set when AppArmor type is Localhost");
    } else if (name->count > APPARMOR_NAME_MAX) {
        issues_too_long(validation->issues, below, APPARMOR_NAME_MAX);
    }
}

/* Whether `name` has the form USER or DOMAIN\USER. */
static bool is_windows_user(struct bytes name)
{
    const uint8_t *separator = name.size == 0 ? NULL : memchr(name.base, '\\', name.size);
    size_t start = separator == NULL ? 0 : (size_t)(separator + 1 - name.base);
    bool has_letter = false;

    for (size_t i = start; i < name.size; i++) {
        if (name.base[i] < ' ' || strchr("\"/\\:;|=,+*?<>@[]", name.base[i]) != NULL) {
            return false;
        }
        has_letter = has_letter || (name.base[i] != '.' && name.base[i] != ' ');
    }
    return has_letter && start <= DOMAIN_MAX + 1 && name.size - start <= USER_MAX;
}

void checked_windows_options(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *spec = GET(value, WindowsSecurityContextOptions.gmsaCredentialSpec);

    if (spec != NULL && (spec->count == 0 || spec->count > CREDENTIAL_SPEC_MAX)) {
        validate_fail(validation, value, at,
            FIELD(WindowsSecurityContextOptions.gmsaCredentialSpec),
            "must have between 1 byte and 64 KiB");
    }
    if (HAS(value, WindowsSecurityContextOptions.runAsUserName) &&
        !is_windows_user(GET_TEXT(value, WindowsSecurityContextOptions.runAsUserName))) {
        validate_fail(validation, value, at, FIELD(WindowsSecurityContextOptions.runAsUserName),
            "must be a Windows user name");
    }
}

/* Pod-level settings and counters for the checks of each container. */
struct pod_privileges {
    bool is_linux, is_windows, has_own_users;
    const struct doc *host_process; /* The pod's setting; may be NULL. */
    uint32_t containers, host_processes;
};

static void forbid_set(struct validation *validation, const struct doc *object,
    const struct location *at, const char *const *names, const char *detail)
{
    for (; *names != NULL; names++) {
        struct location below = location_field(at, *names);

        if (tree_at(object, *names) != NULL) {
            issues_forbidden(validation->issues, &below, detail);
        }
    }
}

/* Reject securityContext fields that the pod's OS does not support. `owner` is the pod's spec or a
 * container. */
static void check_system(struct validation *validation, const struct pod_privileges *pod,
    const struct doc *owner, const struct location *at)
{
    static const char *const of_linux[] = {"appArmorProfile", "seLinuxOptions", "seccompProfile",
        "fsGroup", "fsGroupChangePolicy", "sysctls", "capabilities", "readOnlyRootFilesystem",
        "privileged", "allowPrivilegeEscalation", "procMount", "runAsUser", "runAsGroup",
        "supplementalGroups", "supplementalGroupsPolicy", "seLinuxChangePolicy", NULL};
    const struct location *below = PATH_TO(at, Container.securityContext);

    if (pod->is_linux) {
        validate_unset(validation, owner, at, FIELD(Container.securityContext.windowsOptions),
            "windows options cannot be set for a linux pod");
    } else if (pod->is_windows) {
        forbid_set(validation, GET(owner, Container.securityContext), below, of_linux,
            "cannot be set for a windows pod");
    }
}

static void check_container(struct validation *validation, struct pod_privileges *pod,
    const struct doc *container, const struct location *at)
{
    field_id host_process = FIELD(Container.securityContext.windowsOptions.hostProcess);
    const struct doc *own = field_get(container, host_process);
    const struct doc *effective = own != NULL ? own : pod->host_process;

    check_system(validation, pod, container, at);
    if (pod->has_own_users) {
        validate_unset(
            validation, container, at, FIELD(Container.volumeDevices), "when `hostUsers` is false");
    }
    if (own != NULL && pod->host_process != NULL && own->boolean != pod->host_process->boolean) {
        validate_fail(validation, container, at, host_process,
            "pod hostProcess value must be identical if both are specified");
    }
    pod->containers++;
    pod->host_processes += effective != NULL && effective->boolean ? 1 : 0;
}

void checked_privileges(
    struct validation *validation, const struct doc *spec, const struct location *at)
{
    static const char *const of_host[][2] = {
        {"hostNetwork", "hostNetwork"}, {"hostPID", "HostPID"}, {"hostIPC", "HostIPC"}};
    static const char *const of_linux[] = {
        "hostUsers", "hostPID", "hostIPC", "shareProcessNamespace", "resources", NULL};
    const struct doc *users = GET(spec, PodSpec.hostUsers);
    struct bytes system = GET_TEXT(spec, PodSpec.os.name);
    struct pod_privileges pod = {.is_linux = text_is(system, "linux"),
        .is_windows = text_is(system, "windows"),
        .has_own_users = users != NULL && !users->boolean,
        .host_process = GET(spec, PodSpec.securityContext.windowsOptions.hostProcess)};

    check_system(validation, &pod, spec, at);
    if (pod.is_windows) {
        forbid_set(validation, spec, at, of_linux, "cannot be set for a windows pod");
    }
    if (pod.has_own_users) {
        for (size_t i = 0; i < sizeof of_host / sizeof of_host[0]; i++) {
            struct location below = location_field(at, of_host[i][1]);

            if (tree_is_true(spec, of_host[i][0])) {
                issues_forbidden(validation->issues, &below, "when `hostUsers` is false");
            }
        }
    }
    for (size_t k = 0; k < CONTAINER_LISTS; k++) {
        const struct doc *containers = field_get(spec, container_lists[k]);
        struct location list = location_field(at, field_key(container_lists[k]));

        FOR_EACH_AT (container, element, containers, &list) {
            check_container(validation, &pod, container, &element);
        }
    }
    if (pod.host_processes > 0 && pod.host_processes != pod.containers) {
        issues_invalid_text(validation->issues, at, bytes_of_string(""),
            "If pod contains any hostProcess containers then all containers must be HostProcess "
            "containers");
    }
    if (pod.host_processes > 0 && !GET_BOOL(spec, PodSpec.hostNetwork)) {
        validate_fail(validation, spec, at, FIELD(PodSpec.hostNetwork),
            "hostNetwork must be true if pod contains any hostProcess containers");
    }
}

static bool is_known_profile(const struct doc *profile)
{
    static const char *const types[] = {"Localhost", "RuntimeDefault", "Unconfined", NULL};

    return schema_list_has(types, GET_TEXT(profile, AppArmorProfile.type));
}

/* A container's AppArmor field must agree with the legacy annotation. Returns whether the container
 * exists. */
static bool check_apparmor_field(struct validation *validation, const struct doc *spec,
    struct bytes name, struct bytes annotation, const struct location *at)
{
    struct doc expected = apparmor_annotation_profile(&validation->tree, annotation);

    for (size_t k = 0; k < CONTAINER_LISTS; k++) {
        const struct doc *containers = field_get(spec, container_lists[k]);
        struct location list = location_field(at, field_key(container_lists[k]));

        FOR_EACH_AT (container, element, containers, &list) {
            const struct doc *own = GET(container, Container.securityContext.appArmorProfile);
            const struct doc *profile =
                own != NULL ? own : GET(spec, PodSpec.securityContext.appArmorProfile);
            bool is_same_type = doc_is_equal(
                GET(profile, AppArmorProfile.type), GET(&expected, AppArmorProfile.type));
            struct location below = location_field(
                &element, is_same_type ? "securityContext.appArmorProfile.localhostProfile"
                                       : "securityContext.appArmorProfile.type");

            if (!bytes_are_equal(GET_TEXT(container, Container.name), name)) {
                continue;
            }
            if (is_known_profile(profile) &&
                (validation->old == NULL || !checked_is_pod(validation)) &&
                !doc_is_equal(profile, &expected) && (own != NULL || checked_is_pod(validation))) {
                issues_forbidden(validation->issues, &below,
                    "apparmor profile in annotation and field must match");
            }
            return true;
        }
    }
    return false;
}

/* A 32-bit integer without a plus sign or leading zeros. */
static bool is_deletion_cost(struct bytes text)
{
    bool is_negative = text_begins(text, "-");
    uint64_t value;

    return !(text.size > 1 && text.base[0] == '0') &&
           text_read_uint(is_negative ? bytes_of(text.base + 1, text.size - 1) : text, &value) &&
           value <= (uint64_t)INT32_MAX + is_negative;
}

void checked_pod_annotations(struct validation *validation, const struct doc *pod,
    const struct location *at, const struct location *at_spec)
{
    const struct doc *annotations = GET(pod, Pod.metadata.annotations);
    size_t prefix = strlen(APPARMOR_ANNOTATION_PREFIX);

    for (uint32_t i = 0; i < tree_count(annotations); i++) {
        struct bytes key = doc_key(&annotations->members[i]);
        const struct doc *value = &annotations->members[i].value;
        struct location below = location_key(at, key);
        struct bytes name;

        if (text_is(key, "controller.kubernetes.io/pod-deletion-cost") &&
            !is_deletion_cost(doc_bytes(value))) {
            issues_invalid(validation->issues, &below, value, "must be a 32bit integer");
        }
        if (!text_begins(key, APPARMOR_ANNOTATION_PREFIX)) {
            continue;
        }
        name = bytes_of(key.base + prefix, key.size - prefix);
        if (!check_apparmor_field(
                validation, GET(pod, Pod.spec), name, doc_bytes(value), at_spec)) {
            issues_invalid_text(validation->issues, &below, name, "container not found");
        }
        if (value->count > 0 &&
            apparmor_annotation_profile(&validation->tree, doc_bytes(value)).type == DOC_NULL) {
            issues_invalid(validation->issues, &below, value, "invalid AppArmor profile name");
        }
    }
}
