/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/pod/pod_security.h"
#include "support/case_text.h"
#include "unit/unit.h"

#define PROFILE(value)                                                                             \
    "metadata: {annotations: {container.apparmor.security.beta.kubernetes.io/c: '" value "'}}"
#define CONTEXT(fields) "spec: {containers: [{name: c, securityContext: {" fields "}}]}"
#define NO_ROOT "runAsNonRoot: true, allowPrivilegeEscalation: false, "
#define CONFINED NO_ROOT "seccompProfile: {type: RuntimeDefault}, "
#define DROP "capabilities: {drop: [ALL]}, "

static const struct pod_security baseline = {POD_SECURITY_BASELINE, POD_SECURITY_LATEST};

TEST(baseline_allows_the_defaults_and_names_what_is_forbidden)
{
    static const char *const rows[][2] = {{PROFILE(""), ""}, {PROFILE("runtime/default"), ""},
        {PROFILE("localhost/a"), ""}, {PROFILE("unconfined"), "forbidden AppArmor profile"},
        {"metadata: {annotations: {a: unconfined}}", ""},
        {"spec: {containers: [{name: c, ports: [{containerPort: 80}]}]}", ""},
        {CONTEXT("procMount: Default"), ""},
        {CONTEXT("seLinuxOptions: {type: a}"), "Options: type \"a\")"},
        {CONTEXT("seLinuxOptions: {role: a}"), "Options: role may not be set)"}};

    FOR_ROWS (rows) {
        const struct bytes text =
            pod_security_evaluate(yaml_doc_tree(), &baseline, yaml_doc("{%s}", rows[row][0]));

        ASSERT_ROW(rows[row][1][0] == '\0' ? text.size == 0
                                           : strstr(case_string(text), rows[row][1]) != NULL);
    }
}

TEST(each_restricted_rule_applies_from_its_version)
{
    static const struct {
        uint32_t since;
        const char *pod, *before, *after;
    } rows[] = {
        {8, CONTEXT("runAsNonRoot: true, allowPrivilegeEscalation: true"), "",
            "allowPrivilegeEscalation != false"},
        {19, CONTEXT(NO_ROOT), "", "seccompProfile"},
        {22, CONTEXT(CONFINED "capabilities: {add: [SYS_ADMIN]}"), "non-default capabilities",
            "unrestricted capabilities"},
        {23, CONTEXT(CONFINED DROP "runAsUser: 0"), "", "runAsUser=0"},
        {23, CONTEXT(CONFINED DROP "runAsUser: 1"), "", ""},
        {20,
            "spec: {containers: [{name: a, securityContext: {" NO_ROOT
            "}}, {name: b, securityContext: {" NO_ROOT "seccompProfile: {type: Unconfined}}}]}",
            "seccompProfile", "seccompProfile"},
    };

    FOR_ROWS (rows) {
        struct pod_security level = {POD_SECURITY_RESTRICTED, rows[row].since};
        const struct doc *pod = yaml_doc("{%s}", rows[row].pod);

        ASSERT_ROW(text_is(pod_security_reasons(yaml_doc_tree(), &level, pod), rows[row].after));
        level.minor--;
        ASSERT_ROW(text_is(pod_security_reasons(yaml_doc_tree(), &level, pod), rows[row].before));
    }
}

TEST(a_lack_of_memory_is_reported)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1};
    struct tree tree = {.arena = &arena};

    (void)pod_security_evaluate(&tree, &baseline, yaml_doc("{spec: {hostPID: true}}"));
    assert_int_not_equal(tree.err, ERR_OK);
}

TEST(each_mode_has_its_own_defaults_and_labels)
{
    const struct bytes key = bytes_of_string(POD_SECURITY_PREFIX "warn-version");
    const struct pod_security level = pod_security_of(
        yaml_doc("{metadata: {labels: {" POD_SECURITY_PREFIX "enforce: null, " POD_SECURITY_PREFIX
                 "enforce-version: null}}}"),
        bytes_of_string("enforce=baseline,enforce-version=v1.30,warn=privileged,warn-version=v1.1"),
        POD_SECURITY_ENFORCE);

    assert_true(text_is(pod_security_name(yaml_doc_arena(), &level), "baseline:v1.30"));
    assert_null(pod_security_label_error(key, bytes_of_string("latest")));
    assert_non_null(pod_security_label_error(key, bytes_of_string("v2.30")));
    assert_non_null(pod_security_label_error(key, bytes_of_string("v1.4294967296")));
}
