/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container_config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "support/wire_vector.h"

static struct arena arena;
static struct doc pod;
static struct pod_spec spec;

static void begin(const char *more)
{
    char text[2048];

    snprintf(text, sizeof text,
        "{\"metadata\":{\"uid\":\"u\",\"name\":\"p\",\"namespace\":\"n\","
        "\"annotations\":{\"container.apparmor.security.beta.kubernetes.io/old\":"
        "\"localhost/x\"}},\"spec\":{%s}}",
        more);
    arena_init(&arena, 1 << 20);
    pod = wire_vector_json(text, &arena);
    assert_int_equal(pod_spec_read(&pod, &spec), ERR_OK);
}

static void a_container_gets_what_its_spec_says(void **cmocka_state)
{
    const char *const env[] = {"A=x", NULL};
    struct runtime_container container;
    struct error error;

    (void)cmocka_state;
    begin("\"securityContext\":{\"runAsUser\":7,\"runAsGroup\":8,\"fsGroup\":9},"
          "\"containers\":[{\"name\":\"c\",\"command\":[\"/bin/$(A)\"],\"args\":[\"$(A)\"],"
          "\"workingDir\":\"/w\",\"tty\":true,\"securityContext\":{\"runAsUser\":1,"
          "\"capabilities\":{\"drop\":[\"ALL\"]},\"allowPrivilegeEscalation\":false},"
          "\"resources\":{\"requests\":{\"cpu\":\"250m\"},\"limits\":{\"cpu\":\"500m\","
          "\"memory\":\"64Mi\"}}}]");
    assert_int_equal(container_config_fill(&spec, 0, env, 1, &arena, &container, &error), ERR_OK);
    assert_string_equal(container.pod_uid, "u");
    assert_string_equal(container.name, "c");
    assert_string_equal(container.command[0], "/bin/x");
    assert_null(container.command[1]);
    assert_string_equal(container.args[0], "x");
    assert_string_equal(container.dir, "/w");
    assert_true(container.has_tty);
    assert_int_equal(container.cpu_shares, 256);
    assert_int_equal(container.cpu_quota_us, 50000);
    assert_int_equal(container.memory_max, 64 << 20);
    assert_int_equal(container.security.user, 1);
    assert_int_equal(container.security.group, 8);
    assert_int_equal(container.security.groups_count, 1);
    assert_int_equal(container.security.groups[0], 9);
    assert_true(container.security.no_new_privileges);
    assert_string_equal(container.security.drop_capabilities[0], "ALL");
    arena_deinit(&arena);
}

static void a_container_that_says_nothing_is_the_images(void **cmocka_state)
{
    const char *const env[] = {NULL};
    struct runtime_container container;
    struct error error;

    (void)cmocka_state;
    begin("\"containers\":[{\"name\":\"c\"}]");
    assert_int_equal(container_config_fill(&spec, 0, env, 0, &arena, &container, &error), ERR_OK);
    assert_null(container.command);
    assert_null(container.args);
    assert_null(container.dir);
    assert_int_equal(container.cpu_shares, 2);
    assert_int_equal(container.cpu_quota_us, 0);
    assert_int_equal(container.memory_max, 0);
    assert_int_equal(container.security.user, -1);
    arena_deinit(&arena);
}

static enum err fill(const char *more, struct runtime_container *out, struct error *error)
{
    const char *const env[] = {NULL};
    enum err err;

    begin(more);
    err = container_config_fill(&spec, 0, env, 0, &arena, out, error);
    arena_deinit(&arena);
    return err;
}

