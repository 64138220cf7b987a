/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/pod/pod_security.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "unit/unit.h"

#define GOOD_CONTAINER                                                                             \
    "{name: c, securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}}"
#define GOOD_POD                                                                                   \
    "securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}, "              \
    "containers: [" GOOD_CONTAINER "]"

static void assert_violations(
    enum pod_security_level level, uint32_t minor, const char *spec, const char *expected)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 4 << 20};
    struct pod_security security = {.level = level, .minor = minor};
    struct error error = {0};
    struct bytes text;
    struct tree tree;
    struct doc pod;

    tree_init(&tree, &arena);
    text = text_format(&arena, "{spec: {%s}}", spec);
    assert_int_equal(doc_yaml_decode(text, &arena, &pod, &error), ERR_OK);
    text = pod_security_evaluate(&tree, &security, &pod);
    assert_int_equal(tree.err, ERR_OK);
    if (!text_is(text, expected)) {
        fail_msg("%s\ngives    %.*s\ninstead of %s", spec, TEXT_OF(text), expected);
    }
}

/* This is the example in Kubernetes' documentation. */
TEST(a_plain_pod_has_four_violations_under_restricted)
{
    assert_violations(POD_SECURITY_RESTRICTED, POD_SECURITY_LATEST, "containers: [{name: nginx}]",
        "PodSecurity \"restricted:latest\": allowPrivilegeEscalation != false (container \"nginx\" "
        "must set securityContext.allowPrivilegeEscalation=false), unrestricted capabilities "
        "(container \"nginx\" must set securityContext.capabilities.drop=[\"ALL\"]), runAsNonRoot "
        "!= true (pod or container \"nginx\" must set securityContext.runAsNonRoot=true), "
        "seccompProfile (pod or container \"nginx\" must set securityContext.seccompProfile.type "
        "to \"RuntimeDefault\" or \"Localhost\")");
    assert_violations(
        POD_SECURITY_BASELINE, POD_SECURITY_LATEST, "containers: [{name: nginx}]", "");
    assert_violations(POD_SECURITY_RESTRICTED, POD_SECURITY_LATEST, GOOD_POD, "");
}

TEST(baseline_forbids_host_access)
{
    static const struct {
        const char *spec, *expected;
    } cases[] = {
        {"hostNetwork: true, hostIPC: true", "host namespaces (hostNetwork=true, hostIPC=true)"},
        {"volumes: [{name: a, hostPath: {path: /}}, {name: b, hostPath: {path: /}}]",
            "hostPath volumes (volumes \"a\", \"b\")"},
        {"containers: [{name: a, ports: [{hostPort: 80}, {hostPort: 443}]}]",
            "hostPort (container \"a\" uses hostPorts 443, 80)"},
        {"containers: [{name: a, securityContext: {privileged: true}}], "
         "initContainers: [{name: i, securityContext: {privileged: true}}]",
            "privileged (containers \"i\", \"a\" must not set securityContext.privileged=true)"},
        {"containers: [{name: a, securityContext: {capabilities: {add: [SYS_ADMIN, CHOWN]}}}]",
            "non-default capabilities (container \"a\" must not include \"SYS_ADMIN\" in "
            "securityContext.capabilities.add)"},
        {"containers: [{name: a, securityContext: {procMount: Unmasked}}]",
            "procMount (container \"a\" must not set securityContext.procMount to \"Unmasked\")"},
        {"securityContext: {seccompProfile: {type: Unconfined}}",
            "seccompProfile (pod must not set securityContext.seccompProfile.type to "
            "\"Unconfined\")"},
        {"securityContext: {seLinuxOptions: {type: x, role: r}}, "
         "containers: [{name: a, securityContext: {seLinuxOptions: {user: u}}}]",
            "seLinuxOptions (pod and container \"a\" set forbidden "
            "securityContext.seLinuxOptions: type \"x\"; user may not be set; role may not be "
            "set)"},
        {"securityContext: {sysctls: [{name: kernel.msgmax}, {name: net.ipv4.tcp_rmem}]}",
            "forbidden sysctls (kernel.msgmax)"},
        {"containers: [{name: a, livenessProbe: {httpGet: {host: 192.0.2.1}}}]",
            "probe or lifecycle host (container \"a\" uses probe or lifecycle host "
            "\"192.0.2.1\")"},
        {"securityContext: {appArmorProfile: {type: Unconfined}}",
            "forbidden AppArmor profile (pod must not set AppArmor profile type to "
            "\"Unconfined\")"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char expected[512];
        (void)snprintf(
            expected, sizeof expected, "PodSecurity \"baseline:latest\": %s", cases[i].expected);
        assert_violations(POD_SECURITY_BASELINE, POD_SECURITY_LATEST, cases[i].spec, expected);
        assert_violations(POD_SECURITY_PRIVILEGED, POD_SECURITY_LATEST, cases[i].spec, "");
    }
}

TEST(an_older_version_has_its_own_rules)
{
    assert_violations(POD_SECURITY_BASELINE, 26,
        "securityContext: {sysctls: [{name: net.ipv4.ip_local_reserved_ports}]}",
        "PodSecurity \"baseline:v1.26\": forbidden sysctls (net.ipv4.ip_local_reserved_ports)");
    assert_violations(POD_SECURITY_BASELINE, 33,
        "containers: [{name: a, livenessProbe: {httpGet: {host: 192.0.2.1}}}]", "");
}

TEST(root_and_other_volumes_are_restricted)
{
    assert_violations(POD_SECURITY_RESTRICTED, POD_SECURITY_LATEST,
        GOOD_POD ", volumes: [{name: v, nfs: {server: s}}, {name: w, emptyDir: {}}]",
        "PodSecurity \"restricted:latest\": restricted volume types (volume \"v\" uses restricted "
        "volume type \"nfs\")");
    assert_violations(POD_SECURITY_RESTRICTED, POD_SECURITY_LATEST,
        "securityContext: {runAsNonRoot: true, runAsUser: 0, seccompProfile: {type: Localhost}}, "
        "containers: [" GOOD_CONTAINER "]",
        "PodSecurity \"restricted:latest\": runAsUser=0 (pod must not set runAsUser=0)");
}

TEST(namespace_labels_select_the_policy)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct pod_security security;
    struct doc namespace;

    assert_int_equal(doc_yaml_decode(bytes_of_string("metadata: {labels: {"
                                                     "pod-security.kubernetes.io/enforce: baseline,"
                                                     "pod-security.kubernetes.io/enforce-version: "
                                                     "v1.30, pod-security.kubernetes.io/warn: x}}"),
                         &arena, &namespace, NULL),
        ERR_OK);
    security = pod_security_of(&namespace, bytes_of(NULL, 0), POD_SECURITY_ENFORCE);
    assert_int_equal(security.level, POD_SECURITY_BASELINE);
    assert_int_equal(security.minor, 30);
    security = pod_security_of(&namespace, bytes_of(NULL, 0), POD_SECURITY_AUDIT);
    assert_int_equal(security.level, POD_SECURITY_PRIVILEGED);
    assert_int_equal(pod_security_of(&namespace, bytes_of(NULL, 0), POD_SECURITY_WARN).level,
        POD_SECURITY_RESTRICTED);
}

