/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/volume_plan.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/doc_json.h"

#define POD                                                                                        \
    "{\"metadata\":{\"name\":\"p\",\"namespace\":\"n\",\"uid\":\"u\"},"                            \
    "\"spec\":{\"serviceAccountName\":\"robot\"}}"

static struct arena arena;
static struct error error;
static struct doc pod;
static struct volume_plan plan;
static struct volume_file *files;
static size_t count;

static struct doc parse(const char *json)
{
    struct doc doc;

    assert_int_equal(doc_json_decode(bytes_of_string(json), &arena, &doc, &error), ERR_OK);
    return doc;
}

static enum err make(const char *json)
{
    struct doc *volume = arena_alloc(&arena, sizeof *volume);

    assert_non_null(volume);
    *volume = parse(json);
    return volume_plan_make(&pod, volume, &arena, &plan, &error);
}

static enum err fill(void)
{
    return volume_plan_files(&pod, &plan, &arena, &files, &count, &error);
}

static void assert_file(size_t place, const char *path, uint32_t mode, const char *content)
{
    assert_true(place < count);
    assert_string_equal(files[place].path, path);
    assert_int_equal(files[place].mode, mode);
    assert_true(bytes_are_equal(files[place].content, bytes_of_string(content)));
}

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    arena_init(&arena, 16 << 20);
    pod = parse(POD);
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    arena_deinit(&arena);
    return 0;
}

static void kinds_are_told_apart(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(make("{\"name\":\"v\",\"emptyDir\":{}}"), ERR_OK);
    assert_int_equal(plan.type, VOLUME_EMPTY);
    assert_int_equal(
        make("{\"name\":\"v\",\"emptyDir\":{\"medium\":\"Memory\",\"sizeLimit\":\"1Mi\"}}"),
        ERR_OK);
    assert_int_equal(plan.type, VOLUME_MEMORY);
    assert_int_equal(plan.size_max, 1 << 20);
    assert_int_equal(
        make("{\"name\":\"v\",\"hostPath\":{\"path\":\"/x\",\"type\":\"File\"}}"), ERR_OK);
    assert_int_equal(plan.type, VOLUME_HOST_PATH);
    assert_string_equal(plan.host_path, "/x");
    assert_string_equal(plan.host_type, "File");
    assert_int_equal(make("{\"name\":\"v\",\"hostPath\":{\"path\":\"x\"}}"), ERR_INVALID);
    assert_int_equal(
        make("{\"name\":\"v\",\"persistentVolumeClaim\":{\"claimName\":\"c\"}}"), ERR_OK);
    assert_int_equal(plan.type, VOLUME_CLAIM);
    assert_string_equal(plan.parts[0].ask.name, "c");
    assert_int_equal(make("{\"name\":\"v\",\"rbd\":{}}"), ERR_UNSUPPORTED);
    assert_string_equal(error.text, "volumes of type rbd are not supported by this node");
    assert_int_equal(make("{\"name\":\"v\"}"), ERR_INVALID);
    assert_int_equal(make("{\"name\":\"../v\",\"emptyDir\":{}}"), ERR_INVALID);
    assert_int_equal(make("{\"emptyDir\":{}}"), ERR_INVALID);
}

static void a_claim_leads_to_its_volume(void **cmocka_state)
{
    struct doc answer = parse("{\"spec\":{\"volumeName\":\"pv\"}}");
    struct volume_part *part;
    bool leads_on;

    (void)cmocka_state;
    assert_int_equal(
        make("{\"name\":\"v\",\"persistentVolumeClaim\":{\"claimName\":\"c\"}}"), ERR_OK);
    part = &plan.parts[0];
    assert_int_equal(
        volume_plan_follow(&pod, part, &answer, &arena, &leads_on, &error), ERR_CONFLICT);
    assert_string_equal(error.text, "persistentvolumeclaim \"c\" is not bound");
    answer = parse("{\"spec\":{\"volumeName\":\"pv\"},\"status\":{\"phase\":\"Bound\"}}");
    assert_int_equal(volume_plan_follow(&pod, part, &answer, &arena, &leads_on, &error), ERR_OK);
    assert_true(leads_on);
    assert_int_equal(part->ask.kind, VOLUMES_PERSISTENT);
    assert_string_equal(part->ask.name, "pv");
    assert_int_equal(volume_plan_follow(&pod, part, &answer, &arena, &leads_on, &error), ERR_OK);
    assert_false(leads_on);
}