static void a_missing_limit_is_the_pods(void **cmocka_state)
{
    (void)cmocka_state;
    begin("\"resources\":{\"limits\":{\"cpu\":\"2\",\"memory\":\"8Mi\"}},\"containers\":[{\"name\":"
          "\"c\"},"
          "{\"name\":\"d\",\"resources\":{\"limits\":{\"cpu\":\"1\",\"memory\":\"4Mi\"}}}]");
    for (uint32_t i = 0; i < 2; i++) {
        assert_int_equal(container_config_limits(&spec, i).memory_max, (8 << 20) >> i);
        assert_int_equal(container_config_limits(&spec, i).cpu_quota_us, 200000 >> i);
    }
    arena_deinit(&arena);
}

static void a_cpu_request_of_zero_gets_the_lowest_weight(void **cmocka_state)
{
    (void)cmocka_state;
    begin("\"containers\":[{\"name\":\"c\",\"resources\":{\"limits\":{\"cpu\":\"1\"},"
          "\"requests\":{\"cpu\":\"0\"}}}]");
    assert_int_equal(container_config_limits(&spec, 0).cpu_shares, 2);
    arena_deinit(&arena);
}

static void a_localhost_seccomp_profile_is_passed_on(void **cmocka_state)
{
    struct runtime_container container;
    struct error error;

    (void)cmocka_state;
    assert_int_equal(
        fill("\"containers\":[{\"name\":\"c\",\"securityContext\":{\"seccompProfile\":{"
             "\"type\":\"Localhost\",\"localhostProfile\":\"a.json\"}}}]",
            &container, &error),
        ERR_OK);
    assert_non_null(container.security.seccomp_profile);
}

static void wishes_for_the_runtime_are_handed_on(void **cmocka_state)
{
    struct runtime_container container;
    struct error error;

    (void)cmocka_state;
    begin("\"securityContext\":{\"supplementalGroupsPolicy\":\"Strict\"},\"containers\":["
          "{\"name\":\"c\",\"securityContext\":{\"procMount\":\"Unmasked\"},"
          "\"lifecycle\":{\"stopSignal\":\"SIGUSR1\"}}]");
    assert_int_equal(
        container_config_fill(&spec, 0, (const char *const[]){NULL}, 0, &arena, &container, &error),
        ERR_OK);
    assert_true(container.security.has_own_groups_alone);
    assert_true(container.security.is_proc_unmasked);
    assert_string_equal(container.stop_signal, "SIGUSR1");
    arena_deinit(&arena);
}

static void a_containers_own_profile_wins(void **cmocka_state)
{
    static const char of_pod[] =
        "\"securityContext\":{\"seccompProfile\":{\"type\":\"RuntimeDefault\"}},"
        "\"containers\":[{\"name\":\"c\"}]";
    static const char of_both[] =
        "\"securityContext\":{\"seccompProfile\":{\"type\":\"RuntimeDefault\"}},"
        "\"containers\":[{\"name\":\"c\",\"securityContext\":{\"seccompProfile\":{"
        "\"type\":\"Unconfined\"}}}]";
    struct runtime_container container;
    struct error error;

    (void)cmocka_state;
    assert_int_equal(fill(of_pod, &container, &error), ERR_OK);
    assert_true(container.security.has_seccomp);
    assert_int_equal(fill(of_both, &container, &error), ERR_OK);
    assert_false(container.security.has_seccomp);
}

static void a_sandbox_holds_what_all_may_use_together(void **cmocka_state)
{
    struct runtime_sandbox sandbox;
    struct error error;

    (void)cmocka_state;
    begin("\"hostname\":\"h\",\"securityContext\":{\"sysctls\":[{\"name\":\"a.b\",\"value\":\"1\"}"
          "]},\"containers\":["
          "{\"name\":\"c\",\"resources\":{\"limits\":{\"cpu\":\"1\",\"memory\":\"1Mi\"}}},"
          "{\"name\":\"d\",\"resources\":{\"limits\":{\"cpu\":\"1\",\"memory\":\"2Mi\"}}}]");
    assert_int_equal(container_config_fill_sandbox(&spec, &arena, &sandbox, &error), ERR_OK);
    assert_string_equal(sandbox.hostname, "h");
    assert_string_equal(sandbox.sysctls[0], "a.b=1");
    assert_int_equal(sandbox.cpu_shares, 2048);
    assert_int_equal(sandbox.cpu_quota_us, 200000);
    assert_int_equal(sandbox.memory_max, 3 << 20);
    arena_deinit(&arena);
    begin("\"hostNetwork\":true,\"containers\":[{\"name\":\"c\"}]");
    assert_int_equal(container_config_fill_sandbox(&spec, &arena, &sandbox, &error), ERR_OK);
    assert_null(sandbox.hostname);
    assert_int_equal(sandbox.memory_max, 0);
    arena_deinit(&arena);
}