static const char *complaint(const char *key, const char *value)
{
    return pod_security_label_error(bytes_of_string(key), bytes_of_string(value));
}

TEST(invalid_labels_are_reported)
{
    assert_null(complaint("pod-security.kubernetes.io/enforce", "baseline"));
    assert_null(complaint("pod-security.kubernetes.io/audit-version", "v1.0"));
    assert_null(complaint("other", "x"));
    assert_string_equal(complaint("pod-security.kubernetes.io/warn", "strict"),
        "must be one of privileged, baseline, restricted");
    assert_string_equal(complaint("pod-security.kubernetes.io/warn-version", "v1.030"),
        "must be \"latest\" or \"v1.x\"");
    assert_non_null(complaint("pod-security.kubernetes.io/warn-version", "v1."));
}

#define AS_ROOT                                                                                    \
    "securityContext: {runAsUser: 0, seccompProfile: {type: RuntimeDefault}}, containers: "        \
    "[" GOOD_CONTAINER "]"
#define ROOT_VIOLATIONS                                                                            \
    "runAsNonRoot != true (pod or container \"c\" must set securityContext.runAsNonRoot=true), "   \
    "runAsUser=0 (pod must not set runAsUser=0)"

TEST(a_pod_in_a_user_namespace_may_run_as_root_since_1_35)
{
    assert_violations(POD_SECURITY_RESTRICTED, 35, "hostUsers: false, " AS_ROOT, "");
    assert_violations(POD_SECURITY_RESTRICTED, 34, "hostUsers: false, " AS_ROOT,
        "PodSecurity \"restricted:v1.34\": " ROOT_VIOLATIONS);
    assert_violations(POD_SECURITY_RESTRICTED, 35, "hostUsers: true, " AS_ROOT,
        "PodSecurity \"restricted:v1.35\": " ROOT_VIOLATIONS);
    assert_violations(POD_SECURITY_RESTRICTED, 35, "hostUsers: null, " AS_ROOT,
        "PodSecurity \"restricted:v1.35\": " ROOT_VIOLATIONS);
}

TEST(only_baseline_lets_a_pod_in_a_user_namespace_unmask_proc)
{
    static const char spec[] =
        "hostUsers: false, securityContext: {seccompProfile: {type: RuntimeDefault}}, containers: "
        "[{name: c, securityContext: {procMount: Unmasked, allowPrivilegeEscalation: false, "
        "capabilities: {drop: [ALL]}}}]";

    assert_violations(POD_SECURITY_BASELINE, 35, spec, "");
    assert_violations(POD_SECURITY_RESTRICTED, 35, spec,
        "PodSecurity \"restricted:v1.35\": procMount (container \"c\" must not set "
        "securityContext.procMount to \"Unmasked\")");
}

/* kube-apiserver 1.34 gives these messages. */
TEST(a_probe_cannot_reach_the_loopback_interface_of_the_node)
{
    assert_violations(POD_SECURITY_BASELINE, 34,
        "containers: [{name: a, livenessProbe: {httpGet: {host: 127.0.0.1}}}, {name: b, lifecycle: "
        "{preStop: {httpGet: {host: '::1'}}}}]",
        "PodSecurity \"baseline:v1.34\": probe or lifecycle host (containers \"a\", \"b\" use "
        "probe or lifecycle hosts \"127.0.0.1\", \"::1\")");
}

TEST(restricted_reports_a_host_path_once)
{
    assert_violations(POD_SECURITY_RESTRICTED, 34,
        GOOD_POD ", volumes: [{name: v, hostPath: {path: /}}]",
        "PodSecurity \"restricted:v1.34\": restricted volume types (volume \"v\" uses restricted "
        "volume type \"hostPath\")");
}