static void a_config_map_gives_all_its_keys(void **cmocka_state)
{
    struct doc answer;
    (void)cmocka_state;

    assert_int_equal(
        make("{\"name\":\"v\",\"configMap\":{\"name\":\"m\",\"defaultMode\":256}}"), ERR_OK);
    assert_int_equal(plan.parts_count, 1);
    assert_int_equal(plan.parts[0].ask.kind, VOLUMES_CONFIG_MAP);
    assert_string_equal(plan.parts[0].ask.namespace, "n");
    assert_string_equal(plan.parts[0].ask.name, "m");
    assert_false(plan.is_secret);
    assert_int_equal(fill(), ERR_NOT_FOUND);
    assert_string_equal(error.text, "configmap \"m\" not found");
    answer = parse("{\"data\":{\"a\":\"1\",\"b\":\"\"},\"binaryData\":{\"c\":\"AAE=\"}}");
    plan.parts[0].answer = &answer;
    assert_int_equal(fill(), ERR_OK);
    assert_int_equal(count, 3);
    assert_file(0, "a", 0400, "1");
    assert_file(1, "b", 0400, "");
    assert_int_equal(files[2].content.size, 2);
}

static void items_choose_keys_paths_and_modes(void **cmocka_state)
{
    struct doc answer = parse("{\"data\":{\"a\":\"MQ==\",\"b\":\"Mg==\"}}");
    (void)cmocka_state;

    assert_int_equal(make("{\"name\":\"v\",\"secret\":{\"secretName\":\"s\",\"items\":["
                          "{\"key\":\"b\",\"path\":\"deep/b.txt\",\"mode\":448}]}}"),
        ERR_OK);
    assert_true(plan.is_secret);
    assert_string_equal(plan.parts[0].ask.name, "s");
    plan.parts[0].answer = &answer;
    assert_int_equal(fill(), ERR_OK);
    assert_int_equal(count, 1);
    assert_file(0, "deep/b.txt", 0700, "2");
    assert_int_equal(make("{\"name\":\"v\",\"secret\":{\"secretName\":\"s\",\"items\":["
                          "{\"key\":\"none\",\"path\":\"x\"}]}}"),
        ERR_OK);
    plan.parts[0].answer = &answer;
    assert_int_equal(fill(), ERR_NOT_FOUND);
    assert_string_equal(error.text, "references non-existent secret key: none");
    assert_int_equal(make("{\"name\":\"v\",\"secret\":{\"secretName\":\"s\",\"optional\":true,"
                          "\"items\":[{\"key\":\"none\",\"path\":\"x\"}]}}"),
        ERR_OK);
    assert_int_equal(fill(), ERR_OK);
    assert_int_equal(count, 0);
    plan.parts[0].answer = &answer;
    assert_int_equal(fill(), ERR_OK);
    assert_int_equal(count, 0);
}

static void the_default_token_volume_is_projected(void **cmocka_state)
{
    struct doc token = parse("{\"status\":{\"token\":\"t.t.t\"}}");
    struct doc map = parse("{\"data\":{\"ca.crt\":\"PEM\"}}");
    (void)cmocka_state;

    assert_int_equal(
        make("{\"name\":\"kube-api-access-x\",\"projected\":{\"defaultMode\":420,\"sources\":["
             "{\"serviceAccountToken\":{\"expirationSeconds\":3607,\"path\":\"token\"}},"
             "{\"configMap\":{\"name\":\"kube-root-ca.crt\",\"items\":"
             "[{\"key\":\"ca.crt\",\"path\":\"ca.crt\"}]}},"
             "{\"downwardAPI\":{\"items\":[{\"path\":\"namespace\","
             "\"fieldRef\":{\"fieldPath\":\"metadata.namespace\"}}]}}]}}"),
        ERR_OK);
    assert_int_equal(plan.parts_count, 3);
    assert_true(plan.is_secret);
    assert_int_equal(plan.parts[0].ask.kind, VOLUMES_TOKEN);
    assert_string_equal(plan.parts[0].ask.name, "robot");
    assert_int_equal(plan.parts[0].ask.expiration_seconds, 3607);
    assert_string_equal(plan.parts[0].ask.pod_uid, "u");
    assert_false(plan.parts[2].has_ask);
    plan.parts[0].answer = &token;
    plan.parts[1].answer = &map;
    assert_int_equal(fill(), ERR_OK);
    assert_int_equal(count, 3);
    assert_file(0, "token", 0644, "t.t.t");
    assert_file(1, "ca.crt", 0644, "PEM");
    assert_file(2, "namespace", 0644, "n");
    assert_int_equal(
        make("{\"name\":\"v\",\"projected\":{\"sources\":[{\"other\":{}}]}}"), ERR_UNSUPPORTED);
}