static void a_machine_has_the_name_that_the_pod_asks_for(void **cmocka_state)
{
    static const struct {
        const char *more, *expected;
    } cases[] = {
        {"", "p"},
        {"\"hostname\":\"h\",\"subdomain\":\"s\",", "h"},
        {"\"hostname\":\"h\",\"subdomain\":\"s\",\"setHostnameAsFQDN\":true,",
            "h.s.n.svc.cluster.local"},
        {"\"setHostnameAsFQDN\":true,", "p"},
        {"\"hostnameOverride\":\"db.example.org\",\"subdomain\":\"s\",", "db.example.org"},
        {"\"hostname\":\"a-name-of-a-host-that-is-rather-long\",\"setHostnameAsFQDN\":true,"
         "\"subdomain\":\"another-long-one\",",
            NULL},
    };

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct runtime_sandbox sandbox;
        struct error error = {0};
        char text[512];

        snprintf(text, sizeof text, "%s\"containers\":[{\"name\":\"c\"}]", cases[i].more);
        begin(text);
        assert_int_equal(container_config_fill_sandbox(&spec, &arena, &sandbox, &error),
            cases[i].expected == NULL ? ERR_TOO_BIG : ERR_OK);
        if (cases[i].expected != NULL) {
            assert_string_equal(sandbox.hostname, cases[i].expected);
        } else {
            assert_non_null(strstr(error.text, "is too long (64 characters is the max, "));
        }
        arena_deinit(&arena);
    }
}

static void assert_sysctls(const char *more, const char *const *expected)
{
    struct runtime_sandbox sandbox;
    struct error error;
    size_t i = 0;

    begin(more);
    assert_int_equal(container_config_fill_sandbox(&spec, &arena, &sandbox, &error), ERR_OK);
    for (; expected[i] != NULL; i++) {
        assert_non_null(sandbox.sysctls[i]);
        assert_string_equal(sandbox.sysctls[i], expected[i]);
    }
    assert_null(sandbox.sysctls[i]);
    arena_deinit(&arena);
}

static void users_may_listen_on_any_port_and_ping_in_a_pods_own_network(void **cmocka_state)
{
    static const char port[] = "net.ipv4.ip_unprivileged_port_start=0";
    static const char ping[] = "net.ipv4.ping_group_range=0 2147483647";

    (void)cmocka_state;
    assert_sysctls("\"containers\":[{\"name\":\"c\"}]", (const char *const[]){port, ping, NULL});
    assert_sysctls(
        "\"hostNetwork\":true,\"containers\":[{\"name\":\"c\"}]", (const char *const[]){NULL});
    assert_sysctls("\"securityContext\":{\"sysctls\":[{\"name\":"
                   "\"net/ipv4/ip_unprivileged_port_start\",\"value\":\"1024\"}]},"
                   "\"containers\":[{\"name\":\"c\"}]",
        (const char *const[]){"net/ipv4/ip_unprivileged_port_start=1024", ping, NULL});
    assert_sysctls("\"securityContext\":{\"sysctls\":[{\"name\":"
                   "\"net.ipv4.ping_group_range\",\"value\":\"1 0\"}]},"
                   "\"containers\":[{\"name\":\"c\"}]",
        (const char *const[]){"net.ipv4.ping_group_range=1 0", port, NULL});
}