static void a_token_is_for_the_user_of_all_containers(void **cmocka_state)
{
    static const struct {
        const char *spec;
        uint32_t mode, user;
    } cases[] = {{"\"securityContext\":{\"runAsUser\":33},\"containers\":[{}]", 0600, 33},
        {"\"containers\":[{\"securityContext\":{\"runAsUser\":33}},{}]", 0644, 0},
        {"\"securityContext\":{\"runAsUser\":33},\"containers\":[{}],"
         "\"initContainers\":[{\"securityContext\":{\"runAsUser\":0}}]",
            0644, 0},
        {"\"securityContext\":{\"fsGroup\":44},\"containers\":[{}]", 0600, 0}};
    struct doc token = parse("{\"status\":{\"token\":\"t\"}}");
    char text[512];
    (void)cmocka_state;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        snprintf(text, sizeof text, "{\"metadata\":{\"uid\":\"u\"},\"spec\":{%s}}", cases[i].spec);
        pod = parse(text);
        assert_int_equal(make("{\"name\":\"v\",\"projected\":{\"sources\":["
                              "{\"serviceAccountToken\":{\"path\":\"token\"}}]}}"),
            ERR_OK);
        plan.parts[0].answer = &token;
        assert_int_equal(fill(), ERR_OK);
        assert_file(0, "token", cases[i].mode, "t");
        assert_int_equal(files[0].user, cases[i].user);
    }
}

static void paths_stay_inside_the_volume(void **cmocka_state)
{
    static const char *const paths[] = {
        "", "/x", "..", "../x", "a/../b", "..data", "./..data", ".", ".//../a"};
    char json[256];
    (void)cmocka_state;

    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        snprintf(json, sizeof json,
            "{\"name\":\"v\",\"downwardAPI\":{\"items\":[{\"path\":\"%s\","
            "\"fieldRef\":{\"fieldPath\":\"metadata.name\"}}]}}",
            paths[i]);
        assert_int_equal(make(json), ERR_OK);
        assert_int_equal(fill(), ERR_INVALID);
    }
    assert_int_equal(make("{\"name\":\"v\",\"downwardAPI\":{\"items\":["
                          "{\"path\":\"a\",\"fieldRef\":{\"fieldPath\":\"metadata.name\"}},"
                          "{\"path\":\"a/b\",\"fieldRef\":{\"fieldPath\":\"metadata.name\"}}]}}"),
        ERR_OK);
    assert_int_equal(fill(), ERR_INVALID);
}

static void a_git_repo_volume_is_refused(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(make("{\"name\":\"v\",\"gitRepo\":{\"repository\":\"/r\"}}"), ERR_UNSUPPORTED);
    assert_string_equal(error.text, "volumes of type gitRepo are not supported by this node");
}

static void a_field_with_a_nul_does_not_count_as_unset(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(
        make("{\"name\":\"v\",\"hostPath\":{\"path\":\"/x\",\"type\":\"File\\u0000\"}}"),
        ERR_INVALID);
    assert_string_equal(error.text, "hostPath.type contains a NUL byte");
    assert_int_equal(make("{\"name\":\"v\",\"projected\":{\"sources\":[{\"serviceAccountToken\":"
                          "{\"path\":\"t\",\"audience\":\"a\\u0000\"}}]}}"),
        ERR_INVALID);
}

static void paths_are_merged_and_checked(void **cmocka_state)
{
    static const char format[] = "{\"name\":\"v\",\"configMap\":{\"name\":\"m\",\"items\":["
                                 "{\"key\":\"a\",\"path\":\"d\"},{\"key\":\"a\",\"path\":\"d-e\"},"
                                 "{\"key\":\"b\",\"path\":\"%s\"}]}}";
    const struct doc answer = parse("{\"data\":{\"a\":\"1\",\"b\":\"2\"}}");
    char path[VOLUME_FILE_PATH_MAX + 2] = "", json[1024];
    const char *const paths[] = {"d/e", path, "d"};
    const enum err results[] = {ERR_INVALID, ERR_TOO_BIG, ERR_OK};

    (void)cmocka_state;
    memset(path, 'p', sizeof path - 1);
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        snprintf(json, sizeof json, format, paths[i]);
        assert_int_equal(make(json), ERR_OK);
        plan.parts[0].answer = &answer;
        assert_int_equal(fill(), results[i]);
    }
    assert_int_equal(count, 2);
    assert_file(0, "d", 0644, "2");
    assert_file(1, "d-e", 0644, "1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            a_field_with_a_nul_does_not_count_as_unset, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_git_repo_volume_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(paths_are_merged_and_checked, set_up, tear_down),
        cmocka_unit_test_setup_teardown(kinds_are_told_apart, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_claim_leads_to_its_volume, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_config_map_gives_all_its_keys, set_up, tear_down),
        cmocka_unit_test_setup_teardown(items_choose_keys_paths_and_modes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_default_token_volume_is_projected, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_token_is_for_the_user_of_all_containers, set_up, tear_down),
        cmocka_unit_test_setup_teardown(paths_stay_inside_the_volume, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