#define APPARMOR(profile) "\"securityContext\":{\"appArmorProfile\":{" profile "}}"

static void apparmor_comes_from_the_container_then_its_annotation_then_the_pod(void **cmocka_state)
{
    static const struct {
        const char *spec;
        int kind;
        const char *profile;
    } cases[] = {
        {"\"containers\":[{\"name\":\"c\"}]", RUNTIME_APPARMOR_UNSET, NULL},
        {APPARMOR("\"type\":\"RuntimeDefault\"") ",\"containers\":[{\"name\":\"c\"}]",
            RUNTIME_APPARMOR_DEFAULT, NULL},
        {APPARMOR("\"type\":\"RuntimeDefault\"") ",\"containers\":[{\"name\":\"old\"}]",
            RUNTIME_APPARMOR_LOCALHOST, "x"},
        {"\"containers\":[{\"name\":\"old\"," APPARMOR("\"type\":\"Unconfined\"") "}]",
            RUNTIME_APPARMOR_UNCONFINED, NULL},
        {"\"containers\":[{\"name\":\"c\"," APPARMOR(
             "\"type\":\"Localhost\",\"localhostProfile\":\"y\"") "}]",
            RUNTIME_APPARMOR_LOCALHOST, "y"},
    };
    const char *const env[] = {NULL};
    struct runtime_container container;
    struct error error;

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(cases[i].spec);
        assert_int_equal(
            container_config_fill(&spec, 0, env, 0, &arena, &container, &error), ERR_OK);
        assert_int_equal(container.security.apparmor, cases[i].kind);
        if (cases[i].profile != NULL) {
            assert_string_equal(container.security.apparmor_profile, cases[i].profile);
        }
        arena_deinit(&arena);
    }
    assert_int_equal(fill(APPARMOR("\"type\":\"Localhost\"") ",\"containers\":[{\"name\":\"c\"}]",
                         &container, &error),
        ERR_INVALID);
}

static void an_invalid_localhost_seccomp_profile_is_refused(void **cmocka_state)
{
    static const char *const names[] = {"", "a/../b", "a\\u0000b"};
    struct runtime_container container;
    struct error error;
    char text[256];

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        snprintf(text, sizeof text,
            "\"securityContext\":{\"seccompProfile\":{\"type\":\"Localhost\","
            "\"localhostProfile\":\"%s\"}},\"containers\":[{\"name\":\"c\"}]",
            names[i]);
        assert_int_equal(fill(text, &container, &error), ERR_INVALID);
        assert_non_null(strstr(error.text, "localhostProfile"));
    }
    assert_int_equal(
        fill(APPARMOR(
                 "\"type\":\"Localhost\",\"localhostProfile\":\"a\\u0000\"") ",\"containers\":[{"
                                                                             "\"name\":\"c\"}]",
            &container, &error),
        ERR_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_invalid_localhost_seccomp_profile_is_refused),
        cmocka_unit_test(apparmor_comes_from_the_container_then_its_annotation_then_the_pod),
        cmocka_unit_test(a_container_gets_what_its_spec_says),
        cmocka_unit_test(a_container_that_says_nothing_is_the_images),
        cmocka_unit_test(a_missing_limit_is_the_pods),
        cmocka_unit_test(a_cpu_request_of_zero_gets_the_lowest_weight),
        cmocka_unit_test(a_localhost_seccomp_profile_is_passed_on),
        cmocka_unit_test(wishes_for_the_runtime_are_handed_on),
        cmocka_unit_test(a_containers_own_profile_wins),
        cmocka_unit_test(a_machine_has_the_name_that_the_pod_asks_for),
        cmocka_unit_test(a_sandbox_holds_what_all_may_use_together),
        cmocka_unit_test(users_may_listen_on_any_port_and_ping_in_a_pods_own_network),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
